//! The same over HTTP: a search for the cockpit, and the sheet for a screen, a printer or a file.

use crate::doors::Doors;
use crate::paging;
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use portrait::{FOUND_MAX, PDF, Sheet};
use proto::Permit;
use proto::hearth::Person;
use reports::Language;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use tonic::Status;

/// Whoever is meant by the words `q`.
pub(crate) async fn found(
    doors: &Doors,
    permit: &Permit,
    asked: &BTreeMap<String, String>,
) -> Result<Response, Status> {
    let words = asked.get("q").map_or("", String::as_str);
    let behind = asked.get("behind").map_or("", String::as_str);
    let limit = paging::http_size(asked, super::FOUND, FOUND_MAX)?;
    let mut found = super::find(doors, words, limit, behind).await?;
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

/// A portrait as a sheet: `format` is html, pdf or text, `language` zh or en.
pub(crate) async fn sheet(
    doors: &Doors,
    permit: &Permit,
    resident: &str,
    format: &str,
    asked: &BTreeMap<String, String>,
) -> Result<Response, Status> {
    let language = asked.get("language").map_or("zh", String::as_str);
    let language: Language = language
        .parse()
        .map_err(|error: reports::semantic::Error| Status::invalid_argument(error.to_string()))?;
    if !matches!(format, "html" | "pdf" | "text") {
        let said = format!("`{format}` is no form of a portrait: use json, html, pdf or text");
        return Err(Status::invalid_argument(said));
    }
    let mut portrait = super::message_of(doors, resident).await?;
    permit.release(&mut portrait).await?;
    let sheet = Sheet::new(&portrait, language, &doors.zone());
    let (kind, bytes) = match format {
        "html" => ("text/html; charset=utf-8", sheet.html().into_bytes()),
        "pdf" => (PDF, sheet.pdf().map_err(|error| Status::internal(error.to_string()))?),
        _ => ("text/plain; charset=utf-8", sheet.text().into_bytes()),
    };
    Ok(([(header::CONTENT_TYPE, kind)], bytes).into_response())
}
