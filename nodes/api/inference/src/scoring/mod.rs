//! The one function that answers a call to a model. Every protocol is an adapter over [`serve`].

mod log;
mod monitor;
pub(crate) mod recovery;
mod rows;
mod tensors;

use crate::Inference;
use crate::request::RequestContext;
use features::{FeatureVector, Status};
use models::{Batch, Tensor};
use serving::{Given, Loaded, Moments, Routed, Row, Rows, Scored, ServingError};
use std::borrow::Cow;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

pub(crate) use log::is_logged;
pub(crate) use rows::{Table, request_values, request_values_and_keys, takes_key};
pub(crate) use tensors::{ENTITY, FEATURES, SCORE, is_own_input};

/// A run that will take longer does not hold up the thread that serves its connection.
const SHORT: Duration = Duration::from_micros(500);
/// Nor will so many rows with their exact contributions.
const EXPLAINED_SHORT: usize = 8;

pub(crate) struct Call<'a> {
    pub request: &'a RequestContext,
    /// Where each row stands in the request. Empty if the call is the whole request.
    pub row_indexes: &'a [usize],
    pub route: Route<'a>,
    pub input: Input<'a>,
    pub traffic: Traffic,
    pub errors: Errors,
    /// Given by a caller that counts the whole call for the statistics itself.
    pub moments: Option<&'a mut Moments>,
}

#[derive(Clone, Copy)]
pub(crate) enum Route<'a> {
    /// By the registry at the log index at which the features are read. An empty version follows the routing.
    Current { model: &'a str, version: &'a str },
    /// Chosen before, because the input was prepared for these versions.
    Chosen(&'a Routed),
}

#[derive(Clone, Copy)]
pub(crate) enum Input<'a> {
    /// Rows that go through the model's view.
    Table(Table<'a>),
    /// `features`, or the inputs of the model's own file with the names of the wanted outputs.
    Tensors { inputs: &'a [Tensor], wanted: &'a [String] },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Traffic {
    /// It counts for drift and is compared with a shadow, and outcomes can find its scores.
    Live,
    /// Live, and each row becomes a decision in the ledger, where outcomes find it.
    Recorded,
    /// A backtest, a query over the past or a test. It leaves no trace.
    Trial,
}

impl Traffic {
    pub(crate) fn live_if(is_live: bool) -> Self {
        if is_live { Self::Live } else { Self::Trial }
    }
}

/// What becomes of a row of a table that gets no score.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Errors {
    /// It has its own error.
    PerRow,
    /// It fails the call, unless it is an unknown or inapplicable entity among others.
    PerCall,
}

/// The rows of a call that one version has answered.
pub(crate) struct Part {
    pub loaded: Arc<Loaded>,
    /// The position of each row in the call.
    pub places: Vec<usize>,
    /// Without values if the model's inputs are no rows of numbers.
    pub rows: Rows,
    /// NaN for a refused row; empty if the model has no score, or only other outputs were wanted.
    pub scores: Vec<f32>,
    /// Instead of scores, if the model gives a vector; empty for a refused row.
    pub vectors: Vec<Vec<f32>>,
    /// The outputs of the model's own file, if its own inputs were sent.
    pub outputs: Option<Vec<Tensor>>,
    given: Vec<Result<Given, ServingError>>,
    took: Duration,
}

/// Routes each row to its version, reads its features, runs the model, and feeds drift, shadow and the log of served
/// scores. The active version's part comes first. Do not hold the state's lock, and answer only after
/// [`RequestContext::until_logged`].
pub(crate) fn serve(inference: &Inference, mut call: Call<'_>) -> Result<Vec<Part>, ServingError> {
    let Call { request, route, input, traffic, errors, .. } = call;
    let (models, state) = (&inference.serving.models, inference.replica.machine().read());
    let routed = match route {
        Route::Current { model, version } => Cow::Owned(models.route(&*state, model, version)?),
        Route::Chosen(routed) => Cow::Borrowed(routed),
    };
    let mut parts = match input {
        Input::Table(table) => {
            let _span = request.step(inference, "features", routed.stable(), table.count);
            table.read(models, &*state, &routed)?
        }
        Input::Tensors { inputs, .. } => vec![tensors::part(&routed, inputs)?],
    };
    drop(state);
    if errors == Errors::PerCall {
        rows::check(&parts, traffic)?;
    }
    for part in &mut parts {
        if traffic == Traffic::Recorded && part.loaded.manifest().gives_vector() {
            let said = format!(
                "model {} gives a vector, which is no decision to record",
                part.loaded.name()
            );
            return Err(ServingError::Invalid(said));
        }
        let count = part.places.len() - part.rows.refused.len();
        if count > 0 || part.places.is_empty() {
            // A load must not count as the time of this run.
            part.loaded.ensure_running()?;
        } else {
            part.scores = vec![f32::NAN; part.places.len()];
            continue;
        }
        let _span = request.step(inference, "model", &part.loaded, count);
        let begun = Instant::now();
        let outcome = match input {
            Input::Table(_) => rows::run(part, errors),
            Input::Tensors { inputs, wanted } => tensors::run(part, inputs, wanted, traffic),
        };
        part.took = begun.elapsed();
        match &mut call.moments {
            Some(moments) => {
                moments.inputs_read = moments.inputs_read.or(Some(begun));
                moments.inferred = Some(begun + part.took);
            }
            None => part.loaded.runs.count(begun, count as u64, outcome.is_ok()),
        }
        outcome?;
    }
    if traffic != Traffic::Trial {
        log::write(inference, &call, &parts)?;
        for part in &parts {
            monitor::observe(inference, &routed, &call, part);
        }
    }
    Ok(parts)
}

