//! The input `entity`, and those beside it: values that come with the request, for the view's own arithmetic.

use super::ask::Ask;
use super::explained::is_explanation;
use super::{Surface, parameters, record, tensors};
use crate::Inference;
use crate::request::RequestContext;
use crate::scoring::{
    Call, ENTITY, Errors, FEATURES, Input, Part, Route, Table, Traffic, is_own_input,
    request_values_and_keys, serve, takes_key,
};
use authorization::asked_about;
use authorization::caller::current;
use authorization::enforcement::require_column;
use models::{Data, Tensor};
use proto::inference::ModelInferRequest;
use schema::EntityKind;
use serving::{Loaded, Moments, Routed, SentColumn, ServingError};
use std::time::Instant;
use tonic::Status;

/// Refuses keys that a known caller does not see, and writes down whom a request is about.
pub(super) async fn check_entities(
    inference: &Inference,
    surface: &Surface,
    request: &ModelInferRequest,
    deadline: Option<Instant>,
) -> Result<(), Status> {
    Ask::of(request, deadline)?.reach(inference).await?;
    // Regions are the node's, not a caller's, and what is in one can change after it was looked at.
    let inputs = request.inputs.iter().map(|input| &input.parameters);
    let mut all = inputs.chain(request.outputs.iter().map(|output| &output.parameters));
    if current().area.prefixes().is_some()
        && all.any(|each| each.contains_key("shared_memory_region"))
    {
        return Err(Status::permission_denied(
            "shared memory is for who sees the whole district: send the bytes",
        ));
    }
    // A decision about somebody, from values that were sent.
    let named = request
        .parameters
        .get(ENTITY)
        .and_then(parameters::text)
        .filter(|_| record::is_asked(request));
    let named = named.map(|key| (EntityKind::Resident, key));
    asked_about::asked_about(inference, ("score", &request.model_name), named).await?;
    if request.inputs.iter().all(|input| input.name != ENTITY) {
        return Ok(());
    }
    if request.parameters.get("explain").is_some_and(parameters::is_true)
        || request.outputs.iter().any(|output| is_explanation(&output.name))
    {
        require_column("an explanation", ("score", "reasons"))?;
    }
    let (inputs, _) = tensors::read(request, &surface.regions)?;
    let keys = inputs
        .iter()
        .filter(|input| input.name == ENTITY)
        .flat_map(|input| keys_of(input).unwrap_or_default());
    let keys: Vec<_> = keys.map(|key| String::from_utf8_lossy(key)).collect();
    // Whatever their tensor's shape says of rows.
    let most = inference.limits.rows_per_request;
    if keys.len() > most {
        return Err(Status::invalid_argument(format!(
            "a request may have {most} rows, this one has {}",
            keys.len()
        )));
    }
    crate::audited::scored(inference, (&request.model_name, &request.model_version), keys).await
}

pub(super) fn rows(inputs: &[Tensor]) -> usize {
    inputs.iter().find(|input| input.name == ENTITY).or(inputs.first()).map_or(0, Tensor::rows)
}

/// Serves the inputs of a request. Returns its keys too, if it is by entity.
pub(super) fn ask<'a>(
    inference: &Inference,
    request: &RequestContext,
    routed: &Routed,
    inputs: &'a [Tensor],
    wanted: &[String],
    traffic: Traffic,
    moments: Option<&mut Moments>,
) -> Result<(Vec<Part>, Option<Vec<&'a str>>), ServingError> {
    let (route, errors) = (Route::Chosen(routed), Errors::PerCall);
    let mut named = inputs.iter().filter(|input| input.name == ENTITY);
    let Some(keys) = named.next().filter(|_| !has_own_entity(routed.stable())) else {
        let input = Input::Tensors { inputs, wanted };
        return Ok((
            serve(
                inference,
                Call { request, row_indexes: &[], route, input, traffic, errors, moments },
            )?,
            None,
        ));
    };
    if named.next().is_some() {
        return Err(ServingError::Invalid(format!("input `{ENTITY}` is there twice")));
    }
    if inputs.iter().any(|input| input.name == FEATURES) {
        return Err(ServingError::Invalid(
            "send `entity` without `features`: the node reads the features itself".to_owned(),
        ));
    }
    let keys = texts_of(keys)?;
    let (mut columns, mut other_keys) = (Vec::new(), Vec::new());
    for input in inputs.iter().filter(|input| input.name != ENTITY) {
        if takes_key(routed, &input.name) {
            other_keys.push((input.name.as_str(), texts_of(input)?));
        } else {
            columns.push(column(input)?);
        }
    }
    let given = &request_values_and_keys(keys.len(), &columns, &other_keys);
    let input = Input::Table(Table { count: keys.len(), keys: Some(&keys), given });
    let parts = serve(
        inference,
        Call { request, row_indexes: &[], route, input, traffic, errors, moments },
    )?;
    Ok((parts, Some(keys)))
}

/// Whether `entity` is an input of the model's file, or a column of a model without a view.
fn has_own_entity(loaded: &Loaded) -> bool {
    let mut columns = loaded.signature().columns.iter();
    is_own_input(loaded, ENTITY) || (loaded.view().is_none() && columns.any(|it| it.name == ENTITY))
}

fn texts_of(input: &Tensor) -> Result<Vec<&str>, ServingError> {
    let keys: Result<Vec<_>, _> =
        keys_of(input)?.iter().map(|it| std::str::from_utf8(it)).collect();
    keys.map_err(|_| ServingError::Invalid(format!("input `{}` is not UTF-8", input.name)))
}

fn keys_of(input: &Tensor) -> Result<&[Vec<u8>], ServingError> {
    match &input.data {
        Data::Bytes(keys) => Ok(keys),
        _ => Err(ServingError::Invalid(format!(
            "input `{}` must be BYTES [-1, 1], got {} {:?}",
            input.name, input.datatype, input.shape
        ))),
    }
}

fn column(input: &Tensor) -> Result<SentColumn<'_>, ServingError> {
    let numbers = match &input.data {
        Data::Fp32(all) => all.iter().copied().map(f64::from).collect(),
        Data::Fp64(all) => all.clone(),
        Data::Int32(all) => all.iter().copied().map(f64::from).collect(),
        Data::Int64(all) => all.iter().map(|each| *each as f64).collect(),
        _ => {
            return Err(ServingError::Invalid(format!(
                "input `{}` beside `{ENTITY}` is a request value: send FP32, FP64, INT32 or INT64 [-1, 1], not {}",
                input.name, input.datatype
            )));
        }
    };
    Ok((&input.name, numbers))
}
