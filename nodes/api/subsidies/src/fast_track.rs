//! What the model `subsidy_approval` says of a waiting application.
//!
//! A high score adds the application to a second list. The order of the queue never depends on it.

use crate::SubsidiesApi;
use claims::Claim;
use proto::hearth::SubsidyClaim;
use serving::{Batch, NOT_MEASURED, Phrase, reasons};
use state::State;

/// The model's band, and the name of the list.
pub(super) const FAST_TRACK: &str = "fast_track";
/// A feature that lowers the logit by less is not worth a clerk's time.
const EFFECT_MIN: f64 = 0.25;

pub(super) struct Forecast {
    probability: f64,
    pub(super) band: String,
    coverage: Option<f64>,
    /// The features that lower the probability, the strongest first, in the manifest's words.
    checks: Vec<Phrase>,
}

/// `None` for a claim that is decided, and while no version of the model answers for it.
pub(super) fn forecast(api: &SubsidiesApi, state: &State, claim: &Claim) -> Option<Forecast> {
    if claim.state != claims::State::Waiting {
        return None;
    }
    let models = &api.serving.models;
    let model = models
        .resolve(state, state.scoring().assigned(scores::Purpose::SubsidyApproval), "")
        .ok()?;
    let vector = models.read_row(state, &model, &claim.id, serving::Given::default()).ok()?.vector;
    let row = Batch::of_vector(&vector);
    let probability = f64::from(*model.model().score_batch(row).ok()?.first()?);
    let checks = reasons(&model, (row, &vector.statuses))
        .into_iter()
        .filter(|(name, _, effect)| *effect <= -EFFECT_MIN && !name.starts_with(NOT_MEASURED))
        .map(|(name, value, _)| model.phrase(&name, value))
        .collect();
    let grade = model.grade(probability, &vector.values, &vector.statuses);
    Some(Forecast { probability, band: grade.band.to_owned(), coverage: grade.coverage, checks })
}

pub(super) fn annotate(message: SubsidyClaim, forecast: Option<Forecast>) -> SubsidyClaim {
    let Some(Forecast { probability, band, coverage, checks }) = forecast else { return message };
    let (checks, checks_en) = checks.into_iter().map(|it| (it.zh, it.en)).unzip();
    SubsidyClaim {
        checks_en,
        approval: Some(probability),
        approval_band: band,
        approval_coverage: coverage,
        checks,
        ..message
    }
}