/// Whether a call may run where its connection is served, by the runs that were.
pub(crate) fn is_short(loaded: &Loaded, rows: usize, explains: bool) -> bool {
    loaded.runs.guess(rows).is_some_and(|time| time <= SHORT)
        && (!explains || rows <= EXPLAINED_SHORT && loaded.explains_exactly())
}

/// What `each` makes of every row of every part, in the order of the call.
pub(crate) fn in_call_order<T>(parts: &[Part], mut each: impl FnMut(&Part, usize) -> T) -> Vec<T> {
    let rows = parts.iter().flat_map(|part| (0..part.places.len()).map(move |at| (part, at)));
    let mut rows: Vec<_> = rows.collect();
    rows.sort_by_key(|(part, at)| part.places[*at]);
    rows.into_iter().map(|(part, at)| each(part, at)).collect()
}

/// One result for each row. Where the model rejects its input, the range is halved until the rows at fault are found.
pub(crate) fn isolate<T>(
    rows: Range<usize>,
    run: &dyn Fn(Range<usize>) -> Result<Vec<T>, ServingError>,
) -> Result<Vec<Result<T, ServingError>>, ServingError> {
    if rows.is_empty() {
        return Ok(Vec::new());
    }
    match run(rows.clone()) {
        Ok(results) => Ok(results.into_iter().map(Ok).collect()),
        Err(ServingError::Invalid(why)) if rows.len() == 1 => {
            Ok(vec![Err(ServingError::Invalid(why.trim_start_matches("row 0, ").to_owned()))])
        }
        Err(ServingError::Invalid(_)) => {
            let middle = rows.start.midpoint(rows.end);
            let mut results = isolate(rows.start..middle, run)?;
            results.extend(isolate(middle..rows.end, run)?);
            Ok(results)
        }
        Err(error) => Err(error),
    }
}

impl Part {
    fn new(loaded: &Arc<Loaded>, places: Vec<usize>) -> Self {
        Self {
            loaded: Arc::clone(loaded),
            places,
            rows: Rows::default(),
            scores: Vec::new(),
            vectors: Vec::new(),
            outputs: None,
            given: Vec::new(),
            took: Duration::ZERO,
        }
    }

    pub(crate) fn batch(&self) -> Batch<'_> {
        Batch::of(&self.rows.features, self.places.len())
    }

    /// NaN for a row that has a vector instead.
    pub(crate) fn score(&self, at: usize) -> Result<f64, ServingError> {
        if let Some(error) = self.rows.refused.get(&at) {
            return Err(error.clone());
        }
        if let Some(wrong) = self.vectors.get(at).into_iter().flatten().find(|it| !it.is_finite()) {
            return Err(ServingError::Failed(format!("the model gave {wrong}")));
        }
        let score = self.scores.get(at).map(|score| f64::from(*score));
        let score = score.or_else(|| self.vectors.get(at).map(|_| f64::NAN));
        score.ok_or_else(|| ServingError::Failed("output `score` is not one number a row".into()))
    }

    /// The positions among the view's definitions of the entity's features that a row has replaced.
    pub(crate) fn overridden(&self, at: usize) -> impl Iterator<Item = usize> {
        let given = self.given.get(at).filter(|_| self.is_entity(at));
        given.into_iter().flatten().flat_map(|it| &it.overrides).map(|it| it.feature)
    }

    fn is_entity(&self, at: usize) -> bool {
        self.rows.departed.get(at).is_some_and(Option::is_some)
    }

    /// A row's score with everything that it was made from, and explained from that very row if that is asked for.
    pub(crate) fn scored(
        &self,
        at: usize,
        entity: &str,
        explain: bool,
    ) -> Result<Scored, ServingError> {
        let score = self.score(at)?;
        let row = match self.loaded.view().filter(|_| !self.given.is_empty()) {
            Some(view) => self.rows.to_row(view, at, entity),
            None => self.sent_row(at, entity),
        };
        let mut scored = Scored::new(&self.loaded, row, score);
        scored.vector = self.vectors.get(at).cloned().unwrap_or_default();
        if explain {
            scored.explain(&self.loaded)?;
        }
        Ok(scored)
    }

    /// A row of values that the caller sent as tensors.
    fn sent_row(&self, at: usize, entity: &str) -> Row {
        let (row, known) = (self.batch().row(at).to_rows(), &self.loaded.manifest().features);
        let width = row.values.len();
        let names: Arc<[String]> = if known.len() == width {
            known.clone().into()
        } else {
            (0..width).map(|at| format!("input_{at}")).collect()
        };
        let vector = FeatureVector {
            view: "".into(),
            fingerprint: "".into(),
            names,
            values: row.values,
            statuses: vec![Status::Present; width],
            event_times_us: vec![0; width],
            payloads: row.payloads,
            as_of_us: 0,
        };
        Row { entity: entity.to_owned(), vector, log_index: 0, departed: false }
    }
}
