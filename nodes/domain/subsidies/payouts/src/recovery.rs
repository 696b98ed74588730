//! Money that was paid and was not due. A claim is a proposal until a named person takes it up, and a person
//! decides each step after that.

use crate::accounts::Entry;
use crate::payout::Grant;
use crate::payouts::{Payouts, Writer};
use crate::rows::{Booking, text};
use crate::{Account, Claim, ClaimState, CollectedBy, Done, Due, Month, RecoveryStep, check};
use schema::table::Cell;
use schema::{At, Changes, Refusal, same_person};
use std::sync::Arc;

/// Claims ever made.
const CLAIMS_MAX: usize = 1_000_000;

/// What a row of a claim says beside the claim itself.
struct Told<'a> {
    moved: i64,
    by: &'a str,
    actor: &'a str,
    reason: &'a str,
}

fn precondition(said: String) -> Refusal {
    Refusal::precondition(said)
}

fn no_objection(is_open: bool) -> Result<(), Refusal> {
    let said =
        || precondition("an objection is open: nothing is recovered until it ends".to_owned());
    (!is_open).then_some(()).ok_or_else(said)
}

impl Payouts {
    pub(crate) fn recover(
        &mut self,
        to: &mut Writer<'_>,
        step: RecoveryStep,
        owed: &mut dyn Iterator<Item = Due>,
    ) -> Result<Done, Refusal> {
        match step {
            RecoveryStep::Propose {
                claim,
                policy,
                resident,
                from,
                to: last,
                fen,
                actor,
                reason,
            } => {
                check::name("the name of who proposes", &actor)?;
                let told = Told { moved: 0, by: "", actor: &actor, reason: &reason };
                self.propose(to, &claim, [&policy, &resident], ([from, last], fen), &told)
            }
            RecoveryStep::TakeUp { claim, actor, monthly_cap, objection_open } => {
                no_objection(objection_open)?;
                self.take_up(to, &claim, &actor, monthly_cap)
            }
            RecoveryStep::Collect { claim, turn, by, month, fen, actor, objection_open } => {
                no_objection(objection_open)?;
                self.collect(to, [&claim, &actor], (turn, by), (month, fen), owed)
            }
            RecoveryStep::WriteOff { claim, actor, reason } => {
                self.give_up(to, &claim, [&actor, &reason], ClaimState::Settled)
            }
            RecoveryStep::Drop { claim, actor, reason } => {
                self.give_up(to, &claim, [&actor, &reason], ClaimState::Dropped)
            }
        }
    }

    /// Resident and month of each payout that is on its way, came back or is set aside.
    pub fn unsettled(&self) -> impl Iterator<Item = (&str, Month)> {
        self.open.keys().map(|payout| (&*payout.grant.resident, payout.month))
    }

    /// Somebody's recoveries, after the upgrade.
    pub fn claims_of(&self, resident: &str) -> impl Iterator<Item = &Claim> {
        let ids = self.recoveries.get(resident).into_iter().flatten();
        ids.filter_map(|id| self.claims.get(id.as_str()))
    }

    fn overlapping(&self, policy: u16, resident: &str, [from, last]: [Month; 2]) -> Vec<Claim> {
        self.claims_of(resident)
            .filter(|it| it.policy == policy && it.from <= last && from <= it.to)
            .cloned()
            .collect()
    }

    /// Books the debt that a decision demands. It replaces proposals for the same months.
    pub fn open_receivable(
        &mut self,
        (at, changes): (At, &mut Changes),
        id: &str,
        [policy, resident]: [&str; 2],
        (months, fen): ([Month; 2], i64),
        [actor, reason]: [&str; 2],
    ) -> Result<(), Refusal> {
        check::person(actor)?;
        check::fen(fen)?;
        let policy = self.policies.find(policy).filter(|_| self.claim(id).is_err());
        let policy = policy.ok_or_else(|| precondition(format!("claim {id} is another one")))?;
        let (to, mut alias) = (&mut Writer { at, changes }, None);
        for other in self.overlapping(policy, resident, months) {
            if other.state == ClaimState::Proposed {
                self.give_up(
                    to,
                    &other.id,
                    [actor, &format!("replaced by {id}")],
                    ClaimState::Dropped,
                )?;
                alias = alias.or((other.fen == fen).then_some(other.id));
            }
        }
        self.decided.insert(id.to_owned(), alias);
        self.add_claim(
            to,
            id,
            (policy, resident),
            (months, fen),
            &Told { moved: 0, by: "", actor, reason },
        );
        self.take_up(to, id, actor, fen).map(drop)
    }

