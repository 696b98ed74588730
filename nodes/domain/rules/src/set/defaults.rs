//! The set that comes with the program. The source of each number, or that it is a proposal, stands in
//! docs/reference/alert-rules.md.

use super::{
    AlertRule, BedExit, DANGER_CLASS, DeviceAlerts, DeviceClass, FlappingRule, Grade, HoursOfDay,
    InactivityRule, NightMeasure, NightRule, Outage, OutingRule, Part, Rules, TogetherRule,
    WanderingRule, When,
};
use Severity::{Critical, Major, Minor};
use schema::{Deadlines, Maintenance, Severity};

const HOUR_S: u32 = 3_600;
const DAY_S: u32 = 86_400;
/// Kinds of events that are a person's movement.
pub(super) const MOVEMENT: [&str; 7] =
    ["door", "motion", "contact", "water", "bed", "pressure", "steps"];

impl Rules {
    /// No rule at all, with the default deadlines.
    pub fn bare() -> Self {
        Self {
            version: 1,
            score_interval_s: 60,
            critical: Deadlines { ack_s: 60, dispatch_s: 180, arrive_s: 900, feedback_s: 3_600 },
            major: Deadlines { ack_s: 300, dispatch_s: 900, arrive_s: 1_800, feedback_s: 7_200 },
            minor: Deadlines {
                ack_s: 1_800,
                dispatch_s: 7_200,
                arrive_s: 14_400,
                feedback_s: 86_400,
            },
            alerts: Vec::new(),
            together: Vec::new(),
            flapping: Vec::new(),
            inactivity: Vec::new(),
            nights: Vec::new(),
            bed_exit: None,
            outings: Vec::new(),
            wandering: None,
            devices: Vec::new(),
            outage: Self::default_outage(),
            hours: Self::default_hours(),
            device_alerts: DeviceAlerts::default(),
            withdrawn: Self::default_withdrawn(),
            maintenance: Maintenance::default(),
            bed_word_s: Self::default_bed_word_s(),
            paging_age_s: Self::default_paging_age_s(),
        }
    }

    pub(super) fn default_outage() -> Outage {
        Outage { percent: 60.0, at_least: 10, grace_s: 900 }
    }

    pub(super) fn default_hours() -> HoursOfDay {
        HoursOfDay { utc_offset_min: 480, night_from_h: 22, night_to_h: 6 }
    }

    pub(super) fn default_withdrawn() -> Vec<String> {
        ["removed", "retired"].map(str::to_owned).to_vec()
    }

    pub(super) fn default_bed_word_s() -> u32 {
        DAY_S
    }

    pub(super) fn default_paging_age_s() -> u32 {
        6 * HOUR_S
    }
}

impl Default for DeviceAlerts {
    fn default() -> Self {
        let minor = Grade { severity: Minor, level: 1 };
        Self {
            offline: minor,
            fault: minor,
            battery_low: minor,
            battery_critical: Grade { severity: Major, level: 1 },
            end_of_life: minor,
            outage: Grade { severity: Major, level: 2 },
        }
    }
}

impl Default for Rules {
    fn default() -> Self {
        let bed_exit =
            BedExit { alert: "out_of_bed".to_owned(), out_s: 1_800, severity: Minor, level: 1 };
        let gone_at_night = OutingRule {
            alert: "gone_at_night".to_owned(),
            away_s: 1_800,
            ring_s: Some(2 * HOUR_S),
            habit_times: Some(2.0),
            when: When::Night,
            severity: Major,
            level: 1,
        };
        let wandering = WanderingRule {
            alert: "wandering".to_owned(),
            count: 4,
            habit_times: 2.0,
            known_days: 7,
        };
        Self {
            alerts: [hazards(), vital_signs(), lasting_levels()].concat(),
            outings: vec![gone_at_night],
            wandering: Some(wandering),
            together: together(),
            flapping: flapping(),
            inactivity: inactivity(),
            nights: nights(),
            bed_exit: Some(bed_exit),
            devices: devices(),
            ..Self::bare()
        }
    }
}

