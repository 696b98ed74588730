//! The same over HTTP: a search for the cockpit, and the sheet for a screen, a printer or a file.

use crate::{PeopleApi, json};
use axum::Router;
use axum::extract::{Path, Query, State};
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use handlers::http::{Parameters, Permitted, Reply};
use handlers::paging;
use portrait::{FOUND_MAX, PDF, Sheet};
use proto::Permit;
use proto::hearth::Person;
use reports::Language;
use serde_json::Value;
use serde_json::json;
use std::collections::BTreeMap;
use std::sync::Arc;
use tonic::Status;

/// Whoever is meant by the words `q`.
pub(crate) async fn found(
    api: &PeopleApi,
    permit: &Permit,
    asked: &BTreeMap<String, String>,
) -> Result<Response, Status> {
    let words = asked.get("q").map_or("", String::as_str);
    let behind = asked.get("behind").map_or("", String::as_str);
    let limit = paging::http_size(asked, super::FOUND, FOUND_MAX)?;
    let mut found = super::find(api, words, limit, behind).await?;
    permit.release(&mut found).await?;
    let people: Vec<Value> = found.people.iter().map(person).collect();
    let body = json!({
        "people": people, "more": found.more, "left_out": found.left_out, "behind": found.behind,
    });
    Ok(paging::http_page(body, found.left_out, ("/v1/people", asked), ("behind", &found.behind)))
}

fn person(of: &Person) -> Value {
    let home = of.home.as_ref().map(|home| {
        json!({
            "street": home.street, "community": home.community, "building": home.building_id,
            "unit": home.unit, "room": home.room, "address": home.address,
            "housemates": proto::json::occupants(&home.housemates), "housemates_left_out": home.housemates_left_out,
        })
    });
    json!({
        "resident_key": of.resident_key, "name": of.name, "age": of.age, "living": of.living, "home": home,
    })
}

pub(super) fn language(code: &str) -> Result<Language, Status> {
    code.parse().map_err(|why: schema::Text| Status::invalid_argument(why.as_str()))
}

/// A portrait as a sheet: `format` is html, pdf or text, `language` zh or en.
pub(crate) async fn sheet(
    api: &PeopleApi,
    permit: &Permit,
    resident: &str,
    format: &str,
    asked: &BTreeMap<String, String>,
) -> Result<Response, Status> {
    let language = language(asked.get("language").map_or("zh", String::as_str))?;
    if !matches!(format, "html" | "pdf" | "text") {
        let said = format!("`{format}` is no form of a portrait: use json, html, pdf or text");
        return Err(Status::invalid_argument(said));
    }
    let mut portrait = super::message_of(api, resident).await?;
    permit.release(&mut portrait).await?;
    let sheet = Sheet::new(&portrait, language, &api.zone());
    let (kind, bytes) = match format {
        "html" => ("text/html; charset=utf-8", sheet.html().into_bytes()),
        "pdf" => (PDF, sheet.pdf().map_err(|error| Status::internal(error.to_string()))?),
        _ => ("text/plain; charset=utf-8", sheet.text().into_bytes()),
    };
    Ok(([(header::CONTENT_TYPE, kind)], bytes).into_response())
}

async fn find_people(
    State(api): State<Arc<PeopleApi>>,
    permit: Permitted,
    Query(asked): Parameters,
) -> Reply {
    Ok(found(&api, &permit, &asked).await?)
}

async fn one_portrait(
    State(api): State<Arc<PeopleApi>>,
    permit: Permitted,
    Path(resident): Path<String>,
    Query(asked): Parameters,
) -> Reply {
    if let Some(format) = asked.get("format").filter(|format| *format != "json") {
        return Ok(sheet(&api, &permit, &resident, format, &asked).await?);
    }
    let (portrait, _, class) = super::portrait_of(&api, &resident).await?;
    Ok(axum::Json(json::portrait(&portrait, class)).into_response())
}

pub fn routes() -> Router<Arc<PeopleApi>> {
    Router::new()
        .route("/v1/people", get(find_people))
        .route("/v1/people/{key}/reveal", post(crate::identities::reveal_over_http))
        .route("/v1/portrait/{resident}", get(one_portrait))
}
