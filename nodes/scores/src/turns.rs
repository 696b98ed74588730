//! What the leader's scorer found. Results are replicated, computation is not.

use crate::newest_scores::{NewestScore, NewestScores};
use features::table::Cell;
use features::{At, Changes, EntityKind, Paged, Severity, Store};
use imbl::OrdSet;
use serde::{Deserialize, Serialize};

/// The alert that a score asks for, by its model's manifest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScoreAlert {
    pub kind: String,
    pub severity: Severity,
}

/// One score of one resident, with all that says how it came about.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ScoreRecord {
    pub resident_key: String,
    pub model: String,
    pub version: String,
    pub model_sha256: String,
    pub score: f64,
    pub band: String,
    /// Feature, value, contribution.
    pub reasons: Vec<(String, f64, f64)>,
    /// Hash of the feature vector that was read.
    pub feature_hash: String,
    /// The applied index at which the features were read.
    pub read_index: u64,
    pub scored_us: i64,
    pub alert: Option<ScoreAlert>,
}

/// A resident's turn to be scored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Turn {
    /// The entry that moved the resident's features last; 0 where nothing has since the last score.
    moved_index: u64,
    /// The earliest time of the next score.
    due_us: i64,
    /// When the last score was; 0 where there is none.
    scored_us: i64,
}

/// The newest score by resident and model, and who is waiting to be scored again.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Scores {
    latest: NewestScores,
    /// By the resident's slot in the features.
    turns: Paged<Turn>,
    /// Slots of whom only a recording has spoken since their last score: nobody is told of the next one.
    replayed: OrdSet<u32>,
    /// Features up to this index were read by the scorer.
    pub scored_index: u64,
}

impl Scores {
    pub fn touch(&mut self, slot: usize, (index, interval_us): (u64, i64), is_replay: bool) {
        while self.turns.len() <= slot {
            self.turns.push(Turn::default());
        }
        let Some(turn) = self.turns.get_mut(slot) else { return };
        if turn.moved_index == 0 {
            turn.due_us = if turn.scored_us == 0 { 0 } else { turn.scored_us + interval_us };
        }
        if is_replay && turn.moved_index == 0 {
            self.replayed.insert(slot as u32);
        } else if !is_replay && !self.replayed.is_empty() {
            self.replayed.remove(&(slot as u32));
        }
        turn.moved_index = index;
    }

    /// Asks for what [`Scores::touch`] will change.
    #[inline]
    pub fn prefetch(&self, slot: usize) {
        self.turns.prefetch(slot);
    }

    /// The resident was scored from features at `read_index`; what moved later is scored again.
    fn settle(&mut self, slot: usize, read_index: u64, now_us: i64, interval_us: i64) {
        let Some(turn) = self.turns.get_mut(slot) else { return };
        turn.scored_us = now_us;
        if turn.moved_index <= read_index {
            turn.moved_index = 0;
            self.replayed.remove(&(slot as u32));
        } else {
            turn.due_us = now_us + interval_us;
        }
    }

    pub fn latest(&self, resident: &str, model: &str) -> Option<NewestScore<'_>> {
        self.latest.get(resident, model)
    }

    /// The newest scores of a resident, by model name.
    pub fn of(&self, resident: &str) -> impl Iterator<Item = NewestScore<'_>> {
        self.latest.of(resident)
    }
}

impl Scores {
    /// Residents that may be scored now: of so many slots from `from` on, `limit` at most. Gives the
    /// slot to go on at, which is 0 behind the last: who asks on from there comes by everybody in turn,
    /// however many wait.
    pub fn due_residents(
        &self,
        store: &Store,
        now_us: i64,
        (from, slots): (usize, usize),
        limit: usize,
    ) -> (Vec<String>, usize) {
        let (mut due, mut slot) = (Vec::new(), from);
        let end = from.saturating_add(slots).min(self.turns.len());
        while slot < end && due.len() < limit {
            let turn = self.turns.get(slot);
            if turn.is_some_and(|turn| turn.moved_index > 0 && turn.due_us <= now_us) {
                due.push(store.key(EntityKind::Resident, slot).to_owned());
            }
            slot += 1;
        }
        (due, if slot >= self.turns.len() { 0 } else { slot })
    }

    /// Residents that have a turn at all.
    pub fn turns(&self) -> usize {
        self.turns.len()
    }

    /// Takes results in. Gives those that ask for an alert, in their order.
    pub fn record(
        &mut self,
        at: At,
        (residents, read_index, interval_us): (&[String], u64, i64),
        scores: Vec<ScoreRecord>,
        store: &Store,
        changes: &mut Changes,
    ) -> Vec<ScoreRecord> {
        self.scored_index = self.scored_index.max(read_index);
        let mut alarming = Vec::new();
        for score in scores {
            // The same vector under the same model says nothing new.
            let old = self.latest.get(&score.resident_key, &score.model);
            if old.is_some_and(|old| old.is_of(&score.feature_hash, &score.model_sha256)) {
                continue;
            }
            changes.append("risk_score", score_row(at, &score));
            self.latest.put(&score);
            if score.alert.is_some() && !self.is_of_replay(&score.resident_key, store) {
                alarming.push(score);
            }
        }
        for resident in residents {
            if let Some(slot) = store.find(EntityKind::Resident, resident) {
                self.settle(slot, read_index, at.time_us, interval_us);
            }
        }
        alarming
    }

    fn is_of_replay(&self, resident: &str, store: &Store) -> bool {
        let slot = store.find(EntityKind::Resident, resident);
        slot.is_some_and(|slot| self.replayed.contains(&(slot as u32)))
    }
}

fn score_row(at: At, score: &ScoreRecord) -> Vec<Cell> {
    vec![
        Cell::text(&score.resident_key),
        Cell::text(&score.model),
        Cell::text(&score.version),
        Cell::Time(score.scored_us),
        Cell::Real(score.score),
        Cell::text(&score.band),
        Cell::Reasons(score.reasons.clone()),
        Cell::Null,
        Cell::text(&score.feature_hash),
        Cell::text(&score.model_sha256),
        Cell::Int(at.index as i64),
    ]
}
