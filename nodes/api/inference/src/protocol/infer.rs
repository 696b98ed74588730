//! One inference: by entity, by features, or by the named inputs of the model's own file.

use super::ask::Ask;
use super::explained::{BASE, explained, is_explanation};
use super::trace::Traced;
use super::versions::Chosen;
use super::{Surface, classification, parameters, sent, tensors, told, versions};
use crate::Inference;
use crate::errors::from_serving;
use features::FeatureRows;
use models::{Batch, Data, Priority, Tensor};
use proto::inference::infer_parameter::ParameterChoice;
use proto::inference::{InferParameter, ModelInferRequest, ModelInferResponse};
use serving::watch::Codes;
use serving::{Loaded, Moments, Routed, ServingError};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tonic::Status;

/// A run that will take longer does not hold up the thread that serves its connection.
const SHORT: Duration = Duration::from_micros(500);
/// Nor will so many rows with their exact contributions.
const EXPLAINED_SHORT: usize = 8;
/// The inputs that every model with a view takes.
pub(super) const ENTITY: &str = "entity";
pub(super) const FEATURES: &str = "features";
pub(super) const SCORE: &str = "score";

/// Answers a request in its turn. `deadline` is that of the call that brought it.
pub(super) async fn run(
    inference: &Arc<Inference>,
    surface: &Arc<Surface>,
    request: ModelInferRequest,
    deadline: Option<Instant>,
) -> Result<ModelInferResponse, Status> {
    let mut moments = Moments::begin();
    let ask = Ask::of(&request, deadline)?;
    ask.reach(inference).await?;
    let (name, version) = (&request.model_name, &request.model_version);
    let routed =
        inference.serving.models.route(&*inference.replica.machine().read(), name, version);
    let routed = routed.map_err(|error| from_serving(&error))?;
    let loaded = routed.stable();
    loaded.ensure_running().map_err(|error| from_serving(&error))?;
    let priority = ask.priority(loaded.manifest().priority);
    let _permit = match inference.serving.admission.enter(priority, ask.deadline).await {
        Ok(permit) => permit,
        Err(refused) => {
            loaded.runs.count_call(&moments, 0, false);
            return Err(from_serving(&refused.into()));
        }
    };
    let rows = request.inputs.first().and_then(|input| input.shape.first());
    let rows = rows.and_then(|rows| usize::try_from(*rows).ok()).unwrap_or(1);
    if is_short(loaded, &request, rows) {
        moments.admitted = Instant::now();
        return perform(inference, surface, &routed, &request, moments);
    }
    let (own, surface) = (Arc::clone(inference), Arc::clone(surface));
    let work = move || {
        moments.admitted = Instant::now();
        perform(&own, &surface, &routed, &request, moments)
    };
    if priority == Priority::Safety {
        // At once, on a thread that gives way to nobody.
        let outcome = tokio::task::spawn_blocking(work).await;
        return outcome.unwrap_or_else(|error| Err(Status::internal(error.to_string())));
    }
    let outcome = Box::pin(inference.serving.lane.run(priority, ask.deadline, work)).await;
    outcome.map_err(|refused| from_serving(&refused.into()))?
}

/// Whether it may run where the connection is served, by the runs that were.
fn is_short(loaded: &Loaded, request: &ModelInferRequest, rows: usize) -> bool {
    let explains = Wish::of(request).explain
        || request.outputs.iter().any(|output| is_explanation(&output.name));
    let explained = !explains || rows <= EXPLAINED_SHORT && loaded.explains_exactly();
    explained && loaded.runs.guess(rows).is_some_and(|time| time <= SHORT)
}

