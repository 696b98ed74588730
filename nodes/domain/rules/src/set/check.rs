//! What a rule set is refused for, each with the rule's place in the file and what to do.

use super::{
    AlertRule, FlappingRule, InactivityRule, NightRule, OutingRule, Rules, TogetherRule,
    WanderingRule, When,
};
use crate::refusal_texts as texts;
use schema::{Kinds, Severity, Text};

/// Rules of all families together.
const RULES_MAX: usize = 200;
/// Readings that one rule can count at one place.
pub(crate) const READINGS_MAX: usize = 32;
/// The longest time a rule looks back.
const SPAN_MAX_S: u32 = 7 * 86_400;
const PARTS_MAX: usize = 8;
const HOURS_A_DAY: u32 = 24;
const CLASSES_MAX: usize = 100;
const LIFE_MAX_YEARS: f64 = 100.0;
const LOW_DAYS_MAX: u32 = 365;
/// Words for a device that was taken away.
const WITHDRAWN_MAX: usize = 16;
/// Kinds of alerts that are silenced for a shorter time only.
const HAZARDS_MAX: usize = 64;
/// Each home keeps a bit for each.
const INACTIVITY_MAX: usize = 7;
/// Each home with such readings keeps its nights for each.
const NIGHT_RULES_MAX: usize = 8;
const NIGHTS_MAX: u32 = 35;
/// Each front door that opens waits for each.
const OUTINGS_MAX: usize = 8;
/// The longest limit of an inactivity rule.
const LIMIT_MAX_H: f64 = 336.0;
/// A habit is of 28 days.
const KNOWN_MAX_DAYS: u32 = 28;
const DEAF_BEATS_MAX: u32 = 100;
const HABIT_TIMES: std::ops::RangeInclusive<f64> = 0.0..=10.0;

/// A place where a rule names a kind of events.
struct KindUse<'a> {
    family: &'static str,
    at: usize,
    rule: &'a str,
    kind: &'a str,
}

impl Rules {
    /// Refuses a set that names an event kind which the cluster does not have, or has retired.
    pub fn check_kinds(&self, kinds: &Kinds) -> Result<(), Text> {
        for KindUse { family, at, rule, kind } in self.kind_uses() {
            let checked = match kinds.parse(kind) {
                Ok(found) if kinds.fields(found).is_none() => kinds.check_in_use(found),
                Ok(_) => Err(schema::record::record_has_no_rules(kind.to_owned())),
                Err(why) => Err(texts::rule_kind_unknown(why.to_string())),
            };
            checked.map_err(|why| texts::rule_refused(family, at, rule, why))?;
        }
        Ok(())
    }

    /// The rules that name a kind.
    pub fn readers_of_kind(&self, kind: &str) -> Vec<String> {
        let uses = self.kind_uses().into_iter().filter(|it| it.kind == kind);
        uses.map(|it| format!("rule {} in [[{}]]", it.rule, it.family)).collect()
    }

