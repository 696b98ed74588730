//! The way of explaining that fits a model, made ready once.

use super::covers::count_covers;
use super::tree_shap::TreeShap;
use super::{Explanation, Link, Method, Structure, linear, sampled};
use crate::{Batch, Error, Model};
use features::FeatureRows;

/// How far base and contributions may lie from the score, in the score's own unit or, for large
/// scores, in parts of them: trees and sums of weights are added in single precision.
const TOLERANCE: f64 = 1e-5;

/// What is computed ahead to explain the rows of one model.
#[derive(Clone, Debug)]
pub struct Explainer {
    way: Way,
    width: usize,
}

#[derive(Clone, Debug)]
enum Way {
    Linear {
        means: Vec<f64>,
    },
    Trees(Box<TreeShap>),
    Sampled {
        reference: FeatureRows,
    },
    /// Why there is none.
    Never(String),
}

impl Explainer {
    /// `reference` holds rows as the model takes them; it may be empty.
    pub fn new<'a>(model: &dyn Model, reference: impl Into<Batch<'a>>) -> Self {
        let width = model.features();
        let way = match choose(model, reference.into(), width) {
            Ok(way) => way,
            Err(error) => Way::Never(error.to_string()),
        };
        Self { way, width }
    }

    /// How contributions are found; `None` where they cannot be.
    pub fn method(&self) -> Option<Method> {
        match &self.way {
            Way::Linear { .. } => Some(Method::Linear),
            Way::Trees(_) => Some(Method::TreeShap),
            Way::Sampled { .. } => Some(Method::Sampled),
            Way::Never(_) => None,
        }
    }

    /// The space in which base and contributions add up to the score.
    pub fn link(&self, model: &dyn Model) -> Link {
        match (&self.way, model.structure()) {
            (Way::Linear { .. } | Way::Trees(_), Structure::Linear { link, .. })
            | (Way::Linear { .. } | Way::Trees(_), Structure::Trees { link, .. }) => link,
            _ => Link::Identity,
        }
    }

    /// What each feature of a row added to its score.
    pub fn explain<'a>(
        &self,
        model: &dyn Model,
        row: impl Into<Batch<'a>>,
    ) -> Result<Explanation, Error> {
        let row = row.into();
        if let Way::Never(reason) = &self.way {
            return Err(Error::NoScore(reason.clone()));
        }
        if row.values().len() != self.width {
            let (want, got) = (self.width, row.values().len());
            return Err(Error::Tensor(format!("a row must have {want} values, got {got}")));
        }
        let explanation = self.find(model, row)?;
        check(model.score_batch(row)?.first().copied().unwrap_or(f32::NAN), &explanation)?;
        Ok(explanation)
    }

    /// The contributions of several rows, end to end, checked against one run of the model.
    pub fn contributions(&self, model: &dyn Model, rows: Batch<'_>) -> Result<Vec<f64>, Error> {
        let mut all = Vec::with_capacity(rows.values().len());
        for (row, score) in rows.rows().zip(model.score_batch(rows)?) {
            let explanation = self.find(model, row)?;
            check(score, &explanation)?;
            all.extend(explanation.contributions);
        }
        Ok(all)
    }

    fn find(&self, model: &dyn Model, row: Batch<'_>) -> Result<Explanation, Error> {
        let mut prepared = row.values().to_vec();
        model.prepare(&mut prepared);
        match (&self.way, model.structure()) {
            (Way::Linear { means }, Structure::Linear { weights, intercept, link, .. }) => {
                let base = linear::base(weights, means, intercept);
                let contributions =
                    in_row_order(model, linear::contributions(weights, means, &prepared)?);
                Ok(Explanation { base, contributions, link, method: Method::Linear })
            }
            (Way::Trees(shap), Structure::Trees { link, .. }) => {
                let mut contributions = vec![0.0; self.width];
                shap.explain(&prepared, &mut contributions);
                let contributions = in_row_order(model, contributions);
                let (base, method) = (shap.base, Method::TreeShap);
                Ok(Explanation { base, contributions, link, method })
            }
            (Way::Sampled { reference }, _) => {
                let reference = Batch::of(reference, reference.values.len() / self.width);
                let (base, contributions) = sampled::explain(model, reference, row)?;
                let (link, method) = (Link::Identity, Method::Sampled);
                Ok(Explanation { base, contributions, link, method })
            }
            _ => Err(Error::NoScore("the explanation belongs to another model".into())),
        }
    }
}

fn in_row_order(model: &dyn Model, mut contributions: Vec<f64>) -> Vec<f64> {
    let moves: Vec<_> = model.structure_order().iter().zip(contributions.iter().copied()).collect();
    for (at, value) in moves {
        contributions[*at] = value;
    }
    contributions
}

fn choose(model: &dyn Model, batch: Batch<'_>, width: usize) -> Result<Way, Error> {
    let reference = batch.values();
    // Decisions that were recorded with a score that is now withheld are replayed with their contributions.
    if (!model.has_score() && model.why_no_score().is_none()) || width == 0 {
        return Err(Error::NoScore(
            "the model has no single score that contributions could add up to".into(),
        ));
    }
    let mut prepared = reference.to_vec();
    prepared.chunks_exact_mut(width).for_each(|row| model.prepare(row));
    let without = || {
        Error::NoScore(
            "the model has no reference rows to explain a score against: push it as a package with background.csv \
             (a header of the features, then rows) or golden.csv"
                .into(),
        )
    };
    match model.structure() {
        Structure::Linear { means: Some(means), .. } if reference.is_empty() => {
            Ok(Way::Linear { means: means.to_vec() })
        }
        Structure::Linear { .. } if !reference.is_empty() => {
            let finite = prepared.chunks_exact(width);
            let rows: Vec<f32> = finite
                .filter(|row| row.iter().all(|value| value.is_finite()))
                .flatten()
                .copied()
                .collect();
            if rows.is_empty() {
                Err(without())
            } else {
                Ok(Way::Linear { means: linear::means(&rows, width) })
            }
        }
        Structure::Trees { forest, weights, base, .. } => {
            let told: Option<Vec<Vec<f64>>> =
                (0..forest.trees()).map(|at| forest.covers(at).map(<[f64]>::to_vec)).collect();
            let covers = match told {
                Some(covers) => covers,
                None if prepared.is_empty() => return Err(without()),
                None => count_covers(forest, &prepared),
            };
            match TreeShap::new(forest, weights, base, &covers) {
                Ok(shap) => Ok(Way::Trees(Box::new(shap))),
                // Too large for exact values; sampled ones are always possible.
                Err(_) if !reference.is_empty() => Ok(Way::Sampled { reference: batch.to_rows() }),
                Err(error) => Err(error),
            }
        }
        _ if reference.is_empty() => Err(without()),
        _ => Ok(Way::Sampled { reference: batch.to_rows() }),
    }
}

/// Base and contributions must be the score that the model gives.
fn check(score: f32, explanation: &Explanation) -> Result<(), Error> {
    let score = f64::from(score);
    let sum = explanation.score();
    let parts = explanation.contributions.iter().map(|each| each.abs()).sum::<f64>();
    if (sum - score).abs() <= TOLERANCE * (explanation.base.abs() + parts).max(1.0) {
        return Ok(());
    }
    Err(Error::Run(format!("its contributions add up to {sum}, but the score is {score}")))
}
