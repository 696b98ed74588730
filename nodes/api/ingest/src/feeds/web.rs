//! Feeds over HTTP: rows as NDJSON, and how far each feed has come.

use super::door::{Answer, answer_lines};
use super::table::feed_rows;
use crate::IngestApi;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use formats::lines::numbered;
use handlers::http::refuse;
use handlers::limits::http_body::{HttpBody, too_large};
use serde_json::{Value, json};
use std::sync::Arc;

/// `POST /v1/feeds/{feed}`: one row a line.
pub(crate) async fn post_rows(
    State(api): State<Arc<IngestApi>>,
    Path(feed): Path<String>,
    posted: HttpBody,
) -> Response {
    let (most, count) = (api.limits.events_per_request, numbered(&posted.body).count());
    if count > most {
        let said = format!("a request may hold {most} rows, this one has {count}");
        return too_large(&format!("{said}: send it in parts"));
    }
    let lines: Vec<&[u8]> = numbered(&posted.body).map(|(_, line)| line).collect();
    match answer_lines(&api, &feed, &lines).await {
        Ok(answer) => axum::Json(message(&answer)).into_response(),
        Err(status) => refuse(&status),
    }
}

fn message(answer: &Answer) -> Value {
    json!({
        "log_index": answer.log_index, "applied": answer.fed.applied,
        "superseded": answer.fed.superseded, "duplicates": answer.fed.duplicates,
        "late": answer.fed.late, "withdrawn": answer.fed.withdrawn, "warnings": answer.warnings,
        "rejected": answer.rejected.iter()
            .map(|each| json!({ "position": each.position, "reason": each.reason }))
            .collect::<Vec<_>>(),
    })
}

/// `GET /v1/feeds`.
pub(crate) async fn list(State(api): State<Arc<IngestApi>>) -> axum::Json<Value> {
    let time = |us: Option<i64>| us.map_or(Value::Null, |us| json!(schema::utc::text(us)));
    let rows = feed_rows(&api);
    axum::Json(rows.iter().map(|feed| json!({
        "feed": feed.feed, "department": feed.department, "table": feed.table,
        "version": feed.version, "rows": feed.rows, "applied": feed.applied,
        "superseded": feed.superseded, "duplicates": feed.duplicates, "late": feed.late,
        "rejected": feed.rejected, "withdrawn": feed.withdrawn, "missing": feed.missing,
        "last_event_time": time(feed.last_event_us), "watermark": time(feed.watermark_us),
        "received": time(feed.received_us), "lag_s": feed.lag_s, "stale": feed.stale,
    })).collect())
}
