//! `GET /v1/scores/watch`: a subscription to scores as server-sent events.

use crate::Inference;
use axum::Extension;
use axum::extract::{Query, State};
use axum::http::HeaderMap;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use futures::stream;
use futures::stream::{StreamExt as _, TryStreamExt as _};
use handlers::http::{error_json, refuse};
use proto::Permit;
use proto::hearth::{ScoreUpdate, WatchScoresRequest};
use std::convert::Infallible;
use std::sync::Arc;
use tonic::Status;

pub(crate) async fn watch(
    State(api): State<Arc<Inference>>,
    Extension(permit): Extension<Permit>,
    Query(query): Query<Vec<(String, String)>>,
    headers: HeaderMap,
) -> Response {
    open(&api, permit, query, &headers).await.unwrap_or_else(|status| refuse(&status))
}

async fn open(
    api: &Arc<Inference>,
    permit: Permit,
    query: Vec<(String, String)>,
    headers: &HeaderMap,
) -> Result<Response, Status> {
    let last_id = headers.get("last-event-id").map(|id| String::from_utf8_lossy(id.as_bytes()));
    // After a restore each id ends with its history; one without is from before the first.
    let last_id = last_id.as_deref().filter(|id| !id.is_empty());
    let (last_id, history) = last_id.map(|id| id.split_once('@').unwrap_or((id, "0"))).unzip();
    let history = history.or_else(|| headers.get(warehouse::HISTORY_HEADER)?.to_str().ok());
    let request = request_of(query, last_id)?;
    let seen = request.from_log_index.saturating_sub(u64::from(request.from_seq == 0));
    let checked = replica::reading::check_position(&api.replica, seen, history).await;
    checked.map_err(|error| authorization::status::from_raft(&error))?;
    let suffix = match api.replica.raft().restores().history() {
        0 => String::new(),
        history => format!("@{history}"),
    };
    let from_seq = request.from_seq;
    let (from, pages) = crate::subscription::subscribe(api, request).await?;
    // With an id from the start, a browser that reconnects before its first score misses none.
    let start = from_seq
        .checked_sub(1)
        .map_or_else(|| (from - 1).to_string(), |seq| format!("{from}-{seq}"));
    let start = format!("{start}{suffix}");
    handlers::http::filtered_elsewhere(&permit).await?;
    let scores = pages.map_ok(|page| stream::iter(page).map(Ok)).try_flatten();
    let language = permit.language();
    let events = permit.release_stream(scores.boxed()).map(move |score| match score {
        Ok(score) => score_event(&score, &suffix),
        Err(status) => Event::default().event("error").data(error_json(&status, language)),
    });
    let events = stream::iter([Event::default().id(start)]).chain(events).map(Ok::<_, Infallible>);
    // The header keeps nginx from buffering the stream.
    Ok(([("x-accel-buffering", "no")], Sse::new(events).keep_alive(KeepAlive::default()))
        .into_response())
}

fn score_event(score: &ScoreUpdate, suffix: &str) -> Event {
    let id = format!("{}-{}{suffix}", score.log_index, score.seq);
    // A browser resumes at the last id, which has to be that of a stored score.
    let event = if score.provisional { Event::default() } else { Event::default().id(id) };
    event.data(proto::json::score_update(score).to_string())
}

/// `Last-Event-ID` wins over the query, because a browser reconnects with its first URL.
fn request_of(
    query: Vec<(String, String)>,
    last_id: Option<&str>,
) -> Result<WatchScoresRequest, Status> {
    let mut request = WatchScoresRequest::default();
    for (name, value) in query {
        match name.as_str() {
            "model" if request.model.is_empty() => request.model = value,
            "region" if request.region.is_empty() => request.region = value,
            "model" | "region" => {
                return Err(Status::invalid_argument(format!(
                    "{name} is given twice: a subscription takes one"
                )));
            }
            "entity" => request.entities.extend(value.split(',').map(str::to_owned)),
            "band" => request.bands.extend(value.split(',').map(str::to_owned)),
            "from_log_index" => request.from_log_index = number(&name, &value)?,
            "explain" => request.explain = boolean(&name, &value)?,
            "provisional" => request.provisional = boolean(&name, &value)?,
            "from_seq" => request.from_seq = number(&name, &value)?,
            _ => {
                return Err(Status::invalid_argument(format!(
                    "unknown parameter {name:?}: one of model, entity, region, band, explain, provisional, from_log_index, from_seq"
                )));
            }
        }
    }
    if let Some(id) = last_id {
        const NAME: &str = "Last-Event-ID";
        (request.from_log_index, request.from_seq) = match id.split_once('-') {
            Some((index, seq)) => {
                (number(NAME, index)?, number::<u32>(NAME, seq)?.saturating_add(1))
            }
            None => (number::<u64>(NAME, id)?.saturating_add(1), 0),
        };
    }
    Ok(request)
}

fn boolean(name: &str, text: &str) -> Result<bool, Status> {
    text.parse().map_err(|_| Status::invalid_argument(format!("{name} is true or false")))
}

fn number<T: std::str::FromStr>(name: &str, text: &str) -> Result<T, Status> {
    text.parse().map_err(|_| {
        Status::invalid_argument(format!("{name}: {text:?} is not a whole number from 0 on"))
    })
}
