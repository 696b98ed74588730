//! The state of all payouts, and the way of a step to what carries it out.

use crate::accounts::{Accounts, Entry};
use crate::batch::Line;
use crate::holds::Held;
use crate::messages;
use crate::names::Names;
use crate::paid::Paid;
use crate::payout::{Grant, Open, Payout, Place, Placed};
use crate::returns::Kept;
use crate::rows::{Booking, batch_row};
use crate::{
    Account, Batch, BatchLine, BatchState, Claim, Cover, Done, Due, Month, PaidMonths, Part,
    Payees, PayoutStep, SealedFile, Word, check,
};
use imbl::{OrdMap, Vector};
use schema::{At, Changes, Refusal, StoredFile};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Everything that was paid, is on its way or is claimed back. A copy costs nothing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Payouts {
    pub(crate) policies: Names,
    #[serde(with = "schema::positional")]
    pub(crate) paid: Paid,
    #[serde(with = "schema::positional")]
    pub(crate) open: OrdMap<Payout, Open>,
    pub(crate) batches: OrdMap<Arc<str>, Batch>,
    /// Of batches that are neither closed nor cancelled.
    #[serde(with = "schema::positional")]
    pub(crate) lines: OrdMap<Arc<str>, Vector<Line>>,
    pub(crate) holds: OrdMap<Grant, Held>,
    pub(crate) accounts: Accounts,
    pub(crate) claims: OrdMap<Arc<str>, Claim>,
    #[serde(default, with = "schema::positional::added")]
    pub kept: Kept,
    /// See [`Self::upgrade`].
    #[serde(default, with = "schema::added")]
    pub is_upgraded: bool,
    /// Every line that the bank has not answered.
    #[serde(default, with = "schema::positional::added")]
    pub placed: OrdMap<Payout, Placed>,
    #[serde(default, with = "schema::added")]
    pub payees: Payees,
    /// By batch: its lines as they were approved, and later as they were sealed.
    #[serde(default, with = "schema::added")]
    pub reviews: OrdMap<String, StoredFile>,
    #[serde(default, with = "schema::added")]
    pub sealed: OrdMap<String, SealedFile>,
    /// Who last set the budget of a policy and year.
    #[serde(default, with = "schema::added")]
    pub funded_by: OrdMap<(String, u16), String>,
    /// The ids of each resident's recoveries.
    #[serde(default, with = "schema::added")]
    pub recoveries: OrdMap<String, Vec<String>>,
    /// Recoveries that a decision opened, with the id under which the same debt was also proposed by hand.
    #[serde(default, with = "schema::added")]
    pub decided: OrdMap<String, Option<String>>,
    /// The fen that were written off, by recovery.
    #[serde(default, with = "schema::added")]
    pub written_off: OrdMap<String, i64>,
    /// Recoveries that only one person has handled.
    #[serde(default, with = "schema::added")]
    pub handled_by: OrdMap<String, String>,
    #[serde(default, with = "schema::added")]
    pub restore_hold: Option<crate::RestoreHold>,
    #[serde(default, with = "schema::added")]
    pub waiting: crate::Waiting,
}

/// How a payout stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// It was never in a batch, or not in one that was sent.
    New,
    /// In a batch. Once that was sent nobody knows whether it was paid until the bank has said so.
    OnItsWay,
    Paid {
        fen: i64,
    },
    /// It waits for the next batch.
    Returned,
    Held,
}

