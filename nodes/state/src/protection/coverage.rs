//! The covers that follow from rules, models, sources and channels, and those that are missing.

use super::{ANY_ALARM, Cover, Means, Remembered};
use crate::{Command, State};
use cases::{Category, Triage};
use registry::{Outcome, Version};
use rules::{AlertRule, Rules, When};
use schema::{At, Changes, Kind, Severity};
use std::collections::BTreeSet;
use std::sync::LazyLock;

/// In the place of a danger, for channels.
const NOTICES: &str = "notices";
/// A rule that waits for more readings or for longer does not cover a hazard such as gas.
const HAZARD_COUNT_MAX: u32 = 20;
const HAZARD_FOR_S_MAX: u32 = 900;
/// How often a detector in alarm is taken to report, and how late a reading may come.
const READING_EVERY_S: u32 = 10;
const LATE_S: u32 = 300;
/// A bed's reading has to hold at least so long, since mats report only now and then.
const BED_VALID_S_MIN: u32 = 3_600;

static BUILT_IN: LazyLock<Rules> = LazyLock::new(Rules::default);

/// Every cluster needs these, even one whose rules lacked them before it remembered any.
static ESSENTIAL: LazyLock<Vec<Cover>> = LazyLock::new(|| {
    let mut covers = of_rules(&BUILT_IN);
    covers.retain(|it| BUILT_IN.maintenance.hazards.contains(&it.danger));
    covers
});

/// The kinds of events that a source can deliver.
#[derive(Clone, Debug)]
pub enum Delivered {
    Any,
    Only(Vec<String>),
    /// This node cannot read its settings.
    Unknown,
}

/// The covers that are in force, beside those that are expected.
#[derive(Debug)]
pub struct Coverage {
    in_force: BTreeSet<Cover>,
    expected: Remembered,
    /// Kinds of events with a danger that they show.
    signs: BTreeSet<(String, String)>,
}

impl Coverage {
    pub fn new(state: &State, rules: &Rules) -> Self {
        let mut expected = state.desk.covers.clone();
        for cover in ESSENTIAL.iter().filter(|it| !state.desk.covers.contains_key(*it)) {
            expected.insert(cover.clone(), None);
        }
        if rules::has_unread_samples(&state.monitor.conditions) {
            let detector = cover("fall", Means::Model, [crate::samples::FALL_DETECTOR]);
            if !expected.keys().any(|it| it.includes(&detector)) {
                expected.insert(detector, None);
            }
        }
        // A source goes on delivering the signs of a danger whose rule is gone.
        let mut watched = [of_rules(&BUILT_IN), of_rules(&state.monitor.rules)].concat();
        watched.extend(expected.keys().filter(|it| it.means == Means::Rule).cloned());
        let readings = watched.iter().map(|it| (&it.limits, &it.danger));
        let movement = BUILT_IN.inactivity.iter().take(1).map(|it| (&it.kinds, &it.alert));
        let signs = readings.chain(movement).flat_map(|(kinds, danger)| {
            kinds.iter().map(move |kind| (kind.clone(), danger.clone()))
        });
        let impacts = (Kind::Acceleration.as_str().to_owned(), "fall".to_owned());
        let signs = signs.chain([impacts]).collect();
        Self { in_force: of_rules(rules).into_iter().collect(), expected, signs }
    }

    /// `alerts` has the kind and severity of the case that each serving version opens, or is `None` while this node
    /// lacks a package.
    pub fn add_model(&mut self, name: &str, alerts: Option<Vec<Option<(String, String)>>>) {
        let Some(alerts) = alerts else { return self.assume(Means::Model, name) };
        // A model's major case is not shown as danger, but a site that loses it must know.
        let is_grave = |(kind, severity): &(String, String)| {
            Severity::parse(severity).is_some_and(|it| is_danger(&Triage::default(), kind, it))
        };
        let mut dangers = alerts.into_iter().map(|it| it.filter(is_grave).map(|it| it.0));
        if let Some(Some(danger)) = dangers.next()
            && dangers.all(|it| it.as_ref() == Some(&danger))
        {
            self.in_force.insert(cover(&danger, Means::Model, [name]));
        }
    }

    pub fn add_source(&mut self, name: &str, delivered: &Delivered) {
        match delivered {
            Delivered::Unknown => self.assume(Means::Source, name),
            Delivered::Any => self.in_force.extend([cover(ANY_ALARM, Means::Source, [name])]),
            Delivered::Only(kinds) => {
                for (kind, danger) in self.signs.iter().filter(|(kind, _)| kinds.contains(kind)) {
                    self.in_force.insert(cover(danger, Means::Source, [name]));
                    // Measurements do not replace a device's own alarm: other devices may send only that.
                    if kind.parse().is_ok_and(|it: Kind| it.device_alarm().is_some()) {
                        self.in_force.insert(cover(danger, Means::Source, [name, kind]));
                    }
                }
            }
        }
    }

