//! What the calculation needs to know of people's decisions besides a claim's acts.

use crate::claim::{Claim, Effect, Rate};
use crate::stored;
use imbl::OrdMap;
use policies::Month;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Stored apart from the claims, whose encoding is released.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Bases {
    /// The month in which the calculation replaced the monthly lists.
    #[serde(with = "stored::some_month")]
    pub(super) since: Option<Month>,
    #[serde(with = "schema::positional")]
    pub(super) by_claim: OrdMap<String, Arc<Basis>>,
    /// The grants whose applicant nobody chose, since they succeeded somebody who died or left.
    #[serde(default, with = "schema::added")]
    pub succeeded: imbl::OrdSet<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Basis {
    /// The earliest month for which later knowledge can make something due.
    #[serde(with = "stored::some_month")]
    pub(super) opens: Option<Month>,
    /// The beneficiary, if the policy is for households.
    pub(super) household: Option<String>,
    /// Oldest first.
    pub(super) former: Vec<FormerApplicant>,
    /// Months whose amount a person has set, so that the policy does not raise it.
    pub(super) manual: Vec<Period>,
    /// What the policy gave when a person last set an amount. Nobody is asked about the same again.
    pub(super) seen: Vec<Rate>,
    /// That person left the months before this one as they were.
    #[serde(with = "stored::some_month")]
    pub(super) changed_from: Option<Month>,
    pub(super) recovered: Vec<Recovered>,
    /// The parts of those that were due after all, and not yet collected.
    pub(super) cancelled: Vec<Recovered>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct FormerApplicant {
    pub(super) resident: String,
    #[serde(with = "stored::month")]
    pub(super) last: Month,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Period {
    #[serde(with = "stored::month")]
    from: Month,
    /// The first month after it.
    #[serde(with = "stored::some_month")]
    end: Option<Month>,
}

/// A month's part of a decision to recover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recovered {
    pub decision: String,
    #[serde(with = "stored::month")]
    pub month: Month,
    pub fen: i64,
}

impl Bases {
    /// A month that is due again is not paid a second time while its debt is uncollected. `cancel` lowers the
    /// receivable of a decision by up to so many fen, and returns by how many; the line is lowered by the same.
    pub fn net(
        &mut self,
        line: &mut super::Amount,
        mut cancel: impl FnMut(&str, &str, i64) -> i64,
    ) {
        let Some(before) = self.by_claim.get(&line.claim).cloned() else { return };
        let month = line.month;
        for demand in before.recovered.iter().filter(|it| it.month == month) {
            let earlier = before
                .cancelled
                .iter()
                .filter(|it| it.month == month && it.decision == demand.decision);
            let open = line.fen.min(demand.fen - earlier.map(|it| it.fen).sum::<i64>());
            let fen = if open > 0 { cancel(&demand.decision, &line.resident, open) } else { 0 };
            if let Some(basis) = self.by_claim.get_mut(&line.claim).filter(|_| fen > 0) {
                Arc::make_mut(basis).cancelled.push(Recovered { fen, ..demand.clone() });
                line.fen -= fen;
            }
        }
    }

    /// The months from which a claim has had another applicant.
    pub(crate) fn handovers<'a>(&'a self, claim: &Claim) -> impl Iterator<Item = Month> + use<'a> {
        self.by_claim.get(&claim.id).into_iter().flat_map(|it| &it.former).map(|it| it.last.plus(1))
    }

    pub(super) fn of(&self, claim: &Claim) -> Arc<Basis> {
        self.by_claim.get(&claim.id).cloned().unwrap_or_else(|| Arc::new(self.migrated(claim)))
    }

    /// The monthly lists recorded neither which past amounts were manual nor since when a declared fact held. Where
    /// either may matter, a raise for the past waits for a person.
    fn migrated(&self, claim: &Claim) -> Basis {
        let mut basis = Basis::default();
        let Some(first) = claim.first_month() else { return basis };
        if let Some(fen) = claim.overruled_fen {
            basis.set_manual(first, None);
            basis.seen.push(Rate { from: first, fen });
            return basis;
        }
        let changes = claim.acts.iter().filter(|act| act.effect == Effect::Change);
        let changed = changes.filter_map(|act| Some(act.rates.first()?.from.max(act.listed))).max();
        if let Some(end) = changed.max(self.since.filter(|_| !claim.facts.is_empty())) {
            basis.set_manual(first, Some(end));
        }
        basis
    }
}

impl Basis {
    pub(super) fn applicant<'a>(&'a self, claim: &'a Claim, month: Month) -> &'a str {
        self.former.iter().find(|it| month <= it.last).map_or(&claim.resident, |it| &it.resident)
    }

    pub(super) fn is_manual(&self, month: Month) -> bool {
        self.manual.iter().any(|it| it.from <= month && it.end.is_none_or(|end| month < end))
    }

    /// Amounts are manual from one month on, and follow the policy again from `end`.
    pub(super) fn set_manual(&mut self, from: Month, end: Option<Month>) {
        for period in &mut self.manual {
            period.end = Some(period.end.map_or(from, |end| end.min(from)));
        }
        self.manual.push(Period { from, end });
        self.manual.retain(|it| it.end.is_none_or(|end| it.from < end));
    }

    /// Whether a person who knew that the policy gives this for a month has decided otherwise.
    pub(super) fn has_seen(&self, month: Month, policy_fen: i64) -> bool {
        let seen = self.seen.iter().rfind(|rate| rate.from <= month);
        (self.is_manual(month) || Some(month) < self.changed_from)
            && seen.is_some_and(|rate| rate.fen == policy_fen)
    }
}

/// Amounts by month, each kept only where it differs from the one before.
pub(super) fn rates(amounts: impl IntoIterator<Item = (Month, i64)>) -> Vec<Rate> {
    let mut rates: Vec<Rate> = amounts.into_iter().map(|(from, fen)| Rate { from, fen }).collect();
    rates.dedup_by_key(|rate| rate.fen);
    rates.shrink_to_fit();
    rates
}

/// The rates of a decision that follows the policy. The last amount carries on, but not beyond the period of a
/// declared fact: a month's days of care say nothing about the next.
pub(super) fn policy_rates(claim: &Claim, mut amounts: Vec<(Month, i64)>) -> Vec<Rate> {
    if let Some(&(last, _)) = amounts.last() {
        let end = policies::declared::ends(&claim.facts).filter(|end| *end >= last).min();
        amounts.extend(end.map(|end| (end.plus(1), 0)));
    }
    rates(amounts)
}
