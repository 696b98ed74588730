//! Compiles the rules over readings.

use super::description::Description;
use super::implied_rules;
use super::plan::{Judge, PartPlan, Test, micros, seconds};
use crate::set::{AlertRule, PRESENCE, Rules, TogetherRule, When};
use schema::Kinds;

/// Watches are stored by the position of their rule, so the implied rules come last.
pub(super) fn judges(rules: &Rules, kinds: &Kinds) -> Vec<Judge> {
    let written = rules.alerts.iter().map(|rule| single(rules, kinds, rule));
    let combined = rules.together.iter().map(|rule| together(rules, kinds, rule));
    let implied = |rule: AlertRule| {
        let mut judge = single(rules, kinds, &rule);
        judge.identity.0.push_str(" implied");
        if rule.for_s == 0 {
            judge.says = Description::DeviceAlarm { kind: rule.kind };
        }
        judge
    };
    let alarms = implied_rules::of_device_alarms(rules).map(implied);
    let standing = rules.alerts.iter().filter_map(implied_rules::of_standing_values);
    let standing = standing.map(|rule| Judge { only_standing: true, ..implied(rule) });
    written.chain(combined).chain(alarms).chain(standing).collect()
}

fn single(rules: &Rules, kinds: &Kinds, rule: &AlertRule) -> Judge {
    let (count, within_us) = (rule.count.max(1) as usize, seconds(rule.within_s));
    let test = if rule.of > 0 {
        Test::Of { count, of: rule.of as usize }
    } else if rule.for_s > 0 {
        let for_us = seconds(rule.for_s);
        let (cap_us, gap_us) = (seconds(rule.for_cap_s), 2 * for_us);
        Test::For { for_us, cap_us, gap_us }
    } else if let Some(slope) = rule.slope_per_min {
        let slope = if rule.below { -micros(slope) } else { micros(slope) };
        Test::Slope { count: count.max(2), within_us, slope }
    } else {
        Test::Within { count, within_us }
    };
    let part = PartPlan {
        kind: kinds.find(&rule.kind),
        threshold: micros(rule.threshold),
        clear: rule.clear.map_or_else(|| micros(rule.threshold), micros),
        below: rule.below,
    };
    let age_s = if rule.paging_age_s > 0 { rule.paging_age_s } else { rules.paging_age_s };
    Judge {
        alert: rule.alert.as_str().into(),
        severity: rule.severity,
        level: rule.level,
        test,
        // An unknown kind would be taken for movement; the check has refused it.
        parts: if part.kind.is_some() { vec![part] } else { Vec::new() },
        when: rule.when,
        only_standing: false,
        keep_us: seconds(rule.keep_s),
        debounce_us: i64::from(rule.debounce_ms) * 1_000,
        paging_age_us: seconds(age_s),
        identity: (format!("{}>{}", rule.kind, rule.alert), 0),
        says: Description::Single(Box::new(rule.clone())),
    }
}

fn together(rules: &Rules, kinds: &Kinds, rule: &TogetherRule) -> Judge {
    let parts: Vec<PartPlan> = rule
        .parts
        .iter()
        .filter(|part| part.kind == PRESENCE || kinds.find(&part.kind).is_some())
        .map(|part| PartPlan {
            kind: kinds.find(&part.kind),
            threshold: micros(part.threshold),
            clear: micros(part.threshold),
            below: part.below,
        })
        .collect();
    let kinds: Vec<&str> = rule.parts.iter().map(|part| part.kind.as_str()).collect();
    let need = if rule.need == 0 { parts.len() } else { rule.need as usize };
    Judge {
        alert: rule.alert.as_str().into(),
        severity: rule.severity,
        level: rule.level,
        test: Test::Together { need, within_us: seconds(rule.within_s) },
        when: When::Always,
        only_standing: false,
        keep_us: seconds(rule.keep_s),
        debounce_us: 0,
        paging_age_us: seconds(rules.paging_age_s),
        identity: (format!("{}>{}", kinds.join("+"), rule.alert), 0),
        says: Description::Together { need, kinds: kinds.join(", "), within_s: rule.within_s },
        parts,
    }
}
