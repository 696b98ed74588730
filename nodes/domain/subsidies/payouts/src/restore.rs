//! After a restore, nothing is paid until a person has said which of the undone batches the bank has.

use crate::messages;
use crate::payouts::{Payouts, Writer};
use crate::{Batch, Done, Due, PayoutStep, SealedFile, check};
use imbl::Vector;
use schema::{Refusal, StoredFile, Text};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const REASON: &str = "the bank had it before the restore";

/// What the log archive knows of the dealings with the bank after the restored moment, in their order.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RestoreHold(Vector<Arc<Undone>>);

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Undone {
    Seal(UndoneBatch),
    Step(PayoutStep),
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct UndoneBatch {
    head: Batch,
    /// Empty if the batch was sealed and closed within a gap of the archive.
    lines: Vec<Due>,
    file: Option<SealedFile>,
    review: Option<StoredFile>,
}

/// A person's answer about each undone batch.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestoreConfirmation {
    pub at_bank: Vec<String>,
    pub not_at_bank: Vec<String>,
    pub actor: String,
    pub reason: String,
}

/// The number of the last posting.
pub fn posting_counter(payouts: &mut Payouts) -> &mut u64 {
    &mut payouts.accounts.entries
}

impl PayoutStep {
    /// The batch, for a step that follows its seal.
    fn sealed_batch(&self) -> Option<&String> {
        match self {
            Self::Send { batch, .. }
            | Self::Answer { batch, .. }
            | Self::Vouch { batch, .. }
            | Self::Reconcile { batch, .. }
            | Self::Close { batch, .. } => Some(batch),
            _ => None,
        }
    }
}

impl RestoreHold {
    /// Keeps the batches that are sealed in `later` and not in `restored`.
    pub fn keep_seals(&mut self, restored: &Payouts, later: &Payouts) {
        for head in later.batches().filter(|it| it.is_sealed()) {
            let id = &head.id;
            if restored.batch(id).is_some_and(Batch::is_sealed) || self.has(id) {
                continue;
            }
            let lines = later.lines_of(id).map(|it| {
                let [policy, resident, claim] =
                    [it.policy, it.resident, it.claim].map(str::to_owned);
                Due { policy, resident, month: it.month, part: it.part, fen: it.fen, claim }
            });
            self.0.push_back(Arc::new(Undone::Seal(UndoneBatch {
                head: head.clone(),
                lines: lines.collect(),
                file: later.sealed.get(id).cloned(),
                review: later.reviews.get(id).cloned(),
            })));
        }
    }

    /// Keeps a step, if it follows a seal.
    pub fn keep_step(&mut self, step: PayoutStep) {
        if step.sealed_batch().is_some() {
            self.0.push_back(Arc::new(Undone::Step(step)));
        }
    }

    fn seals(&self) -> impl Iterator<Item = &UndoneBatch> {
        self.0.iter().filter_map(|it| match &**it {
            Undone::Seal(batch) => Some(batch),
            Undone::Step(_) => None,
        })
    }

    pub fn batches(&self) -> impl Iterator<Item = &Batch> {
        self.seals().map(|it| &it.head)
    }

    pub fn files(&self) -> impl Iterator<Item = &StoredFile> {
        self.seals().flat_map(|it| it.file.iter().map(|it| &it.file).chain(&it.review))
    }

    fn has(&self, id: &str) -> bool {
        self.batches().any(|it| it.id == id)
    }

    /// Why payouts wait, and what ends that.
    pub fn explain(&self) -> Text {
        let ids = self.batches().map(|it| it.id.as_str()).collect::<Vec<_>>().join(", ");
        let undone = if ids.is_empty() {
            String::new()
        } else {
            format!(" with --at-bank or --not-at-bank for each of {ids}")
        };
        messages::payouts_held(format!(
            "ask the bank which batches it has, then run `hearth payout confirm-restore`{undone}"
        ))
    }

    /// Refuses the steps that lead money to the bank.
    pub fn check(&self, step: &PayoutStep) -> Result<(), Refusal> {
        match step {
            PayoutStep::Draft { .. }
            | PayoutStep::Approve { .. }
            | PayoutStep::ApproveReviewed { .. }
            | PayoutStep::Seal { .. }
            | PayoutStep::SealFile { .. }
            | PayoutStep::Send { .. } => Err(Refusal::precondition(self.explain())),
            _ if step.sealed_batch().is_some_and(|it| self.has(it)) => {
                Err(Refusal::precondition(self.explain()))
            }
            _ => Ok(()),
        }
    }

