//! A batch is drafted: the list of its month is drawn up, and what is due becomes its lines.
//!
//! In a large district that is worked off over several entries of the log, so that none of them holds it up. Nobody
//! sees the list or the batch before it is whole.

use super::messages;
use super::recomputing::{Pass, advance};
use super::{Answers, Subsidies, answers};
use claims::{Books, Claims};
use ledger::Ledger;
use payouts::Done;
use policies::Month;
use registers::Rows;
use schema::{At, Changes, Refusal, Text};
use serde::{Deserialize, Serialize};

/// So many grants are looked at within one entry, and so many applications are asked for what is due.
const GRANTS_AN_ENTRY: usize = 1_000;
const ASKED_AN_ENTRY: usize = 4_000;
/// So many lists before its own a batch still looks at.
const LISTS_MAX: i32 = 11;
/// So long somebody is told why there is no batch. After it the same words begin anew.
const TOLD_US: i64 = 60_000_000;

/// What an entry of the log has at hand.
#[derive(Debug)]
pub(super) struct Entry<'a> {
    pub(super) at: At,
    pub(super) rows: &'a Rows,
    pub(super) ledger: &'a mut Ledger,
    pub(super) changes: &'a mut Changes,
}

/// A batch that is being drafted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Drafting {
    batch: String,
    month: payouts::Month,
    actor: String,
    stage: Stage,
    /// The entry that worked on it last, and its time: one piece an entry.
    index: u64,
    worked_us: i64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Stage {
    /// Its list is being drawn up.
    List,
    /// All applications up to one were asked for what is due in a list.
    Lines { list: payouts::Month, behind: String },
    /// There is no batch. Whoever asks for it hears why.
    Refused(Refusal),
    /// What is owed is computed: raises round by round, then (`None`) the lines. It replaces `List` and `Lines`.
    Owed { round: Option<usize>, behind: String },
}

impl Drafting {
    /// Whether there is something to do without anybody asking for it.
    pub(super) fn goes_on(&self) -> bool {
        !matches!(self.stage, Stage::Refused(_))
    }
}

fn month_of(month: payouts::Month) -> Result<Month, Refusal> {
    Month::parse(&month.to_string()).ok_or_else(|| Refusal::invalid(format!("{month} is no month")))
}

/// The first list that a batch looks at: what came back from the bank or left a batch stands in those before.
fn first_list(payouts: &payouts::Payouts, list: Month) -> Month {
    let oldest = payouts.oldest_open().and_then(|month| Month::parse(&month.to_string()));
    list.plus(-2).min(oldest.unwrap_or(list)).max(list.plus(-LISTS_MAX))
}

/// Nothing follows a death, though a list was drawn up before anybody knew of it.
fn is_due(claims: &Claims, due: &claims::Due<'_>, next: Month) -> bool {
    let last = claims.get(due.claim).and_then(|claim| claim.last_month(next));
    last.is_none_or(|last| due.month <= last)
}

fn nothing_due(refusal: Refusal, month: payouts::Month, next: Month) -> Refusal {
    match refusal {
        Refusal::Precondition(said) if said == payouts::messages::nothing_to_draft(month) => {
            Refusal::precondition(Text::join([said, messages::due_with_next_list(next)], "; "))
        }
        other => other,
    }
}

impl Subsidies {
    /// The first list that learns of what is decided now.
    fn next_list(&self, list: Month) -> Month {
        self.claims.drawn().map_or(list, |drawn| drawn.plus(1))
    }

