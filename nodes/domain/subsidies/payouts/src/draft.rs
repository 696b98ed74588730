//! From what is due to the lines of a batch, and out of it again.

use crate::accounts::Entry;
use crate::batch::Line;
use crate::messages;
use crate::payout::{Grant, Open, Payout, Place, Placed};
use crate::payouts::{Payouts, Writer, account_of, not_now};
use crate::rows::{Booking, PayoutRow, payout_row};
use crate::{Account, Batch, BatchState, Done, Due, LINES_MAX, Month, Word, check};
use imbl::Vector;
use schema::{At, Changes, Refusal};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A batch before anybody sees it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Draft {
    pub(crate) id: String,
    month: Month,
    actor: String,
    pub(crate) lines: Vector<Line>,
    /// Payouts of people whose money is held.
    held: Vec<(Payout, i64)>,
    /// Dues that no batch can hold, with the cause.
    wrong: Vec<(Due, String)>,
}

impl Draft {
    fn new(id: &str, month: Month, actor: &str) -> Self {
        Self { id: id.to_owned(), month, actor: actor.to_owned(), ..Self::default() }
    }
}

fn is_wrong(due: &Due) -> Option<Refusal> {
    let named = check::name("a policy's id", &due.policy)
        .and_then(|()| check::name("a resident's key", &due.resident));
    let checked = named.and_then(|()| check::fen(due.fen));
    let is_long = due.claim.len() > check::NAME_BYTES_MAX;
    let long = || Refusal::invalid("the claim of a due has up to 128 bytes");
    checked.err().or_else(|| is_long.then(long))
}

impl Payouts {
    pub(crate) fn draft(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        month: Month,
        actor: &str,
        due: &mut dyn Iterator<Item = Due>,
    ) -> Result<Done, Refusal> {
        if let Some(known) = self.may_draft(id, month, actor)? {
            return Ok(Done::Batch(Box::new(known)));
        }
        let policies = self.policies.clone();
        let mut draft = Draft::new(id, month, actor);
        self.fill(&mut draft, due);
        let done = self.end(to, draft);
        if done.is_err() {
            self.policies = policies;
        }
        done
    }

    /// Drafts exactly these lines, whoever is held. False if some of them are paid or on their way.
    pub(crate) fn redraft(&mut self, to: &mut Writer<'_>, head: &Batch, lines: &[Due]) -> bool {
        let mut draft = Draft::new(&head.id, head.month, &head.drafted_by);
        let holds = std::mem::take(&mut self.holds);
        self.fill(&mut draft, &mut lines.iter().cloned());
        self.holds = holds;
        draft.lines.len() == head.lines as usize && self.end(to, draft).is_ok()
    }

    /// Begins a batch whose dues come in several steps. Nobody sees it before [`Self::end_draft`].
    pub fn begin_draft(&mut self, id: &str, month: Month, actor: &str) {
        self.kept.draft = Some(Draft::new(id, month, actor));
    }

    /// Adds what is due to the batch that was begun; false once it takes no more.
    pub fn draft_on(&mut self, due: &mut dyn Iterator<Item = Due>) -> bool {
        let Some(mut draft) = self.kept.draft.take() else { return false };
        self.fill(&mut draft, due);
        let has_room = draft.lines.len() < LINES_MAX;
        self.kept.draft = Some(draft);
        has_room
    }

    /// The batch that was begun is drafted: from now on it is one.
    pub fn end_draft(&mut self, at: At, changes: &mut Changes) -> Result<Done, Refusal> {
        match self.kept.draft.take() {
            Some(draft) => self.end(&mut Writer { at, changes }, draft),
            None => Err(Refusal::precondition("no batch is being drafted")),
        }
    }

    /// Somebody's lines leave the batch that is being drafted, such as after a death. The next one has what is still
    /// due.
    pub fn leave_draft(&mut self, resident: &str) {
        let Some(mut draft) = self.kept.draft.take() else { return };
        let is_theirs = |line: &Line| *line.payout.grant.resident == *resident;
        if draft.lines.iter().any(is_theirs) {
            let (theirs, rest): (Vector<_>, _) = draft.lines.into_iter().partition(is_theirs);
            self.put_back(&theirs);
            draft.lines = rest;
        }
        self.kept.draft = Some(draft);
    }