impl Payouts {
    /// Carries out a step. A draft pays `due`, and an offset is taken from it.
    /// A refused step changes nothing, and a repeated one
    /// changes nothing again.
    pub fn step(
        &mut self,
        at: At,
        step: PayoutStep,
        due: &mut dyn Iterator<Item = Due>,
        changes: &mut Changes,
    ) -> Result<Done, Refusal> {
        if step.needs_upgrade() && !self.is_upgraded {
            return Err(Refusal::precondition("upgrade all nodes first"));
        }
        let mut writer = Writer { at, changes };
        let to = &mut writer;
        match step {
            PayoutStep::Fund { policy, year, from_fen, to_fen, actor, reason } => {
                self.fund(to, &policy, year, [from_fen, to_fen], [&actor, &reason])
            }
            PayoutStep::Draft { batch, month, actor } => self.draft(to, &batch, month, &actor, due),
            PayoutStep::Withdraw { batch, resident, actor, reason } => {
                self.withdraw(to, &batch, (&resident, None), &actor, &reason)
            }
            PayoutStep::WithdrawUnder { policy, batch, resident, actor, reason } => {
                self.withdraw(to, &batch, (&resident, Some(&policy)), &actor, &reason)
            }
            PayoutStep::Approve { batch, actor, over_budget } => {
                self.approve(to, &batch, &actor, &over_budget)
            }
            PayoutStep::Cancel { batch, actor, reason } => self.cancel(to, &batch, &actor, &reason),
            PayoutStep::Seal { batch, actor, form } => self.seal(to, &batch, &actor, form),
            PayoutStep::Send { batch, actor } => self.send(to, &batch, &actor),
            PayoutStep::Answer { batch, lines } => self.answer(to, &batch, &lines),
            PayoutStep::Vouch { batch, word, actor, reason } => {
                self.vouch(to, &batch, word, &actor, &reason)
            }
            PayoutStep::Reconcile { batch, actor, release, statement, differences } => {
                self.reconcile(to, &batch, &actor, [release, statement], &differences)
            }
            PayoutStep::Close { batch, actor } => self.close(to, &batch, &actor),
            PayoutStep::Hold { policy, resident, until, actor, reason } => {
                self.hold(to, &policy, &resident, Held { until, actor, reason })
            }
            PayoutStep::Release { policy, resident, actor, reason } => {
                self.release(to, &policy, &resident, &actor, &reason)
            }
            PayoutStep::GiveBack { policy, resident, year, actor, reason } => {
                self.give_back(to, [&policy, &resident], year, [&actor, &reason])
            }
            PayoutStep::Recover(step) => self.recover(to, step, due),
            PayoutStep::Check { batch } => {
                Ok(Done::Batch(Box::new(self.known_batch(&batch)?.clone())))
            }
            PayoutStep::ApproveReviewed { reviewed, over_budget } => {
                self.approve_reviewed(to, reviewed, &over_budget)
            }
            PayoutStep::SealFile { reviewed, file } => self.seal_file(to, reviewed, file),
            PayoutStep::NamePayee(payee) => self.name_payee(to, &payee),
            PayoutStep::ConfirmRestore(answers) => crate::restore::confirm(self, to, &answers),
            PayoutStep::DecideListed(listed) => crate::waiting::decide(self, to, &listed),
            PayoutStep::NoteReview { batch, reviewer, targets } => {
                crate::waiting::note_review(self, batch, reviewer, targets)
            }
        }
    }

    /// Switches to today's rules, and indexes the lines and recoveries that exist. A second call does nothing.
    pub fn upgrade(&mut self) {
        let Self { is_upgraded, placed, recoveries, lines, kept, claims, paid, .. } = self;
        if std::mem::replace(is_upgraded, true) {
            return;
        }
        let draft = kept.draft.iter().map(|it| (Arc::from(it.id.as_str()), &it.lines));
        for (batch, lines) in lines.iter().map(|(id, lines)| (Arc::clone(id), lines)).chain(draft) {
            for (at, line) in lines.iter().enumerate().filter(|it| it.1.word == Word::Unknown) {
                placed.insert(
                    line.payout.clone(),
                    Placed { batch: Arc::clone(&batch), at, fen: line.fen },
                );
            }
        }
        for claim in claims.values() {
            recoveries.entry(claim.resident.clone()).or_default().push(claim.id.clone());
            // It was booked and not deducted: now it lowers the month's line, or shows as an overpayment.
            if let (month, fen @ 1..) = claim.offset {
                paid.add_offset(
                    &Grant { resident: claim.resident.as_str().into(), policy: claim.policy },
                    month,
                    fen,
                );
            }
        }
    }

    /// The reviews and the sealed files of batches.
    pub fn files(&self) -> impl Iterator<Item = &StoredFile> {
        self.reviews.values().chain(self.sealed.values().map(|it| &it.file))
    }

    pub(crate) fn is_same_person(&self, one: &str, other: &str) -> bool {
        one == other || self.is_upgraded && schema::same_person(one, other)
    }

