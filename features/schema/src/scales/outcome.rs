//! What answers come to. An open question is never guessed: every answer to it counts as possible.

use std::collections::BTreeSet;

use super::{Answers, Band, Choice, Question, Scale};

/// Points and levels, as far as they are known.
#[derive(Debug, PartialEq, Eq)]
pub struct Outcome<'a> {
    /// The fewest and the most points that are possible; twice the same where no points are open.
    pub points: (u16, u16),
    /// The levels that are possible, the best first.
    pub bands: Vec<&'a Band>,
    pub missing: Vec<&'a Question>,
    /// The missing ones that can still change the level.
    pub deciding: Vec<&'a Question>,
}

/// What some answers come to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Sum {
    points: u16,
    at_least: usize,
    is_worse: bool,
}

impl Sum {
    fn with(self, choice: &Choice) -> Self {
        Self {
            points: self.points + choice.points,
            at_least: self.at_least.max(choice.at_least),
            is_worse: self.is_worse || choice.is_worse,
        }
    }

    /// Every sum that answers to these questions can lead to.
    fn reach<'a>(self, questions: impl Iterator<Item = &'a Question>) -> Vec<Self> {
        let mut sums = vec![self];
        for question in questions {
            let next = |sum: &Self| {
                let sum = *sum;
                question.choices.iter().map(move |choice| sum.with(choice))
            };
            sums = sums.iter().flat_map(next).collect();
            sums.sort_unstable();
            sums.dedup();
        }
        sums
    }
}

impl Scale {
    /// The place of a sum's level.
    fn level(&self, sum: Sum) -> usize {
        let worst = self.bands.len().saturating_sub(1);
        let holds = |band: &Band| (band.points.0..=band.points.1).contains(&sum.points);
        let by_points = self.bands.iter().position(holds).unwrap_or(worst);
        (by_points + usize::from(sum.is_worse)).max(sum.at_least).min(worst)
    }
}

impl<'a> Answers<'a> {
    pub fn outcome(&self) -> Outcome<'a> {
        let scale = self.scale;
        let given =
            self.chosen.iter().flatten().fold(Sum::default(), |sum, choice| sum.with(choice));
        let missing: Vec<&Question> = self
            .each()
            .filter(|(_, choice)| choice.is_none())
            .map(|(question, _)| question)
            .collect();
        let sums = given.reach(missing.iter().copied());
        let levels: BTreeSet<usize> = sums.iter().map(|sum| scale.level(*sum)).collect();
        let decides = |at: usize| {
            let others = missing.iter().enumerate().filter(|(other, _)| *other != at);
            let sums = given.reach(others.map(|(_, question)| *question));
            sums.iter().any(|sum| {
                let mut levels =
                    missing[at].choices.iter().map(|choice| scale.level(sum.with(choice)));
                let first = levels.next();
                levels.any(|level| Some(level) != first)
            })
        };
        let is_open = levels.len() > 1;
        let deciding = (0..missing.len()).filter(|at| is_open && decides(*at));
        Outcome {
            points: (
                sums.first().map_or(given.points, |sum| sum.points),
                sums.last().map_or(given.points, |sum| sum.points),
            ),
            bands: levels.iter().filter_map(|level| scale.bands.get(*level)).collect(),
            deciding: deciding.map(|at| missing[at]).collect(),
            missing,
        }
    }
}
