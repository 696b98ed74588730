//! A question of a scale, and what each answer to it counts.

use serde::Deserialize;

use crate::dictionary::{Words, plain, truth};

#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "QuestionLine")]
pub struct Question {
    pub id: String,
    pub name: Words,
    pub hint: Option<Words>,
    pub kind: Kind,
    /// Of a question with yes and no, the no comes first.
    pub choices: Vec<Choice>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Whoever asks gives one of these points.
    Points,
    YesNo,
    /// A time; what it has beyond full seconds does not count, since levels begin at full seconds.
    Seconds,
}

/// What an answer counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Choice {
    /// The number that stands for the answer. None where 1 could be a yes or the point for a no.
    pub written: Option<u16>,
    pub points: u16,
    /// The level that the answer gives whatever the points are, as a place among the levels; 0 for none.
    pub at_least: usize,
    /// The level becomes one worse, once for all such answers.
    pub is_worse: bool,
}

/// A question as its file has it: either `points`, or `seconds`, or a yes and a no.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct QuestionLine {
    id: String,
    zh: String,
    en: String,
    hint: Option<Words>,
    points: Option<Vec<u16>>,
    /// The shortest and the longest time that is believed.
    seconds: Option<(u16, u16)>,
    /// Points for a yes, and for a no.
    #[serde(default)]
    yes: u16,
    #[serde(default)]
    no: u16,
    /// The level that a yes gives at least, counted from 1, the best.
    at_least: Option<usize>,
    #[serde(default)]
    is_worse: bool,
}

impl TryFrom<QuestionLine> for Question {
    type Error = String;

    fn try_from(line: QuestionLine) -> Result<Self, String> {
        let counted = |points| Choice { written: Some(points), points, ..Choice::default() };
        let (kind, choices) = match (line.points, line.seconds) {
            (Some(points), None) => (Kind::Points, points.into_iter().map(counted).collect()),
            (None, Some((least, most))) => (Kind::Seconds, (least..=most).map(counted).collect()),
            (None, None) => {
                let written = |number| (line.no == 0).then_some(number);
                let no = Choice { written: written(0), points: line.no, ..Choice::default() };
                let yes = Choice {
                    written: written(line.yes.max(1)),
                    points: line.yes,
                    at_least: line.at_least.map_or(0, |level| level.saturating_sub(1)),
                    is_worse: line.is_worse,
                };
                (Kind::YesNo, vec![no, yes])
            }
            (Some(_), Some(_)) => return Err(format!("{}: points or seconds, not both", line.id)),
        };
        if choices.is_empty() {
            return Err(format!("{}: no answer is allowed", line.id));
        }
        let name = Words { zh: line.zh, en: line.en };
        Ok(Self { id: line.id, name, hint: line.hint, kind, choices })
    }
}

impl Question {
    /// The fewest and the most that an answer can count.
    pub fn points(&self) -> (u16, u16) {
        let points = || self.choices.iter().map(|choice| choice.points);
        (points().min().unwrap_or_default(), points().max().unwrap_or_default())
    }

    /// Whether it adds to the total; others only move the level.
    pub fn has_points(&self) -> bool {
        self.points().1 > 0
    }

    /// The answer that a word or a number stands for.
    pub(super) fn choice(&self, said: &str) -> Option<&Choice> {
        let said = plain(said);
        // A number is the points of an answer.
        if let Some(is_yes) =
            truth(&said).filter(|_| self.kind == Kind::YesNo && said.parse::<u8>().is_err())
        {
            return if is_yes { self.choices.last() } else { self.choices.first() };
        }
        let (whole, rest) = said.split_once('.').unwrap_or((&said, ""));
        let is_counted =
            |digit: u8| digit == b'0' || self.kind == Kind::Seconds && digit.is_ascii_digit();
        if !rest.bytes().all(is_counted) {
            return None;
        }
        let written: u16 = whole.parse().ok()?;
        self.choices.iter().find(|choice| choice.written == Some(written))
    }

    /// What can be written for an answer.
    pub fn allowed(&self) -> String {
        let written: Vec<String> = self
            .choices
            .iter()
            .filter_map(|choice| choice.written)
            .map(|number| number.to_string())
            .collect();
        match (self.kind, written.as_slice()) {
            (Kind::Seconds, [least, .., most]) => format!("{least} to {most} seconds"),
            (Kind::YesNo, [no, yes]) => format!("yes or no, or {yes} or {no}"),
            (Kind::YesNo, _) => "yes or no".to_owned(),
            (_, [first @ .., last]) if !first.is_empty() => {
                format!("{} or {last}", first.join(", "))
            }
            _ => written.join(", "),
        }
    }
}
