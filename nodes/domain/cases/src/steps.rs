//! What people do about an alert: the legal steps of the work axis.

use crate::duty::Person;
use crate::notices::Telling;
use crate::raise::{Actor, Hazard};
use crate::retries::ActionId;
use crate::revision::{check_is_current, hides_new_alarm};
use crate::{Alert, CheckInResult, Transition, Work, Writer, messages, refusal_texts};
use schema::{At, Refusal, Text, words};
use serde::{Deserialize, Serialize};

// Stored by its place in this list: new ones go last.
words! { Action {
    Ack "ack", Dispatch "dispatch", Arrive "arrive", Feedback "feedback", Verify "verify",
    Close "close", Reopen "reopen", Silence "silence", Reassign "reassign",
    Depart "depart", Escalate "escalate", Inform "inform", Merge "merge",
} }

/// What a case can be closed as. Other words of an outcome are what was found or done: `handled`.
pub(crate) const CLOSED_AS: [&str; 4] = ["handled", "false_alarm", "test", "duplicate"];
/// The outcome of a real alarm for which nobody had to be sent. It is closed as `handled`.
const BY_TELEPHONE: &str = "settled_by_telephone";
/// How far ahead of the log's clock a step may say it happened: clocks of telephones differ.
const AHEAD_US: i64 = 300_000_000;

/// One step of a person.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseStep {
    pub alert_id: String,
    pub action: Action,
    pub actor: String,
    /// Empty for what the case knows them as.
    pub actor_role: String,
    pub note: String,
    pub outcome: String,
    pub action_id: String,
    /// Who is sent, or has it in hand from now on.
    pub assignee: String,
    /// A photo, a report or its hash.
    pub reference: String,
    /// When it happened, for who could not say so at once; 0 for now.
    pub happened_us: i64,
    /// How long a silence lasts; 0 for the linkage's default.
    pub silence_s: u32,
    /// The alert that this one is a duplicate of.
    pub into: String,
    /// The revision of the case on which the step was decided. The log has it beside the step.
    #[serde(skip)]
    pub revision: Option<u32>,
}

impl CaseStep {
    /// A step with nothing said beside it.
    pub fn new(alert_id: &str, action: Action, actor: &str) -> Self {
        Self {
            alert_id: alert_id.to_owned(),
            action,
            actor: actor.to_owned(),
            actor_role: String::new(),
            note: String::new(),
            outcome: String::new(),
            action_id: String::new(),
            assignee: String::new(),
            reference: String::new(),
            happened_us: 0,
            silence_s: 0,
            into: String::new(),
            revision: None,
        }
    }

    fn id(&self, compares_content: bool) -> ActionId<'_> {
        let numbers = format!("{} {}", self.happened_us, self.silence_s);
        let content: [&str; 9] = [
            self.action.as_str(),
            &self.actor,
            &self.actor_role,
            &self.note,
            &self.outcome,
            &self.assignee,
            &self.reference,
            &self.into,
            &numbers,
        ];
        ActionId::new(&self.action_id, &content, compares_content)
    }

    /// Whether the case has this very step already.
    pub fn is_retry_on(&self, alert: &Alert) -> bool {
        self.id(true).is_retry_of(&alert.action_ids) == Ok(true)
    }
}

/// The state that an action leads to, or why it cannot be done now.
fn step(work: Work, action: Action, outcome: &str) -> Result<Work, &'static str> {
    use Action as A;
    use Work as W;
    match (action, work) {
        (A::Ack, W::New | W::L1Notified) => Ok(W::L1Ack),
        (A::Ack, W::Closed) => Err("it is closed"),
        (A::Ack, _) => Err("it was acknowledged already"),
        (A::Dispatch, W::L1Ack) => Ok(W::Dispatched),
        (A::Dispatch, W::New | W::L1Notified) => Err("acknowledge it first"),
        (A::Dispatch, _) => Err("somebody was sent already"),
        (A::Depart, W::Dispatched) => Ok(W::EnRoute),
        (A::Depart, _) => Err("depart comes after dispatch"),
        (A::Arrive, W::Dispatched | W::EnRoute) => Ok(W::OnSite),
        (A::Arrive, _) => Err("arrive comes after dispatch"),
        (A::Feedback, W::Dispatched | W::EnRoute | W::OnSite) => Ok(W::Feedback),
        // Known by telephone: nobody has to be sent to say so.
        (A::Feedback, W::L1Ack) if CLOSED_AS[1..].contains(&outcome) => Ok(W::Feedback),
        (A::Feedback, _) => Err(
            "feedback comes after dispatch or arrive; of a false_alarm, a test or a duplicate after ack",
        ),
        (A::Verify, W::Feedback) => Ok(W::Verified),
        (A::Verify, _) => Err("verify comes after feedback"),
        (A::Close, W::Feedback | W::Verified) => Ok(W::Closed),
        (A::Close, W::Closed) => Err("it is closed already"),
        (A::Close, _) => Err("an alert is closed only with feedback: give feedback first"),
        (A::Reopen, W::Closed) => Ok(W::New),
        (A::Reopen, _) => Err("only a closed alert can be reopened"),
        (A::Escalate, W::L1Ack) => Ok(W::L1Notified),
        (A::Merge | A::Silence | A::Reassign | A::Escalate | A::Inform, W::Closed) => {
            Err("it is closed")
        }
        (A::Merge, _) => Ok(W::Closed),
        (A::Silence | A::Reassign | A::Escalate | A::Inform, other) => Ok(other),
    }
}

