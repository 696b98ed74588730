//! From what somebody experiences to the mark that they give, or do not give.

use schema::table::Cell;

use super::provider::Provider;
use crate::cells::int;
use crate::dice::{Dice, logistic};

/// From where on the scale of an [`Experience`] a mark is 2, 3, 4 and 5. Usual ones get 1 to 5 from
/// 3, 6, 16, 35 and 40 of 100; an assumption.
const CUTS: [f64; 4] = [-4.1, -2.9, -1.5, 0.4];
/// The logit of giving a mark of 4 below the age of 80: six of ten answer; an assumption.
const ANSWERS: f64 = 0.5;
/// What each year above 80 takes from it.
const AGE_SLOPE: f64 = 0.08;

/// What a mark follows from.
#[derive(Clone, Copy, Debug)]
pub(super) struct Experience<'provider> {
    pub(super) provider: &'provider Provider,
    /// Waiting, as a multiple of the usual.
    pub(super) waiting: f64,
    /// How easily the person is content: mean 0, deviation 1.
    pub(super) mood: f64,
    pub(super) age: f64,
}

impl Experience<'_> {
    /// One to five stars, by an ordered logit.
    pub(super) fn stars(self, dice: &mut Dice) -> u8 {
        let provider = self.provider;
        let chance = dice.between(1e-9, 1.0 - 1e-9);
        let content = provider.quality - 1.5 * provider.price.ln() - 0.4 * (self.waiting - 1.0)
            + 0.6 * self.mood
            + (chance / (1.0 - chance)).ln();
        1 + CUTS.iter().filter(|from| content >= **from).count() as u8
    }

    /// The mark, if one is given: the dissatisfied and the very old answer less.
    pub(super) fn mark(self, dice: &mut Dice) -> Cell {
        self.answer(self.stars(dice), dice)
    }

    /// The same for stars that were drawn already.
    pub(super) fn answer(self, stars: u8, dice: &mut Dice) -> Cell {
        let answers = ANSWERS + self.provider.answer_bias * (f64::from(stars) - 4.0)
            - AGE_SLOPE * (self.age - 80.0).max(0.0);
        if dice.chance(logistic(answers)) { int(stars) } else { Cell::Null }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Plan;

    /// The share that answers, and the mean of their marks.
    fn marks(quality: f64, waiting: f64, age: f64) -> (f64, f64) {
        let plan = Plan::default();
        let mut provider = Provider::new(&plan, 1);
        (provider.quality, provider.price, provider.answer_bias) = (quality, 1.0, 0.4);
        let mut dice = super::super::Stream::Services.dice(&plan, 1);
        let marks: Vec<f64> = (0..4_000)
            .filter_map(|_| {
                let mood = dice.normal();
                let experience = Experience { provider: &provider, waiting, mood, age };
                experience.mark(&mut dice).as_number()
            })
            .collect();
        (marks.len() as f64 / 4_000.0, marks.iter().sum::<f64>() / marks.len() as f64)
    }

    #[test]
    fn marks_follow_quality_and_waiting_and_the_dissatisfied_and_very_old_answer_less() {
        let (usual, bad, slow) =
            (marks(0.0, 1.0, 70.0), marks(-2.0, 1.0, 70.0), marks(0.0, 4.0, 70.0));
        assert!(bad.1 < usual.1 - 0.4 && slow.1 < usual.1 - 0.1, "{usual:?} {bad:?} {slow:?}");
        assert!(bad.0 < usual.0 - 0.05, "{usual:?} {bad:?}");
        assert!((0.5..0.7).contains(&usual.0), "{usual:?}");
        let old = marks(0.0, 1.0, 95.0);
        assert!(old.0 < usual.0 - 0.2, "{usual:?} {old:?}");
    }
}
