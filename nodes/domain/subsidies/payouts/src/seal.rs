//! A batch is approved, its file is settled, and it goes to the bank.

use crate::accounts::Entry;
use crate::csv::push_row;
use crate::messages;
use crate::payouts::{Payouts, Writer, is_past, not_now};
use crate::rows::Booking;
use crate::{Account, Batch, BatchState, Done, Form, Payee, Reviewed, SealedFile, Word, check};
use schema::Refusal;
use schema::identity::Identity;
use schema::personal::ACCOUNTS_YEARS;
use sha2::{Digest as _, Sha256};
use std::sync::Arc;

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
        self.check_approver(batch, actor)?;
        if batch.lines == 0 {
            return Err(Refusal::precondition(messages::batch_empty(id)));
        }
        let lines = self.lines.get(id).into_iter().flatten();
        let entry = Self::commitment(lines, batch.month.year(), false);
        if let Some((Account::Budget { policy, year }, missing)) = self.accounts.short_of(&entry) {
            if over_budget.is_empty() {
                let policy = self.policies.name(*policy);
                let said = messages::budget_short(policy, *year, missing);
                return Err(Refusal::precondition(said));
            }
            check::reason(over_budget)?;
        }
        self.book(to, entry, &Booking { what: "approve", batch: id, actor, reason: over_budget });
        self.change_batch(to, id, [actor, over_budget], |batch| {
            batch.state = BatchState::Approved;
            actor.clone_into(&mut batch.approved_by);
        })
    }

    fn check_approver(&self, batch: &Batch, actor: &str) -> Result<(), Refusal> {
        if self.is_same_person(&batch.drafted_by, actor) {
            let said = messages::batch_approved_by_drafter(actor, &batch.id);
            return Err(Refusal::precondition(said));
        }
        check::person(actor)
    }

    fn unchanged(&self, id: &str, revision: u32) -> Result<&Batch, Refusal> {
        let batch = Some(self.known_batch(id)?).filter(|it| it.revision() == revision);
        batch.ok_or_else(|| Refusal::precondition(messages::batch_just_changed(id)))
    }

    pub(crate) fn approve_reviewed(
        &mut self,
        to: &mut Writer<'_>,
        Reviewed { batch: id, revision, actor, review }: Reviewed,
        over_budget: &str,
    ) -> Result<Done, Refusal> {
        let batch = self.unchanged(&id, revision)?;
        let done = match batch.state {
            BatchState::Drafted => self.approve(to, &id, &actor, over_budget)?,
            BatchState::Approved => {
                self.check_approver(batch, &actor)?;
                self.change_batch(to, &id, [&actor, "approved again"], |it| {
                    it.approved_by.clone_from(&actor);
                })?
            }
            _ => return Err(not_now(batch, "approved")),
        };
        self.reviews.insert(id, review);
        Ok(done)
    }

    /// A new payee is a change to the unsealed batches that pay them.
    pub(crate) fn name_payee(
        &mut self,
        to: &mut Writer<'_>,
        payee: &Payee,
    ) -> Result<Done, Refusal> {
        let before = self.payees.clone();
        let is_in_force = self.payees.name(to, payee)?;
        let mut lines = self.unsealed(&payee.resident, |it, _| {
            let policy = self.policies.name(it.grant.policy);
            before.of(&payee.resident, policy) != self.payees.of(&payee.resident, policy)
        });
        lines.retain(|it| self.batches.contains_key(&it.batch));
        for placed in lines {
            self.change_batch(
                to,
                &placed.batch,
                [&payee.actor, &format!("{}: another payee", payee.resident)],
                |_| {},
            )?;
        }
        Ok(if is_in_force { Done::Settled } else { Done::Proposed })
    }

    pub(crate) fn seal_file(
        &mut self,
        to: &mut Writer<'_>,
        Reviewed { batch: id, revision, actor, review }: Reviewed,
        file: SealedFile,
    ) -> Result<Done, Refusal> {
        check::name("the name of who seals", &actor)?;
        let batch = self.unchanged(&id, revision)?;
        let year = batch.month.year();
        let done = if batch.form.is_some() && batch.sha256 == file.sha256 {
            Done::Batch(Box::new(batch.clone()))
        } else {
            self.fix_lines(to, [&id, &actor], file.sha256, None)?
        };
        for expired in self.batches.values().filter(|it| it.state == BatchState::Closed) {
            // One year more, because January's batch can be sealed in December.
            if expired.month.year() + u16::from(ACCOUNTS_YEARS) + 1 < year {
                self.sealed.remove(&expired.id);
                self.reviews.remove(&expired.id);
            }
        }
        self.reviews.insert(id.clone(), review);
        self.sealed.insert(id, file);
        Ok(done)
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
        let digest = self.text(id, &form).fold(Sha256::new(), Sha256::chain_update);
        self.fix_lines(to, [id, actor], digest.finalize().into(), Some(Arc::new(form)))
    }

    pub(crate) fn fix_lines(
        &mut self,
        to: &mut Writer<'_>,
        [id, actor]: [&str; 2],
        sha256: [u8; 32],
        form: Option<Arc<Form>>,
    ) -> Result<Done, Refusal> {
        let batch = self.known_batch(id)?;
        if batch.state != BatchState::Approved || batch.lines == 0 {
            return Err(not_now(batch, "sealed in this form"));
        }
        let count = batch.lines as usize;
        if let Some(lines) = self.lines.get_mut(id).filter(|it| it.len() > count) {
            *lines = lines.iter().filter(|line| line.fen > 0).cloned().collect();
        }
        self.change_batch(to, id, [actor, ""], |it| {
            (it.state, it.sha256, it.form) = (BatchState::Sealed, sha256, form);
        })
    }

    fn text<'a>(&'a self, id: &'a str, form: &'a Form) -> impl Iterator<Item = String> + 'a {
        let titles = form.header.then_some(None).into_iter();
        titles.chain(self.lines_of(id).map(Some)).map(move |line| {
            let (mut text, nobody) = (String::with_capacity(96), Identity::default());
            let cells = form.columns.iter().map(|it| match &line {
                Some(line) => it.holds.cell(id, line, &nobody),
                None => it.title.clone(),
            });
            push_row(&mut text, cells, form.separator);
            text
        })
    }

    /// The file of a batch that was sealed with a [`Form`], line by line, until it is closed.
    pub fn file<'a>(&'a self, id: &'a str) -> Option<impl Iterator<Item = String> + 'a> {
        let form = self.batches.get(id)?.form.as_deref()?;
        self.lines.contains_key(id).then(|| self.text(id, form))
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
