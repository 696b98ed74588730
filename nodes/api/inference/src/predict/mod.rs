//! Scores the rows of a table, for `predict()` in SQL and for `Scores.Predict`. Cells arrive as text.
//! What is wrong with the columns fails the call; what is wrong with a row is said in that row.

mod bare;
mod by_view;
mod cells;
mod sql;

use crate::Inference;
use crate::errors::from_serving;
use authorization::asked_about;
use authorization::enforcement::{mark_reported, require_column};
use by_view::Mapping;
use models::Priority;
use proto::hearth::{PredictRequest, PredictResponse};
use serving::{Loaded, Routed, ServingError};
use std::ops::Range;
use std::sync::Arc;
use tonic::Status;
use warehouse::Prediction;

pub use sql::predictor;

/// Rows that are scored in one turn of the queue for long runs.
const ROWS_PER_TURN: usize = 256;

type Row = Vec<String>;

/// A model, and the columns of the table that it is to score.
struct Job {
    inference: Arc<Inference>,
    routed: Routed,
    columns: Vec<String>,
    input: Input,
}

enum Input {
    View(Mapping),
    Bare(bare::Mapping),
}

/// The versions that answer for `name` or `name@version`.
fn route(inference: &Inference, model: &str) -> Result<Routed, Status> {
    let (name, version) = model.split_once('@').unwrap_or((model, ""));
    let routed =
        inference.serving.models.route(&*inference.replica.machine().read(), name, version);
    routed.map_err(|error| from_serving(&error))
}

impl Job {
    fn new(inference: &Arc<Inference>, routed: Routed, columns: &[String]) -> Result<Self, Status> {
        let input = match routed.stable().view() {
            Some(view) => Mapping::new(inference, view, columns, None).map(Input::View),
            None => bare::Mapping::new(routed.stable(), columns).map(Input::Bare),
        };
        let input = input.map_err(Status::invalid_argument)?;
        Ok(Self { inference: Arc::clone(inference), routed, columns: columns.to_vec(), input })
    }

    fn key(&self) -> Option<(schema::EntityKind, usize)> {
        let Input::View(mapping) = &self.input else { return None };
        Some((mapping.view.entity(), mapping.key?))
    }

    /// With `hidden`, the caller sees no entity at all, for that reason.
    async fn run(
        self,
        mut rows: Vec<Row>,
        hidden: Option<Status>,
    ) -> Result<Vec<Prediction>, Status> {
        let mut refusals = vec![None; rows.len()];
        if let Some((kind, at)) = self.key() {
            let keys: Vec<_> = rows.iter().map(|row| (kind, row[at].trim())).collect();
            let call = ("score", self.routed.stable().name());
            refusals = match hidden {
                Some(why) => {
                    mark_reported();
                    vec![Some(why); keys.len()]
                }
                None => asked_about::each(&self.inference, call, &keys).await?,
            };
            if matches!(&self.input, Input::View(mapping) if mapping.key_is_optional) {
                for (row, refusal) in rows.iter_mut().zip(&mut refusals) {
                    if refusal.take().is_some() {
                        row[at].clear();
                    }
                }
            }
        } else {
            mark_reported();
        }
        let allowed = rows.into_iter().zip(&refusals).filter(|(_, refusal)| refusal.is_none());
        let allowed: Arc<[Row]> = allowed.map(|(row, _)| row).collect();
        let (job, mut scored) = (Arc::new(self), Vec::with_capacity(allowed.len()));
        for from in (0..allowed.len()).step_by(ROWS_PER_TURN) {
            let (own, rows) = (Arc::clone(&job), Arc::clone(&allowed));
            let work = move || own.score(&rows[from..rows.len().min(from + ROWS_PER_TURN)]);
            let turn = job.inference.serving.lane.run(Priority::Batch, None, work).await;
            let turn = turn.map_err(ServingError::from).and_then(|scores| scores);
            scored.extend(turn.map_err(|error| from_serving(&error))?);
        }
        let mut scored = scored.into_iter();
        let merged = refusals.into_iter().map(|refusal| match refusal {
            Some(status) => {
                Prediction { error: status.message().to_owned(), ..Prediction::default() }
            }
            None => scored.next().unwrap_or_default(),
        });
        Ok(merged.collect())
    }

