//! Release a796ad9.

use super::{OldRule, Release};
use crate::{Level, State};
use schema::{At, civil};

const LEVEL: Level = Level::FIRST;
pub(super) const RELEASE: Release = Release { level: LEVEL, set_rules, convert };

const RULE: OldRule = OldRule { last: LEVEL };
/// The chain over the entries takes the bytes of a command, not their digest.
pub(crate) const HASHES_WHOLE_COMMANDS: OldRule = RULE;
/// There are no policies, claims or payouts.
pub(crate) const NO_SUBSIDIES: OldRule = RULE;

fn set_rules(state: &mut State) {
    state.cases.old_rules.reminds_slowly = true;
    state.cases.old_rules.keeps_no_history = true;
    state.registers.old_rules.keeps_short_history = true;
}

fn convert(state: &mut State, at: At, before: Level) {
    if before == LEVEL {
        registers::begin_full_history(at, &mut state.changes);
        if let Some(table) = civil::table("alert") {
            state.changes.begin_history(table, at);
        }
    }
}
