//! Watching models: how far what they read and say has moved from what they were made on, how they
//! treat groups of people, and whether they come true.
//!
//! ```text
//!  a score -> counter (this node) -- every second --> log -> state::watched (every node, exact sums)
//!                                                               |-> SQL: model_drift, model_groups, model_calibration
//!                                                               |-> /metrics, Scores.GetWatch
//!                                                               '-> gate: may it be promoted?
//! ```

mod counter;
mod expose;
mod flush;
mod groups;
mod measure;
mod promotion;
#[cfg(test)]
mod real_groups;
mod reference;

pub use counter::Counter;
pub use expose::expose;
pub(crate) use flush::run;
pub use groups::{Codes, Groups};
pub use measure::{Calibration, calibration, ks, mean, psi, rate};
pub use promotion::{check_skill, may_be_promoted, not_compared};
pub(crate) use reference::of_package;
pub use reference::of_rows;

use crate::Serving;
use models::Manifest;
use scores::watched::WatchedVersion;
use std::sync::Arc;

/// A version, and what was seen of it.
pub type Seen = ((String, String), Arc<WatchedVersion>);

/// How the score itself is called among the features.
pub const SCORE: &str = "score";

/// Every version, without holding the state for longer than it takes to name them.
pub fn watched(serving: &Serving) -> Vec<Seen> {
    let state = serving.host.state();
    state.scoring().watched.iter().map(|(key, seen)| (key.clone(), Arc::clone(seen))).collect()
}

/// The groups of an entity, in words.
pub fn groups_of(serving: &Serving, entity: &str) -> Vec<(String, String)> {
    serving.models.groups().named(&*serving.host.state(), entity)
}

/// At or above this score somebody is selected, by the manifest.
pub(crate) fn selected_min(manifest: &Manifest) -> f64 {
    let highest = manifest.bands.iter().map(|band| band.min_score).max_by(f64::total_cmp);
    manifest.watch.selected_min_score.or(highest).unwrap_or(f64::INFINITY)
}
