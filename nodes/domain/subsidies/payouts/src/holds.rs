//! Money that somebody holds: the entitlement goes on, and it is paid once the hold ends.

use crate::accounts::Entry;
use crate::payout::{Grant, Payout, Place};
use crate::payouts::{Payouts, Writer, account_of};
use crate::rows::Booking;
use crate::{Account, Done, Month, Part, check};
use schema::Refusal;
use schema::table::Cell;
use serde::{Deserialize, Serialize};

/// Holds at a time.
const HOLDS_MAX: usize = 100_000;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Held {
    /// The last month whose batches pass the person over.
    pub(crate) until: Month,
    pub(crate) actor: String,
    pub(crate) reason: String,
}

impl Payouts {
    pub(crate) fn grant(&self, policy: &str, resident: &str) -> Result<Grant, Refusal> {
        let number = self.policies.find(policy);
        let policy = number
            .ok_or_else(|| Refusal::not_found(format!("nothing was ever due under {policy:?}")))?;
        Ok(Grant { resident: resident.into(), policy })
    }

    /// Visits the reasons of a person's holds and payees.
    pub fn visit_texts(&mut self, key: &str, visit: &mut dyn FnMut(&mut String)) {
        for grant in self.holds.clone().keys().filter(|it| *it.resident == *key) {
            self.holds.get_mut(grant).into_iter().for_each(|it| visit(&mut it.reason));
        }
        self.payees.visit_texts(key, visit);
    }

    /// Whether the batches of a month pass somebody over.
    pub fn is_held(&self, policy: &str, resident: &str, batch: Month) -> bool {
        self.grant(policy, resident)
            .is_ok_and(|it| self.holds.get(&it).is_some_and(|held| batch <= held.until))
    }

    /// Whether somebody has decided to pay a month that a list calls paid.
    pub fn is_paid_anyway(&self, policy: &str, resident: &str, month: Month) -> bool {
        self.grant(policy, resident).is_ok_and(|it| self.waiting.paid_anyway.contains(&(it, month)))
    }

    fn tell_hold(
        &self,
        to: &mut Writer<'_>,
        grant: &Grant,
        until: Option<Month>,
        [state, actor, reason]: [&str; 3],
    ) {
        let row = vec![
            Cell::text(self.policies.name(grant.policy)),
            Cell::text(&*grant.resident),
            Cell::Int(to.at.index as i64),
            Cell::text(state),
            until.map_or(Cell::Null, |until| Cell::text(until.to_string())),
            Cell::text(actor),
            Cell::text(reason),
            Cell::Time(to.at.time_us),
        ];
        to.changes.append("payout_hold", row);
    }

    pub(crate) fn hold(
        &mut self,
        to: &mut Writer<'_>,
        policy: &str,
        resident: &str,
        held: Held,
    ) -> Result<Done, Refusal> {
        check::name("a policy's id", policy)?;
        check::name("a resident's key", resident)?;
        check::person(&held.actor)?;
        check::reason(&held.reason)?;
        if self.holds.len() >= HOLDS_MAX {
            return Err(Refusal::exhausted(format!("there are {HOLDS_MAX} holds already")));
        }
        let policy = self.policies.number(policy);
        let policy = policy.ok_or_else(|| Refusal::exhausted("too many policies"))?;
        let grant = Grant { resident: resident.into(), policy };
        for placed in self.unsealed(resident, |it, batch| it.grant == grant && batch <= held.until)
        {
            self.lower(to, &placed, placed.fen, [&held.actor, &held.reason]);
        }
        if self.holds.get(&grant) != Some(&held) {
            self.tell_hold(to, &grant, Some(held.until), ["held", &held.actor, &held.reason]);
            self.holds.insert(grant, held);
        }
        Ok(Done::Settled)
    }

    pub(crate) fn release(
        &mut self,
        to: &mut Writer<'_>,
        policy: &str,
        resident: &str,
        actor: &str,
        reason: &str,
    ) -> Result<Done, Refusal> {
        check::person(actor)?;
        check::reason(reason)?;
        let grant = self.grant(policy, resident)?;
        if self.holds.remove(&grant).is_some() {
            self.tell_hold(to, &grant, None, ["released", actor, reason]);
        }
        Ok(Done::Settled)
    }

    /// Nobody is to have it any more, such as after a death: the next budget can use it.
    pub(crate) fn give_back(
        &mut self,
        to: &mut Writer<'_>,
        [policy, resident]: [&str; 2],
        year: u16,
        [actor, reason]: [&str; 2],
    ) -> Result<Done, Refusal> {
        check::person(actor)?;
        check::reason(reason)?;
        let grant = self.grant(policy, resident)?;
        let first = Payout { grant, month: Month::default(), part: Part::Regular };
        let own = self.open.range(first.clone()..);
        let own = own.take_while(|(payout, _)| payout.grant == first.grant);
        let kept: Vec<_> = own
            .filter(|(_, open)| open.place != Place::InBatch && open.kept != 0)
            .map(|(payout, open)| (payout.clone(), *open))
            .collect();
        let mut entry = Entry::default();
        let budget = Account::Budget { policy: first.grant.policy, year };
        for (payout, open) in kept {
            entry.moves(&account_of(open.place), &budget, open.kept);
            if let Some(open) = self.open.get_mut(&payout) {
                open.kept = 0;
            }
        }
        self.book(to, entry, &Booking { what: "give back", batch: "", actor, reason });
        Ok(Done::Settled)
    }
}
