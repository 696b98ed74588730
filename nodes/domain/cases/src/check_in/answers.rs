//! Answers to a check-in, in time or late, and movement.

use super::stages::{self, LINE};
use super::{CheckInResult, REMEMBERED_US, RESIDENT};
use crate::{Alert, MACHINE, Raise, Writer};
use schema::calendar::MINUTE_US;
use schema::{At, Refusal, Severity, words};
use serde::{Deserialize, Serialize};

/// Providers report a key press more than once. After this time a call for help is a new one.
const SAME_CALL_US: i64 = 2 * MINUTE_US;

/// In the history of the case that a late answer has made ring, before the id of the case that asked.
pub const LATE_HELP: &str = "help was asked for at the check-in of";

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

impl Answered {
    pub(super) fn to_text(&self) -> String {
        format!(", from {} by {}", self.person, self.via)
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
        return Err(Refusal::NotFound("this check-in is over".to_owned()));
    };
    let relative = alert.known_as(&by.person).filter(|it| it.role != RESIDENT);
    if relative.is_some_and(|it| !cases.may_hear(&alert, &it.person, &it.role)) {
        return Err(Refusal::Precondition("the resident has withdrawn their consent".to_owned()));
    }
    if alert.is_checking_in() {
        match by.answer {
            Answer::Well => stages::close_check_in(cases, at, &mut alert, by.result(), Some(by)),
            Answer::Help => stages::ring(cases, at, &mut alert, by.result(), Some(by)),
        }
        cases.keep_alert(alert);
        return Ok(());
    }
    let end = format!("{}{}", by.answer.as_str(), by.to_text());
    let is_repeat = alert.history.iter().any(|line| {
        line.actor_role == MACHINE.role
            && line.reason.starts_with(LINE)
            && line.reason.ends_with(&end)
            && (by.answer == Answer::Well || line.at_us > cases.clock_us - SAME_CALL_US)
    });
    if is_repeat {
        return Ok(());
    }
    stages::write_result(cases, at, &mut alert, by.result(), Some(by), true);
    if let Some(check_in) = cases.casework.check_ins.get_mut(alert_id) {
        check_in.late_answer = check_in.late_answer.max(Some(by.answer));
    }
    let reason = format!("{LATE_HELP} {alert_id}");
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