    fn kind_uses(&self) -> Vec<KindUse<'_>> {
        let mut uses = Vec::new();
        for (at, it) in self.alerts.iter().enumerate() {
            uses.push(KindUse { family: "alerts", at, rule: &it.alert, kind: &it.kind });
        }
        for (at, it) in self.together.iter().enumerate() {
            for part in it.parts.iter().filter(|part| part.kind != super::rules::PRESENCE) {
                uses.push(KindUse { family: "together", at, rule: &it.alert, kind: &part.kind });
            }
        }
        for (at, it) in self.flapping.iter().enumerate() {
            uses.push(KindUse { family: "flapping", at, rule: &it.kind, kind: &it.kind });
        }
        for (at, it) in self.nights.iter().enumerate() {
            uses.push(KindUse { family: "nights", at, rule: &it.alert, kind: &it.kind });
        }
        uses
    }

    /// Why the set cannot be used by any cluster, in one line.
    pub fn check(&self) -> Result<(), Text> {
        let all = self.alerts.len() + self.together.len() + self.flapping.len();
        if all + self.inactivity.len() > RULES_MAX || self.devices.len() > CLASSES_MAX {
            return Err(texts::rules_too_many(RULES_MAX, CLASSES_MAX));
        }
        if self.inactivity.len() > INACTIVITY_MAX {
            return Err(texts::rules_too_many_inactivity(INACTIVITY_MAX));
        }
        let mut lists = self.inactivity.iter().map(|rule| &rule.kinds);
        let others = lists.by_ref().filter(|kinds| kinds.iter().any(|kind| kind != "door"));
        if others.collect::<std::collections::BTreeSet<_>>().len() > 1 {
            return Err(texts::rules_movement_differs());
        }
        for (at, rule) in self.alerts.iter().enumerate() {
            check_alert(rule).map_err(|why| texts::rule_refused("alerts", at, &rule.alert, why))?;
        }
        for (at, rule) in self.together.iter().enumerate() {
            check_together(rule)
                .map_err(|why| texts::rule_refused("together", at, &rule.alert, why))?;
        }
        for (at, rule) in self.flapping.iter().enumerate() {
            check_flapping(rule)
                .map_err(|why| texts::rule_refused("flapping", at, &rule.kind, why))?;
        }
        for (at, rule) in self.inactivity.iter().enumerate() {
            check_inactivity(rule)
                .map_err(|why| texts::rule_refused("inactivity", at, &rule.alert, why))?;
        }
        if self.nights.len() > NIGHT_RULES_MAX {
            return Err(texts::rules_too_many_nights(NIGHT_RULES_MAX));
        }
        for (at, rule) in self.nights.iter().enumerate() {
            check_night(rule).map_err(|why| texts::rule_refused("nights", at, &rule.alert, why))?;
        }
        if self.outings.len() > OUTINGS_MAX {
            return Err(texts::rules_too_many_outings(OUTINGS_MAX));
        }
        for (at, rule) in self.outings.iter().enumerate() {
            check_outing(rule)
                .map_err(|why| texts::rule_refused("outings", at, &rule.alert, why))?;
        }
        if let Some(rule) = &self.wandering {
            check_wandering(rule).map_err(|why| texts::rule_part_refused("wandering", why))?;
        }
        if let Some(rule) = &self.bed_exit {
            span("bed_exit.out_s", rule.out_s)?;
            level(rule.level).map_err(|why| texts::rule_part_refused("bed_exit", why))?;
        }
        self.check_devices()?;
        self.check_rest()
    }

    fn check_devices(&self) -> Result<(), Text> {
        for (at, class) in self.devices.iter().enumerate() {
            let wrong = |why: Text| Err(texts::rule_refused("devices", at, &class.class, why));
            if class.class.is_empty() || self.devices[..at].iter().any(|o| o.class == class.class) {
                return wrong(texts::rule_device_class());
            }
            if !(1..=SPAN_MAX_S).contains(&class.heartbeat_s) || !(2..=100).contains(&class.missed)
            {
                return wrong(texts::rule_device_heartbeat());
            }
            if !(0.0..=LIFE_MAX_YEARS).contains(&class.life_years) || class.low_days > LOW_DAYS_MAX
            {
                return wrong(texts::rule_device_life());
            }
            if class.offline.is_some_and(|grade| level(grade.level).is_err()) {
                return wrong(texts::rule_offline_level());
            }
            let percents = 0.0..=100.0;
            if !percents.contains(&class.battery_low)
                || !percents.contains(&class.battery_critical)
                || class.battery_critical > class.battery_low
            {
                return wrong(texts::rule_battery_percents());
            }
        }
        Ok(())
    }

    fn check_grades(&self) -> Result<(), Text> {
        let all = self.device_alerts;
        for (name, grade) in [
            ("offline", all.offline),
            ("fault", all.fault),
            ("battery_low", all.battery_low),
            ("battery_critical", all.battery_critical),
            ("end_of_life", all.end_of_life),
            ("outage", all.outage),
        ] {
            level(grade.level)
                .map_err(|why| texts::rule_part_refused(format!("device_alerts.{name}"), why))?;
        }
        Ok(())
    }

    fn check_rest(&self) -> Result<(), Text> {
        let hours = self.hours;
        if hours.night_from_h >= HOURS_A_DAY || hours.night_to_h >= HOURS_A_DAY {
            return Err(texts::rule_night_hours());
        }
        // The smallest number of all has no opposite and passes: what the log takes stays as released.
        if hours.utc_offset_min.wrapping_abs() > 14 * 60 {
            return Err(texts::rule_utc_offset());
        }
        if !(self.outage.percent > 0.0 && self.outage.percent <= 100.0) || self.outage.at_least < 2
        {
            return Err(texts::rule_outage_share());
        }
        self.check_grades()?;
        if self.withdrawn.len() > WITHDRAWN_MAX || self.withdrawn.iter().any(String::is_empty) {
            return Err(texts::rule_withdrawn_words(WITHDRAWN_MAX));
        }
        let maintenance = &self.maintenance;
        span("maintenance.silence_max_s", maintenance.silence_max_s)?;
        span("maintenance.hazard_max_s", maintenance.hazard_max_s)?;
        span("maintenance.hazard_pause_s", maintenance.hazard_pause_s)?;
        if maintenance.hazards.len() > HAZARDS_MAX {
            return Err(texts::rule_too_many_hazards(HAZARDS_MAX));
        }
        span("outage.grace_s", self.outage.grace_s.max(1))?;
        span("bed_word_s", self.bed_word_s)?;
        span("paging_age_s", self.paging_age_s)
    }
}