fn hazards() -> Vec<AlertRule> {
    let rule = AlertRule::counting;
    let now = (1, 60);
    vec![
        AlertRule { clear: Some(3.0), ..rule(("gas", "gas_leak"), 5.0, (3, DAY_S), (Critical, 3)) },
        AlertRule { clear: Some(3.0), ..rule(("gas", "gas_leak"), 20.0, now, (Critical, 3)) },
        AlertRule {
            slope_per_min: Some(1.0),
            ..rule(("gas", "gas_leak"), 3.0, (3, 600), (Critical, 3))
        },
        AlertRule { for_s: 600, ..rule(("gas", "gas_trace"), 3.0, (1, 600), (Minor, 1)) },
        AlertRule {
            clear: Some(30.0),
            ..rule(("co", "carbon_monoxide"), 50.0, (3, 900), (Critical, 3))
        },
        AlertRule {
            clear: Some(30.0),
            ..rule(("co", "carbon_monoxide"), 300.0, now, (Critical, 3))
        },
        rule(("smoke", "smoke"), 1.0, (2, 300), (Critical, 3)),
        // A detector that speaks only when something changes says it once, however long it burns.
        AlertRule {
            for_s: 60,
            for_cap_s: 60,
            ..rule(("smoke", "smoke"), 1.0, (1, 60), (Critical, 3))
        },
        rule(("sos", "sos"), 1.0, now, (Critical, 3)),
        rule(("help", "sos"), 1.0, now, (Critical, 3)),
        rule(("fall", "fall"), 1.0, now, (Major, 1)),
        rule(("tamper", "tamper"), 1.0, now, (Minor, 1)),
        AlertRule { debounce_ms: 1_000, ..rule(("water", "water_leak"), 2.0, now, (Minor, 1)) },
    ]
}

/// Household gas detectors sound from 10 %LEL, and many report a level once. The times for carbon monoxide are those
/// of EN 50291. A sensor that reports only changes is believed until the latest time that the standard allows.
fn lasting_levels() -> Vec<AlertRule> {
    let rule = |kind, alert, threshold, clear| AlertRule {
        clear: Some(clear),
        ..AlertRule::counting((kind, alert), threshold, (1, 60), (Critical, 3))
    };
    let co = |threshold| rule("co", "carbon_monoxide", threshold, 30.0);
    vec![
        AlertRule { for_s: 60, for_cap_s: 60, ..rule("gas", "gas_leak", 10.0, 3.0) },
        AlertRule { for_s: 3_600, for_cap_s: 5_400, ..co(50.0) },
        AlertRule { for_s: 600, for_cap_s: 2_400, ..co(100.0) },
    ]
}

fn vital_signs() -> Vec<AlertRule> {
    let below = |rule: AlertRule| AlertRule { below: true, ..rule };
    let lasting = |kind, alert, threshold, severity| AlertRule {
        for_s: 1_800,
        when: When::NotOutOfBed,
        ..AlertRule::counting((kind, alert), threshold, (1, 1_800), (severity, 1))
    };
    let no_breath = AlertRule::counting(("respiration", "no_breath"), 0.0, (1, 60), (Critical, 3));
    let spells = AlertRule::counting(("respiration", "breath_low"), 8.0, (6, HOUR_S), (Major, 1));
    vec![
        AlertRule { when: When::InBed, clear: Some(4.0), ..below(no_breath) },
        AlertRule { when: When::NotOutOfBed, clear: Some(12.0), keep_s: HOUR_S, ..below(spells) },
        lasting("respiration", "breath_high", 25.0, Major),
        lasting("heart_rate", "heart_high", 131.0, Major),
        below(lasting("heart_rate", "heart_low", 40.0, Major)),
    ]
}

fn together() -> Vec<TogetherRule> {
    let part = |kind: &str, threshold| Part { kind: kind.to_owned(), threshold, below: false };
    vec![
        TogetherRule {
            alert: "smoke".to_owned(),
            parts: vec![part("smoke", 1.0), part("temperature", 54.0)],
            need: 0,
            within_s: 300,
            severity: Critical,
            level: 3,
            keep_s: 0,
        },
        TogetherRule {
            alert: "gas_leak".to_owned(),
            parts: vec![part("gas", 10.0), part("presence", 0.0)],
            need: 0,
            within_s: 600,
            severity: Critical,
            level: 3,
            keep_s: 0,
        },
    ]
}

fn flapping() -> Vec<FlappingRule> {
    let rule = |kind: &str, level, changes, within_s, mute| FlappingRule {
        kind: kind.to_owned(),
        level,
        changes,
        within_s,
        quiet_s: 1_800,
        mute,
    };
    vec![
        // A life may hang on these: the fault is told beside the hazard, not instead of it.
        rule("gas", 5.0, 12, 600, false),
        rule("smoke", 1.0, 12, 600, false),
        rule("water", 2.0, 8, 600, true),
        rule("door", 1.0, 30, 60, true),
        rule("contact", 1.0, 30, 60, true),
        rule("bed", 1.0, 20, 600, true),
    ]
}

