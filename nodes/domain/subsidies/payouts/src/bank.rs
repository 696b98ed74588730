//! The bank's word on each line. Silence is no word.

use crate::accounts::Entry;
use crate::batch::Line;
use crate::form::reference;
use crate::messages;
use crate::payout::{Open, Place};
use crate::payouts::{Payouts, Writer, is_past, not_now};
use crate::rows::{Booking, PayoutRow, payout_row};
use crate::{ANSWERS_MAX, Account, Answered, BankLine, BatchState, Done, Odd, Tally, Word, check};
use imbl::Vector;
use schema::{Refusal, Text};
use std::sync::Arc;

/// What an answer changes in a batch's head, and where its money goes.
pub(crate) struct Heard {
    batch: Arc<str>,
    paid: Tally,
    returned: Tally,
    /// Fen that were paid, that were returned, and that the bank took back after it had paid them.
    moved: [i64; 3],
}

impl Payouts {
    pub(crate) fn answer(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        said: &[BankLine],
    ) -> Result<Done, Refusal> {
        if said.len() > ANSWERS_MAX {
            let said = format!("a step has up to {ANSWERS_MAX} lines of an answer");
            return Err(Refusal::invalid(said));
        }
        if said.iter().any(|line| line.code.len() > check::NAME_BYTES_MAX) {
            return Err(Refusal::invalid("a bank's code has up to 128 bytes"));
        }
        if self.kept.has_closed(id) {
            return self.answer_late(to, id, said);
        }
        let (mut lines, mut heard) = self.begin_hearing(id)?;
        let mut answered = Answered::default();
        for each in said.iter().filter(|each| each.word != Word::Unknown) {
            let at = (each.line as usize).wrapping_sub(1);
            match lines.get(at).map(|line| (line.fen, line.word)) {
                None => answered.odd(each, messages::reply_line_unknown()),
                Some((fen, _)) if fen != each.fen => {
                    answered.odd(each, messages::reply_amount_differs(each.fen, fen));
                }
                Some((_, word)) if word == each.word => answered.known += 1,
                Some((_, word)) if word > each.word => {
                    answered.odd(each, messages::reply_line_returned_before());
                }
                Some(_) => {
                    let Some(line) = lines.get_mut(at) else { continue };
                    self.hear(to, &mut heard, at, line, (each.word, &each.code));
                    answered.taken += 1;
                }
            }
        }
        if answered.taken > 0 {
            self.end_hearing(to, heard, lines, ["bank", ""])?;
        }
        Ok(Done::Answered(answered))
    }

    /// The lines of a batch that was sent, taken out so that they can be changed where they stand.
    pub(crate) fn begin_hearing(&mut self, id: &str) -> Result<(Vector<Line>, Heard), Refusal> {
        let batch = self.known_batch(id)?;
        let lines = self.lines.get(id).filter(|_| is_past(batch, BatchState::Sent));
        let lines = lines.ok_or_else(|| not_now(batch, "answered"))?.clone();
        let (paid, returned) = (batch.paid, batch.returned);
        Ok((lines, Heard { batch: id.into(), paid, returned, moved: [0; 3] }))
    }

    /// Takes a word that says more than was known.
    pub(crate) fn hear(
        &mut self,
        to: &mut Writer<'_>,
        heard: &mut Heard,
        at: usize,
        line: &mut Line,
        (word, code): (Word, &str),
    ) {
        let (payout, fen) = (&line.payout, line.fen);
        let name = reference(&heard.batch, at + 1);
        if line.word == Word::Unknown {
            self.placed.remove(payout);
        }
        let was_paid = line.word == Word::Paid;
        if word == Word::Paid {
            heard.moved[0] += fen;
            heard.paid.add(&name, fen);
            self.open.remove(payout);
            self.paid.add(&payout.grant, payout.month, payout.part, fen);
        } else {
            heard.moved[if was_paid { 2 } else { 1 }] += fen;
            heard.returned.add(&name, fen);
            if was_paid {
                heard.paid.remove(&name, fen);
                self.paid.remove(&payout.grant, payout.month, payout.part);
            }
            let open = Open { place: Place::Returned, attempt: line.attempt, kept: fen };
            self.open.insert(payout.clone(), open);
        }
        line.word = word;
        let policy = self.policies.name(payout.grant.policy);
        let row = PayoutRow::of(&heard.batch, at + 1, policy, line, code);
        to.changes.append("payout", payout_row(to.at, &row));
    }

    pub(crate) fn end_hearing(
        &mut self,
        to: &mut Writer<'_>,
        heard: Heard,
        lines: Vector<Line>,
        [actor, reason]: [&str; 2],
    ) -> Result<Done, Refusal> {
        let id = heard.batch;
        self.lines.insert(Arc::clone(&id), lines);
        let (mut entry, at_bank) = (Entry::default(), Account::AtBank { batch: Arc::clone(&id) });
        let [paid, returned, taken_back] = heard.moved;
        entry.moves(&at_bank, &Account::Paid, paid);
        entry.moves(&at_bank, &Account::Returned, returned);
        entry.moves(&Account::Paid, &Account::Returned, taken_back);
        self.book(to, entry, &Booking { what: "answer", batch: &id, actor, reason });
        self.change_batch(to, &id, [actor, reason], |batch| {
            (batch.paid, batch.returned) = (heard.paid, heard.returned);
            let is_whole = batch.paid.lines + batch.returned.lines == batch.lines;
            // What comes back after the books were held against each other changes them.
            batch.state = if is_whole { BatchState::Answered } else { BatchState::Sent };
        })
    }
}

impl Answered {
    pub(crate) fn odd(&mut self, line: &BankLine, cause: Text) {
        self.odd.push(Odd { line: line.line, cause });
    }
}
