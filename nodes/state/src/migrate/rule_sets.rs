//! The alert rules that came with the releases. Old logs rest on them, and a site that has not edited its set follows
//! the program.

use crate::State;
use rules::{AlertRule, DANGER_CLASS, DeviceClass, OutingRule, RulePush, Rules, When};
use schema::At;
use schema::Severity::{Critical, Major, Minor};
use std::sync::LazyLock;

const CO: &str = "carbon_monoxide";

/// The set of every log until a cluster is founded or a set is pushed.
pub(crate) static FIRST: LazyLock<Rules> = LazyLock::new(|| {
    Rules::parse(include_str!("first_rules.toml")).unwrap_or_else(|_| Rules::bare())
});

/// What a new cluster of 1.1 began with.
pub(super) fn of_1_1() -> Rules {
    let mut rules = watching_alarm_devices(FIRST.clone());
    rules.alerts.extend(carbon_monoxide().into_iter().filter(|it| it.for_s > 0));
    rules
}

/// Every set that a release began with or suggested, also without the inactivity rules.
pub fn released_rule_sets() -> [Rules; 6] {
    let mut second = Rules { outings: vec![gone_at_night()], ..FIRST.clone() };
    let first = second.alerts.iter().position(|rule| rule.alert == CO).unwrap_or(0);
    second.alerts.retain(|rule| rule.alert != CO);
    second.alerts.splice(first..first, carbon_monoxide());
    let wandering = AlertRule::counting(("door", "wandering"), 1.0, (4, 3_600), (Minor, 1));
    second.alerts.push(AlertRule { when: When::Night, ..wandering });
    let mut third = second.clone();
    third.devices.extend(["wear", "bed"].map(offline_after_two_days));
    let fourth = watching_alarm_devices(third.clone());
    let shortened = Rules { inactivity: Vec::new(), ..fourth.clone() };
    [FIRST.clone(), of_1_1(), second, third, fourth, shortened]
}

/// Replaces a set that came with an earlier program, unless somebody has edited it.
pub(super) fn follow_program(state: &mut State, at: At) {
    let State { monitor, features, desk, .. } = state;
    let version = monitor.rules.version;
    if !released_rule_sets().into_iter().any(|it| Rules { version, ..it } == monitor.rules) {
        return;
    }
    if monitor.history.is_empty() {
        monitor.replace(Rules::default(), features.kinds());
    } else {
        let rules = Rules { version: version.saturating_add(1), ..Rules::default() };
        // Refused only after the highest version.
        drop(monitor.push(
            at,
            RulePush::new(&rules, "hearth", "the built-in set"),
            features.kinds(),
        ));
    }
    // A closed door is a task from now on, which is no loss of cover.
    desk.covers =
        desk.covers.clone().into_iter().filter(|it| it.0.danger != "door_not_opened").collect();
}

fn watching_alarm_devices(mut rules: Rules) -> Rules {
    let gas = AlertRule::counting(("gas", "gas_leak"), 10.0, (1, 60), (Critical, 3));
    rules.alerts.push(AlertRule { for_s: 60, for_cap_s: 60, clear: Some(3.0), ..gas });
    rules.devices.retain(|it| it.class != "wear");
    rules.devices.push(DeviceClass { missed: 3, ..offline_after_two_days(DANGER_CLASS) });
    for class in rules.devices.iter_mut().filter(|it| it.class != "gateway") {
        (class.battery_low, class.battery_critical, class.low_days) = (20.0, 10.0, 14);
    }
    rules.devices.push(DeviceClass { battery_low: 5.0, ..offline_after_two_days("wear") });
    rules
}

fn offline_after_two_days(class: &str) -> DeviceClass {
    DeviceClass {
        class: class.to_owned(),
        heartbeat_s: 86_400,
        missed: 2,
        battery_low: 0.0,
        battery_critical: 0.0,
        low_days: 0,
        life_years: 0.0,
        offline: None,
    }
}

fn carbon_monoxide() -> [AlertRule; 3] {
    let rule = |threshold, for_s, for_cap_s| AlertRule {
        for_s,
        for_cap_s,
        clear: Some(30.0),
        ..AlertRule::counting(("co", CO), threshold, (1, 60), (Critical, 3))
    };
    [rule(50.0, 3_600, 5_400), rule(100.0, 600, 2_400), rule(300.0, 0, 0)]
}

fn gone_at_night() -> OutingRule {
    OutingRule {
        alert: "gone_at_night".to_owned(),
        away_s: 1_800,
        ring_s: None,
        habit_times: None,
        when: When::Night,
        severity: Major,
        level: 1,
    }
}
