//! The cockpit's page, style and scripts, and the word by which a page of another node finds this one.

use crate::doors::Doors;
use axum::Router;
use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use console::{FILES, PAGE};
use std::sync::Arc;

/// Routes that a node out of service answers, too.
pub(crate) fn routes() -> Router<Arc<Doors>> {
    Router::new()
        .route("/", get(|| async { text("text/html; charset=utf-8", PAGE) }))
        .route("/cockpit/ready", get(ready))
        .route("/cockpit/{file}", get(file))
}

fn text(kind: &'static str, text: &'static str) -> Response {
    // A page and its scripts are of one program, also right after an upgrade.
    ([(header::CONTENT_TYPE, kind), (header::CACHE_CONTROL, "no-cache")], text).into_response()
}

async fn file(Path(name): Path<String>) -> Response {
    match FILES.iter().find(|(known, ..)| *known == name) {
        Some((_, kind, content)) => text(kind, content),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

/// Whether this node can work, readable for pages of other origins: a page whose node died looks for one
/// that can. It says nothing else, and no other answer may be read from elsewhere.
async fn ready(State(doors): State<Arc<Doors>>) -> Response {
    let status = match doors.readiness_for_hazards() {
        Ok(()) => StatusCode::NO_CONTENT,
        Err(_) => StatusCode::SERVICE_UNAVAILABLE,
    };
    (status, [(header::ACCESS_CONTROL_ALLOW_ORIGIN, "*")]).into_response()
}
