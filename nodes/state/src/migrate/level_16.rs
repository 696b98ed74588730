//! Release 4d47a23b.

use super::{OldRule, Release};
use crate::{Level, State};
use schema::At;

const LEVEL: Level = Level::CITY;
pub(super) const RELEASE: Release = Release { level: LEVEL, set_rules, convert };

const RULE: OldRule = OldRule { last: LEVEL };
/// No reading belongs to a wearer, and windows do not know its device.
pub(crate) const READINGS_BELONG_TO_HOMES: OldRule = RULE;
/// A legal hold does not cover documents, bank files, applications or contacts.
pub(crate) const NARROW_HOLDS: OldRule = RULE;
/// A model's finding opens its case during an absence or an outage too.
pub(crate) const NO_PAUSES: OldRule = RULE;
/// An erasure leaves free texts, and decisions on benefits in memory.
pub(crate) const ERASURE_KEEPS_RECORDS: OldRule = RULE;
/// Replayed samples and a wearer's cancels are not marked.
pub(crate) const NO_SAMPLE_MARKS: OldRule = RULE;

fn set_rules(state: &mut State) {
    state.cases.old_rules.has_no_triage = true;
    state.registers.old_rules.forgets_erased_names = true;
    state.subsidies.claims.old_rules.ignores_corrections = true;
}

fn convert(state: &mut State, at: At, before: Level) {
    let conditions = &mut state.monitor.conditions;
    conditions.previous_mut().dropped_totals.get_or_insert_default();
    rules::body_sensors::separate_bodies(conditions, state.features.kinds());
    rules::pauses::allow_pauses(conditions);
    state.scoring.seed_assignments(at, &mut state.changes);
    if before <= LEVEL {
        state.access.add_editable_roles();
        state.desk.tasks.rules = cases::tasks::TaskRules::shipped().into();
    }
}
