//! Bulk loads over Flight into a declared table. They become lines of a feed, which keeps every dated row.

use super::door::answer_lines;
use super::{for_flight, ingested};
use crate::IngestApi;
use authorization::caller::{anybody, current, within};
use registers::FeedSpec;
use registers::feeds::ALL_TIME_US;
use schema::calendar::DAY_US;
use schema::site::{self, SiteTable};
use schema::table::Cell;
use serde_json::{Map, Value, json};
use state::Command;
use tonic::Status;
use warehouse::Ingested;

/// The department, and the beginning of the name, of a feed that is declared for such loads.
const FEED: &str = "flight";

pub async fn load_own(
    api: &IngestApi,
    table: &str,
    columns: &[String],
    rows: Vec<Vec<Cell>>,
) -> Result<Ingested, Status> {
    let site = super::site::current_site(api);
    let table = site.table(table).ok_or_else(|| Status::not_found(format!("no table {table}")))?;
    let feed = feed_for(api, table).await.map_err(for_flight)?;
    let lines: Vec<String> = rows.into_iter().map(|row| line(api, table, columns, row)).collect();
    let mut all = Ingested::default();
    let size = api.limits.events_per_request;
    for (part, first) in lines.chunks(size).zip((0..).step_by(size)) {
        let part: Vec<&[u8]> = part.iter().map(String::as_bytes).collect();
        let answer = answer_lines(api, &feed, &part).await.map_err(for_flight)?;
        let part = ingested(answer.log_index, answer.rejected);
        all.log_index = all.log_index.max(part.log_index);
        all.rejected.extend(part.rejected.into_iter().map(|(at, reason)| (first + at, reason)));
    }
    Ok(all)
}

/// A department's own feed of the table. Who may send every feed gets one for these loads.
async fn feed_for(api: &IngestApi, table: &SiteTable) -> Result<String, Status> {
    let (caller, name) = (current(), format!("{FEED}.{}", table.name));
    let is_fit = |spec: &FeedSpec| {
        spec.table == table.name
            && caller.may_send_feed(&spec.feed, &spec.department)
            && (spec.feed == name || !caller.may_send_any_feed())
    };
    let found = {
        let state = api.replica.machine().read();
        state.registers().feeds.iter().find(|it| is_fit(&it.spec)).map(|it| it.spec.feed.clone())
    };
    if let Some(feed) = found {
        return Ok(feed);
    }
    if !caller.may_send_any_feed() {
        let reason = format!("no feed of {} writes {}", caller.name, table.name);
        return Err(Status::permission_denied(reason));
    }
    let spec = json!({ "feed": name, "version": 1, "department": FEED, "table": table.name });
    let spec = serde_json::from_value(spec).map_err(|error| Status::internal(error.to_string()))?;
    // A caller of one region may load its rows, although a declaration is for the whole district.
    within(anybody(), api.commit(&Command::DeclareFeed(Box::new(spec)))).await?;
    Ok(name)
}

fn line(api: &IngestApi, table: &SiteTable, columns: &[String], cells: Vec<Cell>) -> String {
    let (mut row, mut time_us) = (Map::new(), None);
    for (name, cell) in columns.iter().zip(cells) {
        let value = match cell {
            Cell::Time(us) if name == "as_of" => {
                time_us = Some(us);
                continue;
            }
            _ if name == "as_of" => continue,
            Cell::Text(text) => text.into(),
            Cell::Int(number) => number.into(),
            // JSON has no infinity, and a feed refuses its text.
            Cell::Real(number) if number.is_infinite() => number.to_string().into(),
            Cell::Real(number) => number.into(),
            Cell::Bool(flag) => flag.into(),
            Cell::Date(day) => schema::utc::text(i64::from(day) * DAY_US).split('T').next().into(),
            Cell::Time(us) => schema::utc::text(us).into(),
            _ => Value::Null,
        };
        row.insert(name.clone(), value);
    }
    let time_us = time_us.unwrap_or_else(|| {
        if is_new_entity(api, table, &row) { ALL_TIME_US } else { api.replica.raft().now_us() }
    });
    json!({ "time_us": time_us, "row": row }).to_string()
}

fn is_new_entity(api: &IngestApi, table: &SiteTable, row: &Map<String, Value>) -> bool {
    let layout = table.layout();
    let parts = layout[..table.key_width()].iter().filter_map(|(name, _)| row.get(*name));
    let parts: Vec<String> =
        parts.map(|it| it.as_str().map_or_else(|| it.to_string(), str::to_owned)).collect();
    table.why_no_entities().is_none()
        && !site::has_entity(api.replica.machine().read().rows(), &table.name, &parts.join("/"))
}
