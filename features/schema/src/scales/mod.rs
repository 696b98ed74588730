//! Early screens and scales of care as data: what is asked, what an answer counts, what follows from the points.
//!
//! ```text
//! TOML --> Scale --answers--> points, levels, what still decides --record--> a row of `assessment`
//! ```
//! The wording of a scale belongs to its authors. The files name each item in words of their own, and say where
//! the official text is to be had. What follows from a level is a proposal in words of their own, too.

mod answers;
mod outcome;
mod question;
mod record;
mod sheet;

use std::ops::RangeInclusive;
use std::sync::LazyLock;

use serde::Deserialize;

use crate::dictionary::{Words, plain};
use crate::nearest::nearest;
pub use answers::Answers;
pub use outcome::Outcome;
pub use question::{Choice, Kind, Question};

const TEXTS: [&str; 8] = [
    include_str!("ability.toml"),
    include_str!("steadi.toml"),
    include_str!("frail.toml"),
    include_str!("tug.toml"),
    include_str!("ad8.toml"),
    include_str!("gds15.toml"),
    include_str!("barthel.toml"),
    include_str!("morse.toml"),
];

/// The files are part of the program: a test reads each of them.
static SCALES: LazyLock<Vec<Scale>> =
    LazyLock::new(|| TEXTS.iter().filter_map(|text| toml::from_str(text).ok()).collect());

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Scale {
    pub id: String,
    /// What the column `scale` of the register `assessment` calls it.
    pub register: String,
    pub name: Words,
    /// For whom it is made.
    pub whom: Words,
    pub note: Option<Words>,
    pub source: Source,
    /// None where no source says how long an outcome holds.
    pub validity: Option<Validity>,
    /// The levels, the best first.
    #[serde(rename = "band")]
    pub bands: Vec<Band>,
    #[serde(rename = "group")]
    pub groups: Vec<Group>,
}

/// Who made a scale, and where its parts were read. What could not be read begins with `unconfirmed`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Source {
    pub work: String,
    /// Where the official text is to be had.
    pub wording: String,
    pub items: String,
    pub bands: String,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Validity {
    pub days: u16,
    pub read: String,
}

/// A level, and the points that lead to it.
#[derive(Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Band {
    /// The fewest and the most.
    pub points: (u16, u16),
    pub name: Words,
    /// What follows.
    pub then: Words,
    /// The level of ability that the register counts by, 1 able to 5 completely dependent. Only the national
    /// standard finds one.
    pub ability: Option<u8>,
}

/// Questions that belong together.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Group {
    pub name: Option<Words>,
    pub hint: Option<Words>,
    #[serde(rename = "item")]
    pub questions: Vec<Question>,
}

/// Why an answer is not taken.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ScaleError {
    #[error("there is no scale {given:?}: did you mean {nearest}?")]
    NoScale { given: String, nearest: String },
    #[error("{scale} does not ask for {given:?}: did you mean {nearest}?")]
    NoQuestion { scale: String, given: String, nearest: String },
    #[error("{question} {said:?}: write {allowed}")]
    NoChoice { question: String, said: String, allowed: String },
    #[error("{0} is answered twice")]
    Twice(String),
    #[error("{column} is missing: an assessment is of somebody, on a day")]
    NoRecord { column: &'static str },
    #[error("{}", crate::Text::from(self.clone()))]
    Open { least: u16, most: u16, missing: String },
}

crate::messages! {
    assessment_incomplete(points, missing): "{points} points are possible; still needed: {missing}",
        zh: "还有题目没有答案，得不出结论。";
}

impl From<ScaleError> for crate::Text {
    fn from(error: ScaleError) -> Self {
        match error {
            ScaleError::Open { least, most, missing } => {
                assessment_incomplete(format!("{least} to {most}"), missing)
            }
            other => other.to_string().into(),
        }
    }
}

/// Every scale.
pub fn all() -> &'static [Scale] {
    &SCALES
}

/// The scale of that id, that name in the register, or that title.
pub fn find(name: &str) -> Result<&'static Scale, ScaleError> {
    let wanted = plain(name);
    let is_wanted = |scale: &&Scale| {
        let Words { zh, en } = &scale.name;
        [&scale.id, &scale.register, zh, en].into_iter().any(|each| plain(each) == wanted)
    };
    all().iter().find(is_wanted).ok_or_else(|| ScaleError::NoScale {
        given: name.to_owned(),
        nearest: nearest(&wanted, all().iter().map(|scale| scale.id.as_str())).to_owned(),
    })
}

impl Scale {
    /// Every question in its order.
    pub fn questions(&self) -> impl Iterator<Item = &Question> {
        self.groups.iter().flat_map(|group| &group.questions)
    }

    /// The fewest and the most points that the scale can give.
    pub fn range(&self) -> RangeInclusive<u16> {
        let least = self.questions().map(|question| question.points().0).sum();
        least..=self.questions().map(|question| question.points().1).sum()
    }

    /// Where in [`Self::questions`] stands what has that id or title. Only letters and digits are compared.
    pub fn place_of(&self, name: &str) -> Option<usize> {
        let wanted = letters(name);
        self.questions().position(|question| {
            let Words { zh, en } = &question.name;
            [&question.id, zh, en].into_iter().any(|each| letters(each) == wanted)
        })
    }
}

fn letters(title: &str) -> String {
    plain(title).chars().filter(|letter| letter.is_alphanumeric()).collect()
}

#[cfg(test)]
mod tests;