    fn check_answers(
        &self,
        payouts: &Payouts,
        answers: &RestoreConfirmation,
    ) -> Result<(), Refusal> {
        let RestoreConfirmation { at_bank, not_at_bank, actor, reason } = answers;
        check::person(actor)?;
        check::reason(reason)?;
        let refuse = |why: String| Err(Refusal::precondition(why));
        let is_sealed = |id: &str| self.has(id) || payouts.batch(id).is_some_and(Batch::is_sealed);
        if let Some(id) = at_bank.iter().find(|it| !is_sealed(it)) {
            return refuse(format!(
                "no seal of batch {id:.64} is known: confirm without it; {REPEAT_BY_HAND}"
            ));
        }
        for id in not_at_bank {
            let is_answer = |it: &Arc<Undone>| matches!(&**it, Undone::Step(PayoutStep::Answer { batch, .. }) if batch == id);
            if !self.has(id) {
                return refuse(format!("the restore has not undone the seal of a batch {id:.64}"));
            } else if self.0.iter().any(is_answer)
                && self.seals().any(|it| it.head.id == *id && !it.lines.is_empty())
            {
                return refuse(format!("the bank has answered batch {id}, so it has it"));
            }
        }
        match self.batches().find(|it| at_bank.contains(&it.id) == not_at_bank.contains(&it.id)) {
            Some(Batch { id, .. }) => {
                refuse(format!("say either --at-bank {id} or --not-at-bank {id}"))
            }
            None => Ok(()),
        }
    }
}

const REPEAT_BY_HAND: &str =
    "then draft, approve, seal and send it again, without giving the bank the new file";

/// Puts the batches that the bank has back into the books, with its answers, and ends the hold.
pub(crate) fn confirm(
    payouts: &mut Payouts,
    to: &mut Writer<'_>,
    answers: &RestoreConfirmation,
) -> Result<Done, Refusal> {
    let none = || Refusal::precondition("no restore waits for a confirmation");
    let hold = payouts.restore_hold.clone().ok_or_else(none)?;
    hold.check_answers(payouts, answers)?;
    // On a copy first, since a refused step changes nothing.
    let scratch = &mut Writer { at: to.at, changes: &mut schema::Changes::default() };
    replay(&mut payouts.clone(), scratch, &hold, answers)?;
    replay(payouts, to, &hold, answers)?;
    payouts.restore_hold = None;
    Ok(Done::Settled)
}

fn replay(
    payouts: &mut Payouts,
    to: &mut Writer<'_>,
    hold: &RestoreHold,
    answers: &RestoreConfirmation,
) -> Result<(), Refusal> {
    for undone in &hold.0 {
        match &**undone {
            Undone::Seal(batch) if answers.at_bank.contains(&batch.head.id) => {
                reinstate(payouts, to, batch, &answers.actor)?;
            }
            Undone::Seal(_) => {}
            // The steps of a batch that stays undone are refused.
            Undone::Step(step) => {
                drop(payouts.step(to.at, step.clone(), &mut std::iter::empty(), to.changes));
            }
        }
    }
    answers.at_bank.iter().try_for_each(|id| payouts.send(to, id, &answers.actor).map(drop))
}

/// The lines keep their numbers, by which the bank answers.
fn reinstate(
    payouts: &mut Payouts,
    to: &mut Writer<'_>,
    batch: &UndoneBatch,
    actor: &str,
) -> Result<(), Refusal> {
    let UndoneBatch { head, lines, file, review } = batch;
    let id = head.id.as_str();
    if payouts.batch(id).is_some() {
        payouts.cancel(to, id, actor, REASON)?;
    }
    for due in lines {
        let policy = payouts.policies.find(&due.policy);
        for placed in payouts.unsealed(&due.resident, |it, _| {
            Some(it.grant.policy) == policy && it.month == due.month
        }) {
            payouts.lower(to, &placed, placed.fen, [actor, REASON]);
        }
    }
    if !payouts.redraft(to, head, lines) {
        return Err(Refusal::precondition(format!(
            "the archive lacks a part of the history of batch {id}: confirm with --not-at-bank {id}; {REPEAT_BY_HAND}"
        )));
    }
    payouts.approve(to, id, &head.approved_by, REASON)?;
    payouts.fix_lines(to, [id, actor], head.sha256, head.form.clone())?;
    payouts.sealed.extend(file.clone().map(|it| (id.to_owned(), it)));
    payouts.reviews.extend(review.clone().map(|it| (id.to_owned(), it)));
    payouts.send(to, id, actor).map(drop)
}
