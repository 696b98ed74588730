//! An inference with `record=true`: each row is a decision of the ledger.

use super::ask::Ask;
use super::infer::{in_order, write_all};
use super::{Surface, parameters, sent, tensors, told};
use crate::Inference;
use crate::errors::from_serving;
use crate::ledger::decisions::{Asked, write_down};
use crate::request::RequestContext;
use crate::scoring::{ENTITY, SCORE, Traffic, in_call_order};
use features::FeatureVector;
use futures::future::try_join_all;
use models::{Data, Tensor};
use proto::inference::infer_parameter::ParameterChoice;
use proto::inference::{InferParameter, ModelInferRequest, ModelInferResponse};
use serving::{Loaded, Scored, ServingError};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;
use tonic::Status;

/// Rows of one request that are recorded: each is an entry of the log.
const ROWS_MAX: usize = 256;
/// The status of a value that the caller sent.
const GIVEN: &str = "given";

pub(super) fn is_asked(request: &ModelInferRequest) -> bool {
    request.parameters.get("record").is_some_and(parameters::is_true)
}

pub(super) async fn run(
    (inference, surface): (&Arc<Inference>, &Arc<Surface>),
    request: ModelInferRequest,
    context: &RequestContext,
    deadline: Option<Instant>,
    caller: String,
) -> Result<ModelInferResponse, Status> {
    let word = |name: &str| request.parameters.get(name).and_then(parameters::text);
    let asked = Asked {
        caller,
        purpose: word("purpose").unwrap_or_default(),
        reviewer: word("reviewer").unwrap_or_default(),
    };
    asked.check()?;
    let entity = word(ENTITY).unwrap_or_default();
    let made = score((inference, surface), &request, context, deadline, &entity).await?;
    let version = made.scored.first().map(|(by, _)| by.version().to_owned());
    let mut response = ModelInferResponse {
        model_name: request.model_name.clone(),
        model_version: version.unwrap_or_default(),
        id: context.id.clone(),
        ..ModelInferResponse::default()
    };
    let writing = made.scored.iter().map(|(by, scored)| {
        let mut record = scored.to_record(by);
        if made.given {
            record.as_of_us = 0;
            for reading in &mut record.features {
                GIVEN.clone_into(&mut reading.status);
            }
        }
        write_down(inference, record, &asked)
    });
    let written = try_join_all(writing).await?;
    let ids: Vec<String> = written.into_iter().map(|written| written.decision_id).collect();
    let scored: Vec<&Scored> = made.scored.iter().map(|(_, scored)| scored).collect();
    describe(&mut response, &scored, &ids);
    if let Some((by, _)) = made.scored.first() {
        response.parameters.extend(told::model(by));
    }
    let wanted: Vec<String> = made.asked.iter().map(|output| output.name.clone()).collect();
    let explains = request.parameters.get("explain").is_some_and(parameters::is_true)
        || wanted.iter().any(|name| name == "contributions" || name == "base");
    let tensors =
        outputs(&scored, &ids, explains, &wanted).map_err(|error| from_serving(&error))?;
    let tensors = match made.own {
        Some(own) => beside(own, tensors, wanted.is_empty()),
        None => tensors,
    };
    let tensors = in_order(tensors, &wanted).map_err(|error| from_serving(&error))?;
    write_all(&mut response, &tensors, &made.asked, made.raw)?;
    Ok(response)
}

/// The file's own outputs, then ours; a score is the recorded one. A bare file has no bands of its own
/// to tell unasked.
fn beside(own: Vec<Tensor>, ours: Vec<Tensor>, unasked: bool) -> Vec<Tensor> {
    let mut all: Vec<Tensor> = own.into_iter().filter(|tensor| tensor.name != SCORE).collect();
    for tensor in ours {
        let is_own = all.iter().any(|each| each.name == tensor.name);
        let is_untold = unasked && tensor.name == BAND;
        if !is_own && !is_untold {
            all.push(tensor);
        }
    }
    all
}

/// Scores, each with the version that gave it.
struct Made {
    scored: Vec<(Arc<Loaded>, Scored)>,
    /// The caller sent the values.
    given: bool,
    /// What the model's own file gives, where its own inputs were sent.
    own: Option<Vec<Tensor>>,
    asked: Vec<parameters::Asked>,
    /// The answer's bytes are raw.
    raw: bool,
}

