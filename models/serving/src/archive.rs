//! Versions for replays: a decision is run again by the very file that made it, long retired or not.

use crate::Serving;
use crate::follow::bring_in;
use crate::{Batch, Loaded, ServingError};
use features::FeatureRows;
use ledger::DecisionRecord;
use std::collections::VecDeque;
use std::sync::Arc;

/// Versions kept in memory only because a decision of theirs was replayed.
const KEPT: usize = 4;

/// The versions replayed last, the newest first.
#[derive(Debug, Default)]
pub(crate) struct Archive {
    kept: VecDeque<Arc<Loaded>>,
}

impl Archive {
    fn find(&mut self, sha256: &str) -> Option<Arc<Loaded>> {
        let at = self.kept.iter().position(|each| each.sha256_hex() == sha256)?;
        let found = self.kept.remove(at)?;
        self.kept.push_front(Arc::clone(&found));
        Some(found)
    }

    fn keep(&mut self, loaded: Arc<Loaded>) {
        self.kept.push_front(loaded);
        self.kept.truncate(KEPT);
    }
}

/// What running a decision again gave.
#[derive(Debug)]
pub struct Replayed {
    pub score: f64,
    pub band: String,
    pub coverage: Option<f64>,
    pub base: f64,
    pub contributions: Vec<f64>,
}

/// The version that made a decision: in memory, or fetched from where packages are kept.
#[macros::boxed]
pub async fn version_of(
    serving: &Arc<Serving>,
    record: &DecisionRecord,
) -> Result<Arc<Loaded>, ServingError> {
    let models = &serving.models;
    let served = models.in_memory(&record.model, &record.version);
    if let Some(loaded) = served.filter(|loaded| loaded.sha256_hex() == record.model_sha256) {
        return Ok(loaded);
    }
    if let Some(loaded) = models.archive.lock().find(&record.model_sha256) {
        return Ok(loaded);
    }
    let blob = schema::hex::decode32(&record.package_sha256).ok_or_else(|| {
        ServingError::Failed(format!("decision {} names no package", record.decision_id))
    })?;
    let loaded = Arc::new(bring_in(serving, &blob).await?);
    if loaded.sha256_hex() != record.model_sha256 {
        let said = format!(
            "the package of model {} {} has another model file than the decision was made with",
            record.model, record.version
        );
        return Err(ServingError::Failed(said));
    }
    models.archive.lock().keep(Arc::clone(&loaded));
    Ok(loaded)
}

/// The recorded features through the recorded version again.
pub fn replay(loaded: &Loaded, record: &DecisionRecord) -> Result<Replayed, ServingError> {
    let mut rows = FeatureRows::default();
    for (at, reading) in record.features.iter().enumerate() {
        let parse = |cell| loaded.lazy.layout.type_of(at).parse_cell(cell)?.1;
        rows.push_value((reading.value, reading.payload.as_deref().and_then(parse)));
    }
    let row = Batch::of(&rows, 1);
    let scores = loaded.model().score_batch(row)?;
    let score = scores
        .first()
        .map(|score| f64::from(*score))
        .ok_or_else(|| ServingError::Failed("the model gave no score".to_owned()))?;
    let (mut base, mut contributions) = (0.0, Vec::new());
    if !record.contributions.is_empty() {
        let explained = loaded.explain(row)?;
        (base, contributions) = (explained.base, explained.contributions);
    }
    let models::Grade { band, coverage } = loaded.grade_recorded(score, record);
    Ok(Replayed { score, band: band.to_owned(), coverage, base, contributions })
}
