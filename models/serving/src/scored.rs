//! Rows as models read them, and scores with everything that they were made from.

use crate::{Batch, Loaded, ServingError};
use features::shown;
use features::{FeatureVector, FeatureView, Payload, Status};
use ledger::DecisionRecord;
use ledger::{Contribution as Part, Reading};
use sha2::{Digest as _, Sha256};

/// A row as a model reads it, with what is known about each value.
#[derive(Clone, Debug)]
pub struct Row {
    pub entity: String,
    pub vector: FeatureVector,
    pub log_index: u64,
    /// Everybody whom the entity concerns has died or moved away.
    pub departed: bool,
}

/// Hash over the view and the bits of the values that it read.
pub fn feature_hash(view: &FeatureView, row: Batch<'_>) -> String {
    hash(view.fingerprint(), row)
}

fn hash(fingerprint: &str, row: Batch<'_>) -> String {
    let mut hash = Sha256::new();
    hash.update(fingerprint.as_bytes());
    for (at, value) in row.values().iter().enumerate() {
        hash.update(value.to_bits().to_le_bytes());
        match row.payload(at) {
            Some(Payload::Text(text)) => hash.update(text),
            Some(Payload::Sequence(samples)) => {
                for sample in samples {
                    hash.update(sample.to_le_bytes());
                }
            }
            None => {}
        }
    }
    schema::hex::encode(&hash.finalize()[..16])
}

/// Status of a value that nobody measured: the view's default stood in.
pub const UNMEASURED: &str = Status::Default.as_str();

/// A score with everything it was made from.
#[derive(Clone, Debug)]
pub struct Scored {
    pub row: Row,
    /// NaN if the model gives a vector instead.
    pub score: f64,
    pub vector: Vec<f32>,
    pub band: String,
    pub coverage: Option<f64>,
    pub base: f64,
    /// The space in which `base` and contributions add up to the score; empty without contributions.
    pub link: &'static str,
    /// In the order of the row; empty where none were asked for or none can be found.
    pub contributions: Vec<Part>,
    /// Why there are no contributions although they were asked for.
    pub unexplained: Option<String>,
    pub log_index: u64,
}

impl Scored {
    /// A score that `loaded` has given for this row.
    pub fn new(loaded: &Loaded, row: Row, score: f64) -> Self {
        let grade = loaded.grade(score, &row.vector.values, &row.vector.statuses);
        Self {
            score,
            vector: Vec::new(),
            band: grade.band.to_owned(),
            coverage: grade.coverage,
            base: 0.0,
            link: "",
            contributions: Vec::new(),
            unexplained: None,
            log_index: row.log_index,
            row,
        }
    }

    /// Adds what each feature did to the score. A model that cannot be explained is still scored.
    pub fn explain(&mut self, loaded: &Loaded) -> Result<(), ServingError> {
        let vector = &self.row.vector;
        let explanation = match loaded.explain(Batch::of_vector(vector)) {
            Ok(explanation) => explanation,
            Err(models::Error::NoScore(reason)) => {
                self.unexplained = Some(reason);
                return Ok(());
            }
            Err(error) => return Err(error.into()),
        };
        let parts = vector.names.iter().zip(&vector.values).zip(explanation.contributions);
        let part = |((name, value), contribution): ((&String, &f32), f64)| Part {
            feature: name.clone(),
            value: shown(*value),
            contribution,
        };
        self.contributions = parts.map(part).collect();
        self.base = explanation.base;
        self.link = explanation.link.as_str();
        Ok(())
    }

    pub fn to_record(&self, loaded: &Loaded) -> DecisionRecord {
        let vector = &self.row.vector;
        let readings = vector
            .names
            .iter()
            .zip(&vector.values)
            .zip(&vector.event_times_us)
            .zip(&vector.statuses);
        DecisionRecord {
            entity: self.row.entity.clone(),
            model: loaded.name().to_owned(),
            version: loaded.version().to_owned(),
            model_sha256: loaded.sha256_hex().to_owned(),
            score: self.score,
            band: self.band.clone(),
            base: self.base,
            link: self.link.to_owned(),
            contributions: self.contributions.clone(),
            features: readings
                .enumerate()
                .map(|(at, (((name, value), time_us), status))| Reading {
                    feature: name.clone(),
                    value: *value,
                    event_time_us: *time_us,
                    status: status.as_str().to_owned(),
                    payload: Batch::of_vector(vector).payload(at).map(Payload::to_cell),
                })
                .collect(),
            view: vector.view.to_string(),
            view_fingerprint: vector.fingerprint.to_string(),
            as_of_us: vector.as_of_us,
            read_index: self.log_index,
            policy: loaded.policy(),
            effect: loaded.manifest().effect.as_str().to_owned(),
            ..DecisionRecord::default()
        }
    }
}