    /// What is lost if one device in the register gets another kind.
    pub fn lost_by_kind(&self, before: &str, after: &str) -> Vec<Cover> {
        let (before, after) = (self.dangers_of_device(before), self.dangers_of_device(after));
        let lost = before.difference(&after).filter(|it| **it != ANY_ALARM);
        lost.map(|danger| cover(danger, Means::Device, ["1"])).collect()
    }

    /// The dangers that a device of this kind in the register shows.
    pub(super) fn dangers_of_device(&self, kind: &str) -> BTreeSet<&str> {
        let known = schema::dictionary::code_of("device", "kind", kind).ok().flatten();
        let event_kind = match known.unwrap_or(kind) {
            "wear" => Kind::Acceleration.as_str(),
            "resp" => Kind::Respiration.as_str(),
            other => other,
        };
        let signs = self.signs.iter().filter(|it| it.0 == event_kind);
        let dangers: BTreeSet<&str> = signs.map(|it| it.1.as_str()).collect();
        if dangers.is_empty() && known.is_none() { [ANY_ALARM].into() } else { dangers }
    }

    /// An empty list stands for all.
    pub fn add_channel(&mut self, roles: &[String], regions: &[String]) {
        fn each(list: &[String]) -> impl Iterator<Item = Option<&str>> {
            list.iter().map(|it| Some(it.as_str())).chain(list.is_empty().then_some(None))
        }
        for role in each(roles) {
            let limits = each(regions).map(|region| role.into_iter().chain(region));
            self.in_force.extend(limits.map(|it| cover(NOTICES, Means::Channel, it)));
        }
    }

    /// A node that has just started must neither warn nor let an acknowledgement lapse.
    fn assume(&mut self, means: Means, name: &str) {
        let own = self.expected.iter().filter(|(cover, acknowledgement)| {
            cover.means == means
                && cover.limits.first().is_some_and(|it| it == name)
                && acknowledgement.is_none()
        });
        self.in_force.extend(own.map(|it| it.0.clone()));
    }

    pub fn has(&self, wanted: &Cover) -> bool {
        if let (Means::Source, [name, _kind]) = (wanted.means, wanted.limits.as_slice()) {
            let of_any_kind = cover(ANY_ALARM, Means::Source, [name.as_str()]);
            return self.in_force.contains(wanted) || self.in_force.contains(&of_any_kind);
        }
        // The inactivity rules take over every home that a model no longer scores.
        if wanted.means == Means::Model
            && self.has(&cover(&wanted.danger, Means::Rule, [rules::PRESENCE]))
        {
            return true;
        }
        // A rule for the day and one for the night add up.
        let is_covered_by = |time: &str| {
            let mut part = wanted.clone();
            part.limits.extend((wanted.means == Means::Rule).then(|| time.to_owned()));
            self.in_force.iter().any(|it| it.includes(&part))
        };
        self.in_force.contains(wanted) || (is_covered_by("day") && is_covered_by("night"))
    }

    /// What is in force, and what is expected and included in that.
    pub fn covered(&self) -> BTreeSet<Cover> {
        self.expected.keys().filter(|it| self.has(it)).chain(&self.in_force).cloned().collect()
    }

    pub fn missing(&self) -> Remembered {
        self.expected.clone().into_iter().filter(|(cover, _)| !self.has(cover)).collect()
    }
}

pub(super) fn cover<'a>(
    danger: &str,
    means: Means,
    limits: impl IntoIterator<Item = &'a str>,
) -> Cover {
    let limits = limits.into_iter().map(str::to_owned).collect();
    Cover { danger: danger.to_owned(), means, limits }
}

fn is_danger(triage: &Triage, kind: &str, severity: Severity) -> bool {
    triage.category_of(kind, severity, true) == Category::Danger
}

/// Whether a rule fires when its danger is plain, and for a hazard also soon enough.
fn fires_in_time(rules: &Rules, rule: &AlertRule) -> bool {
    let range = rule.kind.parse().ok().map(|kind: Kind| match kind {
        // The highest alarm points of household detectors, in %LEL and ppm.
        Kind::Gas => (0.0, 25.0),
        Kind::Co => (0.0, 400.0),
        Kind::HeartRate => (20.0, 200.0),
        Kind::Respiration => (0.0, 60.0),
        _ if kind == Kind::Smoke || kind.measure().is_signal => (0.0, 1.0),
        _ => kind.measure().range,
    });
    let is_reached =
        range.is_none_or(
            |(least, most)| {
                if rule.below { rule.threshold >= least } else { rule.threshold <= most }
            },
        );
    let mut built_in =
        BUILT_IN.alerts.iter().filter(|it| (&it.kind, &it.alert) == (&rule.kind, &rule.alert));
    let is_reversed = built_in.next().is_some_and(|it| it.below != rule.below);
    let paging_age_s = if rule.paging_age_s == 0 { rules.paging_age_s } else { rule.paging_age_s };
    // Such an event comes once, and no later one confirms it.
    let is_single = matches!(rule.kind.parse(), Ok(Kind::Sos | Kind::Help | Kind::Fall));
    let needs_more =
        is_single && (rule.count > 1 || rule.slope_per_min.is_some() || rule.for_s > 0);
    let is_hazard = BUILT_IN.maintenance.hazards.contains(&rule.alert);
    let forgets_bed = rule.when == When::InBed && rules.bed_word_s < BED_VALID_S_MIN;
    is_reached
        && !forgets_bed
        && !(is_reversed || needs_more || paging_age_s < LATE_S || is_muted(rules, &rule.kind))
        && !(is_hazard && is_slow(rule))
}

