//! The HTTP routes of cases and duty.

use super::alerts::act;
use super::open_cases;
use super::silences::list as silences_of;
use authorization::Api;
use authorization::caller::current;
use authorization::enforcement::require_column;
use axum::Router;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::response::IntoResponse as _;
use axum::routing::{get, post};
use handlers::http::{Parameters, Permitted, Reply};
use handlers::paging;
use handlers::paging::Page;
use proto::hearth::ActRequest;
use proto::json as messages;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::Status;

const SILENCES_MAX: usize = 500;

async fn summary(State(api): State<Arc<Api>>, directory: Option<String>) -> Reply {
    // Events say who is at home.
    let caller = current();
    let sees_all = caller.area.prefixes().is_none()
        && require_column("", ("sensor_event", "device_id")).is_ok();
    // By the class alone: the right discloses values only for the curves of an open case.
    let sees_values = schema::dictionary::class("sensor_event", "value") <= caller.class;
    let region = if sees_all { caller.area.to_string() } else { String::new() };
    api.audit.record(&caller, access::Seen { region, ..caller.saw("cases", "summary") }).await?;
    let state = api.replica.machine().read();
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
        "directory": directory,
        "events_recent": state.recent().newest().filter(|_| sees_all).map(|event| json!({
            "event_id": event.event_id, "device_id": event.device_id, "kind": event.kind,
            "value": sees_values.then_some(event.value), "ts": event.event_time_us,
        })).collect::<Vec<_>>(),
    });
    Ok(axum::Json(body).into_response())
}

async fn alerts(State(api): State<Arc<Api>>, permit: Permitted, Query(asked): Parameters) -> Reply {
    let mut listed = open_cases::listed(&api.replica.machine().read(), &asked)?;
    permit.release_all(&mut listed.alerts).await?;
    let placed: Vec<_> = {
        let state = api.replica.machine().read();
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

async fn silences(
    State(api): State<Arc<Api>>,
    permit: Permitted,
    Query(asked): Parameters,
) -> Reply {
    let limit = paging::http_size(&asked, SILENCES_MAX, SILENCES_MAX)?;
    // They come in the order of their ids.
    let mut listed = silences_of(&api).silences;
    permit.release_all(&mut listed).await?;
    let behind = asked.get("behind");
    let page = Page::cut(listed.into_iter().filter(|each| Some(&each.silence_id) > behind), limit);
    let next = page.next_cursor(|last| last.silence_id.clone());
    let body = page.items.iter().map(messages::silence).collect();
    Ok(paging::http_page(body, page.left_out, ("/v1/silences", &asked), ("behind", &next)))
}

async fn act_on_alert(State(api): State<Arc<Api>>, permit: Permitted, body: Bytes) -> Reply {
    const WARNINGS_MAX: usize = 10;
    let Ok(mut asked) = serde_json::from_slice::<BTreeMap<String, String>>(&body) else {
        let said = "send a JSON object of texts: alert_id, action, actor, note, outcome, action_id";
        return Err(Status::invalid_argument(said).into());
    };
    let happened_us = take_number::<u64>(&mut asked, "happened_us") as i64;
    let silence_s = take_number(&mut asked, "silence_s");
    // A safeguard that cannot be read must not be passed over with a warning.
    let revision =
        asked.remove("revision").filter(|it| !it.is_empty()).map_or(Ok(0), |it| it.parse());
    let only_known =
        asked.remove("only_known").filter(|it| !it.is_empty()).map_or(Ok(false), |it| it.parse());
    let (Ok(revision), Ok(only_known)) = (revision, only_known) else {
        let said = "revision is a whole number, and only_known is true or false";
        return Err(Status::invalid_argument(said).into());
    };
    let mut field = |name: &str| asked.remove(name).unwrap_or_default();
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
        happened_us,
        silence_s,
        into: field("into"),
        revision,
        only_known,
    };
    let unread = asked.iter().filter(|(_, value)| !value.is_empty()).take(WARNINGS_MAX);
    let unread = unread.map(|(name, _)| {
        format!(
            "{:.64} is ignored: it is unknown, or not a whole number",
            name.escape_default().to_string()
        )
    });
    let warnings = proto::check_fields(&request)?.into_iter().chain(unread);
    let headers: Vec<_> = warnings.map(|text| (proto::WARNING_HEADER, text)).collect();
    let mut alert = act(&api, request).await?;
    permit.release(&mut alert).await?;
    let listed = open_cases::with_place(&api.replica.machine().read(), alert);
    Ok((axum::response::AppendHeaders(headers), axum::Json(listed.to_json())).into_response())
}

/// Removes the field if it is a number. Any other value stays, to be warned of.
fn take_number<T: std::str::FromStr + Default>(
    fields: &mut BTreeMap<String, String>,
    name: &str,
) -> T {
    let number = fields.get(name).and_then(|text| text.parse().ok());
    number.inspect(|_| drop(fields.remove(name))).unwrap_or_default()
}

async fn people(State(api): State<Arc<Api>>, permit: Permitted, Path(key): Path<String>) -> Reply {
    let mut found = open_cases::people_at(&api.replica.machine().read(), &key);
    permit.release_all(&mut found).await?;
    if found.is_empty() {
        let said = format!("nobody is known at {key:?}: give a resident, a dwelling or a device");
        return Err(Status::not_found(said).into());
    }
    Ok(axum::Json(found.iter().map(open_cases::person_json).collect::<Value>()).into_response())
}

async fn duty(State(api): State<Arc<Api>>, permit: Permitted, Query(asked): Parameters) -> Reply {
    let region = asked.get("region").map_or("", String::as_str);
    let mut rosters = open_cases::on_duty(&api.replica.machine().read(), region);
    permit.release_all(&mut rosters).await?;
    let people = rosters.iter().flat_map(|it| {
        it.on_duty
            .iter()
            .map(|person| json!({ "person": person, "level": it.level, "region": it.region }))
    });
    Ok(axum::Json(people.collect::<Value>()).into_response())
}

pub fn routes(directory: Option<String>) -> Router<Arc<Api>> {
    Router::new()
        .route("/v1/summary", get(|api| summary(api, directory)))
        .route("/v1/alerts", get(alerts))
        .route("/v1/alerts/act", post(act_on_alert))
        .route("/v1/silences", get(silences))
        .route("/v1/people/{key}", get(people))
        .route("/v1/duty", get(duty))
}