fn perform(
    inference: &Inference,
    surface: &Surface,
    routed: &Routed,
    request: &ModelInferRequest,
    mut moments: Moments,
) -> Result<ModelInferResponse, Status> {
    let trace = surface.tracer.begin(routed.stable().name());
    let stable = Arc::clone(routed.stable());
    let mut traced = Left { inputs: Vec::new(), outputs: Vec::new(), loaded: stable };
    let outcome = respond(inference, surface, routed, request, &mut moments, &mut traced);
    let Left { inputs, outputs, loaded } = &traced;
    let rows = outcome.as_ref().map_or(0, |(_, rows)| *rows);
    loaded.runs.count_call(&moments, rows as u64, outcome.is_ok());
    if let Some(trace) = trace {
        let of = Traced {
            model: loaded.name(),
            version: loaded.version(),
            request_id: &request.id,
            moments: &moments,
            ended: Instant::now(),
            inputs,
            outputs,
        };
        surface.tracer.end(trace, &of);
    }
    outcome.map(|(response, _)| response)
}

/// What a call leaves behind for its trace and its counters.
struct Left {
    inputs: Vec<Tensor>,
    outputs: Vec<Tensor>,
    /// The version that answered, or was to.
    loaded: Arc<Loaded>,
}

/// The answer and its rows; leaves the tensors that went in and came out behind.
fn respond(
    inference: &Inference,
    surface: &Surface,
    routed: &Routed,
    request: &ModelInferRequest,
    moments: &mut Moments,
    left: &mut Left,
) -> Result<(ModelInferResponse, usize), Status> {
    let timeout = parameters::timeout(request)?;
    let (inputs, raw) = tensors::read(request, &surface.regions)?;
    let asked = parameters::asked(request, &surface.regions)?;
    let wanted: Vec<String> = asked.iter().map(|output| output.name.clone()).collect();
    left.inputs = inputs;
    let answer = chosen(inference, routed, (&wanted, Wish::of(request)), moments, left);
    let answer = answer.map_err(|error| from_serving(&error))?;
    let loaded = &left.loaded;
    if let Some(timeout) = timeout.filter(|timeout| moments.begun.elapsed() > *timeout) {
        let said = format!("the answer took longer than the request's timeout of {timeout:?}");
        return Err(Status::deadline_exceeded(said));
    }
    let mut response = ModelInferResponse {
        model_name: loaded.name().to_owned(),
        model_version: loaded.version().to_owned(),
        id: request.id.clone(),
        ..ModelInferResponse::default()
    };
    response.parameters = answer.parameters;
    left.outputs = in_order(answer.tensors, &wanted).map_err(|error| from_serving(&error))?;
    write_all(&mut response, &left.outputs, &asked, raw)?;
    if left.outputs.iter().any(|tensor| tensor.name == BASE) {
        // The space in which base and contributions add up to the score.
        let link = ParameterChoice::StringParam(loaded.link().to_owned());
        let parameter = InferParameter { parameter_choice: Some(link) };
        response.parameters.insert("link".to_owned(), parameter);
    }
    Ok((response, answer.rows))
}

/// Each output where and how it was asked for.
pub(super) fn write_all(
    response: &mut ModelInferResponse,
    outputs: &[Tensor],
    asked: &[parameters::Asked],
    raw: bool,
) -> Result<(), Status> {
    for (at, tensor) in outputs.iter().enumerate() {
        let asked = asked.get(at);
        let place = asked.and_then(|asked| asked.place.as_ref());
        match asked.and_then(|asked| asked.classes) {
            Some(top) => {
                let classes = classification::classify(tensor, top)?;
                tensors::write(response, &classes, place, raw)?;
            }
            None => tensors::write(response, tensor, place, raw)?,
        }
    }
    Ok(())
}

