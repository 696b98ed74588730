//! The newest score of an entity by one model, as its readers see it. Its reasons are in the table `score`.

use crate::Basis;

/// What scores have in common: a model's version, and one of its bands.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(crate) struct Label {
    pub(crate) model: String,
    pub(crate) version: String,
    pub(crate) model_sha256: String,
    pub(crate) band: String,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct NewestScore<'a> {
    pub(crate) label: &'a Label,
    pub(crate) score: f64,
    pub(crate) read_index: u64,
    pub(crate) scored_us: i64,
    pub(crate) basis: Basis,
}

impl<'a> NewestScore<'a> {
    pub fn model(&self) -> &'a str {
        &self.label.model
    }

    pub fn version(&self) -> &'a str {
        &self.label.version
    }

    pub fn band(&self) -> &'a str {
        &self.label.band
    }

    pub fn basis(&self) -> Basis {
        self.basis
    }

    pub fn score(&self) -> f64 {
        self.score
    }

    pub fn read_index(&self) -> u64 {
        self.read_index
    }

    pub fn scored_us(&self) -> i64 {
        self.scored_us
    }

    /// Whether this model made it, of whatever features.
    pub fn is_by(&self, model_sha256: &str) -> bool {
        self.label.model_sha256 == model_sha256
    }
}