/// The same, also for a case that is checking in or has a new alarm.
fn step_of(alert: &Alert, action: Action, outcome: &str) -> Result<Work, &'static str> {
    match action {
        Action::Ack if alert.new_alarm_us().is_some() => Ok(alert.work),
        Action::Silence | Action::Reassign | Action::Inform if alert.is_checking_in() => {
            Err("the resident is being asked")
        }
        _ => step(alert.work, action, outcome),
    }
}

/// What can be done about an alert now.
pub fn possible(alert: &Alert) -> Vec<Action> {
    let mut actions = possible_in_state(alert);
    actions.retain(|action| !hides_new_alarm(alert, *action));
    actions
}

/// The same as if no new alarm had to be acknowledged first.
fn possible_in_state(alert: &Alert) -> Vec<Action> {
    let words = Action::WORDS.iter().filter_map(|word| Action::parse(word));
    words
        .filter(|action| {
            let outcome = if *action == Action::Feedback { "false_alarm" } else { "" };
            let is_last = alert.turn >= 3 && matches!(action, Action::Escalate | Action::Inform);
            step_of(alert, *action, outcome).is_ok() && !is_last
        })
        .collect()
}

impl Writer<'_> {
    pub fn step_case(&mut self, at: At, wanted: &CaseStep) -> Result<Alert, Refusal> {
        let Some(found) = self.alerts.get(&wanted.alert_id) else {
            return Err(Refusal::not_found(refusal_texts::alert_not_listed(&wanted.alert_id)));
        };
        let is_guarded = !self.old_rules.accepts_stale_steps;
        if wanted.id(is_guarded).is_retry_of(&found.action_ids)? {
            return Ok(found.clone());
        }
        if is_guarded {
            check_is_current(found, wanted)?;
        }
        let alert = found.clone();
        self.carry_out_step(at, alert, wanted.action, wanted)
    }

    fn carry_out_step(
        &mut self,
        at: At,
        mut alert: Alert,
        action: Action,
        wanted: &CaseStep,
    ) -> Result<Alert, Refusal> {
        let to = self.allowed(&alert, action, wanted)?;
        let known_as = alert.known_as(&wanted.actor);
        let role = match wanted.actor_role.as_str() {
            "" => known_as.map_or_default(|told| told.role.clone()),
            role => role.to_owned(),
        };
        let actor = Actor { name: &wanted.actor, role: &role };
        alert.remember_action(&wanted.id(!self.old_rules.accepts_stale_steps).stored());
        match action {
            Action::Merge => {
                self.merge(at, &mut alert, &wanted.into, (actor, &wanted.note))?;
                self.keep_alert(alert.clone());
                return Ok(alert);
            }
            Action::Reopen => {
                let reason = words_of(action, wanted);
                let closed = alert.clone();
                // Who opens it by hand wants it told; whether the hazard is there is for sensors to say.
                alert.suppressed_by.clear();
                self.reopen(at, alert, actor, (Hazard::of(&closed), &reason));
                let id = &closed.alert_id;
                let open = self.alerts.get(id).cloned();
                return open.ok_or_else(|| Refusal::not_found(refusal_texts::alert_not_found(id)));
            }
            Action::Escalate if alert.is_checking_in() => {
                let line = self.said(at, &alert, actor, words_of(action, wanted));
                alert.note(line);
                crate::check_in::ring(self, at, &mut alert, CheckInResult::Overtaken, None);
                self.keep_alert(alert.clone());
                return Ok(alert);
            }
            _ => {}
        }
        let from = alert.work;
        alert.work = to;
        let happened_us = if wanted.happened_us == 0 { self.clock_us } else { wanted.happened_us };
        let mut reason = words_of(action, wanted);
        take_in(&mut alert, action, wanted, (happened_us, self.clock_us));
        if action == Action::Silence {
            alert.silent_until_us =
                self.clock_us + self.case_silence_us(&alert, wanted.silence_s)?;
            if alert.silenced_us == 0 {
                alert.silenced_us = self.clock_us;
            }
        }
        if matches!(action, Action::Escalate) {
            alert.turn = (alert.turn + 1).min(3);
            alert.escalations += 1;
        }
        if from != to || matches!(action, Action::Silence | Action::Escalate) {
            self.set_due(&mut alert);
        }
        if let Some(told) = self.tell_of_step(at, &mut alert, action, (wanted, &reason)) {
            reason = messages::case_step_told(reason, told);
        }
        let line = Transition {
            from: from.as_str().to_owned(),
            event_us: happened_us,
            ..self.said(at, &alert, actor, reason)
        };
        alert.note(line);
        crate::check_in::settle_check_in(self, &mut alert);
        self.keep_alert(alert.clone());
        if to == Work::Closed {
            self.settle_suppressed(at, &alert.alert_id);
        }
        Ok(alert)
    }

    /// The state that a step leads to, if it can be done now.
    fn allowed(&self, alert: &Alert, action: Action, wanted: &CaseStep) -> Result<Work, Refusal> {
        let refuse = |why: &str| {
            let is_guarded = !self.old_rules.accepts_stale_steps;
            let others = if is_guarded { possible(alert) } else { possible_in_state(alert) };
            let others = others.into_iter().filter(|other| *other != action);
            let others: Vec<&str> = others.map(Action::as_str).collect();
            let (action, id, work) = (action.as_str(), &alert.alert_id, alert.work.as_str());
            Refusal::precondition(if others.is_empty() {
                refusal_texts::action_not_possible(action, id, work, why)
            } else {
                refusal_texts::other_action_required(action, id, work, why, others.join(", "))
            })
        };
        let may_settle =
            (action, alert.work) == (Action::Feedback, Work::L1Ack) && self.triage().is_some();
        let to = match step_of(alert, action, &wanted.outcome) {
            Err(_) if may_settle && wanted.outcome == BY_TELEPHONE => Work::Feedback,
            Err(why) if may_settle => {
                return Err(refuse(&format!(
                    "{why}, as of a real alarm with the outcome {BY_TELEPHONE}"
                )));
            }
            other => other.map_err(refuse)?,
        };
        if to == Work::Closed
            && action == Action::Close
            && wanted.outcome.is_empty()
            && alert.outcome.is_empty()
        {
            return Err(Refusal::precondition(refusal_texts::outcome_required()));
        }
        if action == Action::Reopen
            && let Some(open) = self.open_of_hazard(&alert.kind, alert.subject())
        {
            return Err(refuse(&format!("{} is open for the same hazard", open.alert_id)));
        }
        if matches!(action, Action::Escalate | Action::Inform) && alert.turn >= 3 {
            return Err(refuse("the highest level has it already"));
        }
        self.check_assignee(alert, action, &wanted.assignee)?;
        let latest_us = self.clock_us + AHEAD_US;
        if wanted.happened_us != 0 && !(alert.raised_us..=latest_us).contains(&wanted.happened_us) {
            return Err(Refusal::invalid(refusal_texts::step_time_out_of_range()));
        }
        Ok(to)
    }

    /// Whether somebody may be given the case.
    fn check_assignee(&self, alert: &Alert, action: Action, person: &str) -> Result<(), Refusal> {
        if action == Action::Reassign && person.is_empty() {
            return Err(Refusal::invalid(refusal_texts::assignee_required()));
        }
        if person.is_empty() || self.role_of(alert, person).is_some() {
            return Ok(());
        }
        Err(Refusal::precondition(refusal_texts::assignee_without_consent(person, &alert.alert_id)))
    }

    /// Tells whom a step concerns.
    fn tell_of_step(
        &mut self,
        at: At,
        alert: &mut Alert,
        action: Action,
        (wanted, reason): (&CaseStep, &Text),
    ) -> Option<Text> {
        match action {
            Action::Dispatch | Action::Reassign => {
                let person = wanted.assignee.clone();
                if person.is_empty() || person == wanted.actor {
                    return None;
                }
                let (role, level) = self.role_of(alert, &person)?;
                let what = if action == Action::Dispatch { "dispatched" } else { "reassigned" };

                let person = Person { key: person, role };
                let is_coming =
                    self.tell_person(at, alert, &person, level, Telling { what, reason });
                is_coming.then(|| person.text())
            }
            Action::Escalate | Action::Inform => {
                let is_copy = action == Action::Inform;
                let level = if is_copy { alert.turn + 1 } else { alert.turn };
                let what = if is_copy { "informed" } else { "escalated" };
                Some(self.tell_level(at, alert, level, Telling { what, reason }))
            }
            Action::Silence => {
                self.withdraw_notices(at, &alert.alert_id, &messages::notice_case_silenced());
                None
            }
            Action::Close => {
                let actor = Actor { name: &wanted.actor, role: &wanted.actor_role };
                self.tell_closed(at, alert, actor, reason);
                None
            }
            _ => None,
        }
    }
}

