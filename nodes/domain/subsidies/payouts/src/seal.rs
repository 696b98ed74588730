//! A batch is approved, its file is settled, and it goes to the bank.

use crate::accounts::Entry;
use crate::batch::Line;
use crate::payouts::{Payouts, Writer, is_past, not_now};
use crate::rows::Booking;
use crate::{Account, BatchState, Done, Form, Word, check};
use schema::Refusal;
use sha2::{Digest as _, Sha256};
use std::sync::Arc;

/// So much of a file is hashed at once.
const PART_BYTES: usize = 16 << 10;

impl Payouts {
    pub(crate) fn approve(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        actor: &str,
        over_budget: &str,
    ) -> Result<Done, Refusal> {
        check::person(actor)?;
        let batch = self.known_batch(id)?;
        if is_past(batch, BatchState::Approved) && batch.approved_by == actor {
            return Ok(Done::Batch(Box::new(batch.clone())));
        }
        if batch.state != BatchState::Drafted {
            return Err(not_now(batch, "approved"));
        }
        if batch.drafted_by == actor {
            let said = format!("{actor} drafted batch {id}: another person has to approve it");
            return Err(Refusal::Precondition(said));
        }
        if batch.lines == 0 {
            return Err(Refusal::Precondition(format!("batch {id} has no lines: cancel it")));
        }
        let lines = self.lines.get(id).into_iter().flatten();
        let entry = Self::commitment(lines, batch.month.year(), false);
        if let Some((Account::Budget { policy, year }, missing)) = self.accounts.short_of(&entry) {
            if over_budget.is_empty() {
                let policy = self.policies.name(*policy);
                let said = format!("the budget of {policy} for {year} is short of {missing} fen");
                return Err(Refusal::Precondition(said));
            }
            check::reason(over_budget)?;
        }
        self.book(to, entry, &Booking { what: "approve", batch: id, actor, reason: over_budget });
        self.change_batch(to, id, [actor, over_budget], |batch| {
            batch.state = BatchState::Approved;
            actor.clone_into(&mut batch.approved_by);
        })
    }

    pub(crate) fn seal(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        actor: &str,
        form: Form,
    ) -> Result<Done, Refusal> {
        check::name("the name of who seals", actor)?;
        form.check()?;
        let batch = self.known_batch(id)?;
        if batch.form.as_deref() == Some(&form) {
            return Ok(Done::Batch(Box::new(batch.clone())));
        }
        if batch.state != BatchState::Approved || batch.lines == 0 {
            return Err(not_now(batch, "sealed in this form"));
        }
        let (mut digest, mut part) = (Sha256::new(), String::with_capacity(2 * PART_BYTES));
        form.titles(&mut part);
        for at in self.lines.get(id).into_iter().flatten().enumerate() {
            self.write_line(&mut part, (id, &form), at);
            if part.len() >= PART_BYTES {
                digest.update(&part);
                part.clear();
            }
        }
        digest.update(&part);
        self.change_batch(to, id, [actor, ""], |batch| {
            batch.state = BatchState::Sealed;
            batch.sha256 = digest.finalize().into();
            batch.form = Some(Arc::new(form));
        })
    }

    fn write_line(&self, out: &mut String, (id, form): (&str, &Form), (at, line): (usize, &Line)) {
        form.payout(out, (id, at + 1), self.policies.name(line.payout.grant.policy), line);
    }

    /// The file of a sealed batch, line by line, in UTF-8. `None` before it is sealed and after it is closed.
    pub fn file<'a>(&'a self, id: &'a str) -> Option<impl Iterator<Item = String> + 'a> {
        let form = self.batches.get(id)?.form.as_deref()?;
        let lines = self.lines.get(id)?.iter().enumerate().map(move |at| {
            let mut line = String::with_capacity(96);
            self.write_line(&mut line, (id, form), at);
            line
        });
        let mut titles = String::new();
        form.titles(&mut titles);
        Some(Some(titles).filter(|titles| !titles.is_empty()).into_iter().chain(lines))
    }

    /// The lines of a batch that the bank has paid, by their numbers in the file, with their fen.
    pub fn paid_lines<'a>(&'a self, id: &str) -> impl Iterator<Item = (u32, i64)> + use<'a> {
        let lines = (1..).zip(self.lines.get(id).into_iter().flatten());
        lines.filter(|(_, line)| line.word == Word::Paid).map(|(at, line)| (at, line.fen))
    }

    pub(crate) fn send(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        actor: &str,
    ) -> Result<Done, Refusal> {
        check::name("the name of who sends", actor)?;
        let batch = self.known_batch(id)?;
        if is_past(batch, BatchState::Sent) {
            return Ok(Done::Batch(Box::new(batch.clone())));
        }
        if batch.state != BatchState::Sealed {
            return Err(not_now(batch, "sent"));
        }
        let mut entry = Entry::default();
        entry.moves(&Account::Committed, &Account::AtBank { batch: id.into() }, batch.fen);
        self.book(to, entry, &Booking { what: "send", batch: id, actor, reason: "" });
        self.change_batch(to, id, [actor, ""], |batch| batch.state = BatchState::Sent)
    }
}
