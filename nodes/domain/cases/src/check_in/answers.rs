//! Answers to a check-in, in time or late, and movement.

use super::stages;
use super::{CheckInResult, REMEMBERED_US, RESIDENT};
use crate::{Alert, MACHINE, Raise, Transition, Writer, messages};
use schema::calendar::MINUTE_US;
use schema::{At, Refusal, Severity, words};
use serde::{Deserialize, Serialize};

/// Providers report a key press more than once. After this time a call for help is a new one.
const SAME_CALL_US: i64 = 2 * MINUTE_US;

// Stored by position: new ones go last.
words! { Answer { Well "well", Help "help" } }

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answered {
    pub answer: Answer,
    /// A person's key, or the device that was used.
    pub person: String,
    /// `device`, `link` or a channel.
    pub via: String,
}

impl Alert {
    /// Whether somebody asked for help after the check-in had ended.
    pub fn has_late_help(&self) -> bool {
        self.history
            .iter()
            .any(|it| it.contains("help_at_check_in", "help was asked for at the check-in of"))
    }
}

impl Answered {
    fn is_in(&self, line: &Transition) -> bool {
        let Self { answer, person, via } = self;
        let answer = answer.as_str();
        let fields = line
            .fields_of("check_in_answered")
            .or_else(|| line.fields_of("check_in_answered_late"));
        fields.is_some_and(|it| *it == [answer, person, via])
            || line.sentence().is_some_and(|it| {
                it.starts_with("check-in: ")
                    && it.ends_with(&format!("{answer}, from {person} by {via}"))
            })
    }

    fn result(&self) -> CheckInResult {
        match self.answer {
            Answer::Well => CheckInResult::Well,
            Answer::Help => CheckInResult::Help,
        }
    }
}

/// "I am well" closes a case only while it is checking in. "Help" rings whatever has become of the case.
pub fn answer(
    cases: &mut Writer<'_>,
    at: At,
    alert_id: &str,
    by: &Answered,
) -> Result<(), Refusal> {
    let is_recent = |it: &&Alert| cases.clock_us < it.raised_us + REMEMBERED_US;
    let Some(mut alert) = cases.alerts.get(alert_id).filter(is_recent).cloned() else {
        return Err(Refusal::not_found("this check-in is over"));
    };
    let relative = alert.known_as(&by.person).filter(|it| it.role != RESIDENT);
    if relative.is_some_and(|it| !cases.may_hear(&alert, &it.person, &it.role)) {
        return Err(Refusal::precondition("the resident has withdrawn their consent"));
    }
    if alert.is_checking_in() {
        match by.answer {
            Answer::Well => stages::close_check_in(cases, at, &mut alert, by.result(), Some(by)),
            Answer::Help => stages::ring(cases, at, &mut alert, by.result(), Some(by)),
        }
        cases.keep_alert(alert);
        return Ok(());
    }

    let is_repeat = alert.history.iter().any(|line| {
        line.actor_role == MACHINE.role
            && by.is_in(line)
            && (by.answer == Answer::Well || line.at_us > cases.clock_us - SAME_CALL_US)
    });
    if is_repeat {
        return Ok(());
    }
    stages::write_result(cases, at, &mut alert, by.result(), Some(by), true);
    if let Some(check_in) = cases.casework.check_ins.get_mut(alert_id) {
        check_in.late_answer = check_in.late_answer.max(Some(by.answer));
    }
    let reason = messages::help_at_check_in(alert_id);
    let raise = Raise { severity: Severity::Critical, level: 3, ..Raise::again(&alert, reason) };
    cases.keep_alert(alert);
    if by.answer == Answer::Help {
        let ringing = cases.raise(at, raise);
        crate::new_alarm::note_new_alarm(cases, at, &ringing, "help", cases.clock_us);
    }
    Ok(())
}

/// A certain alarm has come from the same place, so the case waits no longer.
pub fn overtake_check_in(cases: &mut Writer<'_>, at: At, alert_id: &str) {
    if let Some(mut alert) = cases.alerts.get(alert_id).filter(|it| it.is_checking_in()).cloned() {
        stages::ring(cases, at, &mut alert, CheckInResult::Overtaken, None);
        cases.keep_alert(alert);
    }
}
