//! The rule set: what raises an alert, replicated and versioned. docs/reference/alert-rules.md names each default's
//! source.

mod check;
mod codes;
mod defaults;
#[cfg(test)]
mod garbage;
mod push;
mod rules;

pub(crate) use check::READINGS_MAX;
pub use push::{RuleHistory, RulePush, RuleVersion};
pub use rules::PRESENCE;
pub use rules::{
    AlertRule, BedExit, DANGER_CLASS, DeviceAlerts, DeviceClass, FlappingRule, Grade, HoursOfDay,
    InactivityRule, NightMeasure, NightRule, Outage, OutingRule, Part, Rules, TogetherRule,
    WanderingRule, When,
};
