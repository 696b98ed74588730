//! A new alarm on a case that somebody has taken or silenced. It is a line of the history, and the case rings until it
//! is acknowledged again. The work that is under way stays as it is.

use crate::duty::Person;
use crate::notices::Telling;
use crate::{Action, Alert, Hazard, MACHINE, RULES, Raise, Transition, Work, Writer};
use schema::calendar::MINUTE_US;
use schema::{At, Condition};

const PREFIX: &str = "new alarm: ";
/// A model's windows within this time show the same fall, and presses while the case rings are the same call.
const SAME_ALARM_US: i64 = MINUTE_US;

pub(crate) fn is_new_alarm(line: &Transition) -> bool {
    line.actor_role == MACHINE.role && line.reason.starts_with(PREFIX)
}

impl Alert {
    fn is_taken(&self) -> bool {
        matches!(self.work, Work::L1Ack | Work::Dispatched | Work::EnRoute | Work::OnSite)
    }

    /// When the first new alarm came that nobody has acknowledged.
    pub fn new_alarm_us(&self) -> Option<i64> {
        let is_ack = |line: &&Transition| line.reason.starts_with(Action::Ack.as_str());
        let lines = self.history.iter().rev().take_while(|line| self.is_taken() && !is_ack(line));
        lines.filter(|line| is_new_alarm(line)).map(|line| line.at_us).min()
    }

    fn last_new_alarm(&self) -> Option<&Transition> {
        self.history.iter().rfind(|line| is_new_alarm(line))
    }

    /// Whether a finding is another occurrence, and not more of what the case knows.
    pub(crate) fn is_renewed_by(&self, raise: &Raise) -> bool {
        let last_us = self.last_new_alarm().map_or(self.event_us, |line| line.event_us);
        let is_model_fall = raise.kind == "fall" && raise.model != RULES;
        self.condition == Condition::Cleared
            || raise.severity < self.severity
            || (is_model_fall && raise.event_us > last_us + SAME_ALARM_US)
    }
}

/// A button was pressed, or a fall reported, at `event_us`.
pub fn note_new_alarm(cases: &mut Writer<'_>, at: At, alert_id: &str, kind: &str, event_us: i64) {
    let is_danger = |it: &&Alert| {
        it.condition == Condition::Firing && cases.is_hazard(Hazard::of(it), it.model == RULES)
    };
    let Some(mut alert) = cases.alerts.get(alert_id).filter(is_danger).cloned() else { return };
    if ring_again(cases, at, &mut alert, (kind, event_us), true) {
        cases.keep_alert(alert);
    }
}

/// False if that changes nothing. Whoever has the case, and the staff who know of it, are notified if `notifies`.
pub(crate) fn ring_again(
    cases: &mut Writer<'_>,
    at: At,
    alert: &mut Alert,
    (kind, event_us): (&str, i64),
    notifies: bool,
) -> bool {
    let is_silenced = alert.silent_until_us > 0 && alert.is_unanswered();
    let is_ringing = alert.new_alarm_us().is_some()
        && alert.silent_until_us == 0
        && alert.last_new_alarm().is_some_and(|it| it.at_us > cases.clock_us - SAME_ALARM_US);
    if cases.old_rules.ignores_delivery
        || !(alert.is_taken() || is_silenced)
        || is_ringing
        || !alert.suppressed_by.is_empty()
    {
        return false;
    }
    if std::mem::take(&mut alert.silent_until_us) > 0 {
        cases.set_due(alert);
    }
    let reason = format!("{PREFIX}{kind}");
    // With a helper on site it is enough that the desk rings.
    let notifies = notifies && alert.work != Work::OnSite;
    let staff = alert.told.iter().filter(|it| it.level > 1).map(|it| it.person.clone());
    let people: Vec<String> = staff.chain(alert.to_act()).filter(|_| notifies).collect();
    for key in people {
        if let Some((role, level)) = cases.role_of(alert, &key) {
            let telling = Telling { what: "repeated", reason: &reason };
            cases.tell_person(at, alert, &Person { key, role }, level, telling);
        }
    }
    let event_us = if event_us == 0 { cases.clock_us } else { event_us };
    let line = Transition { event_us, ..cases.said(at, alert, MACHINE, reason) };
    alert.note(line);
    true
}