    /// Drafts a batch, or goes on with it where that takes several entries.
    pub(super) fn draft(
        &mut self,
        entry: &mut Entry<'_>,
        (batch, month, actor): (&str, payouts::Month, &str),
    ) -> Result<Done, Refusal> {
        // What is wrong with the batch itself is said before a list is drawn up for it.
        if let Some(known) = self.payouts.may_draft(batch, month, actor)? {
            return Ok(Done::Batch(Box::new(known)));
        }
        let now_us = entry.at.time_us;
        let is_it = |it: &Drafting| {
            (&*it.batch, it.month, &*it.actor) == (batch, month, actor)
                && (it.goes_on() || now_us - it.worked_us < TOLD_US)
        };
        match &self.drafting {
            Some(known) if is_it(known) => {}
            Some(other) if other.goes_on() => {
                let said = messages::batch_being_drafted(&other.batch);
                return Err(Refusal::precondition(said));
            }
            _ => self.begin(entry, (batch, month, actor))?,
        }
        self.draft_on(entry);
        match self.drafting.take() {
            None => {
                let drafted = self.payouts.may_draft(batch, month, actor)?;
                let none = || Refusal::not_found(format!("there is no batch {batch:?}"));
                drafted.map(|batch| Done::Batch(Box::new(batch))).ok_or_else(none)
            }
            Some(Drafting { stage: Stage::Refused(refusal), .. }) => Err(refusal),
            goes_on => {
                self.drafting = goes_on;
                Ok(Done::UnderWay)
            }
        }
    }

    fn begin(
        &mut self,
        entry: &Entry<'_>,
        (batch, month, actor): (&str, payouts::Month, &str),
    ) -> Result<(), Refusal> {
        let list = month_of(month)?;
        let is_drawn = self.claims.drawn().is_none_or(|drawn| list <= drawn);
        let stage = if self.claims.is_dated() {
            let last = policies::Date::at(entry.at.time_us, &self.claims.zone).month().plus(1);
            if list > last {
                return Err(Refusal::precondition(messages::draft_month_too_late(last)));
            }
            super::recomputing::plan(self, entry.at);
            self.pending.leave_to_draft();
            match self.pending.overflow.take() {
                Some((of, behind)) if of == month && !self.pending.has_work() => {
                    Stage::Owed { round: None, behind }
                }
                _ => Stage::Owed { round: Some(0), behind: String::new() },
            }
        } else if is_drawn {
            self.first_lines(list)
        } else {
            let (at, claims) = (entry.at, self.claims.clone());
            let entitlements = &self.entitlements;
            let answers = Answers {
                entitlements,
                claims,
                payouts: &self.payouts,
                rows: entry.rows,
                now_us: at.time_us,
            };
            self.claims.begin_list(at, list, &answers)?;
            Stage::List
        };
        self.payouts.begin_draft(batch, month, actor);
        let (batch, actor) = (batch.to_owned(), actor.to_owned());
        let (index, worked_us) = (0, entry.at.time_us);
        self.drafting = Some(Drafting { batch, month, actor, stage, index, worked_us });
        Ok(())
    }

    fn first_lines(&self, list: Month) -> Stage {
        let first = first_list(&self.payouts, list).to_string();
        // Months of lists are months of payouts.
        Stage::Lines { list: first.parse().unwrap_or_default(), behind: String::new() }
    }

    /// Does what one entry may do for the batch that is being drafted.
    pub(super) fn draft_on(&mut self, entry: &mut Entry<'_>) {
        let Some(mut drafting) = self.drafting.take() else { return };
        if !drafting.goes_on() || drafting.index == entry.at.index {
            self.drafting = Some(drafting);
            return;
        }
        (drafting.index, drafting.worked_us) = (entry.at.index, entry.at.time_us);
        let Ok(list) = month_of(drafting.month) else { return };
        if self.claims.is_dated() && self.add_owed(&mut drafting.stage, list, entry) {
            let Err(refusal) = self.payouts.end_draft(entry.at, entry.changes) else { return };
            drafting.stage = Stage::Refused(refusal);
        }
        if drafting.stage == Stage::List && self.draw_on(entry) {
            drafting.stage = self.first_lines(list);
        }
        if let Stage::Lines { list: at, behind } = &mut drafting.stage
            && self.add_lines((at, behind), list, entry)
        {
            match self.payouts.end_draft(entry.at, entry.changes) {
                Ok(_) => return,
                Err(refusal) => {
                    let next = self.next_list(list);
                    drafting.stage = Stage::Refused(nothing_due(refusal, drafting.month, next));
                }
            }
        }
        self.drafting = Some(drafting);
    }