/// A slope never shows a steady leak.
fn is_slow(rule: &AlertRule) -> bool {
    let every_s = READING_EVERY_S.max(rule.debounce_ms.div_ceil(1_000));
    let counted_s = rule.count.saturating_sub(1).saturating_mul(every_s);
    rule.count > HAZARD_COUNT_MAX
        || counted_s > rule.within_s.min(HAZARD_FOR_S_MAX)
        || rule.for_s > HAZARD_FOR_S_MAX
        || rule.slope_per_min.is_some()
}

/// Whether a sensor is ignored as broken after fewer changes than the built-in rules allow, as in a real alarm.
fn is_muted(rules: &Rules, kind: &str) -> bool {
    let allowed =
        BUILT_IN.flapping.iter().find(|it| it.kind == kind).map_or(u32::MAX, |it| it.changes);
    rules.flapping.iter().any(|it| it.kind == kind && it.mute && it.changes < allowed)
}

fn of_rules(rules: &Rules) -> Vec<Cover> {
    let triage = Triage::new(rules.alerts.iter().map(|it| (it.kind.as_str(), it.alert.as_str())));
    let mut covers = Vec::new();
    let mut add = |alert: &str, severity: Severity, kinds: &[&str], when: When| {
        let time = match when {
            When::Always => None,
            When::InBed => Some("in_bed"),
            When::NotOutOfBed => Some("not_out_of_bed"),
            When::Day => Some("day"),
            When::Night => Some("night"),
        };
        if is_danger(&triage, alert, severity) {
            covers.push(cover(alert, Means::Rule, kinds.iter().copied().chain(time)));
        }
    };
    for rule in rules.alerts.iter().cloned().chain(rules::of_device_alarms(rules)) {
        if fires_in_time(rules, &rule) {
            add(&rule.alert, rule.severity, &[&rule.kind], rule.when);
        }
    }
    for rule in &rules.together {
        let kinds: Vec<&str> = rule.parts.iter().map(|it| it.kind.as_str()).collect();
        for needed in kinds.chunks(if rule.need == 1 { 1 } else { kinds.len().max(1) }) {
            add(&rule.alert, rule.severity, needed, When::Always);
        }
    }
    for rule in &rules.nights {
        add(&rule.alert, rule.severity, &[&rule.kind], When::Night);
    }
    for rule in &rules.inactivity {
        add(&rule.alert, rule.severity, &[rules::PRESENCE], When::Always);
    }
    for rule in &rules.outings {
        add(&rule.alert, rule.severity, &["door"], rule.when);
    }
    if let Some(rule) = &rules.bed_exit {
        add(&rule.alert, rule.severity, &["bed"], When::Night);
    }
    covers
}

/// The rules that are in force after a command.
pub fn rules_after(state: &State, change: Option<&Command>) -> Rules {
    let pushed = match change {
        Some(Command::PushRules(push)) => Rules::parse(&push.text).ok(),
        _ => None,
    };
    pushed.unwrap_or_else(|| state.monitor.rules.clone())
}

/// The models that score after a command, each with its active version and its canary. Only the leader scores.
pub fn serving_after(
    state: &State,
    change: Option<&Command>,
    leader: Option<u64>,
) -> Vec<(String, Vec<String>)> {
    let changed = if let Some(Command::StepModel(step)) = change {
        let at = At { index: state.applied, term: 0, time_us: state.clock_us };
        let mut scoring = state.scoring.clone();
        scoring.step_model(at, step, true, &mut Changes::default()).ok().map(|()| scoring.registry)
    } else {
        None
    };
    let registry = changed.as_ref().unwrap_or(&state.scoring.registry);
    let can_run = |version: &&Version| {
        let verdict = leader.and_then(|it| version.verdicts.get(&it));
        verdict.is_none_or(|it| it.outcome == Outcome::Ready)
    };
    let serving = registry.names().filter_map(|name| {
        let route = registry.route(name).ok().filter(|it| can_run(&it.active))?;
        let versions = [Some(route.active), route.canary].into_iter().flatten();
        Some((name.to_owned(), versions.map(|it| it.version.clone()).collect()))
    });
    serving.collect()
}
