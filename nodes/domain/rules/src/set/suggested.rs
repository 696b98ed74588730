//! The set that this program suggests: the built-in one, with what came later. The built-in one never
//! changes, because logs rest on it; a site looks at this one, changes it and pushes it.

use super::{AlertRule, DANGER_CLASS, DeviceClass, OutingRule, Rules, When};
use schema::Severity::{Critical, Major, Minor};

const CO: &str = "carbon_monoxide";

impl Rules {
    /// The second version, so that it can be pushed over the built-in set. Sources: docs/reference/alert-rules.md.
    pub fn suggested() -> Self {
        Self::earlier_suggestion().watching_alarm_devices()
    }

    /// What a new cluster has in place of the built-in set.
    pub fn initial() -> Self {
        let mut rules = Self::default().watching_alarm_devices();
        rules.alerts.extend(carbon_monoxide().into_iter().filter(|it| it.for_s > 0));
        rules
    }

    /// Whether a cluster of this or an earlier release begins with this set.
    pub fn is_built_in(&self) -> bool {
        [Self::default(), Self::initial()].contains(self)
    }

    /// Whether an earlier release suggested this set, under whatever version.
    pub fn was_suggested(&self) -> bool {
        let earlier = Self { version: self.version, ..Self::earlier_suggestion() };
        *self == earlier || *self == Self { devices: Self::default().devices, ..earlier }
    }

    fn watching_alarm_devices(mut self) -> Self {
        // Household detectors sound from 10 %LEL, and many report a level once.
        let gas = AlertRule::counting(("gas", "gas_leak"), 10.0, (1, 60), (Critical, 3));
        self.alerts.push(AlertRule { for_s: 60, for_cap_s: 60, clear: Some(3.0), ..gas });
        self.devices.retain(|it| it.class != "wear");
        self.devices.push(DeviceClass { missed: 3, ..offline_after_two_days(DANGER_CLASS) });
        for class in self.devices.iter_mut().filter(|it| it.class != "gateway") {
            (class.battery_low, class.battery_critical, class.low_days) = (20.0, 10.0, 14);
        }
        // A watch runs low before every charge.
        self.devices.push(DeviceClass { battery_low: 5.0, ..offline_after_two_days("wear") });
        self
    }

    fn earlier_suggestion() -> Self {
        let mut rules = Self { version: 2, outings: outings(), ..Self::default() };
        let first = rules.alerts.iter().position(|rule| rule.alert == CO).unwrap_or(0);
        rules.alerts.retain(|rule| rule.alert != CO);
        rules.alerts.splice(first..first, carbon_monoxide());
        rules.alerts.push(AlertRule {
            when: When::Night,
            ..AlertRule::counting(("door", "wandering"), 1.0, (4, 3_600), (Minor, 1))
        });
        rules.devices.extend(["wear", "bed"].map(offline_after_two_days));
        rules
    }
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

/// How soon an alarm has to sound by EN 50291. A sensor that speaks only when something changes is believed
/// until the latest time that the standard allows.
fn carbon_monoxide() -> [AlertRule; 3] {
    let rule = |threshold, (for_s, for_cap_s)| AlertRule {
        for_s,
        for_cap_s,
        clear: Some(30.0),
        ..AlertRule::counting(("co", CO), threshold, (1, 60), (Critical, 3))
    };
    [rule(50.0, (3_600, 5_400)), rule(100.0, (600, 2_400)), rule(300.0, (0, 0))]
}

fn outings() -> Vec<OutingRule> {
    vec![OutingRule {
        alert: "gone_at_night".to_owned(),
        away_s: 1_800,
        when: When::Night,
        severity: Major,
        level: 1,
    }]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_the_built_in_set_with_what_came_later() {
        let (built_in, suggested) = (Rules::default(), Rules::earlier_suggestion());
        assert!(suggested.was_suggested() && !Rules::suggested().was_suggested());
        assert_eq!((Rules::suggested().check(), Rules::initial().check()), (Ok(()), Ok(())));
        assert_eq!(suggested.check(), Ok(()));
        assert!(suggested.version > built_in.version);
        let text = toml::to_string_pretty(&suggested).unwrap();
        assert_eq!(Rules::parse(&text), Ok(suggested.clone()));
        let others = |rules: &Rules| -> Vec<AlertRule> {
            let is_older = |rule: &&AlertRule| ![CO, "wandering"].contains(&rule.alert.as_str());
            rules.alerts.iter().filter(is_older).cloned().collect()
        };
        assert_eq!(others(&suggested), others(&built_in));
        let alerts = built_in.alerts.clone();
        let mut devices = suggested.devices.clone();
        let added = devices.split_off(built_in.devices.len());
        assert!(added.iter().map(|it| it.class.as_str()).eq(["wear", "bed"]));
        let same = Rules { version: 1, outings: Vec::new(), alerts, devices, ..suggested };
        assert_eq!(same, built_in);
    }

    #[test]
    fn an_earlier_suggestion_follows_the_program_unless_it_was_edited() {
        let earlier = Rules { version: 7, ..Rules::earlier_suggestion() };
        let edited = Rules { outings: Vec::new(), ..earlier.clone() };
        let (at, kinds) = (schema::At { index: 1, term: 1, time_us: 1 }, schema::Kinds::default());
        let after = [&earlier, &edited].map(|rules| {
            let mut monitor = crate::Monitor::default();
            monitor.push(at, crate::RulePush::new(rules, "li", ""), &kinds).unwrap();
            monitor.follow_program(at, &kinds);
            monitor.rules
        });
        assert_eq!(after, [Rules { version: 8, ..Rules::suggested() }, edited]);
    }

    #[test]
    fn an_outing_that_cannot_be_watched_is_refused_with_its_place() {
        let refused = |change: fn(&mut OutingRule)| {
            let mut rules = Rules::suggested();
            change(&mut rules.outings[0]);
            rules.check().unwrap_err()
        };
        assert!(refused(|rule| rule.away_s = 0).starts_with("outings[0] (gone_at_night): away_s"));
        assert!(refused(|rule| rule.level = 4).contains("level must be"));
        assert!(refused(|rule| rule.when = When::InBed).contains("always, day or night"));
        assert!(refused(|rule| rule.alert.clear()).contains("alert is empty"));
        let many =
            Rules { outings: vec![Rules::suggested().outings[0].clone(); 9], ..Rules::bare() };
        assert_eq!(many.check().unwrap_err(), "a set may have 8 rules over outings");
    }
}
