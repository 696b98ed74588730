//! What was paid, for ever: a run for all months in a row that had the same amount.

use crate::Month;
use crate::payout::{Grant, Part};
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

/// Months that one person was paid at one amount under one policy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaidMonths {
    pub fen: i64,
    pub part: Part,
    pub from: Month,
    pub months: u16,
}

impl PaidMonths {
    fn end(&self) -> Month {
        self.from.plus(self.months)
    }

    pub(crate) fn has(&self, month: Month, part: Part) -> bool {
        self.part == part && self.from <= month && month < self.end()
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Paid {
    grants: OrdMap<Grant, Box<[PaidMonths]>>,
}

impl Paid {
    pub(crate) fn runs(&self, grant: &Grant) -> &[PaidMonths] {
        self.grants.get(grant).map_or(&[], |runs| runs)
    }

    /// All that somebody was paid, by the number of the policy.
    pub(crate) fn of<'a>(
        &'a self,
        resident: &'a str,
    ) -> impl Iterator<Item = (u16, &'a [PaidMonths])> {
        let from = Grant { resident: resident.into(), policy: 0 };
        let own =
            self.grants.range(from..).take_while(move |(grant, _)| *grant.resident == *resident);
        own.map(|(grant, runs)| (grant.policy, &**runs))
    }

    /// Whoever was paid something, by each policy.
    pub(crate) fn grants(&self) -> impl Iterator<Item = &Grant> {
        self.grants.keys()
    }

    pub(crate) fn amount(&self, grant: &Grant, month: Month, part: Part) -> Option<i64> {
        self.runs(grant).iter().find(|run| run.has(month, part)).map(|run| run.fen)
    }

    pub(crate) fn add(&mut self, grant: &Grant, month: Month, part: Part, fen: i64) {
        let new = PaidMonths { fen, part, from: month, months: 1 };
        let Some(runs) = self.grants.get_mut(grant) else {
            self.grants.insert(grant.clone(), Box::new([new]));
            return;
        };
        if runs.iter().any(|run| run.has(month, part)) {
            return;
        }
        let is_same = |run: &PaidMonths| run.part == part && run.fen == fen;
        let before = runs.iter().position(|run| is_same(run) && run.end() == month);
        let after = runs.iter().position(|run| is_same(run) && run.from == month.plus(1));
        match (before, after) {
            (Some(before), None) => runs[before].months += 1,
            (None, Some(after)) => {
                runs[after].from = month;
                runs[after].months += 1;
            }
            (Some(before), Some(after)) => {
                runs[before].months += 1 + runs[after].months;
                let mut rest = runs.to_vec();
                rest.remove(after);
                *runs = rest.into();
            }
            (None, None) => {
                let mut all = Vec::with_capacity(runs.len() + 1);
                all.extend_from_slice(runs);
                all.push(new);
                *runs = all.into();
            }
        }
    }

    pub(crate) fn add_offset(&mut self, grant: &Grant, month: Month, fen: i64) {
        let mut parts = (1..=u16::MAX).map(Part::Offset);
        if let Some(part) = parts.find(|part| self.amount(grant, month, *part).is_none()) {
            self.add(grant, month, part, fen);
        }
    }

    /// The bank took it back.
    pub(crate) fn remove(&mut self, grant: &Grant, month: Month, part: Part) {
        let Some(runs) = self.grants.get_mut(grant) else { return };
        let Some(at) = runs.iter().position(|run| run.has(month, part)) else { return };
        let run = runs[at];
        let first = month.since(run.from).unwrap_or(0);
        let parts = [
            PaidMonths { months: first, ..run },
            PaidMonths { from: month.plus(1), months: run.months - first - 1, ..run },
        ];
        let parts = parts.into_iter().filter(|part| part.months > 0);
        let mut all = runs.to_vec();
        all.splice(at..=at, parts);
        if all.is_empty() {
            self.grants.remove(grant);
        } else {
            *runs = all.into();
        }
    }

    /// How many runs there are, of how many grants.
    pub(crate) fn size(&self) -> (usize, usize) {
        (self.grants.values().map(|runs| runs.len()).sum(), self.grants.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt as _, SeedableRng as _};
    use std::collections::BTreeMap;

    #[test]
    fn runs_hold_what_a_list_of_all_months_holds() {
        let grant = Grant { resident: "r".into(), policy: 0 };
        for seed in 0..200 {
            let mut random = rand_chacha::ChaCha8Rng::seed_from_u64(seed);
            let (mut paid, mut list) = (Paid::default(), BTreeMap::new());
            for _ in 0..200 {
                let month = Month::new(2027, 1).unwrap().plus(random.random_range(0..30));
                let part = [Part::Regular, Part::Arrears(1)][random.random_range(0..2)];
                if random.random_bool(0.3) {
                    paid.remove(&grant, month, part);
                    list.remove(&(month, part));
                } else {
                    let fen = random.random_range(1..3);
                    paid.add(&grant, month, part, fen);
                    list.entry((month, part)).or_insert(fen);
                }
            }
            let mut all = BTreeMap::new();
            for run in paid.runs(&grant) {
                for month in 0..run.months {
                    all.insert((run.from.plus(month), run.part), run.fen);
                }
            }
            assert_eq!(all, list, "seed {seed}");
        }
    }

    #[test]
    fn years_at_one_amount_are_one_run() {
        let (mut paid, grant) = (Paid::default(), Grant { resident: "r".into(), policy: 3 });
        let first = Month::new(2027, 1).unwrap();
        for month in (0..120).rev() {
            paid.add(&grant, first.plus(month), Part::Regular, 5_000);
        }
        assert_eq!(paid.size(), (1, 1));
        assert_eq!(paid.of("r").count(), 1);
        assert_eq!(paid.of("q").count(), 0);
    }
}
