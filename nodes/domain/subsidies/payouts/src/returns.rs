//! What the bank sends back after a batch was closed: the money waits for the next batch, as with any other return.
//!
//! Of a closed batch 24 bytes a line stay for some months. They say which payout a line was, so that a return is
//! booked once and for nobody else.

use crate::accounts::Entry;
use crate::batch::Line;
use crate::draft::Draft;
use crate::form::reference;
use crate::messages;
use crate::payout::{Grant, Open, Payout, Place};
use crate::payouts::{Payouts, Writer};
use crate::rows::{Booking, PayoutRow, payout_row};
use crate::{Account, Answered, BankLine, Done, Month, Part, Word};
use imbl::{OrdMap, Vector};
use schema::{Refusal, hash_of};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// So many months after its own a closed batch can still be answered.
pub const RETURN_MONTHS: u16 = 6;

/// A line of a closed batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Closed {
    /// [`hash_of`] the resident's key.
    resident: u64,
    policy: u16,
    month: Month,
    part: Part,
    attempt: u16,
    word: Word,
}

/// A closed batch with its month.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct ClosedBatch {
    month: Month,
    lines: Vector<Closed>,
}

/// What is kept of payouts beside the room itself.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Kept {
    pub(crate) draft: Option<Draft>,
    /// All nodes keep what was closed.
    keeps_closed: bool,
    closed: OrdMap<Arc<str>, ClosedBatch>,
}

impl Kept {
    pub(crate) fn has_closed(&self, batch: &str) -> bool {
        self.closed.contains_key(batch)
    }

    /// Keeps the lines of a batch, and forgets those of batches that nobody answers any more.
    pub(crate) fn close(&mut self, batch: &str, month: Month, lines: &Vector<Line>) {
        if !self.keeps_closed {
            return;
        }
        let lines = lines.iter().map(|line| Closed {
            resident: hash_of(line.payout.grant.resident.as_bytes()),
            policy: line.payout.grant.policy,
            month: line.payout.month,
            part: line.payout.part,
            attempt: line.attempt,
            word: line.word,
        });
        self.closed.insert(batch.into(), ClosedBatch { month, lines: lines.collect() });
        let is_old = |kept: &ClosedBatch| kept.month.plus(RETURN_MONTHS) < month;
        let old = self.closed.iter().filter(|(_, kept)| is_old(kept));
        for batch in old.map(|(batch, _)| Arc::clone(batch)).collect::<Vec<_>>() {
            self.closed.remove(&batch);
        }
    }
}

impl Payouts {
    /// From now on it is known of closed batches whom their lines paid.
    pub fn keep_closed(&mut self) {
        self.kept.keeps_closed = true;
    }

    /// Takes an answer to a batch that is closed: only what comes back is news.
    pub(crate) fn answer_late(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        said: &[BankLine],
    ) -> Result<Done, Refusal> {
        let Some(mut closed) = self.kept.closed.get(id).cloned() else {
            return Err(Refusal::not_found(format!("batch {id:?} is not kept any more")));
        };
        let (mut answered, mut news) = (Answered::default(), Vec::new());
        for each in said.iter().filter(|each| each.word != Word::Unknown) {
            let at = (each.line as usize).wrapping_sub(1);
            match closed.lines.get(at).map(|line| (*line, line.word)) {
                None => answered.odd(each, messages::reply_line_unknown()),
                Some((_, word)) if word == each.word => answered.known += 1,
                Some((line, Word::Paid)) => news.push((each, at, line)),
                Some(_) => {
                    answered.odd(each, messages::reply_line_returned_before());
                }
            }
        }
        let grants = self.grants_of(news.iter().map(|(_, _, line)| line));
        let (mut entry, mut moved) = (Entry::default(), Vec::new());
        for (each, at, line) in news {
            // Said twice in one answer it is known the second time.
            let known = closed.lines.get_mut(at).filter(|line| line.word == Word::Paid);
            let Some(known) = known else {
                answered.known += 1;
                continue;
            };
            let of_line = grants.get(&(line.policy, line.resident));
            let mut paid = of_line
                .into_iter()
                .flatten()
                .filter_map(|grant| Some((grant, self.paid.amount(grant, line.month, line.part)?)));
            let payout = match (paid.next(), paid.next()) {
                (Some((grant, fen)), None) if fen == each.fen => {
                    Payout { grant: grant.clone(), month: line.month, part: line.part }
                }
                (Some((_, fen)), None) => {
                    answered.odd(each, messages::reply_amount_differs(each.fen, fen));
                    continue;
                }
                _ => {
                    answered.odd(each, messages::reply_payee_unknown());
                    continue;
                }
            };
            known.word = Word::Returned;
            entry.moves(&Account::Paid, &Account::Returned, each.fen);
            self.take_back(to, id, (at, payout, line.attempt), each);
            moved.push((reference(id, at + 1), each.fen));
            answered.taken += 1;
        }
        if answered.taken > 0 {
            self.kept.closed.insert(id.into(), closed);
            let booking = Booking { what: "answer", batch: id, actor: "bank", reason: "" };
            self.book(to, entry, &booking);
            self.change_batch(to, id, ["bank", ""], |batch| {
                for (name, fen) in &moved {
                    batch.paid.remove(name, *fen);
                    batch.returned.add(name, *fen);
                }
            })?;
        }
        Ok(Done::Answered(answered))
    }

    /// Those to whom lines may have gone, by policy and hash: a look at everybody who was ever paid.
    fn grants_of<'a>(
        &self,
        lines: impl Iterator<Item = &'a Closed>,
    ) -> BTreeMap<(u16, u64), Vec<Grant>> {
        let mut grants: BTreeMap<(u16, u64), Vec<Grant>> =
            lines.map(|line| ((line.policy, line.resident), Vec::new())).collect();
        if grants.is_empty() {
            return grants;
        }
        for grant in self.paid.grants() {
            if let Some(found) = grants.get_mut(&(grant.policy, hash_of(grant.resident.as_bytes())))
            {
                found.push(grant.clone());
            }
        }
        grants
    }

    /// A payout that was paid waits for its next attempt.
    fn take_back(
        &mut self,
        to: &mut Writer<'_>,
        batch: &str,
        (at, payout, attempt): (usize, Payout, u16),
        said: &BankLine,
    ) {
        self.paid.remove(&payout.grant, payout.month, payout.part);
        let open = Open { place: Place::Returned, attempt, kept: said.fen };
        self.open.insert(payout.clone(), open);
        let (word, before, claim) = (Word::Returned, None, Arc::from(""));
        let line = Line { payout, fen: said.fen, attempt, word, before, claim };
        let policy = self.policies.name(line.payout.grant.policy);
        let row = PayoutRow::of(batch, at + 1, policy, &line, &said.code);
        to.changes.append("payout", payout_row(to.at, &row));
    }
}