/// The answer of whichever version has to answer.
fn chosen(
    inference: &Inference,
    routed: &Routed,
    (wanted, wish): (&[String], Wish),
    moments: &mut Moments,
    left: &mut Left,
) -> Result<Answer, ServingError> {
    let inputs = &left.inputs;
    let (canary, rows) = match versions::choose(routed, inputs)? {
        Chosen::One(loaded) => {
            left.loaded = Arc::clone(loaded);
            let mut answer = answer(inference, loaded, inputs, wanted, wish, moments)?;
            versions::one_version(&mut answer, loaded, wanted)?;
            let took =
                moments.inputs_read.zip(moments.inferred).map_or(Duration::ZERO, |(a, b)| b - a);
            versions::shade(inference, (routed, loaded), inputs, &answer, took);
            return Ok(answer);
        }
        Chosen::Split { canary, rows } => (canary, rows),
    };
    let mut side = |loaded: &Loaded, side| {
        let part = versions::part(inputs, &rows, side)?;
        let wanted: Vec<String> =
            wanted.iter().filter(|name| *name != versions::VERSION).cloned().collect();
        answer(inference, loaded, &part, &wanted, wish, moments)
    };
    let stable = routed.stable();
    let both = (side(stable, false)?, side(canary, true)?);
    versions::merge(&rows, both, (stable.version(), canary.version()))
}

/// What a call wants beside its outputs.
#[derive(Clone, Copy)]
struct Wish {
    explain: bool,
    /// Whether its scores count among those that drift is seen by; what somebody only tries need not.
    watch: bool,
}

impl Wish {
    fn of(request: &ModelInferRequest) -> Self {
        let said = |name: &str| request.parameters.get(name).map(parameters::is_true);
        Self { explain: said("explain") == Some(true), watch: said("watch") != Some(false) }
    }
}

/// Output tensors with what is to be said of them.
pub(super) struct Answer {
    pub(super) tensors: Vec<Tensor>,
    pub(super) rows: usize,
    pub(super) parameters: HashMap<String, InferParameter>,
    /// The rows of features that were scored, where there were any.
    pub(super) values: FeatureRows,
}

impl Answer {
    /// Of what the request itself brought.
    fn of_tensors(tensors: Vec<Tensor>, rows: usize) -> Self {
        Self { tensors, rows, parameters: HashMap::new(), values: FeatureRows::default() }
    }
}

fn answer(
    inference: &Inference,
    loaded: &Loaded,
    inputs: &[Tensor],
    wanted: &[String],
    wish: Wish,
    moments: &mut Moments,
) -> Result<Answer, ServingError> {
    let keyed = inputs.iter().find(|input| input.name == ENTITY);
    let rows = keyed.or(inputs.first()).map_or(0, Tensor::rows);
    let rows_max = inference.limits.rows_per_request;
    if rows > rows_max {
        return Err(ServingError::Invalid(format!(
            "a request may have {rows_max} rows, this one has {rows}"
        )));
    }
    // A bare file's own input of the same name goes before ours.
    let own = |name: &str| {
        !loaded.takes_features() && loaded.model().inputs().iter().any(|spec| spec.name == name)
    };
    let inputs = &*loaded.bind(inputs)?;
    loaded.check_gaps(inputs)?;
    match inputs {
        [one] if one.name == FEATURES && !own(FEATURES) => {
            let values = matrix(loaded, one)?;
            let tensors = scored(loaded, (&values, &[]), rows, wanted, wish, moments)?;
            if wish.watch {
                observe(loaded, &values, &tensors, &[]);
            }
            let parameters = told::model(loaded);
            Ok(Answer { parameters, values, ..Answer::of_tensors(tensors, rows) })
        }
        several if several.iter().any(|each| each.name == ENTITY && !own(ENTITY)) => {
            by_entity(inference, loaded, several, wanted, wish, moments)
        }
        _ => {
            check_names(loaded, inputs)?;
            by_own_inputs(loaded, inputs, rows, wanted, wish, moments)
        }
    }
}

/// Names both ways to ask a model that has a view.
fn check_names(loaded: &Loaded, inputs: &[Tensor]) -> Result<(), ServingError> {
    let specs = loaded.model().inputs();
    let is_known = |input: &&Tensor| specs.iter().any(|spec| spec.name == input.name);
    match inputs.iter().find(|input| !is_known(input)) {
        Some(input) if loaded.view().is_some() && loaded.takes_features() => {
            Err(ServingError::Invalid(format!(
                "no input `{}`: send `{FEATURES}` FP32 [-1, {}], or `{ENTITY}` BYTES [-1, 1] and the node reads them",
                input.name,
                loaded.model().features()
            )))
        }
        _ => Ok(()),
    }
}