fn span(name: &str, seconds: u32) -> Result<(), Text> {
    if (1..=SPAN_MAX_S).contains(&seconds) {
        return Ok(());
    }
    Err(texts::rule_span(name, SPAN_MAX_S, seconds))
}

fn level(level: u32) -> Result<(), Text> {
    if (1..=3).contains(&level) {
        return Ok(());
    }
    Err(texts::rule_level(level))
}

fn finite(name: &str, value: f64) -> Result<(), Text> {
    if value.abs() <= schema::event::VALUE_MAX {
        return Ok(());
    }
    Err(texts::rule_number_too_large(name))
}

fn check_alert(rule: &AlertRule) -> Result<(), Text> {
    level(rule.level)?;
    span("within_s", rule.within_s)?;
    finite("threshold", rule.threshold)?;
    if rule.alert.is_empty() {
        return Err(texts::rule_without_alert());
    }
    if !(1..=READINGS_MAX as u32).contains(&rule.count) || rule.of > READINGS_MAX as u32 {
        return Err(texts::rule_count(READINGS_MAX));
    }
    if rule.of > 0 && rule.of < rule.count {
        return Err(texts::rule_count_never_met(rule.count, rule.of));
    }
    let chosen = [rule.of > 0, rule.for_s > 0, rule.slope_per_min.is_some()];
    if chosen.into_iter().filter(|each| *each).count() > 1 {
        return Err(texts::rule_modes_exclusive());
    }
    for seconds in [rule.for_s, rule.for_cap_s, rule.keep_s, rule.paging_age_s] {
        span("for_s, for_cap_s, keep_s and paging_age_s", seconds.max(1))?;
    }
    if rule.for_cap_s > 0 && rule.for_cap_s < rule.for_s {
        return Err(texts::rule_cap_too_short());
    }
    if rule.slope_per_min.is_some_and(|slope| !(slope > 0.0 && slope <= 1e9)) {
        return Err(texts::rule_slope());
    }
    if let Some(clear) = rule.clear {
        finite("clear", clear)?;
        if rule.below && clear < rule.threshold || !rule.below && clear > rule.threshold {
            return Err(texts::rule_clear_beyond_threshold());
        }
    }
    Ok(())
}

fn check_together(rule: &TogetherRule) -> Result<(), Text> {
    level(rule.level)?;
    span("within_s", rule.within_s)?;
    span("keep_s", rule.keep_s.max(1))?;
    if !(2..=PARTS_MAX).contains(&rule.parts.len()) || rule.need as usize > rule.parts.len() {
        return Err(texts::rule_parts(PARTS_MAX));
    }
    for part in &rule.parts {
        finite("threshold", part.threshold)?;
    }
    if rule.parts.iter().all(|part| part.kind == super::rules::PRESENCE) {
        return Err(texts::rule_only_presence());
    }
    if rule.alert.is_empty() {
        return Err(texts::rule_without_alert());
    }
    Ok(())
}

