//! The HTTP port: health, metrics, the cockpit, inference, and events as NDJSON or CloudEvents.

use crate::doors::Doors;
use crate::gateway::Gateway;
use crate::{cockpit, gateway};
use accounts_api::{middleware, pages};
use axum::extract::{DefaultBodyLimit, Query, Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use handlers::http::refuse;
use handlers::limits::connections::Port;
use inference::{InferenceService, open_inference as v2};
use operations_api::cluster::health;
use operations_api::cluster::service::status as cluster_status;
use operations_api::scrape;
use proto::json as messages;
use replica::out_of_service;
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::task::JoinHandle;
use tonic::Status;

type Shared = State<Arc<Doors>>;

/// The returned task ends when it is aborted.
pub(crate) fn start(
    doors: &Arc<Doors>,
    port: Port,
    inference: InferenceService,
    gateway: Arc<Gateway>,
) -> JoinHandle<()> {
    let directory = doors.config.outbox.directory.clone();
    let app = Router::new()
        .merge(cases_api::cases::web::routes(directory).with_state(Arc::clone(&doors.api)))
        .merge(people_api::people::pages::routes().with_state(Arc::clone(&doors.people)))
        .merge(reports_api::web::routes().with_state(Arc::clone(&doors.api)))
        .merge(ingest_api::web::routes().with_state(Arc::clone(&doors.ingest)))
        .merge(crate::answers::routes().with_state(Arc::clone(&doors.operations.notifier)))
        .route("/v1/sql", post(gateway::sql::query))
        .merge(v2::routes(inference).with_state(Arc::clone(&doors.inference)))
        .route_layer(from_fn_with_state(Arc::clone(doors), only_in_service))
        // What a node out of service answers, too.
        .merge(cockpit::routes())
        .route("/v1/live", get(live_api::console::stream).with_state(Arc::clone(&doors.operations)))
        .route("/v1/openapi.json", get(gateway::openapi::document))
        // These check the node's state as the gRPC port does.
        .route("/v1/rpc/{service}/{call}", post(gateway::call))
        .route("/v1/subsidies/{call}", post(gateway::call))
        .merge(pages::routes().with_state(Arc::clone(&doors.accounts)))
        .merge(health_v2())
        .route("/livez", get(|| async { "ok\n" }))
        .route("/readyz", get(ready))
        .route("/metrics", get(metrics))
        .route(
            "/v1/status",
            get(|State(doors): Shared| async move {
                axum::Json(messages::status(&cluster_status(&doors.operations)))
            }),
        )
        .route_layer(from_fn_with_state(Arc::clone(&doors.accounts), middleware::admitted))
        .fallback(async || refuse(&Status::not_found("no such route: see /v1/openapi.json")))
        .layer(from_fn(handlers::http::render_errors))
        .layer(Extension(gateway))
        .layer(Extension(Arc::clone(&doors.capacity)))
        .layer(from_fn(gateway::gzip::compress))
        .layer(from_fn_with_state(Arc::clone(&doors.api), accounts_api::members::allow))
        .layer(from_fn_with_state(Arc::clone(doors), crate::foreign::refuse_foreign))
        .layer(DefaultBodyLimit::max(doors.limits.request_bytes))
        .layer(from_fn_with_state(
            Arc::clone(&doors.operations),
            operations_api::monitoring::calls::count_http,
        ))
        .with_state(Arc::clone(doors))
        .into_make_service_with_connect_info::<handlers::limits::connections::CameFrom>();
    tokio::spawn(async move {
        if let Err(error) = axum::serve(port, app).await {
            tracing::error!(%error, "the HTTP port has ended");
        }
    })
}

async fn only_in_service(State(doors): Shared, request: Request, next: Next) -> Response {
    match doors.replica.quarantined() {
        Some(why) => refuse(&Status::unavailable(out_of_service(why))),
        None => next.run(request).await,
    }
}

async fn ready(State(doors): Shared, Query(asked): Query<BTreeMap<String, String>>) -> Response {
    let readiness = match asked.get("for").map(String::as_str) {
        None => doors.operations.readiness(),
        Some("hazards") => doors.operations.readiness_for_hazards(),
        Some(_) => return refuse(&Status::invalid_argument("the only value of for is hazards")),
    };
    match readiness {
        Ok(()) => format!("ready\n{}", health::disk_warning(&doors)).into_response(),
        Err(why) => (StatusCode::SERVICE_UNAVAILABLE, format!("{why}\n")).into_response(),
    }
}

async fn metrics(State(doors): Shared) -> Response {
    ([(header::CONTENT_TYPE, metrics::CONTENT_TYPE)], scrape::text(&doors.operations))
        .into_response()
}

/// What a node out of service answers, too.
pub(crate) fn health_v2() -> Router<Arc<Doors>> {
    Router::new()
        .route("/v2/health/live", get(|| async { axum::Json(json!({ "live": true })) }))
        .route("/v2/health/ready", get(ready_v2))
}

async fn ready_v2(State(doors): State<Arc<Doors>>) -> Response {
    match doors.operations.readiness() {
        Ok(()) => axum::Json(json!({ "ready": true })).into_response(),
        Err(why) => refuse(&Status::unavailable(why)),
    }
}