/// The action and what was said with it, for the history.
fn words_of(action: Action, wanted: &CaseStep) -> Text {
    let CaseStep { note, outcome, assignee, reference, .. } = wanted;
    messages::case_step(action.as_str(), note, outcome, assignee, reference)
}

/// What a step leaves behind in the alert.
fn take_in(
    alert: &mut Alert,
    action: Action,
    wanted: &CaseStep,
    (happened_us, now_us): (i64, i64),
) {
    // How it was closed does not wipe out what was found.
    let is_category = CLOSED_AS.contains(&wanted.outcome.as_str());
    let found = !alert.outcome.is_empty() && !CLOSED_AS.contains(&alert.outcome.as_str());
    let says_less = wanted.outcome.is_empty() || (is_category && found);
    if !says_less {
        wanted.outcome.clone_into(&mut alert.outcome);
    }
    if !wanted.reference.is_empty() {
        wanted.reference.clone_into(&mut alert.reference);
    }
    if !wanted.assignee.is_empty() {
        wanted.assignee.clone_into(&mut alert.assignee);
    }
    let first = |at: &mut i64| {
        if *at == 0 {
            *at = happened_us;
        }
    };
    match action {
        Action::Ack => {
            first(&mut alert.steps.ack_us);
            if alert.assignee.is_empty() {
                wanted.actor.clone_into(&mut alert.assignee);
            }
        }
        Action::Dispatch => first(&mut alert.steps.dispatch_us),
        Action::Arrive => first(&mut alert.steps.arrive_us),
        Action::Feedback => first(&mut alert.steps.feedback_us),
        Action::Verify => first(&mut alert.steps.verify_us),
        Action::Escalate => {
            alert.assignee.clear();
            // Who is told now has their own time to answer.
            alert.silent_until_us = 0;
        }
        Action::Close => {
            alert.closed_us = now_us;
            alert.silent_until_us = 0;
            let word = [&wanted.outcome, &alert.outcome]
                .into_iter()
                .find(|word| CLOSED_AS.contains(&word.as_str()));
            alert.closed_as = word.map_or_else(|| "handled".to_owned(), Clone::clone);
            if crate::drill::is_drill(alert) {
                "test".clone_into(&mut alert.closed_as);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_chain_leads_to_closed() {
        let mut work = Work::L1Notified;
        for (action, to) in [
            (Action::Ack, Work::L1Ack),
            (Action::Dispatch, Work::Dispatched),
            (Action::Depart, Work::EnRoute),
            (Action::Arrive, Work::OnSite),
            (Action::Feedback, Work::Feedback),
            (Action::Verify, Work::Verified),
            (Action::Close, Work::Closed),
            (Action::Reopen, Work::New),
        ] {
            let may_close = matches!(work, Work::Feedback | Work::Verified);
            assert_eq!(step(work, Action::Close, "").is_ok(), may_close, "{work:?}");
            work = step(work, action, "").unwrap();
            assert_eq!(work, to);
        }
        assert!(step(Work::L1Notified, Action::Dispatch, "").is_err());
    }

    #[test]
    fn a_false_alarm_by_telephone_sends_nobody() {
        assert_eq!(step(Work::L1Ack, Action::Feedback, "false_alarm"), Ok(Work::Feedback));
        assert!(step(Work::L1Ack, Action::Feedback, "handled").is_err());
        assert!(step(Work::L1Ack, Action::Feedback, "").is_err());
        assert!(step(Work::L1Notified, Action::Feedback, "false_alarm").is_err());
    }

    #[test]
    fn actions_keep_their_places_in_the_log() {
        let places = ["ack", "dispatch", "arrive", "feedback", "verify", "close", "reopen"];
        assert_eq!(Action::WORDS[..7], places);
        assert_eq!(Action::WORDS[7..9], ["silence", "reassign"]);
    }
}
