//! `[scoring]` of a manifest: how often the cluster scores an entity, and which changes it stores.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ScoringPolicy {
    /// The least time between two scores that events cause for one entity. Without it, the rule set's
    /// `score_interval_s` applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min_interval_s: Option<u32>,
    /// A score that differs from the stored one by less is not stored, unless it crosses a band or the alert
    /// threshold, or its reasons have changed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min_change: Option<f64>,
}

impl ScoringPolicy {
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn is_valid(&self) -> bool {
        self.min_change.is_none_or(|change| change.is_finite() && change >= 0.0)
    }
}
