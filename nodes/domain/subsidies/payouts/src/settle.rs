//! The end of a batch: what two people say of lines without an answer, three books, and closing.

use crate::payouts::{Payouts, Writer, is_past, not_now};
use crate::{Batch, BatchState, Class, Difference, Done, Tally, Word, check};
use schema::Refusal;

/// Differences of one batch that are still open when it is reconciled.
const DIFFERENCES_MAX: usize = 10_000;

impl Payouts {
    pub(crate) fn vouch(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        word: Word,
        actor: &str,
        reason: &str,
    ) -> Result<Done, Refusal> {
        check::person(actor)?;
        check::reason(reason)?;
        if word == Word::Unknown {
            return Err(Refusal::invalid("say paid or returned"));
        }
        let batch = self.known_batch(id)?;
        let said = (word, actor.to_owned());
        let is_repeat = |it: &(Word, String)| it.0 == word && self.is_same_person(&it.1, actor);
        if batch.vouched.as_ref().is_some_and(is_repeat) || is_past(batch, BatchState::Answered) {
            return Ok(Done::Batch(Box::new(batch.clone())));
        }
        if batch.state != BatchState::Sent {
            return Err(not_now(batch, "vouched for"));
        }
        if batch.vouched.as_ref().is_none_or(|(before, _)| *before != word) {
            // The first to say so, or somebody who disagrees with the first.
            return self.change_batch(to, id, [actor, reason], |batch| batch.vouched = Some(said));
        }
        let (mut lines, mut heard) = self.begin_hearing(id)?;
        for at in 0..lines.len() {
            if let Some(line) = lines.get_mut(at).filter(|line| line.word == Word::Unknown) {
                self.hear(to, &mut heard, at, line, (word, "vouched"));
            }
        }
        self.end_hearing(to, heard, lines, [actor, reason])
    }

    /// Two other books stand against ours, `[release, statement]`.
    pub(crate) fn reconcile(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        actor: &str,
        others: [Tally; 2],
        differences: &[Difference],
    ) -> Result<Done, Refusal> {
        check::name("the name of who reconciles", actor)?;
        if differences.len() > DIFFERENCES_MAX {
            let said = format!("a batch is reconciled with up to {DIFFERENCES_MAX} differences");
            return Err(Refusal::invalid(said));
        }
        let batch = self.known_batch(id)?;
        if is_past(batch, BatchState::Reconciled) {
            return Ok(Done::Batch(Box::new(batch.clone())));
        }
        if batch.state != BatchState::Answered {
            return Err(not_now(batch, "reconciled: every line needs an answer first"));
        }
        add_up(batch, others, differences)?;
        let reason = match differences.len() {
            0 => String::new(),
            count => format!("{count} differences have cases"),
        };
        self.change_batch(to, id, [actor, &reason], |batch| batch.state = BatchState::Reconciled)
    }

    pub(crate) fn close(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        actor: &str,
    ) -> Result<Done, Refusal> {
        check::name("the name of who closes", actor)?;
        let batch = self.known_batch(id)?;
        if batch.state == BatchState::Closed {
            return Ok(Done::Batch(Box::new(batch.clone())));
        }
        if batch.state != BatchState::Reconciled {
            return Err(not_now(batch, "closed"));
        }
        let month = batch.month;
        if let Some(lines) = self.lines.remove(id) {
            self.kept.close(id, month, &lines);
        }
        self.change_batch(to, id, [actor, ""], |batch| batch.state = BatchState::Closed)
    }
}

/// Books that differ from ours do so by differences that have a case each, and by nothing else.
fn add_up(batch: &Batch, others: [Tally; 2], differences: &[Difference]) -> Result<(), Refusal> {
    let refused = |said: String| Err(Refusal::precondition(said));
    let is_open = |each: &&Difference| each.class != Class::Late && each.case.is_empty();
    if let Some(open) = differences.iter().find(is_open) {
        return refused(format!("{} differs and has no case", open.payout));
    }
    let names = ["what finance released", "the bank's statement"];
    for (at, (name, other)) in names.into_iter().zip(others).enumerate() {
        let missing = other.fen - batch.paid.fen;
        let told: i64 = differences.iter().map(|each| each.fen[at]).sum();
        if missing != told {
            let said = format!("{name} differs by {missing} fen, the differences by {told}");
            return refused(said);
        }
        if differences.is_empty() && other != batch.paid {
            return refused(format!("{name} has other payouts of the same sum"));
        }
    }
    Ok(())
}