fn inactivity() -> Vec<InactivityRule> {
    let kinds = || MOVEMENT.map(str::to_owned).to_vec();
    let door = InactivityRule {
        alert: "door_not_opened".to_owned(),
        kinds: vec!["door".to_owned()],
        limit_h: 36.0,
        habit_times: 1.5,
        after_door_h: 0.0,
        first_week_h: 48.0,
        known_days: 7,
        at_night: true,
        night_times: 0.0,
        asleep_h: 0.0,
        deaf_beats: 0,
        deaf_grace_h: 0.0,
        severity: Minor,
        level: 1,
    };
    vec![
        InactivityRule {
            alert: "inactivity".to_owned(),
            kinds: kinds(),
            limit_h: 6.0,
            habit_times: 1.5,
            // The home may be empty.
            after_door_h: 48.0,
            first_week_h: 24.0,
            known_days: 3,
            at_night: false,
            night_times: 2.0,
            asleep_h: 12.0,
            deaf_beats: 2,
            deaf_grace_h: 3.0,
            severity: Major,
            level: 1,
        },
        door,
    ]
}

fn nights() -> Vec<NightRule> {
    let rule = |kind: &str, alert: &str, measure| NightRule {
        kind: kind.to_owned(),
        alert: alert.to_owned(),
        measure,
        threshold: 0.0,
        below: false,
        when: When::NotOutOfBed,
        above_sd: 3.0,
        above_percentile: 0,
        least: 2.0,
        nights: 14,
        known: 7,
        readings: 30,
        severity: Minor,
        level: 1,
    };
    vec![
        NightRule { threshold: 1.0, ..rule("respiration", "breath_unusual", NightMeasure::Mean) },
        NightRule {
            threshold: 0.0,
            below: true,
            when: When::Always,
            above_sd: 0.0,
            above_percentile: 95,
            least: 900.0,
            nights: 28,
            known: 14,
            ..rule("bed", "long_out_of_bed", NightMeasure::Longest)
        },
    ]
}

fn devices() -> Vec<DeviceClass> {
    let class = |class: &str| DeviceClass {
        class: class.to_owned(),
        heartbeat_s: DAY_S,
        missed: 3,
        battery_low: 20.0,
        battery_critical: 10.0,
        low_days: 14,
        life_years: 0.0,
        offline: None,
    };
    let no_battery =
        |name| DeviceClass { battery_low: 0.0, battery_critical: 0.0, low_days: 0, ..class(name) };
    vec![
        DeviceClass { heartbeat_s: HOUR_S, ..no_battery("gateway") },
        DeviceClass { heartbeat_s: 6 * HOUR_S, ..class("gas") },
        class("resp"),
        DeviceClass { life_years: 10.0, ..class("smoke") },
        class("door"),
        class("motion"),
        DeviceClass { missed: 2, ..class("bed") },
        class(DANGER_CLASS),
        // A watch runs low before every charge.
        DeviceClass { missed: 2, battery_low: 5.0, ..no_battery("wear") },
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_set_is_valid_and_survives_its_text() {
        let text = toml::to_string_pretty(&Rules::default()).unwrap();
        assert_eq!(Rules::parse(&text), Ok(Rules::default()));
    }

    #[test]
    fn a_night_rule_that_cannot_work_is_refused_with_its_place() {
        let refused = |change: fn(&mut OutingRule)| {
            let mut rules = Rules::default();
            change(&mut rules.outings[0]);
            rules.check().unwrap_err()
        };
        assert!(refused(|rule| rule.away_s = 0).starts_with("outings[0] (gone_at_night): away_s"));
        assert!(refused(|rule| rule.level = 4).contains("level must be"));
        assert!(refused(|rule| rule.when = When::InBed).contains("always, day or night"));
        assert!(refused(|rule| rule.alert.clear()).contains("alert is empty"));
        assert!(refused(|rule| rule.ring_s = Some(60)).contains("away_s or more"));
        assert!(refused(|rule| rule.severity = Critical).contains("never asks"));
        assert!(refused(|rule| rule.when = When::Day).contains("needs when"));
        let many = Rules { outings: vec![Rules::default().outings[0].clone(); 9], ..Rules::bare() };
        assert_eq!(many.check().unwrap_err(), "a set may have 8 rules over outings");
        let wandering = Rules::default().wandering.map(|it| WanderingRule { count: 1, ..it });
        assert!(
            Rules { wandering, ..Rules::bare() }
                .check()
                .unwrap_err()
                .starts_with("wandering: count")
        );
    }
}
