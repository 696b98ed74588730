//! Release 5e8836c.

use super::{OldRule, Release};
use crate::{Level, State};
use schema::{At, EntityKind};
use scores::{ScoreBatch, ScoreRecord};

const LEVEL: Level = Level::DIGESTS;
pub(super) const RELEASE: Release = Release { level: LEVEL, set_rules, convert };

const RULE: OldRule = OldRule { last: LEVEL };
/// A new view counts only readings that come after it.
pub(crate) const NO_BACKFILL: OldRule = RULE;
/// Views cannot read cases and claims.
pub(crate) const NO_DERIVED_ROWS: OldRule = RULE;
/// A reading from the future does not wait for a view that is pushed before its time.
pub(crate) const EARLY_READINGS_DO_NOT_WAIT: OldRule = RULE;
/// There is no buffer of samples to age.
pub(crate) const NO_SAMPLES: OldRule = RULE;
/// An event with a known id is a duplicate, whatever its content.
pub(crate) const DEDUPLICATES_BY_ID: OldRule = RULE;
/// No event is compared with the previous one of its device, and no alarm is doubted.
pub(crate) const TRUSTS_EVENTS: OldRule = RULE;
/// A day of death begins at midnight in UTC.
pub(crate) const DEATH_DAYS_IN_UTC: OldRule = RULE;
/// The district is derived from the regions alone, and never stored.
pub(crate) const DISTRICT_FROM_REGIONS: OldRule = RULE;

fn set_rules(state: &mut State) {
    state.cases.old_rules.ignores_relation_words = true;
}

fn convert(state: &mut State, at: At, before: Level) {
    crate::samples::advance(state, at);
    state.monitor.conditions.previous_mut().since_us.get_or_insert(at.time_us);
    state.access.upgrade();
    state.scoring.scores.migrate();
    if before <= LEVEL {
        crate::derived_rows::seed(state);
    }
}

/// Applies [`crate::Command::RecordScores`], in which this release and the first wrote the scores of residents.
pub(crate) fn record_scores(
    state: &mut State,
    at: At,
    residents: &[String],
    read_index: u64,
    scores: Vec<ScoreRecord>,
) {
    if !RULE.applies(state.level) {
        for score in scores {
            let region = state.entities().place(EntityKind::Resident, &score.resident_key).region;
            let region = region.unwrap_or_default().to_owned();
            state.store_scores(at, ScoreBatch::of_record(score, region));
        }
        return;
    }
    let interval_us = state.monitor.rules.score_interval_us();
    let State { scoring, features, changes, .. } = state;
    let scored = (residents, read_index, interval_us);
    for score in scoring.scores.record(at, scored, scores, features, changes) {
        state.raise_from_score(at, &score, 0);
    }
}
