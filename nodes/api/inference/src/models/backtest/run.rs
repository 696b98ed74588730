//! One shard of a version in a backtest: applies recorded inputs to its private state, and lets time pass between them.

use super::tally::Tally;
use features::{Cancel, DeviceId};
use handlers::backtest::HANDLED_S;
use proto::hearth::BacktestVersion;
use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};
use schema::samples::AXES;
use schema::table::Cell;
use schema::{Kind, KindSet, civil, derived, fixed};
use serving::{Backtest, Loaded};
use state::{Replayed, State};
use std::sync::Arc;
use warehouse::{RecordedBatches, RecordedInput};

const SECOND_US: i64 = 1_000_000;
/// How often the silence after an impact is looked at.
const SILENCE_STEP_US: i64 = 5 * SECOND_US;

pub(super) struct Run {
    state: Replayed,
    scorer: Backtest,
    pub tally: Tally,
    /// Earlier inputs only fill the windows.
    from_us: i64,
    /// When the entities with readings, and when all entities, are scored next without a new input.
    next_step_us: i64,
    next_day_us: i64,
    /// By the code of an event kind: whether the view reads it. The other version's inputs come too.
    reads: KindSet,
}

impl Run {
    pub(super) fn new(
        live: &State,
        model: &Arc<Loaded>,
        shard: usize,
        tally: Tally,
        from_us: i64,
    ) -> Option<Self> {
        let scorer = Backtest::new(
            model,
            shard,
            tally.thresholds.clone(),
            i64::from(HANDLED_S) * SECOND_US,
        )?;
        let state = Replayed::new(live, scorer.view());
        let kinds = state.state().features().kinds();
        let mut reads = KindSet::default();
        for feature in scorer.view().definitions() {
            feature.source.add_kinds_to(&mut reads, kinds);
        }
        Some(Self {
            state,
            scorer,
            tally,
            from_us,
            next_step_us: from_us,
            next_day_us: from_us,
            reads,
        })
    }

    pub(super) fn rewind(&mut self, inputs: &RecordedBatches) {
        inputs.for_each(|at_us, input| _ = self.apply(at_us, input));
    }

    /// Like the stream scorer, it scores a burst once: here, the inputs of one second.
    pub(super) fn feed(&mut self, inputs: &RecordedBatches, end_us: i64) {
        inputs.for_each(|at_us, input| {
            if let RecordedInput::Reading { key, .. } | RecordedInput::Packet { device: key, .. } =
                input
                && !self.scorer.owns(key)
                // Other entities' readings count for those of this shard.
                && self.scorer.view().joins().is_empty()
            {
                return;
            }
            if at_us / SECOND_US != self.state.state().clock_us() / SECOND_US
                || at_us >= self.next_step_us
            {
                self.wait_until(at_us);
            }
            self.state.advance(at_us);
            self.apply(at_us, input);
        });
        self.wait_until(end_us - 1);
    }

    /// About one entity a second is scored for time alone.
    fn step_us(&self) -> i64 {
        if self.scorer.reads_only_sequences() {
            return SILENCE_STEP_US;
        }
        let monitored = self.state.state().features().entity_count(self.scorer.view().entity());
        ((monitored * Backtest::SHARDS) as i64 * SECOND_US).clamp(MINUTE_US, HOUR_US)
    }

    fn wait_until(&mut self, at_us: i64) {
        loop {
            self.scorer.score_changed(self.state.state());
            let kind = self.scorer.view().entity();
            for (key, threshold) in self.scorer.opened.drain(..) {
                self.tally.add(self.state.state(), (kind, &key), threshold);
            }
            if self.next_step_us > at_us {
                return;
            }
            self.state.advance(self.next_step_us);
            if self.next_step_us >= self.next_day_us {
                self.scorer.score_everybody(self.state.state());
                self.next_day_us += DAY_US;
            } else if !self.scorer.reads_only_sequences() {
                self.scorer.score_monitored(self.state.state());
            }
            self.next_step_us += self.step_us();
        }
    }

    fn apply(&mut self, at_us: i64, input: RecordedInput<'_>) -> Option<()> {
        let (entity, is_counted) = (self.scorer.view().entity(), at_us >= self.from_us);
        let store = self.state.features_mut();
        let (table, row) = match input {
            RecordedInput::Reading { key, kind, device, micros } => {
                let (kind, slot) = (store.kinds().find_readable(kind)?, store.slot(entity, key)?);
                let is_selected = store.kinds().selection(kind).is_some();
                store.record_from(
                    if is_selected { DeviceId::RECORD } else { DeviceId::of(device) },
                    (entity, slot),
                    kind,
                    at_us,
                    fixed::from_micros(micros),
                );
                if kind == Kind::Fall && micros == 0 {
                    store
                        .samples_mut()
                        .marks
                        .add_cancel(slot, Cancel { at_us, received_us: at_us });
                }
                return (is_counted && self.reads.contains(kind.code()) && self.scorer.owns(key))
                    .then(|| self.scorer.note_reading(slot, key));
            }
            RecordedInput::Packet { device, interval_us, values } => {
                let (slot, count) = (store.slot(entity, device)?, values.len() / AXES);
                let samples: Vec<[i64; AXES]> = (0..count)
                    .map(|at| std::array::from_fn(|axis| values[axis * count + at]))
                    .collect();
                store.samples_mut().add_acceleration(
                    slot,
                    at_us - (count as i64 - 1) * interval_us,
                    interval_us,
                    &samples,
                );
                return (self.reads.contains(Kind::Acceleration.code())
                    && self.scorer.owns(device))
                .then(|| self.scorer.note_reading(slot, device));
            }
            RecordedInput::Score { model, entity_kind, key, score } => {
                self.state.scores_mut().replay(
                    model,
                    (entity_kind.parse().ok()?, key),
                    score,
                    at_us,
                );
                let mut row = vec![Cell::Null; civil::SCORE_ENTITY];
                row.push(Cell::text(key));
                (civil::table("score")?, row)
            }
            RecordedInput::Row { register, cells, is_gone } => {
                let (table, row) = self.state.rows_mut().replay(register, cells, is_gone)?;
                (
                    if table.name == derived::CLAIM.name {
                        civil::table("subsidy")?
                    } else {
                        table
                    },
                    row,
                )
            }
        };
        is_counted.then(|| self.scorer.note_row(self.state.state(), table, row))
    }

    /// Adds the counts of another shard of the same version.
    pub(super) fn merge(mut self, other: &Self) -> Self {
        self.scorer.rows_scored += other.scorer.rows_scored;
        self.scorer.rows_failed += other.scorer.rows_failed;
        self.tally.merge(&other.tally);
        self
    }

    pub(super) fn message(&self) -> BacktestVersion {
        let Backtest { rows_scored, rows_failed, .. } = self.scorer;
        BacktestVersion {
            rows_scored,
            rows_failed,
            step_s: (self.step_us() / SECOND_US) as u32,
            ..self.tally.message()
        }
    }
}