    /// True once the draft has all that is owed, or is full. One that began with a monthly list keeps its lines.
    fn add_owed(&mut self, stage: &mut Stage, batch: Month, entry: &mut Entry<'_>) -> bool {
        let (mut round, mut behind) = match stage {
            Stage::Owed { round, behind } => (*round, std::mem::take(behind)),
            _ => (Some(0), String::new()),
        };
        let pass = |round: Option<usize>| {
            round.map_or(Pass::Lines(Some(batch)), |it| Pass::Raise(batch, it))
        };
        let (mut spent, from) = (0, if round.is_none() { behind.clone() } else { String::new() });
        while advance(self, entry, (pass(round), &mut spent), &mut behind) {
            let Some(done) = round else {
                let is_full = !self.payouts.draft_on(&mut std::iter::empty());
                self.pending.overflow =
                    super::circumstances::payout_month(batch).zip(is_full.then_some(from));
                return true;
            };
            round = (done < self.entitlements.together().later.len()).then_some(done + 1);
        }
        *stage = Stage::Owed { round, behind };
        false
    }

    pub(super) fn is_drafting(&self) -> bool {
        self.drafting.as_ref().is_some_and(Drafting::goes_on)
    }

    /// True once the list is drawn up.
    fn draw_on(&mut self, entry: &mut Entry<'_>) -> bool {
        let Self { entitlements, claims, payouts, .. } = self;
        let (mut left, mut raised) = (GRANTS_AN_ENTRY, Vec::new());
        let mut is_drawn = false;
        while left > 0 && !is_drawn {
            // Each round of policies asks by what the rounds before it came to.
            let (at, rows, before) = (entry.at, entry.rows, claims.clone());
            let answers =
                Answers { entitlements, claims: before, payouts, rows, now_us: at.time_us };
            let mut books = Books { ledger: entry.ledger, changes: entry.changes };
            let drawn = claims.draw_on(at, &mut left, (&answers, &mut books), &mut raised);
            is_drawn = drawn.is_some();
        }
        for resident in raised {
            entitlements.look_at(&resident, entry.rows);
        }
        is_drawn
    }

    /// Asks more applications for what is due, list after list up to the batch's own. True after the last one, and once
    /// the batch is full.
    fn add_lines(
        &mut self,
        (at, behind): (&mut payouts::Month, &mut String),
        last: Month,
        entry: &Entry<'_>,
    ) -> bool {
        let next = self.next_list(last);
        let Self { entitlements, claims, payouts, .. } = self;
        let (rows, now_us) = (entry.rows, entry.at.time_us);
        let answers = Answers {
            entitlements,
            claims: claims.clone(),
            payouts: &payouts.clone(),
            rows,
            now_us,
        };
        let mut left = ASKED_AN_ENTRY;
        while left > 0 {
            let Some(list) = month_of(*at).ok().filter(|list| *list <= last) else { return true };
            let mut newest = None;
            let asked = claims.due_behind(list, behind, &answers).take(left);
            let asked = asked.inspect(|(claim, _)| {
                newest = Some(*claim);
                left -= 1;
            });
            let due = asked.flat_map(|(_, due)| due).filter(|due| is_due(claims, due, next));
            if !payouts.draft_on(&mut due.filter_map(|due| answers::payout(&due))) {
                return true;
            }
            if let Some(claim) = newest.filter(|_| left == 0) {
                claim.clone_into(behind);
            } else {
                (*at, *behind) = (at.plus(1), String::new());
            }
        }
        false
    }
}
