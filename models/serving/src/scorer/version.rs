//! One version of a model as the scorer runs it.

use super::confirm::Confirmation;
use super::time_inputs::TimeInputs;
use super::unused_counts::UnusedCounts;
use crate::{Batch, Loaded};
use features::{FeatureDef, FeatureView, Source};
use models::Priority;
use parking_lot::Mutex;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

const LOG_FAILURES_EVERY: Duration = Duration::from_mins(1);

/// A version of a model, with what the scorer derives from its view.
pub(super) struct Version {
    pub model: Arc<Loaded>,
    pub view: Arc<FeatureView>,
    pub time_inputs: TimeInputs,
    unused_counts: OnceLock<UnusedCounts>,
    /// It has a sequence, and no aggregate of readings or rows.
    pub reads_only_sequences: bool,
    pub confirmation: Option<Confirmation>,
    failure_logged: Mutex<Option<Instant>>,
}

impl Version {
    /// `None` for a version that answers only calls.
    pub(super) fn of(model: &Arc<Loaded>) -> Option<Self> {
        let view = Arc::clone(model.view().filter(|_| model.why_only_calls().is_none())?);
        let time_inputs = TimeInputs::of(&view, model.manifest());
        let is_aggregate =
            |it: &FeatureDef| matches!(it.source, Source::Window { .. } | Source::Rows { .. });
        let reads_only_sequences =
            view.has_sequence() && !view.definitions().iter().any(is_aggregate);
        Some(Self {
            model: Arc::clone(model),
            confirmation: Confirmation::of(&view, model.manifest()),
            unused_counts: OnceLock::new(),
            view,
            time_inputs,
            reads_only_sequences,
            failure_logged: Mutex::default(),
        })
    }

    /// `None` until the model is in memory. This loads nothing, because callers hold the state's lock.
    pub(super) fn unused_counts(&self) -> Option<&UnusedCounts> {
        self.model.lazy.get()?;
        Some(self.unused_counts.get_or_init(|| UnusedCounts::of(&self.model, &self.view)))
    }

    /// Whether it is a safety model that opens major or critical cases.
    pub(super) fn is_emergency(&self) -> bool {
        let manifest = self.model.manifest();
        manifest.priority == Priority::Safety
            && manifest.alert.as_ref().is_some_and(|alert| alert.severity != "minor")
    }

    /// The scores of all rows. A row that the model cannot take gets NaN and does not fail the others.
    pub(super) fn run(&self, rows: Batch<'_>, count: usize) -> Vec<f32> {
        let scores = self.model.model().score_batch(rows).unwrap_or_else(|error| {
            self.log_failure(&error);
            let alone = |at| self.model.model().score_batch(rows.row(at)).ok()?.pop();
            (0..count).map(|at| alone(at).unwrap_or(f32::NAN)).collect()
        });
        if scores.iter().any(|score| !score.is_finite()) {
            self.log_failure(&"the model's output is no finite number");
        }
        scores
    }

    fn log_failure(&self, error: &dyn std::fmt::Display) {
        let mut logged = self.failure_logged.lock();
        if logged.is_none_or(|at| at.elapsed() >= LOG_FAILURES_EVERY) {
            *logged = Some(Instant::now());
            tracing::warn!(model = self.model.name(), %error, "some entities cannot be scored");
        }
    }
}
