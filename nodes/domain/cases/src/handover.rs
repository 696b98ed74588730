//! Shift handovers: a note and the open cases that one person passes to the next.

use crate::calls::add_line;
use crate::raise::MACHINE;
use crate::{Action, Alert, Transition, Work, Writer, messages};
use imbl::Vector;
use schema::personal::blank_mention;
use schema::{At, Refusal, Text};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Older handovers are discarded. The history of each case keeps its line.
const KEPT_MAX: usize = 200;
const CASES_MAX: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handover {
    /// Made by the sender.
    pub id: String,
    pub from: String,
    /// Empty for whoever comes next.
    pub to: String,
    /// The regions of `from`, as a role's grant writes them.
    pub area: String,
    pub note: String,
    pub cases: Vec<String>,
    pub at_us: i64,
    pub accepted_by: String,
    /// 0 until it is accepted.
    pub accepted_us: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handovers(Vector<Arc<Handover>>);

impl Alert {
    /// Who sees the case through at the desk, also while somebody else is sent: whoever took it or sent them, or has
    /// accepted it in a handover. Empty while nobody has taken it, and once it was reassigned instead.
    pub fn followed_by(&self) -> &str {
        let mut follower = "";
        for line in self.history.iter().filter(|_| self.is_open()) {
            let is_step = line.from != line.to;
            match Work::parse(&line.to) {
                Some(Work::New | Work::L1Notified) => follower = "",
                Some(Work::L1Ack) if line.is_step(Action::Reassign) => {
                    follower = "";
                }
                Some(Work::L1Ack | Work::Dispatched) if is_step => follower = &line.actor,
                _ if is_accepted_from(line, follower) => follower = &line.actor,
                _ => {}
            }
        }
        follower
    }
}

/// The line that a handover adds to each of its cases.
fn is_accepted_from(line: &Transition, from: &str) -> bool {
    line.fields_of("case_handed_over").is_some_and(|it| *it == [from, &line.actor])
        || line
            .sentence()
            .is_some_and(|it| it == format!("handover: from {from} to {}", line.actor))
}

impl Handovers {
    pub fn newest_first(&self) -> impl Iterator<Item = &Handover> {
        self.0.iter().rev().map(Arc::as_ref)
    }

    pub fn get(&self, id: &str) -> Option<&Handover> {
        self.newest_first().find(|it| it.id == id)
    }

    /// A repeat changes nothing.
    pub fn offer(&mut self, at: At, offer: Handover) -> Result<(), Refusal> {
        if let Some(known) = self.get(&offer.id) {
            if (&known.from, &known.to, &known.note) == (&offer.from, &offer.to, &offer.note) {
                return Ok(());
            }
            return Err(Refusal::precondition("another handover has this id"));
        }
        if offer.cases.len() > CASES_MAX {
            return Err(Refusal::invalid(crate::refusal_texts::handover_too_large(CASES_MAX)));
        }
        if offer.from == offer.to {
            return Err(Refusal::invalid(crate::refusal_texts::handover_to_self()));
        }
        self.0.push_back(Arc::new(Handover { at_us: at.time_us, ..offer }));
        if self.0.len() > KEPT_MAX {
            self.0.pop_front();
        }
        Ok(())
    }

    /// Each case that is still open gets a line in its history, and those assigned to the sender pass to `actor`.
    pub fn accept(
        &mut self,
        cases: &mut Writer<'_>,
        at: At,
        id: &str,
        actor: &str,
    ) -> Result<(), Refusal> {
        let found = self.0.iter_mut().find(|it| it.id == id);
        let handover = found.ok_or_else(|| Refusal::not_found(format!("no handover {id:?}")))?;
        let Handover { from, to, accepted_by, .. } = &**handover;
        if accepted_by == actor {
            return Ok(());
        }
        let refuse = |why: Text| Err(Refusal::precondition(why));
        if !accepted_by.is_empty() {
            return refuse(crate::refusal_texts::handover_accepted(accepted_by));
        }
        if from == actor {
            return refuse(crate::refusal_texts::handover_accepted_by_self());
        }
        if !to.is_empty() && to != actor {
            return refuse(crate::refusal_texts::handover_for_another(to));
        }
        for id in &handover.cases {
            let open = cases.alerts.get(id).filter(|alert| alert.is_open());
            let Some(mut alert) = open.cloned() else { continue };
            if alert.assignee == *from {
                actor.clone_into(&mut alert.assignee);
            }
            add_line(cases, at, &mut alert, actor, messages::case_handed_over(from, actor));
        }
        let handover = Arc::make_mut(handover);
        actor.clone_into(&mut handover.accepted_by);
        handover.accepted_us = at.time_us;
        Ok(())
    }

    pub fn all_mut(&mut self) -> impl Iterator<Item = &mut Handover> {
        self.0.iter_mut().map(Arc::make_mut)
    }

    /// Blanks the notes that have a person's key.
    pub fn erase(&mut self, key: &str) {
        for handover in &mut self.0 {
            blank_mention(&mut Arc::make_mut(handover).note, key);
        }
    }
}

/// Takes a case from somebody who has lost access to it. Unless help has arrived, it waits to be taken again.
pub fn release_case(cases: &mut Writer<'_>, at: At, id: &str) {
    let Some(mut alert) = cases.alerts.get(id).cloned() else { return };
    let (from, holder) = (alert.work, std::mem::take(&mut alert.assignee));
    if matches!(from, Work::L1Ack | Work::Dispatched | Work::EnRoute) {
        alert.work = Work::L1Notified;
        cases.set_due(&mut alert);
    }
    let line = cases.said(at, &alert, MACHINE, messages::case_released(holder));
    alert.note(Transition { from: from.as_str().to_owned(), ..line });
    cases.keep_alert(alert);
}
