//! A new alarm on a case that somebody has taken or silenced. It is a line of the history, and the case rings until it
//! is acknowledged again. The work that is under way stays as it is. On a case that still rings it is only a line.

use crate::alert::DEVICES_MAX;
use crate::duty::Person;
use crate::notices::Telling;
use crate::{Action, Alert, Hazard, MACHINE, RULES, Raise, Transition, Work, Writer, messages};
use schema::calendar::MINUTE_US;
use schema::{At, Condition, Text};

/// A model's windows within this time show the same fall, and presses while the case rings are the same call.
const SAME_ALARM_US: i64 = MINUTE_US;

pub(crate) fn is_new_alarm(line: &Transition) -> bool {
    line.actor_role == MACHINE.role
        && (line.fields_of("new_alarm").is_some()
            || line.sentence().is_some_and(|it| it.starts_with("new alarm: ")))
}

impl Alert {
    fn is_taken(&self) -> bool {
        matches!(self.work, Work::L1Ack | Work::Dispatched | Work::EnRoute | Work::OnSite)
    }

    /// When the first new alarm came that nobody has acknowledged.
    pub fn new_alarm_us(&self) -> Option<i64> {
        let is_ack = |line: &&Transition| line.is_step(Action::Ack);
        let lines = self.history.iter().rev().take_while(|line| self.is_taken() && !is_ack(line));
        lines.filter(|line| is_new_alarm(line)).map(|line| line.at_us).min()
    }

    pub fn last_new_alarm(&self) -> Option<&Transition> {
        self.history.iter().rfind(|line| is_new_alarm(line))
    }

    /// Whether one of these devices is the first of its own to report the case's danger.
    pub(crate) fn lacks_any(&self, devices: &[String]) -> bool {
        (1..DEVICES_MAX).contains(&self.devices.len())
            && devices.iter().any(|device| !self.devices.contains(device))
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
    if ring_again(cases, at, &mut alert, (kind, event_us), true)
        || note_while_ringing(cases, at, &mut alert, kind, event_us)
    {
        cases.keep_alert(alert);
    }
}

/// A device adds a reading to a case. If it had none before, the danger has spread, and that is a new alarm.
pub fn note_device(cases: &mut Writer<'_>, at: At, alert_id: &str, devices: &[String]) {
    let is_new = |it: &&Alert| !cases.old_rules.accepts_stale_steps && it.lacks_any(devices);
    let Some(mut alert) = cases.alerts.get(alert_id).filter(is_new).cloned() else { return };
    let kind = alert.kind.clone();
    alert.add_devices(devices);
    alert.log_index = at.index;
    cases.keep_alert(alert);
    note_new_alarm(cases, at, alert_id, &kind, 0);
}

/// Nobody has taken the case, so nobody is notified again. The line outdates what was decided before it. False if the
/// case has just changed in such a way already, or had such a line within a minute.
pub(crate) fn note_while_ringing(
    cases: &Writer<'_>,
    at: At,
    alert: &mut Alert,
    kind: &str,
    event_us: i64,
) -> bool {
    let now_us = cases.clock_us;
    let is_outdated = alert.opened_us == now_us
        || alert.history.iter().any(|line| line.at_us == now_us && crate::revision::outdates(line))
        || alert.last_new_alarm().is_some_and(|line| line.at_us > now_us - SAME_ALARM_US);
    if cases.old_rules.accepts_stale_steps
        || is_outdated
        || !alert.is_unanswered()
        || !alert.suppressed_by.is_empty()
    {
        return false;
    }
    alert.note(line(cases, at, alert, messages::new_alarm(kind), event_us));
    true
}

fn line(cases: &Writer<'_>, at: At, alert: &Alert, reason: Text, event_us: i64) -> Transition {
    let event_us = if event_us == 0 { cases.clock_us } else { event_us };
    Transition { event_us, ..cases.said(at, alert, MACHINE, reason) }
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
    let reason = messages::new_alarm(kind);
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
    alert.note(line(cases, at, alert, reason, event_us));
    true
}
