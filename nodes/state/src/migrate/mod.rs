//! The past: what each release did otherwise than the next, and how its data is converted.
//!
//! The nodes of a stopped cluster have snapshots of different entries. Each replays the rest of the log, and later
//! they compare hashes of their whole states. So an old entry must change the state exactly as its release did.
//!
//! Each file has the rules that ended with its level. Other code asks for one by name, and names no level.

pub(crate) mod commands;
pub(crate) mod layouts;
mod level_0;
mod level_10;
mod level_16;
mod level_17;
mod level_18;
mod level_7;
mod rule_sets;

pub(crate) use level_7::record_scores;
pub use level_10::agreement_for_erasure;
pub(crate) use level_10::settle_death;
pub(crate) use rule_sets::FIRST as FIRST_RULES;
pub use rule_sets::released_rule_sets;

use crate::{Level, State};
use cases::tasks::Finding;
use schema::At;
use std::sync::Arc;

/// The old rules of all releases.
#[allow(clippy::wildcard_imports, reason = "each rule is listed once, in the file of its release")]
pub(crate) mod old {
    pub(crate) use super::{
        level_0::*, level_7::*, level_10::*, level_16::*, level_17::*, level_18::*,
    };
}

/// A behaviour that ended with a release.
#[derive(Clone, Copy)]
pub(crate) struct OldRule {
    last: Level,
}

impl OldRule {
    #[inline]
    pub(crate) fn applies(self, level: Level) -> bool {
        level <= self.last
    }
}

struct Release {
    level: Level,
    /// Switches on the domain crates' rules that ended with it.
    set_rules: fn(&mut State),
    /// Converts its data. It runs at every agreement on a later level, and gets the level before that agreement.
    convert: fn(&mut State, At, Level),
}

const RELEASES: [Release; 6] = [
    level_0::RELEASE,
    level_7::RELEASE,
    level_10::RELEASE,
    level_16::RELEASE,
    level_17::RELEASE,
    level_18::RELEASE,
];

pub(crate) fn is_released(level: Level) -> bool {
    RELEASES.iter().any(|it| it.level == level)
}

/// Gives the domain crates the rules of the state's level. No snapshot has them.
pub(crate) fn set_old_rules(state: &mut State) {
    let level = state.level;
    let columns_of_level = (level < Level::NEWEST).then_some(level.0);
    state.registers.old_rules = registers::OldRules { columns_of_level, ..Default::default() };
    state.features.kinds_mut().has_old_limits = false;
    state.cases.old_rules = cases::OldRules::default();
    state.subsidies.claims.old_rules = claims::OldRules::default();
    for release in RELEASES.iter().filter(|it| level <= it.level) {
        (release.set_rules)(state);
    }
    state.registers.share_departments();
    state.subsidies.copy_merges(&state.registers);
}

/// The findings that task rules can take.
pub(crate) fn task_findings(level: Level) -> &'static [Finding] {
    let known = if level <= Level::ATTRIBUTION {
        Finding::NeedsHelp
    } else if level == Level::V1 {
        Finding::VisitDue
    } else {
        return &Finding::ALL;
    };
    &Finding::ALL[..=known as usize]
}

/// Begins a new cluster. A repeat changes nothing.
pub(crate) fn found(state: &mut State, at: At, level: Level) {
    if state.level > Level::FIRST {
        return;
    }
    if level >= Level::V1 {
        // Unless the configuration has given it rules.
        if state.monitor.history.is_empty() {
            let rules =
                if level == Level::V1 { rule_sets::of_1_1() } else { rules::Rules::default() };
            state.monitor.replace(rules, state.features.kinds());
        }
        state.features.samples_mut().summaries.set_enabled(true);
    }
    if level >= Level::V2 {
        state.desk.founded_us = Some(at.time_us);
        Arc::make_mut(&mut state.cases.casework.linkage).check_in = cases::CheckInPolicy::initial();
    }
    rise_to(state, at, level);
}

/// Agreed levels stay: a node that does not know them cannot come back.
pub(crate) fn agree_on(state: &mut State, at: At, level: Level) {
    if level_18::is_founding(state, at, level) {
        return found(state, at, level);
    }
    if level >= Level::V2 && level > state.level {
        rule_sets::follow_program(state, at);
    }
    rise_to(state, at, level);
}

fn rise_to(state: &mut State, at: At, level: Level) {
    let (before, level) = (state.level, state.level.max(level));
    state.level = level;
    for release in RELEASES.iter().filter(|it| it.level < level) {
        (release.convert)(state, at, before);
    }
    set_old_rules(state);
}
