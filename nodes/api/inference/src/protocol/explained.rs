//! What each feature did to the scores of an answer.

use models::{Batch, Data, Tensor};
use serving::{Loaded, ServingError};

const CONTRIBUTIONS: &str = "contributions";
pub(super) const BASE: &str = "base";
/// Rows in one request that are explained by sampling, which runs a model a thousand times a row.
const SAMPLED_ROWS_MAX: usize = 64;

/// Whether an output that is asked for by name is one of an explanation.
pub(super) fn is_explanation(name: &str) -> bool {
    name == CONTRIBUTIONS || name == BASE
}

/// Nothing is explained of nobody: the rows of `unknown` are no numbers, as their scores are.
pub(super) fn explained(
    loaded: &Loaded,
    batch: Batch<'_>,
    unknown: &[usize],
) -> Result<[Tensor; 2], ServingError> {
    if let Some(why) = loaded.model().why_no_score() {
        return Err(ServingError::Invalid(format!("there is no score to explain: {why}")));
    }
    let (rows, width) = (batch.count(), batch.width());
    if rows > SAMPLED_ROWS_MAX && !loaded.explains_exactly() {
        return Err(ServingError::Invalid(format!(
            "at most {SAMPLED_ROWS_MAX} rows of model {} are explained at once, this request has {rows}",
            loaded.name()
        )));
    }
    let (mut parts, mut bases) = (Vec::with_capacity(rows * width), Vec::with_capacity(rows));
    for (at, row) in batch.rows().enumerate() {
        if unknown.contains(&at) {
            bases.push(f32::NAN);
            parts.extend(row.values().iter().map(|_| f32::NAN));
            continue;
        }
        let explanation = loaded.explain(row)?;
        bases.push(explanation.base as f32);
        parts.extend(explanation.contributions.iter().map(|each| *each as f32));
    }
    Ok([
        Tensor::new(CONTRIBUTIONS, [rows as i64, width as i64], Data::Fp32(parts))?,
        Tensor::new(BASE, [rows as i64, 1], Data::Fp32(bases))?,
    ])
}
