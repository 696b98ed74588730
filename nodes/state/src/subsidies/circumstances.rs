//! What the calculation of what is owed reads of policies, registers and payouts.

use super::Answers;
use claims::{Circumstances, Payment, Receivable, Whereabouts};
use entitlements::{Dated, Gone};
use payouts::ClaimState;
use policies::{Date, Life, Month, Policy};

/// The calendar of payouts is the shorter one.
pub(super) fn payout_month(month: Month) -> Option<payouts::Month> {
    payouts::Month::new(month.year().try_into().ok()?, month.number().try_into().ok()?)
}

/// A month of the payouts in the calendar of claims and policies.
pub fn claim_month(month: payouts::Month) -> Option<Month> {
    Month::new(month.year().into(), month.number().into())
}

fn dated<'a>(answers: &'a Answers<'_>, (life, month): (Life, Month)) -> Dated<'a> {
    let zone = &answers.claims.zone;
    Dated { rows: answers.rows, zone, life, month, today: Date::at(answers.now_us, zone) }
}

impl Circumstances for Answers<'_> {
    fn policy(&self, id: &str) -> Option<&Policy> {
        self.entitlements.last_policy(id)
    }

    fn group_of(&self, policy: &str) -> &[String] {
        self.entitlements
            .groups(!self.claims.old_rules.ignores_corrections)
            .group_of(policy)
            .unwrap_or_default()
    }

    fn is_absent(&self, resident: &str, when: (Life, Month)) -> bool {
        dated(self, when).is_present(self.claims.merges.survivor(resident)) == Some(false)
    }

    fn whereabouts(&self, resident: &str) -> Whereabouts {
        let resident = self.claims.merges.survivor(resident);
        let now = Date::at(self.now_us, &self.claims.zone).month();
        match dated(self, (Life::default(), now)).gone(resident) {
            Some(Gone { day, is_dead: true }) => Whereabouts::Dead(day),
            Some(Gone { day, is_dead: false }) => Whereabouts::Away(day),
            None if self.rows.has("resident", resident.as_bytes()) => Whereabouts::Here,
            None => Whereabouts::Unknown,
        }
    }

    fn household_of(&self, resident: &str, when: (Life, Month)) -> Option<&str> {
        dated(self, when).household_of(self.claims.merges.survivor(resident))
    }

    fn members(&self, household: &str, when: (Life, Month)) -> Vec<&str> {
        dated(self, when).members_by_age(household)
    }

    fn housemates<'a>(&'a self, resident: &'a str) -> Vec<&'a str> {
        entitlements::housemates(self.rows, self.claims.merges.survivor(resident))
    }

    fn payments(&self, policy: &str, resident: &str) -> Vec<Payment> {
        let all = self.payouts.cover(policy, resident).into_iter();
        let all = all.filter(|it| it.paid + it.sent + it.drafted > 0).filter_map(|it| {
            let month = claim_month(it.month)?;
            let batch = claim_month(it.batch).unwrap_or(month);
            Some(Payment {
                month,
                paid_fen: it.paid,
                sent_fen: it.sent,
                drafted_fen: it.drafted,
                batch,
            })
        });
        all.collect()
    }

    fn receivables(&self, policy: &str, resident: &str) -> Vec<Receivable> {
        let own = self
            .payouts
            .claims_of(resident)
            .filter(|it| self.payouts.policy_name(it.policy) == policy);
        let taken_up =
            own.filter(|it| matches!(it.state, ClaimState::TakenUp | ClaimState::Settled));
        let receivable = |it: &payouts::Claim| {
            Some(Receivable {
                id: it.id.clone(),
                months: claim_month(it.from)?..=claim_month(it.to)?,
                fen: it.fen,
            })
        };
        taken_up.filter_map(receivable).collect()
    }
}
