//! Scores a replayed state by the stream scorer's rules, and finds the cases of several thresholds at once.

use super::confirm::Window;
use super::policy::{Causes, Transition};
use super::schedule::{Due, Schedule};
use super::version::Version;
use crate::{Batch, Loaded, Rows};
use features::{FeatureView, RowBatch, Store};
use metrics::Origin;
use schema::table::{Cell, Table};
use schema::{EntityKind, Keyed};
use scores::{Affected, Cursor, ScoringState};
use std::sync::Arc;

#[derive(derive_more::Debug)]
#[debug("Backtest {{ thresholds: {thresholds:?}, .. }}")]
pub struct Backtest {
    version: Version,
    shard: usize,
    thresholds: Vec<f64>,
    /// How long after its score has fallen a case stays open.
    handled_us: i64,
    schedule: Schedule,
    entities: Keyed<Entity>,
    batch: RowBatch,
    /// The cases since the caller last emptied this: the entity, and the position of the threshold.
    pub opened: Vec<(String, usize)>,
    pub rows_scored: u64,
    /// Rows that the model refused, or for which it gave no number.
    pub rows_failed: u64,
}

#[derive(Clone, Debug, Default)]
struct Entity {
    score: Option<f64>,
    /// The score as the alert sees it, which is nothing in rows that the alert does not apply to.
    level: Option<f64>,
    /// By threshold; empty until its first case.
    open_until_us: Vec<i64>,
    read_index: u64,
}

fn shard_of(key: &str) -> usize {
    key.bytes().map(usize::from).sum::<usize>() % Backtest::SHARDS
}

impl Backtest {
    /// A version's entities are divided among so many backtests, each on its own thread.
    pub const SHARDS: usize = 2;

    /// `None` for a version without a view.
    pub fn new(
        model: &Arc<Loaded>,
        shard: usize,
        thresholds: Vec<f64>,
        handled_us: i64,
    ) -> Option<Self> {
        let (schedule, entities, batch, opened) = Default::default();
        let version = Version::of(model)?;
        Some(Self {
            version,
            shard,
            thresholds,
            handled_us,
            schedule,
            entities,
            batch,
            opened,
            rows_scored: 0,
            rows_failed: 0,
        })
    }

    pub fn owns(&self, key: &str) -> bool {
        shard_of(key) == self.shard
    }

    pub fn view(&self) -> &FeatureView {
        &self.version.view
    }

    /// Whether its scores change only with new samples, and with the silence right after them.
    pub fn reads_only_sequences(&self) -> bool {
        self.version.reads_only_sequences
    }

    pub fn note_reading(&mut self, slot: usize, key: &str) {
        self.schedule.touch(slot, || key, true, None, Origin { index: 0, time_us: 0 });
    }

    /// Entities that no index leads to see the row when they are next scored.
    pub fn note_row(&mut self, state: &dyn ScoringState, table: &Table, row: Vec<Cell>) {
        if let Affected::Keys(keys) = state.affected(self.view(), table, &[row]) {
            for key in keys {
                self.schedule.row_changed(key, Causes::of_table(table.name));
            }
        }
    }

    /// Scores the entities whose inputs have changed.
    pub fn score_changed(&mut self, state: &dyn ScoringState) {
        self.score_each(state, |it| {
            it.next_by_event()
                .or_else(|| it.next_by_row())
                .or_else(|| it.next_by_timer(state.clock_us()))
        });
    }

    /// Scores the entities that have readings, since time has passed.
    pub fn score_monitored(&mut self, state: &dyn ScoringState) {
        let mut keys = state.features().entities(self.view().entity());
        self.score_each(state, |it| Some(it.take(keys.next()?.to_owned(), Causes::TIME)));
    }

    /// The same for all entities. A first score opens no case.
    pub fn score_everybody(&mut self, state: &dyn ScoringState) {
        let mut keys =
            state.view_keys_after(self.view(), &mut Cursor::default(), usize::MAX).into_iter();
        self.score_each(state, |it| Some(it.take(keys.next()?, Causes::TIME)));
    }

    fn score_each(
        &mut self,
        state: &dyn ScoringState,
        mut next: impl FnMut(&mut Schedule) -> Option<Due>,
    ) {
        let (kind, shard) = (self.view().entity(), self.shard);
        let is_left_out = |key: &str| {
            shard_of(key) != shard
                || state.is_withheld(kind, key)
                || (kind == EntityKind::Resident && state.is_vacated(kind, key))
        };
        loop {
            let due =
                std::iter::from_fn(|| next(&mut self.schedule)).filter(|it| !is_left_out(&it.key));
            let mut due: Vec<Due> = due.take(Store::ROWS_AHEAD).collect();
            if due.is_empty() {
                return;
            }
            let Ok(mut rows) = Rows::open(state, &self.version.model, due.len()) else { return };
            let owners = self.read(state, &mut due, &mut rows);
            let batch = Batch::of(&rows.features, owners.len());
            let scores =
                if owners.is_empty() { Vec::new() } else { self.version.run(batch, owners.len()) };
            for (((at, id, window), row), score) in owners.into_iter().zip(batch.rows()).zip(scores)
            {
                self.rows_scored += 1;
                if !score.is_finite() {
                    self.rows_failed += 1;
                    continue;
                }
                let mut score = f64::from(score);
                if let Some((confirmation, window)) = self.version.confirmation.as_ref().zip(window)
                {
                    score = confirmation.judge(
                        (window, score),
                        state.clock_us(),
                        &mut due[at],
                        &mut self.schedule,
                    );
                }
                self.follow(state, (&due[at], id), Some((score, row.values())));
            }
        }
    }