    fn fill(&mut self, draft: &mut Draft, due: &mut dyn Iterator<Item = Due>) {
        let batch: Arc<str> = draft.id.as_str().into();
        while draft.lines.len() < LINES_MAX {
            let Some(due) = due.next() else { break };
            if let Some(line) = self.line_of(due, draft) {
                if self.is_upgraded {
                    let placed =
                        Placed { batch: Arc::clone(&batch), at: draft.lines.len(), fen: line.fen };
                    self.placed.insert(line.payout.clone(), placed);
                }
                draft.lines.push_back(line);
            }
        }
    }

    fn end(&mut self, to: &mut Writer<'_>, draft: Draft) -> Result<Done, Refusal> {
        let Draft { id, month, actor, lines, held, wrong } = draft;
        let count = lines.iter().filter(|line| line.fen > 0).count() as u32;
        if count == 0 {
            let said = match wrong.first() {
                Some((due, cause)) => {
                    format!("nothing can be paid; {:?}: {cause}", due.resident).into()
                }
                None => messages::nothing_to_draft(month),
            };
            return Err(Refusal::precondition(said));
        }
        let batch = Batch {
            id: id.clone(),
            month,
            lines: count,
            fen: lines.iter().map(|line: &Line| line.fen).sum(),
            left_out: wrong.len() as u32,
            drafted_by: actor.clone(),
            rows: self.batch(&id).map_or(0, Batch::revision),
            ..Batch::default()
        };
        let key: Arc<str> = id.as_str().into();
        self.batches.insert(Arc::clone(&key), batch);
        self.lines.insert(key, lines);
        self.set_aside(to, &id, month, held);
        for (at, (due, cause)) in wrong.iter().enumerate() {
            let row = PayoutRow::left_out(&id, at, due, cause);
            to.changes.append("payout", payout_row(to.at, &row));
        }
        self.change_batch(to, &id, [&actor, ""], |_| {})
    }

    /// Whether a batch of this id can be drafted; the batch itself where it was already, by the same words.
    pub fn may_draft(&self, id: &str, month: Month, actor: &str) -> Result<Option<Batch>, Refusal> {
        check::batch_id(id)?;
        check::name("the name of who drafts", actor)?;
        let Some(batch) = self.batches.get(id) else { return Ok(None) };
        if batch.month == month && batch.drafted_by == actor {
            return Ok(Some(batch.clone()));
        }
        let said = messages::batch_id_taken(id, batch.month, &batch.drafted_by);
        Err(Refusal::precondition(said))
    }

    /// The oldest month of which something came back from the bank or is set aside.
    pub fn oldest_open(&self) -> Option<Month> {
        let open = self.open.iter().filter(|(_, open)| open.place != Place::InBatch);
        open.map(|(payout, _)| payout.month).min()
    }

    /// The line of what is due; none where it was paid, is on its way or is held.
    fn line_of(&mut self, due: Due, draft: &mut Draft) -> Option<Line> {
        if let Some(cause) = is_wrong(&due) {
            draft.wrong.push((due, cause.to_string()));
            return None;
        }
        let Some(policy) = self.policies.number(&due.policy) else {
            draft.wrong.push((due, "there are too many policies".to_owned()));
            return None;
        };
        let grant = Grant { resident: due.resident.into(), policy };
        if self.paid.amount(&grant, due.month, due.part).is_some() {
            return None;
        }
        // Nearly always nobody is held.
        let is_held = !self.holds.is_empty()
            && self.holds.get(&grant).is_some_and(|held| draft.month <= held.until);
        let payout = Payout { grant, month: due.month, part: due.part };
        if is_held {
            if !self.open.contains_key(&payout) {
                draft.held.push((payout, due.fen));
            }
            return None;
        }
        // Nearly always nobody has heard of the payout: it is looked up once.
        let new = Open { place: Place::InBatch, attempt: 1, kept: 0 };
        let open = self.open.insert(payout.clone(), new);
        let attempt = open.map_or(0, |open| open.attempt).saturating_add(1);
        if let Some(open) = open {
            let is_on_its_way = open.place == Place::InBatch;
            let now = if is_on_its_way { open } else { Open { attempt, ..new } };
            self.open.insert(payout.clone(), now);
            if is_on_its_way {
                return None;
            }
        }
        let before = open.map(|open| (open.place, open.kept + self.absorb(&payout, open.place)));
        let claim = due.claim.into();
        Some(Line { payout, fen: due.fen, attempt, word: Word::Unknown, before, claim })
    }

