//! The HTTP port: health, metrics, the cockpit, inference, and events as NDJSON or CloudEvents.

use crate::access::{middleware, pages, people};
use crate::cases::alerts::act;
use crate::cases::open_cases;
use crate::cases::silences::list as silences_of;
use crate::cluster::health;
use crate::cluster::service::status as cluster_status;
use crate::doors::Doors;
use crate::events::web;
use crate::gateway::{self, Gateway};
use crate::limits::connections::Port;
use crate::open_inference as v2;
use crate::paging::{self, Page};
use crate::server::short::short;
use crate::{cockpit, feeds, json, scrape};
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, Query, Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::{Next, from_fn, from_fn_with_state};
use axum::response::{AppendHeaders, IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Router};
use inference::caller::current;
use inference::enforcement::require_column;
use inference::out_of_service;
use inference::{InferenceService, get_online_features};
use proto::Permit;
use proto::hearth::ActRequest;
use proto::json as messages;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::task::JoinHandle;
use tonic::{Code, Status};

const SILENCES_MAX: usize = 500;

type Shared = State<Arc<Doors>>;
type Permitted = Extension<Permit>;
type Parameters = Query<BTreeMap<String, String>>;
type Reply = Result<Response, Refused>;

/// Lets a handler return a gRPC status with `?`.
pub(crate) struct Refused(Status);

impl From<Status> for Refused {
    fn from(status: Status) -> Self {
        Self(status)
    }
}

impl IntoResponse for Refused {
    fn into_response(self) -> Response {
        refuse(&self.0)
    }
}

/// The returned task ends when it is aborted.
pub(crate) fn start(
    doors: &Arc<Doors>,
    port: Port,
    inference: InferenceService,
    gateway: Arc<Gateway>,
) -> JoinHandle<()> {
    let app = Router::new()
        .route("/v1/summary", get(summary))
        .route("/v1/alerts", get(alerts))
        .route("/v1/alerts/act", post(act_on_alert))
        .route("/v1/scores/watch", get(crate::score_events::watch))
        .route("/v1/silences", get(silences))
        .route("/v1/people", get(find_people))
        .route("/v1/people/{key}", get(people))
        .route("/v1/people/{key}/reveal", post(crate::identities::reveal_over_http))
        .route("/v1/duty", get(duty))
        .route("/v1/portrait/{resident}", get(one_portrait))
        .merge(crate::sql::web::routes())
        .route("/v1/events", post(web::events))
        .route("/v1/imports/templates/{list}", get(crate::imports::template))
        .route("/v1/sql", post(gateway::sql::query))
        .route("/v1/feeds", get(feeds::list))
        .route("/v1/feeds/{feed}", post(feeds::post_rows))
        // Where Feast's clients look for it.
        .route("/get-online-features", post(online_features))
        .merge(v2::routes(inference))
        .route_layer(from_fn_with_state(Arc::clone(doors), only_in_service))
        // What a node out of service answers, too.
        .merge(cockpit::routes())
        .route("/v1/live", get(crate::live::stream))
        .route("/v1/openapi.json", get(gateway::openapi::document))
        // These check the node's state as the gRPC port does.
        .route("/v1/rpc/{service}/{call}", post(gateway::call))
        .route("/v1/subsidies/{call}", post(gateway::call))
        .merge(pages::routes())
        .merge(v2::health())
        .route("/livez", get(|| async { "ok\n" }))
        .route("/readyz", get(ready))
        .route("/metrics", get(metrics))
        .route(
            "/v1/status",
            get(|State(doors): Shared| async move {
                axum::Json(messages::status(&cluster_status(&doors)))
            }),
        )
        .route_layer(from_fn_with_state(Arc::clone(doors), middleware::admitted))
        .layer(Extension(gateway))
        .layer(from_fn(gateway::gzip::compress))
        .layer(from_fn_with_state(Arc::clone(doors), cockpit::members::allow))
        .layer(DefaultBodyLimit::max(doors.config.limits.request_bytes))
        .layer(from_fn_with_state(Arc::clone(doors), crate::monitoring::calls::count_http))
        .with_state(Arc::clone(doors))
        .into_make_service_with_connect_info::<v2::CameFrom>();
    tokio::spawn(async move {
        if let Err(error) = axum::serve(port, app).await {
            tracing::error!(%error, "the HTTP port has ended");
        }
    })
}

