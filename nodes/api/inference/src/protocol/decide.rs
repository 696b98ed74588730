//! `Scores.Decide`: stores an event, and scores the row of features that was captured right after it.

use super::message::{Wanted, answer};
use crate::Inference;
use crate::errors::from_serving;
use crate::scoring::{Call, Errors, Input, Route, Table, Traffic, request_values, serve};
use access::Right;
use authorization::caller::current;
use authorization::deadline;
use authorization::status::from_raft;
use ingest_api::IngestApi;
use ingest_api::events::service::append_and_capture;
use proto::ErrorCode;
use proto::error_code::with_remark;
use proto::hearth::{DecideRequest, ScoreResponse};
use raft::ReadLevel;
use schema::EntityKind;
use scores::{Capture, CapturedRow};
use serving::{Given, Loaded, Routed, SentColumn, ServingError};
use sha2::{Digest as _, Sha256};
use std::sync::Arc;
use std::time::Instant;
use tonic::{Request, Status};

pub(super) async fn decide(
    inference: &Inference,
    ingest: &IngestApi,
    request: Request<DecideRequest>,
) -> Result<ScoreResponse, Status> {
    current().may(Right::SendEvents).map_err(|why| Status::permission_denied(why.to_string()))?;
    let deadline = deadline::of(request.metadata());
    let (headers, _, request) = request.into_parts();
    let capture = prepare(inference, &request).await;
    let id = capture.as_ref().map_or(0, |it| it.id);
    let log_index = append_and_capture(ingest, &request.events, capture, headers.as_ref()).await?;
    let score = async {
        let level = ReadLevel::AtLeast(log_index);
        let applied = replica::reading::reach_by(&inference.replica, level, deadline).await;
        applied.map_err(|error| from_raft(&error))?;
        let row = inference.replica.machine().read().captures().get(id).cloned();
        let row = row.ok_or_else(|| {
            ErrorCode::ScoreNotKept.status(
                "this node has no score for this request, and has seen its event before: ask \
                 Scores.Score for the present score",
            )
        })?;
        score(inference, &request, row, deadline).await
    };
    score.await.map_err(|status| with_remark(&status, "the event is stored"))
}

/// Checks all that can be checked before the events are stored, and says which row to capture.
async fn prepare(inference: &Inference, request: &DecideRequest) -> Result<Capture, Status> {
    let limit = inference.limits.events_per_request;
    let first = request.events.first();
    let first = first.ok_or_else(|| ErrorCode::InvalidEvent.status("the request has no event"))?;
    if request.events.len() > limit {
        return Err(ErrorCode::RequestTooLarge.status(format!("it may have {limit} events")));
    }
    let is_known = inference.replica.until_upgraded().await;
    is_known.map_err(|error| from_raft(&error))?;
    let entity = if request.entity.is_empty() { &first.device_id } else { &request.entity };
    let capture = {
        let state = inference.replica.machine().read();
        let routed = inference.serving.models.route(&*state, &request.model, &request.version);
        let capture = routed.and_then(|routed| capture_of(request, entity, &routed));
        capture.map_err(|error| from_serving(&error))?
    };
    crate::audited::scored(inference, (&request.model, &request.version), [entity]).await?;
    Ok(capture)
}

fn capture_of(
    request: &DecideRequest,
    entity: &str,
    routed: &Routed,
) -> Result<Capture, ServingError> {
    let loaded = routed.of(entity.as_bytes())?;
    let view = loaded.require_view()?;
    let is_implied = view.entity() == EntityKind::Device
        && request.events.iter().all(|event| event.device_id == entity);
    if request.entity.is_empty() && !is_implied {
        let kind = view.entity_name();
        return Err(ServingError::Invalid(format!("say in `entity` which {kind} is to be scored")));
    }
    let mut columns: Vec<SentColumn<'_>> =
        request.request.iter().map(|(name, value)| (name.as_str(), vec![*value])).collect();
    columns.sort_by_key(|(name, _)| *name);
    let given = request_values(1, &columns)(routed, loaded, &[0]).pop().transpose()?;
    let values = given.unwrap_or_default().request;
    loaded.require_request(&values)?;
    Ok(Capture {
        id: call_id(request, entity, &columns),
        model_version: loaded.version().to_owned(),
        view: view.name().to_owned(),
        view_version: view.version(),
        entity: entity.to_owned(),
        request: values,
    })
}

/// Equal for a retry, and different as soon as anything differs that the score could depend on.
fn call_id(request: &DecideRequest, entity: &str, columns: &[SentColumn<'_>]) -> u128 {
    let events = request.events.iter().map(|it| {
        (&it.source, &it.event_id, &it.device_id, &it.kind, it.event_time_us, it.value, &it.values)
    });
    let call = (&request.model, &request.version, entity, columns, events.collect::<Vec<_>>());
    let digest = Sha256::digest(serde_json::to_vec(&call).unwrap_or_default());
    u128::from_le_bytes(std::array::from_fn(|at| digest[at]))
}

async fn score(
    inference: &Inference,
    request: &DecideRequest,
    row: Arc<CapturedRow>,
    deadline: Option<Instant>,
) -> Result<ScoreResponse, Status> {
    let Capture { model_version, entity, request: values, .. } = &row.capture;
    let routed = inference.serving.models.route(
        &*inference.replica.machine().read(),
        &request.model,
        model_version,
    );
    let routed = routed.map_err(|error| from_serving(&error))?;
    let loaded = routed.stable();
    let permit = inference.serving.admission.enter(loaded.manifest().priority, deadline).await;
    let _permit = permit.map_err(|refused| from_serving(&refused.into()))?;
    let given = |_: &Routed, _: &Loaded, _: &[usize]| {
        let captured = Some(Arc::clone(&row));
        vec![Ok(Given { request: values.clone(), captured, ..Given::default() })]
    };
    let keys = [entity.as_str()];
    let call = Call {
        route: Route::Chosen(&routed),
        input: Input::Table(Table { count: 1, keys: Some(&keys), given: &given }),
        traffic: Traffic::Live,
        errors: Errors::PerCall,
        moments: None,
    };
    let part = serve(inference, call).map_err(|error| from_serving(&error))?.pop();
    let part = part.ok_or_else(|| Status::internal("the call has no result"))?;
    let scored = part.scored(0, entity, request.explain).map_err(|error| from_serving(&error))?;
    answer(&scored, loaded, Wanted { explanation: request.explain, readings: request.readings })
}
