//! A quick estimate of what each feature did: how the score changes when it alone takes a typical value.

use features::{FeatureRows, ValueType};

use crate::{Batch, Error, Layout, Model};

/// The median of each number, no text, and the sequences of the reference row with the median score.
pub(crate) fn typical_row(
    model: &dyn Model,
    layout: &Layout,
    reference: Batch<'_>,
) -> Option<FeatureRows> {
    let by_score = median_position(model.score_batch(reference).ok()?.into_iter())?;
    let mut typical = FeatureRows::default();
    for at in 0..reference.width() {
        let row = match layout.type_of(at) {
            ValueType::Text => None,
            ValueType::Sequence { .. } => Some(by_score),
            ValueType::Number => median_position(reference.rows().map(|row| row.values()[at])),
        };
        match row {
            Some(row) => reference.row(row).copy_value(at, &mut typical),
            None => typical.values.push(0.0),
        }
    }
    Some(typical)
}

fn median_position(values: impl Iterator<Item = f32>) -> Option<usize> {
    let mut values: Vec<_> = values.enumerate().filter(|(_, value)| value.is_finite()).collect();
    values.sort_by(|a, b| a.1.total_cmp(&b.1));
    values.get(values.len() / 2).map(|(at, _)| *at)
}

/// One effect for each value of each row, from one run of the model. Unlike Shapley values they need not add up
/// to the score.
pub(crate) fn effects(
    model: &dyn Model,
    typical: Batch<'_>,
    batch: Batch<'_>,
) -> Result<Vec<f64>, Error> {
    let (mut rows, mut changed, width) = (batch.to_rows(), Vec::new(), batch.width());
    for (index, row) in batch.rows().enumerate() {
        let differs = |at: &usize| {
            let bits = |of: Batch<'_>| of.values().get(*at).map(|value| value.to_bits());
            bits(row) != bits(typical) || row.payload(*at) != typical.payload(*at)
        };
        for feature in (0..width).filter(differs) {
            changed.push((index, feature));
            for at in 0..width {
                let from = if at == feature { typical } else { row };
                from.copy_value(at, &mut rows);
            }
        }
    }
    let scores = model.score_batch(Batch::of(&rows, batch.count() + changed.len()))?;
    let mut effects = vec![0.0; batch.values().len()];
    for ((index, feature), without) in changed.into_iter().zip(scores.iter().skip(batch.count())) {
        effects[index * width + feature] = f64::from(scores[index]) - f64::from(*without);
    }
    Ok(effects)
}
