//! One inference: by entity, by features, or by the named inputs of the model's own file.

use super::ask::Ask;
use super::explained::{BASE, explained, is_explanation};
use super::trace::Traced;
use super::{Surface, classification, parameters, sent, tensors, told, versions};
use crate::Inference;
use crate::errors::from_serving;
use crate::request::RequestContext;
use crate::scoring::{Part, SCORE, Traffic, is_short};
use models::{Data, Priority, Tensor};
use proto::inference::infer_parameter::ParameterChoice;
use proto::inference::{InferParameter, ModelInferRequest, ModelInferResponse};
use serving::{Loaded, Moments, Routed, ServingError};
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Instant;
use tonic::Status;

/// Answers a request in its turn. `deadline` is that of the call that brought it.
pub(super) async fn run(
    inference: &Arc<Inference>,
    surface: &Arc<Surface>,
    request: ModelInferRequest,
    context: &RequestContext,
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
    let explains = is_set(&request, "explain") == Some(true)
        || request.outputs.iter().any(|output| is_explanation(&output.name));
    if is_short(loaded, rows, explains) {
        moments.admitted = Instant::now();
        return perform(inference, surface, &routed, &request, context, moments);
    }
    let (own, surface, context) = (Arc::clone(inference), Arc::clone(surface), context.clone());
    let work = move || {
        moments.admitted = Instant::now();
        perform(&own, &surface, &routed, &request, &context, moments)
    };
    if priority == Priority::Safety {
        // At once, on a thread that gives way to nobody.
        let outcome = tokio::task::spawn_blocking(work).await;
        return outcome.unwrap_or_else(|error| Err(Status::internal(error.to_string())));
    }
    let outcome = Box::pin(inference.serving.lane.run(priority, ask.deadline, work)).await;
    outcome.map_err(|refused| from_serving(&refused.into()))?
}

fn is_set(request: &ModelInferRequest, parameter: &str) -> Option<bool> {
    request.parameters.get(parameter).map(parameters::is_true)
}