fn check_flapping(rule: &FlappingRule) -> Result<(), Text> {
    finite("level", rule.level)?;
    span("within_s", rule.within_s)?;
    span("quiet_s", rule.quiet_s)?;
    if !(2..=64).contains(&rule.changes) {
        return Err(texts::rule_changes(rule.changes));
    }
    Ok(())
}

fn check_night(rule: &NightRule) -> Result<(), Text> {
    level(rule.level)?;
    finite("threshold", rule.threshold)?;
    finite("least", rule.least)?;
    if rule.alert.is_empty() {
        return Err(texts::rule_without_alert());
    }
    let (by_sd, by_percentile) = (rule.above_sd != 0.0, rule.above_percentile != 0);
    if by_sd == by_percentile
        || !(0.0..=10.0).contains(&rule.above_sd)
        || rule.above_percentile > 100
        || rule.least < 0.0
    {
        return Err(texts::rule_night_limit());
    }
    if !(3..=NIGHTS_MAX).contains(&rule.nights)
        || !(3..=rule.nights).contains(&rule.known)
        || rule.readings == 0
    {
        return Err(texts::rule_nights_kept(NIGHTS_MAX));
    }
    Ok(())
}

fn check_outing(rule: &OutingRule) -> Result<(), Text> {
    level(rule.level)?;
    span("away_s", rule.away_s)?;
    if rule.alert.is_empty() {
        return Err(texts::rule_without_alert());
    }
    if matches!(rule.when, When::InBed | When::NotOutOfBed) {
        return Err(texts::rule_outing_in_bed());
    }
    if let Some(ring_s) = rule.ring_s {
        span("ring_s", ring_s)?;
        if ring_s < rule.away_s || rule.severity == Severity::Critical {
            return Err(texts::rule_outing_ring());
        }
    }
    if rule.habit_times.is_some_and(|it| !HABIT_TIMES.contains(&it) || rule.when != When::Night) {
        return Err(texts::rule_outing_habit());
    }
    Ok(())
}

fn check_wandering(rule: &WanderingRule) -> Result<(), Text> {
    if rule.alert.is_empty() {
        return Err(texts::rule_without_alert());
    }
    if !(2..=64).contains(&rule.count)
        || !HABIT_TIMES.contains(&rule.habit_times)
        || rule.known_days > KNOWN_MAX_DAYS
    {
        return Err(texts::rule_wandering_ranges());
    }
    Ok(())
}

fn check_inactivity(rule: &InactivityRule) -> Result<(), Text> {
    level(rule.level)?;
    let is_movement = |each: &String| super::defaults::MOVEMENT.contains(&each.as_str());
    if rule.kinds.is_empty() || !rule.kinds.iter().all(is_movement) {
        return Err(texts::rule_movement_kinds(super::defaults::MOVEMENT.join(", ")));
    }
    if rule.alert.is_empty() {
        return Err(texts::rule_without_alert());
    }
    let later = [rule.after_door_h, rule.first_week_h, rule.asleep_h];
    let limits = 0.01..=LIMIT_MAX_H;
    if !limits.contains(&rule.limit_h)
        || later.iter().any(|hours| !limits.contains(&hours.max(rule.limit_h)) || hours.is_nan())
        || [rule.habit_times, rule.night_times].iter().any(|times| !HABIT_TIMES.contains(times))
    {
        return Err(texts::rule_inactivity_limits());
    }
    if rule.night_times > 0.0 && rule.night_times < rule.habit_times {
        return Err(texts::rule_night_times());
    }
    if !(1..=KNOWN_MAX_DAYS).contains(&rule.known_days)
        || rule.deaf_beats > DEAF_BEATS_MAX
        || !(0.0..=24.0).contains(&rule.deaf_grace_h)
    {
        return Err(texts::rule_inactivity_ranges());
    }
    Ok(())
}
