//! A site's answers about the headings and words of a list that has no import plan.

use crate::{PlanError, texts};
use schema::Text;
use schema::identity::scrub;
use std::collections::BTreeMap;

/// A heading, the word if one is translated, and the choice.
type Answer<'a> = (&'a str, Option<&'a str>, &'a str);

/// Splits each `SUBJECT=CHOICE`.
pub fn parse_answers(answers: &[String]) -> Result<Vec<(String, String)>, PlanError> {
    let pairs = answers.iter().map(|it| {
        it.rsplit_once('=').map(|(subject, choice)| (subject.trim().into(), choice.trim().into()))
    });
    let pairs: Option<_> = pairs.collect();
    pairs.ok_or_else(|| PlanError::Answer("write an answer as SUBJECT=CHOICE".into()))
}

/// `HEADING=CHOICE` and `HEADING:WORD=WORD`, of this request and of earlier ones.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
pub struct Glossary {
    all: BTreeMap<String, String>,
    given: Vec<(String, String)>,
}

impl Glossary {
    /// The choice that withdraws an earlier answer.
    pub const FORGET: &str = "unknown";

    /// `stored` is an earlier [`Self::to_toml`].
    pub fn new(stored: &str, answers: &[String]) -> Result<Self, PlanError> {
        let (mut all, given): (BTreeMap<_, _>, _) =
            (toml::from_str(stored)?, parse_answers(answers)?);
        all.extend(given.iter().map(|(subject, choice)| (scrub(subject), scrub(choice))));
        for (forgotten, _) in given.iter().filter(|it| it.1 == Self::FORGET) {
            all.retain(|subject: &String, _| {
                subject != forgotten && !subject.starts_with(&format!("{forgotten}:"))
            });
        }
        Ok(Self { all, given })
    }

    pub fn to_toml(&self) -> String {
        toml::to_string(&self.all).unwrap_or_default()
    }

    pub fn choice(&self, heading: &str) -> Option<&str> {
        self.all.get(heading.trim()).map(String::as_str)
    }

    /// Whether this request, and not an earlier one, has answered about a subject.
    pub fn is_given(&self, subject: &str) -> bool {
        self.given.iter().any(|it| it.0 == subject)
    }

    pub fn only_withdraws(&self) -> bool {
        self.given.iter().all(|it| it.1 == Self::FORGET)
    }

    pub fn translate<'a>(&'a self, heading: &str, word: &'a str) -> &'a str {
        self.choice(&format!("{}:{}", heading.trim(), word.trim())).unwrap_or(word)
    }

    /// This request's answers. Refuses one that fits none of the headings.
    pub fn given<'a>(&'a self, headings: &'a [String]) -> Result<Vec<Answer<'a>>, PlanError> {
        let headings = || headings.iter().map(|it| it.trim());
        let resolve = |(subject, choice): &'a (String, String)| {
            let whole = headings().find(|it| it == subject).map(|it| (it, None));
            let word = |it: &'a str| Some((it, Some(subject.strip_prefix(it)?.strip_prefix(':')?)));
            let found = whole.or_else(|| headings().find_map(word));
            found
                .map(|(heading, word)| (heading, word, choice.as_str()))
                .ok_or_else(|| PlanError::Answer(texts::answer_without_column(scrub(subject))))
        };
        self.given.iter().map(resolve).collect()
    }

    /// A note that names the earlier answers which apply to these headings.
    pub fn reminder(&self, headings: &[String]) -> Option<Text> {
        let earlier = self.all.iter().filter(|(subject, _)| {
            !self.is_given(subject)
                && headings
                    .iter()
                    .any(|it| it == *subject || subject.starts_with(&format!("{it}:")))
        });
        let earlier: Vec<_> =
            earlier.map(|(subject, choice)| format!("{subject}={choice}")).collect();
        (!earlier.is_empty()).then(|| texts::earlier_answers_apply(earlier.join(", ")))
    }
}