fn perform(
    inference: &Inference,
    surface: &Surface,
    routed: &Routed,
    request: &ModelInferRequest,
    context: &RequestContext,
    mut moments: Moments,
) -> Result<ModelInferResponse, Status> {
    let trace = surface.tracer.begin(routed.stable().name());
    let stable = Arc::clone(routed.stable());
    let mut traced = Left { inputs: Vec::new(), outputs: Vec::new(), loaded: stable };
    let outcome = respond(inference, surface, routed, request, context, &mut moments, &mut traced);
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
    context: &RequestContext,
    moments: &mut Moments,
    left: &mut Left,
) -> Result<(ModelInferResponse, usize), Status> {
    let timeout = parameters::timeout(request)?;
    let (inputs, raw) = tensors::read(request, &surface.regions)?;
    let asked = parameters::asked(request, &surface.regions)?;
    let wanted: Vec<String> = asked.iter().map(|output| output.name.clone()).collect();
    left.inputs = inputs;
    let answer = answer(inference, routed, request, context, &wanted, moments, left);
    let answer = answer.map_err(|error| from_serving(&error))?;
    let loaded = &left.loaded;
    if let Some(timeout) = timeout.filter(|timeout| moments.begun.elapsed() > *timeout) {
        let said = format!("the answer took longer than the request's timeout of {timeout:?}");
        return Err(Status::deadline_exceeded(said));
    }
    let mut response = ModelInferResponse {
        model_name: loaded.name().to_owned(),
        model_version: loaded.version().to_owned(),
        id: context.id.clone(),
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

/// Output tensors with what is to be said of them.
pub(super) struct Answer {
    pub(super) tensors: Vec<Tensor>,
    pub(super) rows: usize,
    pub(super) parameters: HashMap<String, InferParameter>,
}

/// The answer of whichever versions have to answer.
fn answer(
    inference: &Inference,
    routed: &Routed,
    request: &ModelInferRequest,
    context: &RequestContext,
    wanted: &[String],
    moments: &mut Moments,
    left: &mut Left,
) -> Result<Answer, ServingError> {
    let (rows, rows_max) = (sent::rows(&left.inputs), inference.limits.rows_per_request);
    if rows > rows_max {
        return Err(ServingError::Invalid(format!(
            "a request may have {rows_max} rows, this one has {rows}"
        )));
    }
    let traffic = Traffic::live_if(is_set(request, "watch") != Some(false));
    let (parts, keys) =
        sent::ask(inference, context, routed, &left.inputs, wanted, traffic, Some(moments))?;
    let explain = is_set(request, "explain") == Some(true);
    let (mut answers, mut places) = (Vec::new(), Vec::new());
    for mut part in parts {
        answers.push(match part.outputs.take() {
            Some(outputs) => of_file(&part, outputs, wanted, explain)?,
            None => of_features(&part, keys.is_some(), wanted, explain)?,
        });
        places.push((part.loaded, part.places));
    }
    let answer = answers.pop().ok_or_else(|| ServingError::Failed("no version answered".into()))?;
    if let (Some(first), [(stable, _), (canary, own)]) = (answers.pop(), &places[..]) {
        let mut rows = vec![false; first.rows + answer.rows];
        for at in own {
            rows[*at] = true;
        }
        return versions::merge(&rows, (first, answer), (stable.version(), canary.version()));
    }
    if let Some((loaded, _)) = places.pop() {
        left.loaded = loaded;
    }
    versions::one_version(answer, &left.loaded, wanted)
}

/// `score`, `band`, and whatever else is asked for, of rows of features. Those by key say where they came from.
fn of_features(
    part: &Part,
    is_by_key: bool,
    wanted: &[String],
    explain: bool,
) -> Result<Answer, ServingError> {
    let Part { loaded, rows, scores, .. } = part;
    let count = part.places.len();
    let unscored: Vec<usize> = rows.refused.keys().copied().collect();
    let mut tensors = if let Some(length) = loaded.vector_length() {
        vec![vector_tensor(part, length)?]
    } else if wanted == [SCORE] && !explain {
        vec![Tensor::new(SCORE, [count as i64, 1], Data::Fp32(scores.clone()))?]
    } else {
        told::graded(loaded, &rows.features, scores.clone(), wanted)?
    };
    if explain || wanted.iter().any(|name| is_explanation(name)) {
        tensors.extend(explained(loaded, part.batch(), &unscored)?);
    }
    let has_own = |name: &String| loaded.model().outputs().iter().any(|spec| spec.name == *name);
    let is_made =
        |name: &String| *name == SCORE || is_explanation(name) || loaded.manifest().gives_vector();
    let is_own = |name: &&String| !is_made(name) && has_own(name);
    let own: Vec<String> = wanted.iter().filter(is_own).cloned().collect();
    if !own.is_empty() {
        if !unscored.is_empty() {
            return Err(ServingError::Invalid(format!(
                "{} needs entities that are all known, and for whom the model is",
                own.join(", ")
            )));
        }
        tensors.extend(loaded.infer(&loaded.inputs_of(part.batch())?, &own)?);
    }
    if !is_by_key {
        return Ok(Answer { tensors, rows: count, parameters: told::model(loaded) });
    }
    let mut parameters = told::parameters(loaded, rows);
    let shares = told::grades(loaded, &rows.features, scores).map(|it| it.coverage);
    parameters.extend(told::least_coverage(shares));
    // What nobody measured is no reason: an explanation says so row by row.
    let missing = [told::MISSING.to_owned()];
    let wanted = if wanted.is_empty() && explain { &missing[..] } else { wanted };
    tensors.extend(told::by_row(rows, &loaded.manifest().features, count, wanted)?);
    Ok(Answer { tensors, rows: count, parameters })
}

/// A row that has no vector is NaN.
fn vector_tensor(part: &Part, length: usize) -> Result<Tensor, ServingError> {
    let (count, mut values) = (part.places.len(), Vec::new());
    for at in 0..count {
        values.extend(part.vectors.get(at).into_iter().flatten());
        values.resize((at + 1) * length, f32::NAN);
    }
    Ok(Tensor::new(models::VECTOR, [count as i64, length as i64], Data::Fp32(values))?)
}

/// The outputs of the model's own file.
fn of_file(
    part: &Part,
    mut tensors: Vec<Tensor>,
    wanted: &[String],
    explain: bool,
) -> Result<Answer, ServingError> {
    if explain || wanted.iter().any(|name| is_explanation(name)) {
        if part.rows.features.values.is_empty() {
            let said = "explain needs inputs that are all numbers";
            return Err(ServingError::Invalid(said.to_owned()));
        }
        if part.loaded.has_payloads() {
            // The file's own contributions would not add up with our base.
            tensors.retain(|tensor| !is_explanation(&tensor.name));
        }
        tensors.extend(explained(&part.loaded, part.batch(), &[])?);
    }
    Ok(Answer { tensors, rows: part.places.len(), parameters: HashMap::new() })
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