    /// One line pays all that is owed for a month, so it takes over what was set aside for the other parts.
    fn absorb(&mut self, payout: &Payout, place: Place) -> i64 {
        let others = self
            .open_in(&payout.grant, payout.month)
            .filter(|it| self.is_upgraded && it.1.place == place);
        let others: Vec<_> = others.map(|it| it.0.clone()).collect();
        others.iter().filter_map(|it| self.open.remove(it)).map(|it| it.kept).sum()
    }

    /// The month of a batch whose lines can still change, or of the draft under way.
    pub(crate) fn unsealed_month(&self, id: &str) -> Option<Month> {
        match self.batches.get(id) {
            Some(batch) => batch.is_open().then_some(batch.month),
            None => self.kept.draft.as_ref().map(|it| it.month),
        }
    }

    /// Somebody's unsealed lines, chosen by their payout and the month of their batch.
    pub(crate) fn unsealed(
        &self,
        resident: &str,
        is_meant: impl Fn(&Payout, Month) -> bool,
    ) -> Vec<Placed> {
        let own = self.placed_of(resident);
        let own = own.filter(|(payout, it)| {
            self.unsealed_month(&it.batch).is_some_and(|month| is_meant(payout, month))
        });
        own.map(|it| it.1.clone()).collect()
    }

    /// Takes each amount off the unsealed lines of its policy, person and month, whatever their part.
    pub fn reduce(&mut self, at: At, cuts: &[Due], changes: &mut Changes) {
        let to = &mut Writer { at, changes };
        for cut in cuts {
            let (policy, mut left) = (self.policies.find(&cut.policy), cut.fen);
            let lines = self.unsealed(&cut.resident, |it, _| {
                Some(it.grant.policy) == policy && it.month == cut.month
            });
            for placed in lines.iter().rev() {
                let fen = left.min(placed.fen);
                left -= fen;
                self.lower(to, placed, fen, [check::MACHINE, "less is owed than was drafted"]);
            }
        }
    }

    /// Takes `fen` off an unsealed line, which leaves its batch at 0.
    pub(crate) fn lower(
        &mut self,
        to: &mut Writer<'_>,
        placed: &Placed,
        fen: i64,
        [actor, reason]: [&str; 2],
    ) {
        let id = &*placed.batch;
        let lines = self.lines.get_mut(id).or(self.kept.draft.as_mut().map(|it| &mut it.lines));
        let Some(line) = lines.and_then(|it| it.get_mut(placed.at)).filter(|_| fen > 0) else {
            return;
        };
        line.fen -= fen;
        let left = line.fen;
        let taken = Line { fen, before: line.before.take_if(|_| left == 0), ..line.clone() };
        let note = format!("{}: {reason}", taken.payout.grant.resident);
        if left == 0 {
            self.put_back([&taken]);
        } else {
            self.placed.insert(taken.payout.clone(), Placed { fen: left, ..placed.clone() });
        }
        self.uncommit(to, [&taken], &Booking { what: "withdraw", batch: id, actor, reason });
        // A draft under way is no batch yet, and counts its lines when it ends.
        let _ = self.change_batch(to, id, [actor, &note], |batch| {
            batch.lines -= u32::from(left == 0);
            batch.fen -= fen;
        });
    }

    /// Money of people who are held, as far as the budgets have it. The rest is taken when it is paid.
    fn set_aside(&mut self, to: &mut Writer<'_>, id: &str, month: Month, held: Vec<(Payout, i64)>) {
        let mut entry = Entry::default();
        for (payout, fen) in held {
            if self.open.contains_key(&payout) {
                continue;
            }
            let budget = Account::Budget { policy: payout.grant.policy, year: month.year() };
            let taken = entry.sums.get(&budget).copied().unwrap_or(0);
            let kept = (self.accounts.balance(&budget) + taken).clamp(0, fen);
            entry.moves(&budget, &Account::Held, kept);
            self.open.insert(payout, Open { place: Place::Held, attempt: 0, kept });
        }
        self.book(to, entry, &Booking { what: "hold", batch: id, actor: "", reason: "" });
    }

