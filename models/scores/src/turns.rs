//! What the leader's scorer found. Results are replicated, computation is not.

use crate::newest_score::NewestScore;
use crate::old_scores::OldScores;
use crate::{EntityScore, LatestScores, ScoreBatch};
use features::Store;
use imbl::OrdSet;
use schema::table::Cell;
use schema::{At, Changes, EntityKind, Paged, Severity};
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
    latest: OldScores,
    /// By the resident's slot in the features.
    turns: Paged<Turn>,
    /// Slots of whom only a recording has spoken since their last score: nobody is told of the next one.
    replayed: OrdSet<u32>,
    /// Features up to this index were read by the scorer.
    pub scored_index: u64,
    /// Replaces `latest`, `turns` and `replayed` from level 8 on. It has a snapshot section of its own.
    #[serde(skip)]
    pub all: Option<LatestScores>,
}

impl Scores {
    pub fn touch(&mut self, slot: usize, (index, interval_us): (u64, i64), is_replay: bool) {
        if self.all.is_some() {
            return;
        }
        let Some(turn) = self.turns.get_or_grow(slot) else { return };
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

    /// The stored score of an entity by a model.
    pub fn latest(&self, entity: &str, model: &str) -> Option<NewestScore<'_>> {
        match &self.all {
            Some(all) => all.get(entity, model),
            None => self.latest.of(entity).find(|it| it.model() == model),
        }
    }

    /// Loads what [`Self::latest`] will read of some entities into the processor's cache.
    pub fn prefetch<'a>(&self, model: &str, entities: impl Iterator<Item = &'a str> + Clone) {
        if let Some(all) = &self.all {
            all.prefetch(model, entities);
        }
    }

    /// The newest scores of a resident, by model name.
    pub fn of(&self, resident: &str) -> impl Iterator<Item = NewestScore<'_>> {
        self.latest.of(resident).chain(
            self.all.iter().flat_map(move |all| all.of_entity(EntityKind::Resident, resident)),
        )
    }

    /// Moves the residents' scores into the layout of level 8.
    pub fn migrate(&mut self) {
        let mut all = self.all.take().unwrap_or_default();
        for resident in self.latest.residents() {
            self.latest.of(resident).for_each(|score| all.migrate(resident, &score));
        }
        *self = Self { scored_index: self.scored_index, all: Some(all), ..Self::default() };
    }

    /// Stores a batch of scores, and returns those that open a case.
    pub fn store<'a>(
        &mut self,
        at: At,
        batch: &'a ScoreBatch,
        changes: &mut Changes,
    ) -> Vec<&'a EntityScore> {
        let read = batch.scores.iter().map(|score| score.read_index);
        self.scored_index = read.fold(self.scored_index, u64::max);
        self.all.as_mut().map_or_else(Vec::new, |all| all.store(at, batch, changes))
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
            if self.latest.has(&score) {
                continue;
            }
            changes.append("risk_score", score.clone().into_row(at.index, None));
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

impl ScoreRecord {
    /// A row of `risk_score`.
    pub(crate) fn into_row(self, log_index: u64, coverage: Option<f64>) -> [Cell; 12] {
        [
            Cell::Text(self.resident_key),
            Cell::Text(self.model),
            Cell::Text(self.version),
            Cell::Time(self.scored_us),
            Cell::Real(self.score),
            Cell::Text(self.band),
            Cell::Reasons(self.reasons),
            Cell::Null,
            Cell::Text(self.feature_hash),
            Cell::Text(self.model_sha256),
            Cell::Int(log_index as i64),
            coverage.map_or(Cell::Null, Cell::Real),
        ]
    }
}
