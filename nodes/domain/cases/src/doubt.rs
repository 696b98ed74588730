//! Cases that rest on an alarm with a wrong id or time. The mark is part of the reason for which the case was
//! raised, so it is stored with the history.

use crate::{Alert, MACHINE, Transition, Work};

const MARK: &str = "; doubtful: ";

/// A reason with the mark, if there is a doubt and the reason does not have it yet.
pub fn with_doubt(reason: &str, doubt: Option<&str>) -> String {
    match doubt {
        Some(doubt) if !reason.contains(MARK) => format!("{reason}{MARK}{doubt}"),
        _ => reason.to_owned(),
    }
}

/// The doubt in the reason of a step or a notice.
pub fn doubt_in(reason: &str) -> Option<&str> {
    reason.split_once(MARK).and_then(|(_, rest)| rest.split(';').next())
}

/// What is doubtful about the alarm that began a case's present round.
pub fn doubt_of(alert: &Alert) -> Option<&str> {
    let begins_round = |step: &&Transition| {
        step.to == Work::New.as_str() && step.from != step.to && step.actor_role == MACHINE.role
    };
    doubt_in(&alert.history.iter().rfind(begins_round)?.reason)
}
