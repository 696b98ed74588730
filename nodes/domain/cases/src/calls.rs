//! The log of telephone calls about a case. A call is a line of the case's history, so the table `alert_history`,
//! erasure and export cover it.

use crate::retries::ActionId;
use crate::{Actor, Alert, Transition, Writer, messages, refusal_texts};
use schema::{At, Refusal, Text, words};
use serde::{Deserialize, Serialize};

// Stored by position: new ones go last.
words! { CallResult { Reached "reached", NoAnswer "no_answer", Busy "busy", WrongNumber "wrong_number" } }

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Call {
    /// A person's key, or words such as "property office".
    pub whom: String,
    pub result: CallResult,
    pub note: String,
}

impl Call {
    fn to_reason(&self) -> Text {
        messages::call_logged(&self.note, &self.whom, self.result.as_str())
    }

    /// The call that a line of the history records, if any.
    pub fn of(step: &Transition) -> Option<Self> {
        if let Some([note, whom, result]) = step.fields_of("call_logged") {
            let result = CallResult::parse(result)?;
            return Some(Self { whom: whom.to_string(), result, note: note.to_string() });
        }
        let text = step.sentence()?.strip_prefix("call: ")?.strip_suffix(']')?;
        let (text, result) = text.rsplit_once("] [outcome ")?;
        let (note, whom) = text.rsplit_once(" [to ")?;
        let result = CallResult::parse(result)?;
        Some(Self { whom: whom.to_owned(), result, note: note.to_owned() })
    }
}

/// Adds a call to a case, open or closed. It changes neither its state nor its deadline.
pub fn log_call(
    cases: &mut Writer<'_>,
    at: At,
    [alert_id, actor, action_id]: [&str; 3],
    call: &Call,
) -> Result<Alert, Refusal> {
    if call.whom.trim().is_empty() || call.whom.contains(['[', ']']) {
        return Err(Refusal::invalid(refusal_texts::callee_required()));
    }
    let found = cases.alerts.get(alert_id).cloned();
    let mut alert =
        found.ok_or_else(|| Refusal::not_found(refusal_texts::alert_not_found(alert_id)))?;
    let reason = call.to_reason();
    let id = ActionId::new(action_id, &[actor, &reason], !cases.old_rules.accepts_stale_steps);
    if !id.is_retry_of(&alert.action_ids)? {
        alert.remember_action(&id.stored());
        add_line(cases, at, &mut alert, actor, reason);
    }
    Ok(alert)
}

/// Stores the case with one more line in its history.
pub(crate) fn add_line(
    cases: &mut Writer<'_>,
    at: At,
    alert: &mut Alert,
    actor: &str,
    reason: Text,
) {
    let role = alert.known_as(actor).map_or_default(|told| told.role.clone());
    let line = cases.said(at, alert, Actor { name: actor, role: &role }, reason);
    alert.note(line);
    cases.keep_alert(alert.clone());
}