    /// Lowers a debt by up to `fen` that were due after all, as far as they were not collected. Returns by how much.
    pub fn cancel_receivable(
        &mut self,
        (at, changes): (At, &mut Changes),
        id: &str,
        fen: i64,
    ) -> i64 {
        let is_booked = |it: &Claim| matches!(it.state, ClaimState::TakenUp | ClaimState::Settled);
        let Some(mut claim) = self.claim(id).ok().filter(is_booked) else { return 0 };
        let open = fen.clamp(0, claim.left);
        let forgiven = self.written_off.get_mut(&claim.id).map_or(0, |all| {
            let part = (fen - open).clamp(0, *all);
            *all -= part;
            part
        });
        let (moved, to, actor) = (open + forgiven, &mut Writer { at, changes }, check::MACHINE);
        if moved > 0 {
            let owed = Account::Recoverable { resident: claim.resident.as_str().into() };
            for (from, fen) in [(owed, open), (Account::WrittenOff, forgiven)] {
                self.move_claimed(to, [&from, &Account::Paid], fen, ["cancel", actor, id]);
            }
            (claim.fen, claim.left) = (claim.fen - moved, claim.left - open);
            if claim.left == 0 {
                claim.state = ClaimState::Settled;
            }
            self.keep(to, claim, &Told { moved, by: "", actor, reason: "it was due after all" });
        }
        moved
    }

    /// A recovery by either of its ids.
    pub fn claim(&self, id: &str) -> Result<Claim, Refusal> {
        let alias = || self.decided.iter().find(|it| it.1.as_deref() == Some(id));
        let own = self.claims.get(id);
        let live = own.filter(|it| it.state != ClaimState::Dropped);
        let claim = live.or_else(|| self.claims.get(alias()?.0.as_str())).or(own).cloned();
        claim.ok_or_else(|| Refusal::not_found(format!("there is no recovery {id:?}")))
    }

    fn keep(&mut self, to: &mut Writer<'_>, mut claim: Claim, told: &Told<'_>) -> Done {
        if told.actor != check::MACHINE && !self.is_alone(&claim, told.actor) {
            self.handled_by.remove(&claim.id);
        }
        claim.rows += 1;
        let row = claim_row(to.at, &claim, self.policies.name(claim.policy), told);
        to.changes.append("recovery", row);
        self.claims.insert(claim.id.as_str().into(), claim.clone());
        Done::Claim(Box::new(claim))
    }

    fn propose(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        [policy, resident]: [&str; 2],
        ([from, last], fen): ([Month; 2], Option<i64>),
        told: &Told<'_>,
    ) -> Result<Done, Refusal> {
        check::name("a claim's id", id)?;
        check::reason(told.reason)?;
        let number = self.policies.find(policy);
        let policy =
            number.ok_or_else(|| precondition(format!("{policy:?} never paid anything")))?;
        if let Ok(claim) = self.claim(id) {
            let has_months = claim.id != id || (claim.from, claim.to) == (from, last);
            if (claim.policy, &*claim.resident) == (policy, resident) && has_months {
                return Ok(Done::Claim(Box::new(claim)));
            }
            return Err(precondition(format!("claim {id} is another one")));
        }
        if self.claims.len() >= CLAIMS_MAX {
            return Err(Refusal::exhausted(format!("there are {CLAIMS_MAX} claims already")));
        }
        let free = self.unclaimed(&Grant { resident: resident.into(), policy }, from, last);
        // Who enters a decision's debt by hand gets that debt, and no second one.
        for claim in self.overlapping(policy, resident, [from, last]) {
            if fen.map_or(free < 1, |fen| fen == claim.fen)
                && let Some(alias @ None) = self.decided.get_mut(&claim.id)
            {
                *alias = Some(id.to_owned());
                return Ok(Done::Claim(Box::new(claim)));
            }
        }
        let fen = fen.unwrap_or(free);
        if fen < 1 || fen > free {
            let said =
                format!("of these months {free} fen were paid and are not claimed, not {fen}");
            return Err(precondition(said));
        }
        Ok(self.add_claim(to, id, (policy, resident), ([from, last], fen), told))
    }

