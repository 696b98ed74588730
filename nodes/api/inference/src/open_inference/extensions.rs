//! Triton's extensions over HTTP: configuration, statistics and repository, by the calls that gRPC has for them.

use super::body::Posted;
use super::{Model, told};
use crate::{Inference, InferenceService};
use axum::extract::{Path, Request, State};
use axum::http::HeaderMap;
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use handlers::http::refuse;
use proto::inference::grpc_inference_service_server::GrpcInferenceService as _;
use proto::inference::{
    ModelConfigRequest, ModelRepositoryParameter, ModelStatisticsRequest, RepositoryIndexRequest,
    RepositoryModelLoadRequest, RepositoryModelUnloadRequest,
};
use serde_json::Value;
use std::collections::HashMap;
use std::sync::Arc;

type Service = Extension<InferenceService>;

pub(super) fn routes() -> Router<Arc<Inference>> {
    Router::new()
        .route("/v2/models/{model}/config", get(config))
        .route("/v2/models/{model}/versions/{version}/config", get(config))
        .route("/v2/models/stats", get(all_statistics))
        .route("/v2/models/{model}/stats", get(statistics))
        .route("/v2/models/{model}/versions/{version}/stats", get(statistics))
        .route("/v2/repository/index", post(index))
        .route("/v2/repository/models/{model}/load", post(load))
        .route("/v2/repository/models/{model}/unload", post(unload))
}

async fn config(
    Extension(service): Service,
    Path(of): Path<Model>,
) -> Result<Json<Value>, Response> {
    let request = ModelConfigRequest { name: of.model, version: of.version };
    let answer = service.model_config(tonic::Request::new(request)).await;
    let config = answer.map_err(|status| refuse(&status))?.into_inner().config.unwrap_or_default();
    Ok(Json(told::config(&config)))
}

async fn all_statistics(service: Service) -> Result<Json<Value>, Response> {
    statistics(service, Path(Model { model: String::new(), version: String::new() })).await
}

async fn statistics(
    Extension(service): Service,
    Path(of): Path<Model>,
) -> Result<Json<Value>, Response> {
    let request = ModelStatisticsRequest { name: of.model, version: of.version };
    let answer = service.model_statistics(tonic::Request::new(request)).await;
    let counted = answer.map_err(|status| refuse(&status))?.into_inner();
    Ok(Json(told::statistics(&counted)))
}

async fn index(
    State(api): State<Arc<Inference>>,
    Extension(service): Service,
    request: Request,
) -> Result<Json<Value>, Response> {
    let posted = Posted::read(request, &api).await?;
    let ready = posted.object().and_then(|asked| told::is_only_ready(&asked));
    let ready = ready.map_err(|status| refuse(&status))?;
    let request = RepositoryIndexRequest { repository_name: String::new(), ready };
    let answer = service.repository_index(tonic::Request::new(request)).await;
    let listed = answer.map_err(|status| refuse(&status))?.into_inner();
    Ok(Json(told::index(&listed)))
}

async fn parameters(
    request: Request,
    api: &Arc<Inference>,
) -> Result<HashMap<String, ModelRepositoryParameter>, Response> {
    let posted = Posted::read(request, api).await?;
    posted.object().and_then(told::parameters).map_err(|status| refuse(&status))
}

fn with_headers<T>(message: T, headers: HeaderMap) -> tonic::Request<T> {
    let metadata = tonic::metadata::MetadataMap::from_headers(headers);
    tonic::Request::from_parts(metadata, tonic::Extensions::default(), message)
}

async fn load(
    State(api): State<Arc<Inference>>,
    Extension(service): Service,
    Path(of): Path<Model>,
    request: Request,
) -> Result<HeaderMap, Response> {
    let headers = request.headers().clone();
    let request = RepositoryModelLoadRequest {
        repository_name: String::new(),
        model_name: of.model,
        parameters: parameters(request, &api).await?,
    };
    let answer = service.repository_model_load(with_headers(request, headers)).await;
    answer.map(|it| it.into_parts().0.into_headers()).map_err(|status| refuse(&status))
}

async fn unload(
    State(api): State<Arc<Inference>>,
    Extension(service): Service,
    Path(of): Path<Model>,
    request: Request,
) -> Result<HeaderMap, Response> {
    let headers = request.headers().clone();
    let request = RepositoryModelUnloadRequest {
        repository_name: String::new(),
        model_name: of.model,
        parameters: parameters(request, &api).await?,
    };
    let answer = service.repository_model_unload(with_headers(request, headers)).await;
    answer.map(|it| it.into_parts().0.into_headers()).map_err(|status| refuse(&status))
}
