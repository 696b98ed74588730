//! Which events are alarms, and the case that each asks for.

use super::engine::Conditions;
use super::plan::{Judge, Plan, Test};
use super::sight::Sight;
use super::verdict::{Spot, Verdict, What};
use crate::set::When;
use schema::fixed::MICROS;
use schema::{Kind, Severity};
use std::sync::Arc;

/// The case that an event asks for.
#[derive(Clone, Debug)]
pub struct Alarm {
    /// What the gravest rule says when it fires on this event.
    pub verdict: Verdict,
    pub severity: Severity,
    /// One such event is enough. Otherwise the rule waits for further readings, or for time to pass.
    pub is_immediate: bool,
}

impl Plan {
    /// [`Plan::is_alarm`], or any alarm that a device raises by itself.
    #[inline]
    pub fn may_be_alarm(&self, kind: Kind, value: f64) -> bool {
        self.is_alarm(kind, value) || (kind.device_alarm().is_some() && value > 0.0)
    }
}

/// `None` if no rule counts the event, or if that depends on the bed, the hour or another sensor.
pub fn alarm_of(conditions: &Conditions, sight: &Sight<'_>) -> Option<Alarm> {
    let is_own = sight.kind.measure().is_signal || sight.kind.device_alarm().is_some();
    // Any positive value of a button is a press.
    let value = if is_own { sight.value.max(MICROS) } else { sight.value };
    let counting =
        conditions.plan.of_kind(sight.kind).iter().filter(|it| conditions.plan.counts(**it, value));
    let is_immediate = |judge: &Judge| matches!(judge.test, Test::Within { count: 1, .. });
    let judge = counting
        .filter_map(|(rule, _)| conditions.plan.judge(*rule))
        .filter(|it| it.when == When::Always && it.parts.len() == 1)
        .filter(|it| is_own || it.severity == Severity::Critical)
        .filter(|it| sight.stands || !it.only_standing)
        .min_by_key(|it| (!is_immediate(it), it.severity))?;
    let what = What::Fire {
        severity: judge.severity,
        level: judge.level,
        event_us: sight.at_us,
        evidence: vec![sight.id.to_owned()],
        devices: vec![sight.device],
        reason: judge.says.text(),
    };
    let spot = Spot::Place(sight.subject_for(judge));
    Some(Alarm {
        verdict: Verdict { alert: Arc::clone(&judge.alert), spot, what },
        severity: judge.severity,
        is_immediate: is_immediate(judge),
    })
}

/// Whether the rules ignore a sensor because it flaps.
pub fn is_muted(conditions: &Conditions, device: u32, kind: Kind) -> bool {
    conditions.plan.flap(kind).is_some_and(|it| it.mute)
        && conditions.kept.flaps.get((device, kind.code())).is_some_and(|it| it.is_faulty)
}

/// Whether a device [`is_muted`] in a kind by which a model may see somebody move.
pub fn has_muted_movement(conditions: &Conditions, device: u32) -> bool {
    let mut kinds =
        super::flapping::KINDS.into_iter().filter(|it| !matches!(it, Kind::Gas | Kind::Smoke));
    kinds.any(|kind| is_muted(conditions, device, kind))
}

/// Ends a device's own alarm that was counted at its receipt, if this old revocation is newer than the alarm.
pub fn revoke_late_alarm(conditions: &mut Conditions, sight: &Sight<'_>, out: &mut Vec<Verdict>) {
    let is_revoked = conditions.plan.of_kind(sight.kind).iter().any(|(rule, _)| {
        let watch = conditions.kept.watches.get(&(sight.subject(), *rule));
        let own = watch.into_iter().flat_map(|it| &it.readings);
        let newest = own.filter(|it| it.device == sight.device && it.counts);
        newest.map(|it| it.said_us).max().is_some_and(|said_us| said_us < sight.said_us)
    });
    if is_revoked {
        conditions.hold(&Sight { at_us: sight.now_us, ..*sight }, false, false, out);
    }
}