    /// Adds the rows of these entities. Returns each row's position in `due`, entity and window.
    fn read(
        &mut self,
        state: &dyn ScoringState,
        due: &mut [Due],
        rows: &mut Rows,
    ) -> Vec<(usize, usize, Option<Window>)> {
        let (model, view) = (Arc::clone(&self.version.model), Arc::clone(&self.version.view));
        let keys: Vec<&str> = due.iter().map(|it| it.key.as_str()).collect();
        self.entities.prefetch(keys.iter().copied());
        if !view.has_sequence() {
            state.features().read_batch(
                &view,
                &keys,
                state.clock_us(),
                &state.inputs(),
                &mut self.batch,
            );
        }
        let mut owners = Vec::with_capacity(due.len());
        for (at, due) in due.iter_mut().enumerate() {
            let Some(id) = self.entities.intern(&due.key) else { continue };
            for (end_us, window) in self.windows(state, due, id) {
                let from = rows.features.values.len();
                let added = if view.has_sequence() {
                    rows.add_window(state, &model, (&due.key, &[]), end_us)
                } else {
                    rows.add_with(state, &model, &due.key, |it| self.batch.copy_into(&view, at, it))
                };
                if !matches!(added, Ok(true))
                    || !model.rules().applies(&rows.features.values[from..])
                {
                    rows.features.truncate(from);
                    self.follow(state, (due, id), None);
                    continue;
                }
                if let Some((confirmation, window)) = self.version.confirmation.as_ref().zip(window)
                {
                    confirmation.adjust_row(window, &mut rows.features, from);
                }
                owners.push((at, id, window));
            }
        }
        owners
    }

    /// The end of each new window of a sequence, or one `None` for the entity's present row.
    fn windows(
        &mut self,
        state: &dyn ScoringState,
        due: &mut Due,
        id: usize,
    ) -> Vec<(Option<i64>, Option<Window>)> {
        let Version { view, confirmation, .. } = &self.version;
        let Some(entity) = self.entities.get_mut(id).filter(|_| view.has_sequence()) else {
            return vec![(None, None)];
        };
        let ends = state.features().window_ends(
            view,
            &due.key,
            std::mem::replace(&mut entity.read_index, state.applied()),
        );
        match confirmation {
            Some(confirmation) => {
                let windows =
                    confirmation.windows(state, &ends, entity.score, due, &mut self.schedule);
                windows.into_iter().map(|it| (Some(it.end_us), Some(it))).collect()
            }
            None if ends.is_empty() || !due.causes.any(Causes::EVENT) => vec![(None, None)],
            None => ends.into_iter().map(|end_us| (Some(end_us), None)).collect(),
        }
    }

    /// Opens and closes an entity's cases by its new score and row, or by the lack of one.
    fn follow(
        &mut self,
        state: &dyn ScoringState,
        (due, id): (&Due, usize),
        scored: Option<(f64, &[f32])>,
    ) {
        let (manifest, kind) = (self.version.model.manifest(), self.version.view.entity());
        let (Some(entity), alert) = (self.entities.get_mut(id), manifest.alert.as_ref()) else {
            return;
        };
        let (from, before) = (entity.score, entity.level.unwrap_or(f64::NEG_INFINITY));
        let to = scored.map_or(f64::NEG_INFINITY, |(score, row)| {
            entity.score = Some(score);
            if alert.is_none_or(|it| it.applies.holds(&manifest.features, row)) {
                score
            } else {
                f64::NEG_INFINITY
            }
        });
        entity.level = Some(to);
        let change = Transition { kind, causes: due.causes, from, to, is_muted: false };
        for (at, threshold) in
            self.thresholds.iter().enumerate().filter(|(_, it)| (before < **it) != (to < **it))
        {
            let open =
                entity.open_until_us.get_mut(at).filter(|until_us| **until_us > state.clock_us());
            if let Some(until_us) = open {
                *until_us =
                    if to < *threshold { state.clock_us() + self.handled_us } else { i64::MAX };
            } else if to >= *threshold && change.opens_case(state, &due.key, manifest) {
                entity.open_until_us.resize(self.thresholds.len(), 0);
                entity.open_until_us[at] = i64::MAX;
                self.opened.push((due.key.clone(), at));
            }
        }
    }
}
