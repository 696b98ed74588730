//! Bulk loads over Flight. A department's rows become rows of its own feeds. Absent columns keep their values.

use crate::IngestApi;
use authorization::caller::current;
use authorization::status::from_raft;
use proto::hearth::Rejection;
use raft::ReadLevel;
use registers::feeds::bit;
use registers::{FeedRow, FeedSpec, ToldRow};
use replica::reading::reach_level;
use schema::event::{TIME_AHEAD_MAX_US, TIME_MIN_US};
use schema::table::{Cell, Table, decode_row};
use state::Command;
use std::sync::Arc;
use tonic::{Code, Status};
use warehouse::Ingested;

/// Commits encoded rows and returns their log index. `columns` has a bit for each column that was sent.
pub async fn load(
    api: &IngestApi,
    table: &'static Table,
    columns: u64,
    rows: Vec<Vec<u8>>,
) -> Result<u64, Status> {
    let mut rows = crate::redaction::mask_rows(table, rows)?;
    super::places::pad_codes(api, table, &mut rows)?;
    let loaded = if current().may_send_any_feed() {
        let name = table.name.to_owned();
        let command = if api.replica.machine().read().level() >= state::Level::V2 {
            Command::LoadRows { table: name, columns, rows }
        } else {
            // Until an upgrade is finished, nodes take whole rows.
            complete(api, table, columns, &mut rows)?;
            Command::UpsertRows { table: name, rows }
        };
        api.commit(&command).await.map(|(index, _)| index)
    } else {
        load_into_feeds(api, table, columns, rows).await
    };
    loaded.map_err(for_flight)
}

/// Fills the columns that were not sent from the stored rows.
fn complete(
    api: &IngestApi,
    table: &Table,
    columns: u64,
    rows: &mut Vec<Vec<u8>>,
) -> Result<(), Status> {
    super::places::rewrite(rows, |cells| {
        if columns >> table.original_width() != 0 {
            table.pad(cells);
        }
        let key = table.key_of(cells).ok();
        let stored = key.and_then(|it| api.replica.machine().read().rows().get(table.name, &it));
        for (at, (cell, stored)) in cells.iter_mut().zip(stored.unwrap_or_default()).enumerate() {
            if columns & bit(at) == 0 {
                *cell = stored;
            }
        }
        Ok(())
    })
}

/// Flight clients retry UNAVAILABLE only.
pub(crate) fn for_flight(status: Status) -> Status {
    match status.code() {
        Code::ResourceExhausted | Code::DeadlineExceeded => Status::unavailable(status.message()),
        Code::FailedPrecondition => Status::invalid_argument(status.message()),
        _ => status,
    }
}

pub(crate) fn ingested(log_index: u64, rejected: Vec<Rejection>) -> Ingested {
    let rejected = rejected.into_iter().map(|it| (it.position as usize, it.reason));
    Ingested { log_index, rejected: rejected.collect() }
}

async fn load_into_feeds(
    api: &IngestApi,
    table: &'static Table,
    columns: u64,
    rows: Vec<Vec<u8>>,
) -> Result<u64, Status> {
    let reached = reach_level(&api.replica, ReadLevel::Linearizable).await;
    let mut index = reached.map_err(|error| from_raft(&error))?;
    let feeds = own_feeds(api, table, columns)?;
    let owned = feeds.iter().fold(0, |all, spec| all | spec.owned(table));
    let now_us = api.replica.raft().now_us();
    let mut sent = Vec::with_capacity(rows.len());
    for row in rows {
        let cells = decode_row(&row).map_err(|error| Status::internal(error.to_string()))?;
        check_columns(table, &cells, &feeds, owned)?;
        let row = FeedRow { seq: 0, time_us: time_of(table, &cells, now_us)?, row };
        sent.push(ToldRow { row, said: columns, gone: false });
    }
    for spec in feeds {
        let (feed, mut rows) = (spec.feed.clone(), sent.clone());
        super::places::convert(api, (table, &feed), rows.iter_mut().map(|it| &mut it.row.row))?;
        let command = Command::TellRows { feed, rows, rejected: 0, letters: Vec::new() };
        (index, _) = api.commit(&command).await?;
    }
    Ok(index)
}

/// The caller's feeds that own any of the columns; at least one.
fn own_feeds(api: &IngestApi, table: &Table, columns: u64) -> Result<Vec<Arc<FeedSpec>>, Status> {
    let (state, caller) = (api.replica.machine().read(), current());
    let specs = state.registers().feeds.iter().map(|feed| &feed.spec);
    let feeds: Vec<_> = specs
        .filter(|spec| spec.table == table.name && spec.owned(table) & columns != 0)
        .filter(|spec| caller.may_send_feed(&spec.feed, &spec.department))
        .cloned()
        .collect();
    if feeds.is_empty() {
        let reason = format!("no feed of {} writes these columns of {}", caller.name, table.name);
        return Err(Status::permission_denied(reason));
    }
    Ok(feeds)
}

/// Other departments' columns may be present, as in a frame of the whole table, but must be empty.
fn check_columns(
    table: &Table,
    cells: &[Cell],
    feeds: &[Arc<FeedSpec>],
    owned: u64,
) -> Result<(), Status> {
    for (at, (column, cell)) in table.columns.iter().zip(cells).enumerate().skip(table.key) {
        let is_allowed = match (column.name, cell) {
            (_, Cell::Null) | ("as_of", _) => true,
            ("src_dept", Cell::Text(name)) => feeds.iter().any(|spec| spec.department == *name),
            _ => owned & bit(at) != 0,
        };
        if !is_allowed {
            return Err(Status::permission_denied(format!(
                "no feed of {} writes {}.{}: leave the column out",
                current().name,
                table.name,
                column.name
            )));
        }
    }
    Ok(())
}

/// A row from the future would win over every later correction.
fn time_of(table: &Table, cells: &[Cell], now_us: i64) -> Result<i64, Status> {
    match table.position("as_of").and_then(|at| cells.get(at)) {
        Some(Cell::Time(us)) if (TIME_MIN_US..=now_us + TIME_AHEAD_MAX_US).contains(us) => Ok(*us),
        Some(Cell::Time(_)) => Err(Status::invalid_argument(format!(
            "as_of must lie between {} and now",
            schema::utc::text(TIME_MIN_US)
        ))),
        _ => Ok(now_us),
    }
}