    pub(crate) fn placed_of<'a>(
        &'a self,
        resident: &'a str,
    ) -> impl Iterator<Item = (&'a Payout, &'a Placed)> {
        let grant = Grant { resident: resident.into(), policy: 0 };
        let from =
            self.placed.range(Payout { grant, month: Month::default(), part: Part::Regular }..);
        from.take_while(move |(payout, _)| *payout.grant.resident == *resident)
    }

    /// The months for which somebody was paid or has a line, in order.
    pub fn cover(&self, policy: &str, resident: &str) -> Vec<Cover> {
        fn entry(all: &mut Vec<Cover>, month: Month) -> &mut Cover {
            let at = all.binary_search_by_key(&month, |it| it.month).unwrap_or_else(|at| {
                all.insert(at, Cover { month, ..Cover::default() });
                at
            });
            &mut all[at]
        }
        let mut all = Vec::new();
        let Some(policy) = self.policies.find(policy) else { return all };
        for run in self.paid.runs(&Grant { resident: resident.into(), policy }) {
            for month in 0..run.months {
                let cover = entry(&mut all, run.from.plus(month));
                cover.paid += run.fen;
                cover.offset += if matches!(run.part, Part::Offset(_)) { run.fen } else { 0 };
            }
        }
        for (payout, placed) in self.placed_of(resident).filter(|it| it.0.grant.policy == policy) {
            let cover = entry(&mut all, payout.month);
            match self.unsealed_month(&placed.batch) {
                Some(month) => {
                    (cover.drafted, cover.batch) =
                        (cover.drafted + placed.fen, cover.batch.max(month));
                }
                None => cover.sent += placed.fen,
            }
        }
        all
    }

    /// The part under which more is paid for a month, `late` months after it fell due. One that was returned or
    /// held comes first.
    pub fn next_part(&self, due: &Due, late: u16) -> Part {
        let first = if late == 0 { Part::Regular } else { Part::Arrears(late) };
        let Some(policy) = self.policies.find(&due.policy) else { return first };
        let grant = Grant { resident: due.resident.as_str().into(), policy };
        let paid = self.paid.runs(&grant).iter().filter(|run| run.has(due.month, run.part));
        let mut used: Vec<_> =
            paid.map(|run| run.part).filter(|it| !matches!(it, Part::Offset(_))).collect();
        for (payout, open) in self.open_in(&grant, due.month) {
            if open.place != Place::InBatch {
                return payout.part;
            }
            used.push(payout.part);
        }
        let correction =
            (late.max(1)..=u16::MAX).map(Part::Correction).find(|it| !used.contains(it));
        correction.filter(|_| !used.is_empty()).unwrap_or(first)
    }

    pub(crate) fn open_in(
        &self,
        grant: &Grant,
        month: Month,
    ) -> impl Iterator<Item = (&Payout, &Open)> {
        let first = |month| Payout { grant: grant.clone(), month, part: Part::Regular };
        self.open.range(first(month)..first(month.plus(1)))
    }

    pub fn policy_name(&self, number: u16) -> &str {
        self.policies.name(number)
    }

    pub fn batch(&self, id: &str) -> Option<&Batch> {
        self.batches.get(id)
    }

    pub fn batches(&self) -> impl Iterator<Item = &Batch> {
        self.batches.values()
    }

    pub fn claims(&self) -> impl Iterator<Item = &Claim> {
        self.claims.values()
    }

    pub fn accounts(&self) -> &Accounts {
        &self.accounts
    }

    /// An account as people call it: `budget old_age_allowance 2027`.
    pub fn account_name(&self, account: &Account) -> String {
        let (account, owner) = crate::rows::names_of(account, &self.policies);
        if owner.is_empty() { account.to_owned() } else { format!("{account} {owner}") }
    }

    /// The account of a policy's budget. `None` where nobody has named the policy yet.
    pub fn budget(&self, policy: &str, year: u16) -> Option<Account> {
        self.policies.find(policy).map(|policy| Account::Budget { policy, year })
    }

    /// All that somebody was paid, policy by policy.
    pub fn paid_to<'a>(
        &'a self,
        resident: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a [PaidMonths])> {
        self.paid.of(resident).map(|(policy, runs)| (self.policies.name(policy), runs))
    }

    pub fn standing(&self, policy: &str, resident: &str, month: Month, part: Part) -> Standing {
        let Some(policy) = self.policies.find(policy) else { return Standing::New };
        let grant = Grant { resident: resident.into(), policy };
        if let Some(fen) = self.paid.amount(&grant, month, part) {
            return Standing::Paid { fen };
        }
        match self.open.get(&Payout { grant, month, part }).map(|open| open.place) {
            None => Standing::New,
            Some(Place::InBatch) => Standing::OnItsWay,
            Some(Place::Returned) => Standing::Returned,
            Some(Place::Held) => Standing::Held,
        }
    }

    /// Payouts that are neither paid nor new, and runs of months that were paid, of how many people's grants.
    pub fn sizes(&self) -> (usize, usize, usize) {
        let (runs, grants) = self.paid.size();
        (self.open.len(), runs, grants)
    }

    pub fn known_batch(&self, id: &str) -> Result<&Batch, Refusal> {
        self.batches.get(id).ok_or_else(|| Refusal::not_found(messages::batch_not_found(id)))
    }

    /// Changes a batch's head and writes its row.
    pub(crate) fn change_batch(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        [actor, reason]: [&str; 2],
        change: impl FnOnce(&mut Batch),
    ) -> Result<Done, Refusal> {
        let Some(batch) = self.batches.get_mut(id) else {
            return Err(Refusal::not_found(messages::batch_not_found(id)));
        };
        change(batch);
        batch.rows += 1;
        to.changes.append("payout_batch", batch_row(to.at, batch, actor, reason));
        if !batch.is_open() {
            self.waiting.forget_reviews(id);
        }
        Ok(Done::Batch(Box::new(batch.clone())))
    }

    pub(crate) fn book(&mut self, to: &mut Writer<'_>, entry: Entry, booking: &Booking<'_>) {
        self.accounts.book(to.at, entry, booking, &self.policies, to.changes);
    }

    /// Sets a budget. Its other side says what was granted in all.
    fn fund(
        &mut self,
        to: &mut Writer<'_>,
        policy: &str,
        year: u16,
        [from_fen, to_fen]: [i64; 2],
        [actor, reason]: [&str; 2],
    ) -> Result<Done, Refusal> {
        check::name("a policy's id", policy)?;
        check::person(actor)?;
        check::reason(reason)?;
        if !(0..=check::FEN_MAX).contains(&to_fen) {
            return Err(Refusal::invalid(format!("a budget is 0 to {} fen", check::FEN_MAX)));
        }
        let number = self.policies.find(policy);
        let granted =
            number.map_or(0, |policy| -self.accounts.balance(&Account::Granted { policy, year }));
        if granted == to_fen {
            return Ok(Done::Settled);
        }
        if granted != from_fen {
            let said = messages::budget_changed(policy, year, granted, from_fen);
            return Err(Refusal::precondition(said));
        }
        let mut policies = self.policies.clone();
        let Some(policy) = policies.number(policy) else {
            return Err(Refusal::exhausted("there are too many policies"));
        };
        let mut entry = Entry::default();
        let budget = Account::Budget { policy, year };
        entry.moves(&Account::Granted { policy, year }, &budget, to_fen - granted);
        if let Some((_, missing)) = self.accounts.short_of(&entry) {
            let said = messages::budget_spent(missing);
            return Err(Refusal::precondition(said));
        }
        if self.is_upgraded {
            self.funded_by.insert((policies.name(policy).to_owned(), year), actor.to_owned());
        }
        self.policies = policies;
        self.book(to, entry, &Booking { what: "budget", batch: "", actor, reason });
        Ok(Done::Settled)
    }

    /// The lines of a batch that is neither closed nor cancelled, with today's payees.
    pub fn lines_of<'a>(&'a self, batch: &str) -> impl Iterator<Item = BatchLine<'a>> + use<'a> {
        let lines = self.lines.get(batch).into_iter().flatten().filter(|line| line.fen > 0);
        (1..).zip(lines).map(|(number, Line { payout, fen, attempt, claim, .. })| {
            let (policy, resident) =
                (self.policies.name(payout.grant.policy), &*payout.grant.resident);
            let (payee, month, part) =
                (self.payees.of(resident, policy), payout.month, payout.part);
            BatchLine {
                number,
                policy,
                resident,
                payee,
                month,
                part,
                attempt: *attempt,
                fen: *fen,
                claim,
            }
        })
    }
}

/// The entry of the log that is carried out, and where its rows go.
pub(crate) struct Writer<'a> {
    pub(crate) at: At,
    pub(crate) changes: &'a mut Changes,
}

/// A step that comes too early or too late for its batch.
pub(crate) fn not_now(batch: &Batch, wanted: &str) -> Refusal {
    let (id, state) = (&batch.id, messages::batch_state(batch.state.as_str()));
    Refusal::precondition(messages::batch_step_out_of_turn(id, state, wanted))
}

/// The step was taken before: the batch is in the state that it leads to, or in a later one.
pub(crate) fn is_past(batch: &Batch, state: BatchState) -> bool {
    batch.state >= state && batch.state != BatchState::Cancelled
}

/// Where money lies that was set aside.
pub(crate) fn account_of(place: Place) -> Account {
    if place == Place::Held { Account::Held } else { Account::Returned }
}

impl Word {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Unknown => "unknown",
            Self::Paid => "paid",
            Self::Returned => "returned",
        }
    }
}