    /// What the lines take when they are approved: first what was set aside for them, the rest from the
    /// budget.
    pub(crate) fn commitment<'a>(
        lines: impl Iterator<Item = &'a Line>,
        year: u16,
        is_given_back: bool,
    ) -> Entry {
        let (mut entry, mut budgets) = (Entry::default(), BTreeMap::<u16, i64>::new());
        let sign = if is_given_back { -1 } else { 1 };
        for line in lines {
            let (place, kept) = line.before.unwrap_or((Place::Returned, 0));
            if kept != 0 {
                entry.moves(&account_of(place), &Account::Committed, sign * kept);
            }
            *budgets.entry(line.payout.grant.policy).or_default() += line.fen - kept;
        }
        for (policy, fen) in budgets {
            entry.moves(&Account::Budget { policy, year }, &Account::Committed, sign * fen);
        }
        entry
    }

    /// Payouts that leave a batch are as they were before it.
    fn put_back<'a>(&mut self, lines: impl IntoIterator<Item = &'a Line>) {
        for line in lines.into_iter().filter(|line| line.fen > 0) {
            self.placed.remove(&line.payout);
            match line.before {
                Some((place, kept)) => {
                    let open = Open { place, attempt: line.attempt - 1, kept };
                    self.open.insert(line.payout.clone(), open);
                }
                None => drop(self.open.remove(&line.payout)),
            }
        }
    }

    fn uncommit<'a>(
        &mut self,
        to: &mut Writer<'_>,
        lines: impl IntoIterator<Item = &'a Line>,
        booking: &Booking<'_>,
    ) {
        let approved =
            self.batches.get(booking.batch).filter(|batch| batch.state == BatchState::Approved);
        if let Some(year) = approved.map(|batch| batch.month.year()) {
            self.book(to, Self::commitment(lines.into_iter(), year, true), booking);
        }
    }

    pub(crate) fn withdraw(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        (resident, policy): (&str, Option<&str>),
        actor: &str,
        reason: &str,
    ) -> Result<Done, Refusal> {
        check::name("the name of who withdraws", actor)?;
        check::reason(reason)?;
        let batch = self.known_batch(id)?;
        if !batch.is_open() {
            return Err(not_now(batch, "changed"));
        }
        if self.is_upgraded {
            let grant = policy.map(|policy| self.grant(policy, resident)).transpose()?;
            let lines = self
                .unsealed(resident, |it, _| grant.as_ref().is_none_or(|grant| it.grant == *grant));
            for placed in lines.iter().filter(|it| *it.batch == *id) {
                self.lower(to, placed, placed.fen, [actor, reason]);
            }
            return Ok(Done::Batch(Box::new(self.known_batch(id)?.clone())));
        }
        let all = self.lines.get(id).cloned().unwrap_or_default();
        let is_theirs = |line: &&Line| *line.payout.grant.resident == *resident;
        let taken: Vector<Line> = all.iter().filter(is_theirs).cloned().collect();
        if taken.is_empty() {
            return Ok(Done::Batch(Box::new(batch.clone())));
        }
        self.put_back(&taken);
        self.uncommit(to, &taken, &Booking { what: "withdraw", batch: id, actor, reason });
        let rest: Vector<Line> = all.iter().filter(|line| !is_theirs(line)).cloned().collect();
        let (count, fen) = (rest.len() as u32, rest.iter().map(|line| line.fen).sum());
        self.lines.insert(id.into(), rest);
        let reason = format!("{resident}: {reason}");
        self.change_batch(to, id, [actor, &reason], |batch| (batch.lines, batch.fen) = (count, fen))
    }

    pub(crate) fn cancel(
        &mut self,
        to: &mut Writer<'_>,
        id: &str,
        actor: &str,
        reason: &str,
    ) -> Result<Done, Refusal> {
        check::person(actor)?;
        check::reason(reason)?;
        let batch = self.known_batch(id)?;
        if batch.state == BatchState::Cancelled {
            return Ok(Done::Batch(Box::new(batch.clone())));
        }
        if !batch.is_open() {
            return Err(not_now(batch, "cancelled"));
        }
        let lines = self.lines.remove(id).unwrap_or_default();
        self.reviews.remove(id);
        self.put_back(&lines);
        self.uncommit(to, &lines, &Booking { what: "cancel", batch: id, actor, reason });
        self.change_batch(to, id, [actor, reason], |batch| batch.state = BatchState::Cancelled)
    }
}
