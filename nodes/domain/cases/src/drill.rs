//! A drill alarm tests the way from a device's registration to the people who are notified.

use crate::{Alert, Raise, Writer, messages};
use schema::{At, Refusal, Severity};

/// The kind of the case, and its model.
const DRILL: &str = "drill";

/// A model of that name would have a version.
pub fn is_drill(alert: &Alert) -> bool {
    alert.model == DRILL && alert.version.is_empty()
}

/// Opens a drill in a device's home. It has a kind of its own, so that a real alarm never joins it.
pub fn raise_drill(
    cases: &mut Writer<'_>,
    at: At,
    device: &str,
    actor: &str,
) -> Result<Alert, Refusal> {
    let homeless = || Refusal::precondition(crate::refusal_texts::device_homeless());
    let dwelling = cases.homes().dwelling_of_device(device).ok_or_else(homeless)?.to_owned();
    let mut raise = Raise {
        kind: DRILL.to_owned(),
        severity: Severity::Critical,
        level: 3,
        dwelling,
        resident: String::new(),
        evidence: Vec::new(),
        event_us: 0,
        model: DRILL.to_owned(),
        version: String::new(),
        reason: messages::drill_started(actor),
        devices: vec![device.to_owned()],
        suppressed_by: String::new(),
    };
    raise.concern_whole_home();
    let id = cases.raise(at, raise);
    cases.alerts.get(&id).cloned().ok_or_else(homeless)
}
