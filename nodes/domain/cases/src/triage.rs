//! Which cases are danger to a person and which are upkeep of devices, and the order of every list of cases.

use crate::{Alert, RULES};
use schema::{OUTAGE, Severity, words};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

// In the order of lists.
words! { Category { Danger "danger", Other "other", Upkeep "upkeep" } }

/// Kinds of cases that are danger at any severity.
pub(crate) const DANGERS: [&str; 11] = [
    "fall",
    "sos",
    "no_breath",
    "breath_low",
    "breath_high",
    "heart_low",
    "heart_high",
    "inactivity",
    "gas_leak",
    "carbon_monoxide",
    "smoke",
];
const FAULT: &str = "device_fault";
/// The built-in kinds of cases about a device itself.
pub(crate) const DEVICES: [&str; 5] =
    ["device_offline", FAULT, "battery_low", "tamper", "end_of_life"];
/// Kinds of events about a device itself.
const DEVICE_EVENTS: [&str; 4] = ["battery", "heartbeat", "offline", "tamper"];
/// A site marks its own kinds of cases as upkeep with this.
const DEVICE_PREFIX: &str = "device_";

/// Whether a kind of case is danger at any severity.
pub(crate) fn is_danger(kind: &str) -> bool {
    DANGERS.contains(&kind)
}

/// Classifies cases under one rule set. Nothing here depends on time, deadlines or escalation.
#[derive(Clone, Debug, Default)]
pub struct Triage {
    /// Kinds of cases that the rules raise from [`DEVICE_EVENTS`] only.
    device_kinds: BTreeSet<String>,
}

impl Triage {
    /// `rules` has the kind of event and the kind of case of each rule over readings.
    pub fn new<'a>(rules: impl Iterator<Item = (&'a str, &'a str)>) -> Self {
        let (of_devices, others): (Vec<_>, Vec<_>) =
            rules.partition(|(event, _)| DEVICE_EVENTS.contains(event));
        let kinds = of_devices.into_iter().map(|(_, kind)| kind);
        let kinds = kinds.filter(|kind| others.iter().all(|(_, other)| other != kind));
        Self { device_kinds: kinds.map(str::to_owned).collect() }
    }

    pub fn category(&self, alert: &Alert) -> Category {
        if alert.once.iter().any(|kind| is_danger(kind)) {
            return Category::Danger;
        }
        self.category_of(&alert.kind, alert.severity, alert.model == RULES)
    }

    /// The category of a new case.
    pub fn category_of(&self, kind: &str, severity: Severity, is_by_rule: bool) -> Category {
        if is_danger(kind) {
            return Category::Danger;
        }
        let is_critical = severity == Severity::Critical;
        let is_of_device = DEVICES.contains(&kind)
            || kind.starts_with(DEVICE_PREFIX)
            || self.device_kinds.contains(kind);
        if is_of_device && !is_critical {
            return Category::Upkeep;
        }
        // The rules make a fault critical when it has swallowed an alarm.
        let is_of_people = kind == FAULT || !(is_of_device || kind == OUTAGE);
        // A rule reports what is happening, whereas a model's finding may be a risk over months.
        let is_acute = is_critical || (severity == Severity::Major && is_by_rule);
        if is_of_people && is_acute { Category::Danger } else { Category::Other }
    }

    /// Whether a life may depend on a case.
    pub fn is_urgent(&self, alert: &Alert) -> bool {
        alert.severity == Severity::Critical || self.category(alert) == Category::Danger
    }

    /// Whether the desk rings, and the centre is reminded every few minutes, until somebody takes the case.
    pub fn rings(&self, alert: &Alert) -> bool {
        alert.is_open() && self.is_urgent(alert) && !alert.is_checking_in()
    }

    /// The category, then the severity, as one number. The lowest comes first.
    pub fn rank(&self, alert: &Alert) -> u32 {
        self.category(alert) as u32 * Severity::WORDS.len() as u32 + alert.severity as u32
    }

    /// The sort key of a case: its rank, then the oldest first.
    pub fn position<'a>(&self, alert: &'a Alert) -> (u32, i64, &'a str) {
        (self.rank(alert), alert.raised_us, &alert.alert_id)
    }

    /// The cases in order, or only those that come after one.
    pub fn sorted<'a>(
        &self,
        alerts: impl Iterator<Item = &'a Alert>,
        after: Option<&Alert>,
    ) -> Vec<&'a Alert> {
        let after = after.map(|alert| self.position(alert));
        let mut found: Vec<_> = alerts.filter(|alert| Some(self.position(alert)) > after).collect();
        found.sort_by_cached_key(|&alert| self.position(alert));
        found
    }
}
