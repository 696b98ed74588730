//! Answers to the questions of a scale, as people write them.

use super::{Choice, Question, Scale, ScaleError};
use crate::dictionary::plain;
use crate::nearest::nearest;

/// What stands where nobody knows the answer.
const UNKNOWN: [&str; 9] = ["", "?", "-", "n/a", "na", "unknown", "不详", "未知", "不知道"];

/// What is known of one person.
#[derive(Clone, Debug)]
pub struct Answers<'a> {
    pub(super) scale: &'a Scale,
    /// One a question.
    pub(super) chosen: Vec<Option<&'a Choice>>,
}

impl Scale {
    /// No answer yet.
    pub fn answers(&self) -> Answers<'_> {
        Answers { scale: self, chosen: vec![None; self.questions().count()] }
    }
}

impl<'a> Answers<'a> {
    /// Takes an answer to the question of that id or title.
    pub fn give(&mut self, name: &str, said: &str) -> Result<(), ScaleError> {
        let scale = self.scale;
        let at = scale.place_of(name).ok_or_else(|| {
            let known = scale.questions().map(|question| question.id.as_str());
            ScaleError::NoQuestion {
                scale: scale.id.clone(),
                given: name.to_owned(),
                nearest: nearest(&plain(name), known).to_owned(),
            }
        })?;
        self.give_at(at, said)
    }

    /// Takes an answer to the question at that [place](Scale::place_of). Where nobody knows it, the question
    /// stays open.
    pub fn give_at(&mut self, at: usize, said: &str) -> Result<(), ScaleError> {
        let Some((question, chosen)) = self.scale.questions().zip(&mut self.chosen).nth(at) else {
            return Ok(());
        };
        if UNKNOWN.contains(&plain(said).as_str()) {
            return Ok(());
        }
        let choice = question.choice(said).ok_or_else(|| ScaleError::NoChoice {
            question: question.id.clone(),
            said: said.chars().take(64).collect(),
            allowed: question.allowed(),
        })?;
        if chosen.replace(choice).is_some() {
            return Err(ScaleError::Twice(question.id.clone()));
        }
        Ok(())
    }

    /// Takes from answers that hold for everybody what nobody has said of this person.
    #[must_use]
    pub fn or(mut self, others: &Self) -> Self {
        for (own, other) in self.chosen.iter_mut().zip(&others.chosen) {
            *own = own.or(*other);
        }
        self
    }

    /// Every question with its answer.
    pub(super) fn each(&self) -> impl Iterator<Item = (&'a Question, Option<&'a Choice>)> {
        self.scale.questions().zip(self.chosen.iter().copied())
    }
}