fn by_entity(
    inference: &Inference,
    loaded: &Loaded,
    inputs: &[Tensor],
    wanted: &[String],
    wish: Wish,
    moments: &mut Moments,
) -> Result<Answer, ServingError> {
    if inputs.iter().any(|input| input.name == FEATURES) {
        return Err(ServingError::Invalid(
            "send `entity` without `features`: the node reads the features itself".to_owned(),
        ));
    }
    let (keys, sent) = sent::read(loaded, inputs)?;
    let entities = keys.iter().map(|key| std::str::from_utf8(key)).collect::<Result<Vec<_>, _>>();
    let entities = entities
        .map_err(|_| ServingError::Invalid(format!("input `{ENTITY}` is not UTF-8")))?
        .into_iter();
    let rows = inference.serving.models.read_rows(
        &*inference.replica.machine().read(),
        loaded,
        entities,
        &sent,
    )?;
    let unscored = rows.unscored();
    let read = (&rows.features, unscored.as_slice());
    let mut tensors = scored(loaded, read, keys.len(), wanted, wish, moments)?;
    if wish.watch {
        observe(loaded, &rows.features, &tensors, &rows.groups);
    }
    let names = loaded.manifest().features.as_slice();
    let mut parameters = told::parameters(loaded, &rows);
    if let Some(Data::Fp32(scores)) = tensors.first().map(|tensor| &tensor.data) {
        let keys = keys.iter().map(|key| std::str::from_utf8(key).unwrap_or_default());
        inference.note_served(loaded, keys.zip(scores.iter().copied().map(f64::from)));
        let shares = told::grades(loaded, &rows.features, scores).map(|it| it.coverage);
        parameters.extend(told::least_coverage(shares));
    }
    // What nobody measured is no reason: an explanation says so row by row.
    let missing = [told::MISSING.to_owned()];
    let wanted = if wanted.is_empty() && wish.explain { &missing[..] } else { wanted };
    tensors.extend(told::by_row(&rows, names, keys.len(), wanted)?);
    Ok(Answer { tensors, rows: keys.len(), parameters, values: rows.features })
}

/// The values of a `features` FP32 [N, d] input.
pub(super) fn matrix(loaded: &Loaded, input: &Tensor) -> Result<FeatureRows, ServingError> {
    if loaded.has_payloads() {
        let inputs: Vec<String> = loaded.model().inputs().iter().map(ToString::to_string).collect();
        return Err(ServingError::Invalid(format!(
            "`{FEATURES}` cannot hold texts or sequences: send {}, or `{ENTITY}` BYTES [-1, 1]",
            inputs.join(", ")
        )));
    }
    let width = loaded.model().features();
    let shaped =
        matches!(input.shape.as_slice(), [_, columns] if width == 0 || *columns == width as i64);
    match &input.data {
        Data::Fp32(values) if shaped => {
            Ok(FeatureRows { values: values.clone(), ..FeatureRows::default() })
        }
        _ => Err(ServingError::Invalid(format!(
            "input `{FEATURES}` must be FP32 [-1, {width}] (-1 is free), got {} {:?}",
            input.datatype, input.shape
        ))),
    }
}