    fn score(&self, rows: &[Row]) -> Result<Vec<Prediction>, ServingError> {
        let stable = self.routed.stable();
        let mapping = match &self.input {
            Input::Bare(mapping) => return mapping.score(stable, rows),
            Input::View(mapping) => mapping,
        };
        let Some(key) = mapping.key.filter(|_| self.routed.is_split()) else {
            return mapping.score(&self.inference, stable, rows);
        };
        // A canary answers for some of the entities, and may read another view.
        let mut parts: Vec<(&Arc<Loaded>, Vec<usize>)> = Vec::new();
        for (at, row) in rows.iter().enumerate() {
            let loaded = self.routed.of(row[key].trim().as_bytes())?;
            match parts.iter_mut().find(|(other, _)| Arc::ptr_eq(other, loaded)) {
                Some((_, places)) => places.push(at),
                None => parts.push((loaded, vec![at])),
            }
        }
        let mut scored = vec![Prediction::default(); rows.len()];
        for (loaded, places) in parts {
            let own = loaded.view().filter(|view| !Arc::ptr_eq(view, &mapping.view));
            let own = own.map(|view| Mapping::new(&self.inference, view, &self.columns, Some(key)));
            let own = own.transpose().map_err(ServingError::Invalid)?;
            let part: Vec<Row> = places.iter().map(|at| rows[*at].clone()).collect();
            let part = own.as_ref().unwrap_or(mapping).score(&self.inference, loaded, &part)?;
            for (at, prediction) in places.into_iter().zip(part) {
                scored[at] = prediction;
            }
        }
        Ok(scored)
    }
}

/// Sets the scores of these rows. Where the model rejects its input, the range is halved until the rows at fault
/// are found.
fn fill_scores(
    predictions: &mut [&mut Prediction],
    rows: Range<usize>,
    run: &dyn Fn(Range<usize>) -> Result<Vec<f32>, ServingError>,
) -> Result<(), ServingError> {
    if rows.is_empty() {
        return Ok(());
    }
    match run(rows.clone()) {
        Ok(scores) => {
            for (prediction, score) in predictions[rows].iter_mut().zip(scores) {
                if score.is_finite() {
                    prediction.score = Some(score.into());
                } else {
                    prediction.error = format!("the model gave {score}");
                }
            }
        }
        Err(ServingError::Invalid(why)) if rows.len() == 1 => {
            predictions[rows.start].error = why.trim_start_matches("row 0, ").into();
        }
        Err(ServingError::Invalid(_)) => {
            let middle = rows.start.midpoint(rows.end);
            fill_scores(predictions, rows.start..middle, run)?;
            fill_scores(predictions, middle..rows.end, run)?;
        }
        Err(error) => return Err(error),
    }
    Ok(())
}

/// `Scores.Predict`.
pub(crate) async fn call(
    inference: &Arc<Inference>,
    PredictRequest { model, columns, rows }: PredictRequest,
) -> Result<PredictResponse, Status> {
    let limit = inference.limits.rows_per_request;
    if rows.len() > limit || rows.iter().any(|row| row.cells.len() != columns.len()) {
        return Err(Status::invalid_argument(format!(
            "a request may have {limit} rows, each with one cell for each of its columns"
        )));
    }
    let job = Job::new(inference, route(inference, &model)?, &columns)?;
    let key_column = job.key().map(|(_, at)| at as u32);
    let used = match &job.input {
        Input::View(mapping) => mapping.used(),
        Input::Bare(mapping) => mapping.used(),
    };
    let positions =
        |numeric| used.iter().filter(|it| it.1 == numeric).map(|it| it.0 as u32).collect();
    // Trying values until the score is the entity's own would reveal the stored ones.
    let overrides = matches!(&job.input, Input::View(mapping) if mapping.can_override());
    let hidden = require_column("replacing an entity's features", ("feature_current", "value"))
        .err()
        .filter(|_| overrides);
    let predictions = job.run(rows.into_iter().map(|row| row.cells).collect(), hidden).await?;
    let message =
        |Prediction { score, band, version, overridden, defaulted, error, departed, coverage }| {
            proto::hearth::Prediction {
                score,
                band,
                version,
                overridden,
                defaulted,
                error,
                departed,
                coverage,
            }
        };
    Ok(PredictResponse {
        predictions: predictions.into_iter().map(message).collect(),
        key_column,
        number_columns: positions(true),
        text_columns: positions(false),
        rows_max: limit as u32,
    })
}
