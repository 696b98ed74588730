//! Money that waits for a person: months that a list has paid, and the accounts that approvers have seen.

use crate::payout::Grant;
use crate::payouts::{Payouts, Writer, not_now};
use crate::{Done, Month, Part, check};
use imbl::{OrdMap, OrdSet};
use schema::{Refusal, StoredFile};
use serde::{Deserialize, Serialize};

/// The part under which a payment from outside is booked. Corrections in batches are numbered from 1.
const OUTSIDE: Part = Part::Correction(0);
/// How many people's reviews of one batch are remembered.
const REVIEWERS_MAX: usize = 64;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Waiting {
    /// Unpaid months that are to be paid although a list says that they were.
    pub(crate) paid_anyway: OrdSet<(Grant, Month)>,
    /// By unsealed batch and person: the payees and accounts of their last review.
    seen: OrdMap<String, OrdMap<String, StoredFile>>,
}

/// What becomes of a month that an imported list says was paid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ListedChoice {
    /// Nobody has decided. It leaves this batch and stays owed.
    LeaveOut,
    /// The list is wrong.
    PayAnyway,
    /// The list is right, and this much counts as paid.
    PaidElsewhere { fen: i64 },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedMonth {
    pub batch: String,
    pub policy: String,
    pub resident: String,
    pub month: Month,
    pub choice: ListedChoice,
    pub actor: String,
    pub reason: String,
}

impl Waiting {
    pub fn seen(&self, batch: &str, reviewer: &str) -> Option<&StoredFile> {
        self.seen.get(batch)?.get(reviewer)
    }

    pub fn files(&self) -> impl Iterator<Item = &StoredFile> {
        self.seen.values().flat_map(OrdMap::values)
    }

    pub(crate) fn forget_reviews(&mut self, batch: &str) {
        self.seen.remove(batch);
    }
}

pub(crate) fn decide(
    payouts: &mut Payouts,
    to: &mut Writer<'_>,
    listed: &ListedMonth,
) -> Result<Done, Refusal> {
    let ListedMonth { batch: id, policy, resident, month, choice, actor, reason } = listed;
    check::person(actor)?;
    check::reason(reason)?;
    let batch = payouts.known_batch(id)?;
    if !batch.is_open() {
        return Err(not_now(batch, "changed"));
    }
    let grant = payouts.grant(policy, resident)?;
    let mut lines = payouts.unsealed(resident, |it, _| it.grant == grant && it.month == *month);
    lines.retain(|it| *it.batch == **id);
    let drafted: i64 = lines.iter().map(|it| it.fen).sum();
    let (mut left, note) = match *choice {
        ListedChoice::LeaveOut => (drafted, reason.clone()),
        ListedChoice::PayAnyway => {
            let note = format!("{resident}: {month} is paid although it is listed: {reason}");
            if drafted > 0 && !payouts.is_paid_anyway(policy, resident, *month) {
                let is_unpaid = |(grant, month): &(Grant, Month)| {
                    payouts.paid.runs(grant).iter().all(|run| !run.has(*month, run.part))
                };
                let unpaid = payouts.waiting.paid_anyway.iter().filter(|it| is_unpaid(it));
                payouts.waiting.paid_anyway = unpaid.cloned().chain([(grant, *month)]).collect();
                payouts.change_batch(to, id, [actor, &note], |_| {})?;
            }
            (0, note)
        }
        ListedChoice::PaidElsewhere { fen } => {
            check::fen(fen)?;
            let is_new = payouts.paid.amount(&grant, *month, OUTSIDE).is_none();
            let fen = if is_new { fen.min(drafted) } else { 0 };
            if fen > 0 {
                payouts.paid.add(&grant, *month, OUTSIDE, fen);
            }
            (fen, format!("{fen} fen for {month} were paid elsewhere: {reason}"))
        }
    };
    for placed in &lines {
        let fen = left.min(placed.fen);
        left -= fen;
        payouts.lower(to, placed, fen, [actor, &note]);
    }
    Ok(Done::Batch(Box::new(payouts.known_batch(id)?.clone())))
}

pub(crate) fn note_review(
    payouts: &mut Payouts,
    batch: String,
    reviewer: String,
    targets: StoredFile,
) -> Result<Done, Refusal> {
    if payouts.known_batch(&batch)?.is_open() {
        let seen = payouts.waiting.seen.entry(batch).or_default();
        if seen.len() >= REVIEWERS_MAX && !seen.contains_key(&reviewer) {
            let limit = format!("at most {REVIEWERS_MAX} cashiers can review one batch");
            return Err(Refusal::exhausted(limit));
        }
        seen.insert(reviewer, targets);
    }
    Ok(Done::Settled)
}