    fn add_claim(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        (policy, resident): (u16, &str),
        ([from, last], fen): ([Month; 2], i64),
        told: &Told<'_>,
    ) -> Done {
        if self.is_upgraded {
            self.recoveries.entry(resident.to_owned()).or_default().push(id.to_owned());
            self.handled_by.insert(id.to_owned(), told.actor.to_owned());
        }
        let claim = Claim {
            id: id.to_owned(),
            policy,
            resident: resident.to_owned(),
            from,
            to: last,
            fen,
            left: fen,
            state: ClaimState::Proposed,
            monthly_cap: 0,
            turns: 0,
            offset: (from, 0),
            rows: 0,
        };
        self.keep(to, claim, told)
    }

    /// What was paid for these months, without what other claims on any of them ask for.
    fn unclaimed(&self, grant: &Grant, from: Month, last: Month) -> i64 {
        let runs = self.paid.runs(grant).iter();
        let paid = runs.map(|run| {
            let (first, end) = (run.from.max(from), run.from.plus(run.months).min(last.plus(1)));
            i64::from(end.since(first).unwrap_or(0)) * run.fen
        });
        let is_other = |claim: &&Claim| {
            claim.policy == grant.policy
                && *claim.resident == *grant.resident
                && claim.state != ClaimState::Dropped
                && claim.from <= last
                && from <= claim.to
        };
        paid.sum::<i64>()
            - self.claims.values().filter(is_other).map(|claim| claim.fen).sum::<i64>()
    }

    fn take_up(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        actor: &str,
        monthly_cap: i64,
    ) -> Result<Done, Refusal> {
        check::person(actor)?;
        check::fen(monthly_cap)?;
        let mut claim = self.claim(id)?;
        if claim.state == ClaimState::TakenUp && claim.monthly_cap == monthly_cap {
            return Ok(Done::Claim(Box::new(claim)));
        }
        if claim.state == ClaimState::TakenUp && self.decided.contains_key(&claim.id) {
            claim.monthly_cap = monthly_cap;
            return Ok(self.keep(
                to,
                claim,
                &Told { moved: 0, by: "", actor, reason: "monthly cap" },
            ));
        }
        if claim.state != ClaimState::Proposed {
            return Err(precondition(format!("claim {id} is {}", claim.state.as_str())));
        }
        claim.monthly_cap = monthly_cap;
        claim.state = ClaimState::TakenUp;
        let owed = Account::Recoverable { resident: claim.resident.as_str().into() };
        let fen = claim.fen;
        self.move_claimed(to, [&Account::Paid, &owed], fen, ["take up", actor, id]);
        Ok(self.keep(to, claim, &Told { moved: fen, by: "", actor, reason: "" }))
    }

    fn is_alone(&self, claim: &Claim, actor: &str) -> bool {
        self.handled_by.get(&claim.id).is_some_and(|it| same_person(it, actor))
    }

    /// Counts `fen` of what is owed as paid, in the order given. The caller then lowers the unsealed lines.
    fn offset(&mut self, fen: i64, owed: &mut dyn Iterator<Item = Due>) -> Result<(), Refusal> {
        let (mut left, mut paid, mut policies) = (fen, self.paid.clone(), self.policies.clone());
        for due in owed {
            let part = left.min(due.fen);
            if part > 0
                && let Some(policy) = policies.number(&due.policy)
            {
                paid.add_offset(&Grant { resident: due.resident.into(), policy }, due.month, part);
                left -= part;
            }
        }
        if left > 0 {
            let free = fen - left;
            return Err(precondition(format!(
                "only {free} fen are due by then and not sealed: {fen} cannot be offset"
            )));
        }
        (self.paid, self.policies) = (paid, policies);
        Ok(())
    }

