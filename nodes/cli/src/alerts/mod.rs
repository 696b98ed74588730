//! Alerts, casework, notifications and the rules that raise alerts.

pub(crate) mod alert;
mod alert_list;
pub(crate) mod casework;
pub(crate) mod protection;
pub(crate) mod rules;
mod rules_try;
mod silence;
mod told;
pub(crate) mod ways;
