//! Rules and device classes that follow from a rule set without being written in it.

use crate::set::{AlertRule, DANGER_CLASS, DeviceClass, Rules, When};
use schema::{Kind, Severity, dictionary};

/// How long a critical level has to stand in place of the repeats that its rule counts.
const STANDING_S: u32 = 60;

/// A rule for each device alarm that the set does not name, as grave as the set's rules for the same case.
pub fn of_device_alarms(rules: &Rules) -> impl Iterator<Item = AlertRule> {
    let unnamed = Kind::device_alarms()
        .filter(|(_, it)| rules.alerts.iter().all(|rule| rule.kind != it.name));
    unnamed.map(|(_, alarm)| {
        let same_case = rules.alerts.iter().filter(|rule| rule.alert == alarm.case);
        let default = (alarm.severity, if alarm.severity == Severity::Critical { 3 } else { 1 });
        let grade =
            same_case.min_by_key(|it| it.severity).map_or(default, |it| (it.severity, it.level));
        AlertRule::counting((alarm.name, alarm.case), 1.0, (1, 60), grade)
    })
}

/// What a rule that waits for further readings means for a device that reports only changes, and so sends none.
pub(super) fn of_standing_values(rule: &AlertRule) -> Option<AlertRule> {
    let is_critical = rule.severity == Severity::Critical;
    let is_level = !rule.kind.parse().is_ok_and(|kind: Kind| kind.measure().is_signal);
    let for_s = if rule.when == When::InBed || rule.slope_per_min.is_some() {
        return None;
    } else if is_critical && rule.kind == Kind::Smoke.as_str() {
        // The detector has made its own decision, and is sounding.
        0
    } else if rule.for_s > 0 && rule.for_cap_s == 0 {
        rule.for_s
    } else if is_critical && is_level && rule.count > 1 {
        STANDING_S
    } else {
        return None;
    };
    Some(AlertRule { count: 1, of: 0, for_s, for_cap_s: for_s, ..rule.clone() })
}

/// The classes by `device.kind`. Of two with one name, the later applies.
pub(super) fn device_classes(rules: &Rules) -> Vec<(String, &DeviceClass)> {
    let mut all: Vec<_> = rules.devices.iter().map(|it| (it.class.clone(), it)).collect();
    let Some(danger) = rules.devices.iter().find(|it| it.class == DANGER_CLASS) else { return all };
    let grave = rules.alerts.iter().filter(|it| it.severity != Severity::Minor);
    let alarms = Kind::device_alarms().map(|(_, it)| it.measures.as_str());
    let kinds = grave.map(|it| it.kind.as_str()).chain(alarms).chain([
        "wear",
        "bed",
        "resp",
        "acceleration",
    ]);
    all.splice(..0, kinds.map(|kind| (kind.to_owned(), danger)));
    let spelt = all.iter().flat_map(|(kind, class)| {
        dictionary::spellings("device", "kind", kind).into_iter().map(|name| (name, *class))
    });
    spelt.chain(all.iter().cloned()).collect()
}
