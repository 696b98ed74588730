//! The Open Inference Protocol over HTTP: `/v2/..`. A body becomes the message that gRPC brings, and goes the same way.

mod body;
mod extensions;
mod message;
mod settings;
mod shared_memory;
mod told;

use crate::doors::Doors;
use crate::http::refuse;
use crate::limits::connections::{Ends, Port};
use axum::extract::connect_info::{ConnectInfo, Connected};
use axum::extract::{Path, Request, State};
use axum::http::HeaderName;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::serve::IncomingStream;
use axum::{Extension, Router};
use body::Posted;
use formats::inference::JSON_BYTES_HEADER;
use inference::{InferenceService, describe};
use proto::inference::ServerMetadataRequest;
use proto::inference::grpc_inference_service_server::GrpcInferenceService as _;
use serde::Deserialize;
use serde_json::json;
use std::sync::Arc;
use tonic::Status;
use tonic::metadata::MetadataMap;

/// Both ends of a connection, as gRPC's calls have them.
#[derive(Clone, Debug)]
pub(crate) struct CameFrom(pub(crate) Ends);

impl Connected<IncomingStream<'_, Port>> for CameFrom {
    fn connect_info(stream: IncomingStream<'_, Port>) -> Self {
        Self(stream.io().ends())
    }
}

/// Without a version the routing says which one answers.
#[derive(Debug, Deserialize)]
struct Model {
    model: String,
    #[serde(default)]
    version: String,
}

pub(crate) fn routes(service: InferenceService) -> Router<Arc<Doors>> {
    Router::new()
        .route("/v2", get(server))
        .route("/v2/models/{model}", get(metadata))
        .route("/v2/models/{model}/versions/{version}", get(metadata))
        .route("/v2/models/{model}/ready", get(model_ready))
        .route("/v2/models/{model}/versions/{version}/ready", get(model_ready))
        .route("/v2/models/{model}/infer", post(infer))
        .route("/v2/models/{model}/versions/{version}/infer", post(infer))
        .merge(extensions::routes())
        .merge(settings::routes())
        .merge(shared_memory::routes())
        .layer(Extension(service))
}

/// What a node out of service answers, too.
pub(crate) fn health() -> Router<Arc<Doors>> {
    Router::new()
        .route("/v2/health/live", get(|| async { axum::Json(json!({ "live": true })) }))
        .route("/v2/health/ready", get(ready))
}

async fn ready(State(doors): State<Arc<Doors>>) -> Response {
    match doors.readiness() {
        Ok(()) => axum::Json(json!({ "ready": true })).into_response(),
        Err(why) => refuse(&Status::unavailable(why)),
    }
}

async fn server(Extension(service): Extension<InferenceService>) -> Response {
    match service.server_metadata(tonic::Request::new(ServerMetadataRequest {})).await {
        Ok(told) => {
            let told = told.into_inner();
            let (name, version, extensions) = (told.name, told.version, told.extensions);
            axum::Json(json!({ "name": name, "version": version, "extensions": extensions }))
                .into_response()
        }
        Err(status) => refuse(&status),
    }
}

async fn metadata(State(doors): State<Arc<Doors>>, Path(of): Path<Model>) -> Response {
    let told = describe::metadata(&doors.inference, &of.model, &of.version).and_then(|told| {
        Ok((told, describe::parameters(&doors.inference, &of.model, &of.version)?))
    });
    match told {
        Ok((told, parameters)) => axum::Json(message::metadata(&told, &parameters)).into_response(),
        Err(status) => refuse(&status),
    }
}

async fn model_ready(State(doors): State<Arc<Doors>>, Path(of): Path<Model>) -> Response {
    match describe::resolve(&doors.inference, &of.model, &of.version) {
        Ok(_) => axum::Json(json!({ "name": of.model, "ready": true })).into_response(),
        Err(status) => refuse(&status),
    }
}

async fn infer(
    State(doors): State<Arc<Doors>>,
    Extension(service): Extension<InferenceService>,
    ConnectInfo(from): ConnectInfo<CameFrom>,
    Path(of): Path<Model>,
    request: Request,
) -> Response {
    let posted = match Posted::read(request, &doors).await {
        Ok(posted) => posted,
        Err(answer) => return answer,
    };
    let answer = answer(&service, from, of, &posted).await;
    answer.unwrap_or_else(|status| refuse(&status))
}

async fn answer(
    service: &InferenceService,
    CameFrom(from): CameFrom,
    of: Model,
    posted: &Posted,
) -> Result<Response, Status> {
    let asked = posted.request()?;
    let form = asked.form.clone();
    let mut call = tonic::Request::new(message::request(of.model, of.version, asked));
    *call.metadata_mut() = MetadataMap::from_headers(posted.headers.clone());
    call.extensions_mut().insert(from.tcp);
    let answer = service.model_infer(call).await?.into_inner();
    let written = message::answer(&answer).write(&form).map_err(Status::invalid_argument)?;
    let Some(json_bytes) = written.json_bytes else {
        return Ok(([(CONTENT_TYPE, "application/json")], written.body).into_response());
    };
    let headers = [
        (CONTENT_TYPE, "application/octet-stream".to_owned()),
        (HeaderName::from_static(JSON_BYTES_HEADER), json_bytes.to_string()),
    ];
    Ok((headers, written.body).into_response())
}
