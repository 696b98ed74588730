//! Which findings can wait a day, and so make a task instead of a case.

use super::engine::Conditions;
use super::verdict::{Verdict, What};
use registers::Directory;
use schema::{Kind, Severity};
use std::sync::Arc;

const FLAPPING: &str = "flapping";
/// Sensors of daily life. Nobody is in danger at once when one of them fails.
const ROUTINE: [Kind; 4] = [Kind::Door, Kind::Contact, Kind::Motion, Kind::Bed];

/// Whether a finding is a minor one of time out of bed, a closed door, wandering, a flapping sensor or a battery.
pub fn can_wait(conditions: &Conditions, verdict: &Verdict) -> bool {
    matches!(verdict.what, What::Fire { severity: Severity::Minor, .. })
        && kind_can_wait(conditions, &verdict.alert)
}

pub fn kind_can_wait(conditions: &Conditions, alert: &str) -> bool {
    let plan = &conditions.plan;
    let beds = plan.nights.iter().filter(|it| it.kind == Kind::Bed).map(|it| &*it.alert);
    let mut kinds = beds
        .chain(plan.bed_exit.iter().map(|it| &*it.0))
        .chain(plan.idle.iter().filter(|it| it.only_door).map(|it| &*it.alert))
        .chain(plan.wandering.iter().map(|it| it.alert.as_str()))
        .chain([FLAPPING, &*plan.words.battery]);
    conditions.kept.signs.is_enabled && kinds.any(|it| it == alert)
}

/// A detector that flaps cannot be believed, which is a fault.
pub(super) fn flapping_alert(conditions: &Conditions, kind: u16) -> Arc<str> {
    let is_minor = conditions.plan.grades.fault.severity == Severity::Minor;
    if conditions.kept.signs.is_enabled && is_minor && ROUTINE.map(Kind::code).contains(&kind) {
        FLAPPING.into()
    } else {
        Arc::clone(&conditions.plan.words.fault)
    }
}

/// Whether a device's empty battery is no graver than a weak one, unless the rules call that critical.
/// A mat may be all that knows of a sleeper.
pub(super) fn is_routine_device(
    conditions: &Conditions,
    slot: u32,
    registers: Directory<'_>,
) -> bool {
    let kind = registers.rows.kind_of_device(registers.device(slot));
    conditions.kept.signs.is_enabled
        && conditions.plan.grades.battery_critical.severity != Severity::Critical
        && ROUTINE.iter().any(|it| *it != Kind::Bed && Some(it.as_str()) == kind)
}