    fn move_claimed(
        &mut self,
        to: &mut Writer<'_>,
        [from, into]: [&Account; 2],
        fen: i64,
        [what, actor, claim]: [&str; 3],
    ) {
        let mut entry = Entry::default();
        entry.moves(from, into, fen);
        self.book(to, entry, &Booking { what, batch: "", actor, reason: claim });
    }

    fn collect(
        &mut self,
        to: &mut Writer<'_>,
        [id, actor]: [&str; 2],
        (turn, by): (u32, CollectedBy),
        (month, fen): (Month, i64),
        due: &mut dyn Iterator<Item = Due>,
    ) -> Result<Done, Refusal> {
        check::person(actor)?;
        check::fen(fen)?;
        let mut claim = self.claim(id)?;
        if (1..=claim.turns).contains(&turn) {
            return Ok(Done::Claim(Box::new(claim)));
        }
        if claim.state != ClaimState::TakenUp || turn != claim.turns + 1 || fen > claim.left {
            let (state, next) = (claim.state.as_str(), claim.turns + 1);
            let said =
                format!("claim {id} is {state}, {} fen are left, next is turn {next}", claim.left);
            return Err(precondition(said));
        }
        let owed = Account::Recoverable { resident: claim.resident.as_str().into() };
        let (into, by) = match by {
            // What is due was given in full: a part of it as money, this part as a debt that is gone.
            CollectedBy::Offset => {
                let taken = if claim.offset.0 == month { claim.offset.1 } else { 0 };
                if taken + fen > claim.monthly_cap || month < claim.offset.0 {
                    let cap = claim.monthly_cap;
                    let said = format!("{taken} fen of at most {cap} were taken off in {month}");
                    return Err(precondition(said));
                }
                if self.is_upgraded {
                    self.offset(fen, due)?;
                }
                claim.offset = (month, taken + fen);
                (Account::Paid, "offset")
            }
            CollectedBy::Repaid => {
                (Account::Budget { policy: claim.policy, year: month.year() }, "repaid")
            }
        };
        claim.turns = turn;
        claim.left -= fen;
        if claim.left == 0 {
            claim.state = ClaimState::Settled;
        }
        self.move_claimed(to, [&owed, &into], fen, [by, actor, id]);
        Ok(self.keep(to, claim, &Told { moved: fen, by, actor, reason: "" }))
    }

    /// Writes off what is left, or drops a proposal.
    fn give_up(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        [actor, reason]: [&str; 2],
        end: ClaimState,
    ) -> Result<Done, Refusal> {
        check::person(actor)?;
        check::reason(reason)?;
        let mut claim = self.claim(id)?;
        if claim.state == end {
            return Ok(Done::Claim(Box::new(claim)));
        }
        let is_write_off = end == ClaimState::Settled;
        let from = if is_write_off { ClaimState::TakenUp } else { ClaimState::Proposed };
        if claim.state != from {
            return Err(precondition(format!("claim {id} is {}", claim.state.as_str())));
        }
        if is_write_off && self.is_alone(&claim, actor) {
            return Err(precondition(format!(
                "only {actor} has handled {id}: another person has to write it off"
            )));
        }
        let left = std::mem::take(&mut claim.left);
        claim.state = end;
        if is_write_off {
            self.written_off.extend(self.is_upgraded.then(|| (claim.id.clone(), left)));
            let owed = Account::Recoverable { resident: Arc::from(claim.resident.as_str()) };
            self.move_claimed(to, [&owed, &Account::WrittenOff], left, ["write off", actor, id]);
        }
        let by = if is_write_off { "written_off" } else { "" };
        Ok(self.keep(to, claim, &Told { moved: left, by, actor, reason }))
    }
}

fn claim_row(at: At, claim: &Claim, policy: &str, told: &Told<'_>) -> Vec<Cell> {
    vec![
        Cell::text(&claim.id),
        Cell::Int(i64::from(claim.rows)),
        Cell::text(claim.state.as_str()),
        Cell::text(policy),
        Cell::text(&claim.resident),
        Cell::text(claim.from.to_string()),
        Cell::text(claim.to.to_string()),
        Cell::Int(claim.fen),
        Cell::Int(claim.left),
        Cell::Int(told.moved),
        text(told.by),
        text(told.actor),
        text(told.reason),
        Cell::Time(at.time_us),
        Cell::Int(at.index as i64),
    ]
}