/// `score`, `band` and, when asked for, `contributions` and `base`, of rows of which some are of nobody.
fn scored(
    loaded: &Loaded,
    (values, unknown): (&FeatureRows, &[usize]),
    rows: usize,
    wanted: &[String],
    wish: Wish,
    moments: &mut Moments,
) -> Result<Vec<Tensor>, ServingError> {
    moments.inputs_read = Some(Instant::now());
    let mut scores = loaded.score_rows(values, rows)?;
    moments.inferred = Some(Instant::now());
    for row in unknown {
        if let Some(score) = scores.get_mut(*row) {
            *score = f32::NAN;
        }
    }
    if wanted == [SCORE] && !wish.explain {
        return Ok(vec![Tensor::new(SCORE, [rows as i64, 1], Data::Fp32(scores))?]);
    }
    let mut tensors = told::graded(loaded, values, scores, wanted)?;
    if wish.explain || wanted.iter().any(|name| is_explanation(name)) {
        tensors.extend(explained(loaded, Batch::of(values, rows), unknown)?);
    }
    let has_own = |name: &String| loaded.model().outputs().iter().any(|spec| spec.name == *name);
    let own: Vec<String> = wanted
        .iter()
        .filter(|name| *name != "score" && !is_explanation(name) && has_own(name))
        .cloned()
        .collect();
    if !own.is_empty() {
        if !unknown.is_empty() {
            let said = format!(
                "{} needs entities that are all known, and for whom the model is",
                own.join(", ")
            );
            return Err(ServingError::Invalid(said));
        }
        tensors.extend(loaded.infer(&loaded.inputs_of(Batch::of(values, rows))?, &own)?);
    }
    Ok(tensors)
}

/// Counts scores that were given, each with the row that it was made from. `score` is the first tensor.
fn observe(
    loaded: &Loaded,
    FeatureRows { values, statuses, .. }: &FeatureRows,
    tensors: &[Tensor],
    groups: &[Codes],
) {
    let Some(Data::Fp32(scores)) = tensors.first().map(|tensor| &tensor.data) else { return };
    loaded.watch().observe_rows(values, statuses, scores, groups);
}

/// The file's own outputs, with `score` beside them where one number has one meaning.
fn by_own_inputs(
    loaded: &Loaded,
    inputs: &[Tensor],
    rows: usize,
    wanted: &[String],
    wish: Wish,
    moments: &mut Moments,
) -> Result<Answer, ServingError> {
    let outputs = loaded.model().outputs();
    let has_own = |name: &String| outputs.iter().any(|spec| spec.name == *name);
    let mut own: Vec<String> = wanted.iter().filter(|name| has_own(name)).cloned().collect();
    moments.inputs_read = Some(Instant::now());
    let mut tensors = Vec::new();
    if wanted.is_empty() || !own.is_empty() {
        // The score is counted, asked for or not.
        let score = SCORE.to_owned();
        let beside = !own.is_empty() && has_own(&score) && !own.contains(&score);
        own.extend(beside.then_some(score));
        tensors = loaded.infer(inputs, &own)?;
        if let Some(at) = tensors.iter().position(|tensor| tensor.name == SCORE) {
            if let Some(values) = loaded.rows_of(inputs).filter(|_| wish.watch) {
                observe(loaded, &values, &tensors[at..=at], &[]);
            }
            if beside {
                tensors.remove(at);
            }
        }
    }
    if wish.explain || wanted.iter().any(|name| is_explanation(name)) {
        let values = loaded.rows_of(inputs).ok_or_else(|| {
            ServingError::Invalid("explain needs inputs that are all numbers".to_owned())
        })?;
        if loaded.has_payloads() {
            // The file's own contributions would not add up with our base.
            tensors.retain(|tensor| !is_explanation(&tensor.name));
        }
        tensors.extend(explained(loaded, Batch::of(&values, rows), &[])?);
    }
    moments.inferred = Some(Instant::now());
    Ok(Answer::of_tensors(tensors, rows))
}

/// The outputs in the order in which they were asked for; all of them where none was named.
pub(super) fn in_order(
    tensors: Vec<Tensor>,
    wanted: &[String],
) -> Result<Vec<Tensor>, ServingError> {
    if wanted.is_empty() {
        return Ok(tensors);
    }
    let pick = |name: &String| {
        tensors.iter().find(|tensor| tensor.name == *name).cloned().ok_or_else(|| {
            let known: Vec<&str> = tensors.iter().map(|tensor| tensor.name.as_str()).collect();
            ServingError::Invalid(format!(
                "no output `{name}`: this request has {}",
                known.join(", ")
            ))
        })
    };
    wanted.iter().map(pick).collect()
}
