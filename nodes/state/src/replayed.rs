//! A private state in which a backtest replays what a view reads. It is not replicated, and opens no cases.

use crate::State;
use features::{FeatureView, Store};
use registers::Rows;
use schema::At;
use scores::LatestScores;

#[derive(Debug)]
pub struct Replayed(Box<State>);

impl Replayed {
    /// Has the registers and settings of the live state, and no readings or scores.
    pub fn new(live: &State, view: &FeatureView) -> Self {
        let mut state = Box::new(State::new());
        state.level = live.level;
        state.registers.rows = live.registers.rows.clone();
        state.registers.forgotten = live.registers.forgotten.clone();
        state.features.time_zone = live.features.time_zone.clone();
        state.features.kinds_mut().clone_from(live.features.kinds());
        // The live selections may leave no room for those of a retired view.
        state.features.kinds_mut().select(&[]);
        state.features.serve(std::iter::once(view));
        Self(state)
    }

    pub fn state(&self) -> &State {
        &self.0
    }

    /// Moves the clock on, as the next log entry would.
    pub fn advance(&mut self, now_us: i64) {
        let State { applied, clock_us, features, .. } = &mut *self.0;
        (*applied, *clock_us) = (*applied + 1, now_us.max(*clock_us));
        features.advance(*clock_us);
        features.samples_mut().advance(At { index: *applied, time_us: *clock_us, term: 0 });
    }

    pub fn features_mut(&mut self) -> &mut Store {
        &mut self.0.features
    }

    pub fn rows_mut(&mut self) -> &mut Rows {
        &mut self.0.registers.rows
    }

    pub fn scores_mut(&mut self) -> &mut LatestScores {
        self.0.scoring.scores.all.get_or_insert_default()
    }
}
