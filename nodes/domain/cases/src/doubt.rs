//! Cases that rest on an alarm with a wrong id or time. The mark is part of the reason for which the case was
//! raised, so it is stored with the history.

use crate::history::{find, with_remarks};
use crate::{Alert, MACHINE, Transition, Work};
use schema::Text;
use schema::text::shared::doubtful;

/// A reason with the mark, if there is a doubt and the reason does not have it yet.
pub fn with_doubt(reason: Text, doubt: Option<Text>) -> Text {
    let doubt = doubt.filter(|_| doubt_in(&reason).is_none());
    with_remarks(reason, doubt.map(doubtful))
}

/// The doubt in the reason of a step or a notice.
pub fn doubt_in(reason: &Text) -> Option<Text> {
    if reason.name().is_some() {
        return find(reason, "doubtful")?.fields().first().cloned();
    }
    let (_, rest) = reason.split_once("; doubtful: ")?;
    rest.split(';').next().map(Text::from)
}

/// What is doubtful about the alarm that began a case's present round.
pub fn doubt_of(alert: &Alert) -> Option<Text> {
    let begins_round = |step: &&Transition| {
        step.to == Work::New.as_str() && step.from != step.to && step.actor_role == MACHINE.role
    };
    doubt_in(&alert.history.iter().rfind(begins_round)?.reason)
}