/// What a sender that is turned away for now should wait, in seconds.
pub(crate) const RETRY_AFTER_S: &str = "1";

pub(crate) fn http_status(status: &Status) -> StatusCode {
    match status.code() {
        Code::InvalidArgument | Code::OutOfRange => StatusCode::BAD_REQUEST,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::FailedPrecondition | Code::AlreadyExists => StatusCode::CONFLICT,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

/// A gRPC outcome as an HTTP one: the same words.
pub(crate) fn refuse(status: &Status) -> Response {
    let code = http_status(status);
    let mut answer =
        (code, axum::Json(json!({ "error": short(status.message()) }))).into_response();
    if matches!(
        code,
        StatusCode::TOO_MANY_REQUESTS
            | StatusCode::SERVICE_UNAVAILABLE
            | StatusCode::GATEWAY_TIMEOUT
    ) {
        let wait = header::HeaderValue::from_static(RETRY_AFTER_S);
        answer.headers_mut().insert(header::RETRY_AFTER, wait);
    }
    answer
}

async fn only_in_service(State(doors): Shared, request: Request, next: Next) -> Response {
    match doors.replica.quarantined() {
        Some(why) => refuse(&Status::unavailable(out_of_service(why))),
        None => next.run(request).await,
    }
}

async fn ready(State(doors): Shared, Query(asked): Query<BTreeMap<String, String>>) -> Response {
    let readiness = match asked.get("for").map(String::as_str) {
        None => doors.readiness(),
        Some("hazards") => doors.readiness_for_hazards(),
        Some(_) => return refuse(&Status::invalid_argument("the only value of for is hazards")),
    };
    match readiness {
        Ok(()) => format!("ready\n{}", health::disk_warning(&doors)).into_response(),
        Err(why) => (StatusCode::SERVICE_UNAVAILABLE, format!("{why}\n")).into_response(),
    }
}

async fn metrics(State(doors): Shared) -> Response {
    ([(header::CONTENT_TYPE, metrics::CONTENT_TYPE)], scrape::text(&doors)).into_response()
}

async fn summary(State(doors): Shared) -> Reply {
    // Events say who is at home.
    let caller = current();
    let sees_all = caller.area.prefixes().is_none()
        && require_column("", ("sensor_event", "device_id")).is_ok();
    // By the class alone: the right discloses values only for the curves of an open case.
    let sees_values = schema::dictionary::class("sensor_event", "value") <= caller.class;
    let region = if sees_all { caller.area.to_string() } else { String::new() };
    doors
        .inference
        .audit
        .record(&caller, access::Seen { region, ..caller.saw("cases", "summary") })
        .await?;
    let state = doors.replica.machine().read();
    let models: Vec<Value> = state
        .scoring()
        .registry
        .versions()
        .map(|(name, known)| json!({ "name": name, "version": known.version, "state": known.status.name() }))
        .collect();
    let body = json!({
        "residents": state.population().count(),
        "dwellings": state.rows().count("dwelling"),
        "devices": state.rows().count("device"),
        "events_total": state.events_total(),
        "events_per_s": state.recent().per_second(state.clock_us()),
        "alerts_open": state.cases().alerts.open_count(),
        "alerts_closed": state.cases().alerts.closed_count(),
        "models": models,
        "time_zone": state.zone().is_named().then(|| state.zone().name()),
        "directory": doors.config.outbox.directory,
        "events_recent": state.recent().newest().filter(|_| sees_all).map(|event| json!({
            "event_id": event.event_id, "device_id": event.device_id, "kind": event.kind,
            "value": sees_values.then_some(event.value), "ts": event.event_time_us,
        })).collect::<Vec<_>>(),
    });
    Ok(axum::Json(body).into_response())
}

async fn alerts(State(doors): Shared, permit: Permitted, Query(asked): Parameters) -> Reply {
    let mut listed = open_cases::listed(&doors.replica.machine().read(), &asked)?;
    permit.release_all(&mut listed.alerts).await?;
    let placed: Vec<_> = {
        let state = doors.replica.machine().read();
        listed.alerts.into_iter().map(|alert| open_cases::with_place(&state, alert)).collect()
    };
    let body = placed.iter().map(open_cases::Listed::to_json).collect();
    let cursor = ("after", listed.after.as_str());
    let mut response = paging::http_page(body, listed.left_out, ("/v1/alerts", &asked), cursor);
    if let Some(closed) = listed.closed_left_out {
        response.headers_mut().insert("hearth-closed-left-out", closed.into());
    }
    Ok(response)
}

async fn silences(State(doors): Shared, permit: Permitted, Query(asked): Parameters) -> Reply {
    let limit = paging::http_size(&asked, SILENCES_MAX, SILENCES_MAX)?;
    // They come in the order of their ids.
    let mut listed = silences_of(&doors).silences;
    permit.release_all(&mut listed).await?;
    let behind = asked.get("behind");
    let page = Page::cut(listed.into_iter().filter(|each| Some(&each.silence_id) > behind), limit);
    let next = page.next_cursor(|last| last.silence_id.clone());
    let body = page.items.iter().map(messages::silence).collect();
    Ok(paging::http_page(body, page.left_out, ("/v1/silences", &asked), ("behind", &next)))
}

async fn act_on_alert(State(doors): Shared, permit: Permitted, body: Bytes) -> Reply {
    let Ok(asked) = serde_json::from_slice::<BTreeMap<String, String>>(&body) else {
        let said = "send a JSON object of texts: alert_id, action, actor, note, outcome, action_id";
        return Err(Status::invalid_argument(said).into());
    };
    let field = |name: &str| asked.get(name).cloned().unwrap_or_default();
    let number = |name: &str| field(name).parse::<u64>().unwrap_or_default();
    let request = ActRequest {
        alert_id: field("alert_id"),
        action: field("action"),
        actor: field("actor"),
        note: field("note"),
        outcome: field("outcome"),
        action_id: field("action_id"),
        actor_role: field("actor_role"),
        assignee: field("assignee"),
        reference: field("reference"),
        happened_us: number("happened_us") as i64,
        silence_s: number("silence_s") as u32,
        into: field("into"),
    };
    let mut alert = act(&doors, request).await?;
    permit.release(&mut alert).await?;
    let listed = open_cases::with_place(&doors.replica.machine().read(), alert);
    Ok(axum::Json(listed.to_json()).into_response())
}

async fn people(State(doors): Shared, permit: Permitted, Path(key): Path<String>) -> Reply {
    let mut found = open_cases::people_at(&doors.replica.machine().read(), &key);
    permit.release_all(&mut found).await?;
    if found.is_empty() {
        let said = format!("nobody is known at {key:?}: give a resident, a dwelling or a device");
        return Err(Status::not_found(said).into());
    }
    Ok(axum::Json(found.iter().map(open_cases::person_json).collect::<Value>()).into_response())
}

async fn duty(State(doors): Shared, permit: Permitted, Query(asked): Parameters) -> Reply {
    let region = asked.get("region").map_or("", String::as_str);
    let mut rosters = open_cases::on_duty(&doors.replica.machine().read(), region);
    permit.release_all(&mut rosters).await?;
    let people = rosters.iter().flat_map(|it| {
        it.on_duty
            .iter()
            .map(|person| json!({ "person": person, "level": it.level, "region": it.region }))
    });
    Ok(axum::Json(people.collect::<Value>()).into_response())
}

async fn find_people(State(doors): Shared, permit: Permitted, Query(asked): Parameters) -> Reply {
    Ok(crate::people::found(&doors, &permit, &asked).await?)
}

async fn one_portrait(
    State(doors): Shared,
    permit: Permitted,
    Path(resident): Path<String>,
    Query(asked): Parameters,
) -> Reply {
    if let Some(format) = asked.get("format").filter(|format| *format != "json") {
        return Ok(crate::people::sheet(&doors, &permit, &resident, format, &asked).await?);
    }
    let (portrait, _, class) = people::portrait_of(&doors, &resident).await?;
    Ok(axum::Json(json::portrait(&portrait, class)).into_response())
}

async fn online_features(State(doors): Shared, body: Bytes) -> Response {
    match get_online_features(&doors.inference, &body).await {
        Ok((headers, answer)) => (AppendHeaders(headers), axum::Json(answer)).into_response(),
        Err(status) => refuse(&status),
    }
}