/// Scores every row in its turn, explained as far as the model can be.
async fn score(
    (inference, surface): (&Arc<Inference>, &Arc<Surface>),
    request: &ModelInferRequest,
    context: &RequestContext,
    deadline: Option<Instant>,
    entity: &str,
) -> Result<Made, Status> {
    let ask = Ask::of(request, deadline)?;
    ask.reach(inference).await?;
    let (name, version) = (&request.model_name, &request.model_version);
    let routed =
        inference.serving.models.route(&*inference.replica.machine().read(), name, version);
    let routed = routed.map_err(|error| from_serving(&error))?;
    let priority = ask.priority(routed.stable().manifest().priority);
    let entered = inference.serving.admission.enter(priority, ask.deadline).await;
    let _permit = entered.map_err(|refused| from_serving(&refused.into()))?;
    let (inputs, raw) = tensors::read(request, &surface.regions)?;
    let asked = parameters::asked(request, &surface.regions)?;
    let count = sent::rows(&inputs);
    if count > ROWS_MAX {
        return Err(from_serving(&ServingError::Invalid(format!(
            "a request with record=true may have {ROWS_MAX} rows, this one has {count}"
        ))));
    }
    let served = sent::ask(inference, context, &routed, &inputs, &[], Traffic::Recorded, None);
    let (mut parts, keys) = served.map_err(|error| from_serving(&error))?;
    let scored = in_call_order(&parts, |part, at| {
        let entity = keys.as_ref().map_or(entity, |keys| keys[part.places[at]]);
        let scored = part.scored(at, entity, true).map_err(|error| from_serving(&error));
        scored.map(|scored| (Arc::clone(&part.loaded), scored))
    });
    let scored = scored.into_iter().collect::<Result<_, _>>()?;
    let own = parts.pop().and_then(|part| part.outputs);
    Ok(Made { scored, given: keys.is_none(), own, asked, raw })
}

/// The output that names the decisions.
const DECISION_ID: &str = "decision_id";
const BAND: &str = "band";

fn outputs(
    scored: &[&Scored],
    ids: &[String],
    explains: bool,
    wanted: &[String],
) -> Result<Vec<Tensor>, ServingError> {
    let column = [scored.len() as i64, 1];
    let numbers = |of: &dyn Fn(&Scored) -> f64| {
        Data::Fp32(scored.iter().map(|each| of(each) as f32).collect())
    };
    let words = |all: Vec<&str>| Data::Bytes(all.into_iter().map(Into::into).collect());
    let mut tensors = vec![
        Tensor::new(SCORE, column, numbers(&|each| each.score))?,
        Tensor::new(BAND, column, words(scored.iter().map(|each| each.band.as_str()).collect()))?,
        Tensor::new(DECISION_ID, column, words(ids.iter().map(String::as_str).collect()))?,
    ];
    if wanted.iter().any(|name| name == told::COVERAGE) {
        let shares = numbers(&|each| each.coverage.unwrap_or(f64::NAN));
        tensors.push(Tensor::new(told::COVERAGE, column, shares)?);
    }
    if explains {
        let width = scored.first().map_or(0, |each| each.contributions.len());
        let parts = scored
            .iter()
            .flat_map(|each| each.contributions.iter().map(|part| part.contribution as f32));
        let shape = [scored.len() as i64, width as i64];
        tensors.push(Tensor::new("contributions", shape, Data::Fp32(parts.collect()))?);
        tensors.push(Tensor::new("base", column, numbers(&|each| each.base))?);
    }
    Ok(tensors)
}

/// What was read, and the decisions' ids, also as parameters.
fn describe(response: &mut ModelInferResponse, scored: &[&Scored], ids: &[String]) {
    let parameter = |choice| InferParameter { parameter_choice: Some(choice) };
    let ids = parameter(ParameterChoice::StringParam(ids.join(",")));
    response.parameters.insert(DECISION_ID.to_owned(), ids);
    let departed = (0..scored.len()).filter(|at| scored[*at].row.departed);
    let departed: Vec<String> = departed.map(|at| at.to_string()).collect();
    if !departed.is_empty() {
        let rows = parameter(ParameterChoice::StringParam(departed.join(",")));
        response.parameters.insert("departed_rows".to_owned(), rows);
    }
    let log_index = scored.iter().map(|each| each.log_index).max().unwrap_or_default();
    if log_index > 0 {
        response.parameters.extend(told::least_coverage(scored.iter().map(|each| each.coverage)));
        let oldest = scored.iter().filter_map(|each| each.row.vector.oldest_us()).min();
        let oldest = parameter(ParameterChoice::Int64Param(oldest.unwrap_or_default()));
        response.parameters.insert("oldest_feature_us".to_owned(), oldest);
        let log_index = parameter(ParameterChoice::Int64Param(log_index as i64));
        response.parameters.insert("log_index".to_owned(), log_index);
        let vectors = || scored.iter().map(|each| &each.row.vector);
        let missing = vectors().flat_map(FeatureVector::missing).collect::<BTreeSet<_>>();
        let stale = vectors().flat_map(FeatureVector::stale).collect::<BTreeSet<_>>();
        for (name, all) in [("missing_features", missing), ("stale_features", stale)] {
            if !all.is_empty() {
                let all = all.into_iter().collect::<Vec<_>>().join(",");
                let all = parameter(ParameterChoice::StringParam(all));
                response.parameters.insert(name.to_owned(), all);
            }
        }
    }
}
