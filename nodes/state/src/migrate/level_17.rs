//! Release e0ef926e.

use super::{OldRule, Release};
use crate::{Level, State};
use schema::At;
use std::sync::Arc;

const LEVEL: Level = Level::ATTRIBUTION;
pub(super) const RELEASE: Release = Release { level: LEVEL, set_rules, convert };

const RULE: OldRule = OldRule { last: LEVEL };
/// How a message was delivered does not identify it.
pub(crate) const IGNORES_TRANSPORT: OldRule = RULE;
/// A device's own alarms are left out, and its self-tests count as readings.
pub(crate) const NO_DEVICE_ALARMS: OldRule = RULE;
/// A worn barometer counts like a pressure mat.
pub(crate) const AIR_PRESSURE_IS_MOVEMENT: OldRule = RULE;
/// A wearer's alarm joins the open case of their former home, or of the former wearer.
pub(crate) const CASES_STAY_AFTER_A_MOVE: OldRule = RULE;
/// No press or cancel answers a case.
pub(crate) const NO_CHECK_INS: OldRule = RULE;
/// Cases have no positions.
pub(crate) const NO_POSITIONS: OldRule = RULE;
/// Every unknown device gets a slot.
pub(crate) const UNBOUNDED_DEVICES: OldRule = RULE;
/// Not every revival of a killed model is recorded.
pub(crate) const UNRECORDED_REVIVALS: OldRule = RULE;
/// A restore skips no numbers of decisions and imports, and keeps no digests of undone entries.
pub(crate) const RESTORES_REUSE_NUMBERS: OldRule = RULE;
/// Somebody who has lost access keeps their tasks and cases.
pub(crate) const KEEPS_ASSIGNEES: OldRule = RULE;
/// Visits and absences make no further tasks, and a visit that finds somebody well refutes any task.
pub(crate) const NO_FOLLOW_UPS: OldRule = RULE;
/// A home's task does not follow who lives there, is away, is restricted or has a case.
pub(crate) const TASKS_IGNORE_OCCUPANTS: OldRule = RULE;
/// An erasure leaves the texts of the person's devices.
pub(crate) const ERASURE_KEEPS_DEVICE_TEXTS: OldRule = RULE;

fn set_rules(state: &mut State) {
    state.cases.old_rules.ignores_delivery = true;
    state.registers.old_rules.ignores_row_dates = true;
    state.subsidies.claims.old_rules.keeps_succession = true;
}

fn convert(state: &mut State, _: At, before: Level) {
    state.monitor.conditions.states_mut().is_enabled = true;
    if before <= LEVEL {
        Arc::make_mut(&mut state.desk.tasks.rules).add_follow_ups(super::task_findings(Level::V1));
    }
}
