//! Records in `list_coverage` what a feed load covers. A load comes in many requests, possibly to several nodes, so
//! each request adds its own months and streets: under the feed's name those that it covers, and under the load's name
//! those of its rejected rows.

use super::coverage::{ALL, TABLE, is_tolerated, street_of};
use super::draft::{internal_feed, row_operations};
use super::internal;
use crate::IngestApi;
use authorization::write_scope::rows::region_of;
use registers::imports::{Import, LOAD_COVERAGE_FEED as FEED, List, Operation};
use registers::{FeedRow, Registers, ToldRow};
use schema::table::{Cell, Table, decode_row, encode_row};
use std::collections::{BTreeMap, BTreeSet};
use tonic::Status;

/// The positions of `month`, `list`, `covered` and `left_out`.
const MONTH: usize = 1;
const LIST: usize = 4;
const COVERED: usize = 5;
const LEFT_OUT: usize = 7;

/// The load that a request belongs to.
#[derive(Clone, Copy)]
pub(crate) struct Load<'a> {
    pub(crate) id: u64,
    pub(crate) feed: &'a str,
    pub(crate) started_us: i64,
}

fn load_label(feed: &str, id: impl std::fmt::Display) -> String {
    format!("{feed} import {id}")
}

fn is_written_since(row: &[Cell], since_us: i64) -> bool {
    matches!(row.last(), Some(Cell::Time(as_of_us)) if *as_of_us >= since_us)
}

fn operations(table: &Table, rows: Vec<Vec<Cell>>, time_us: i64) -> Result<Vec<Operation>, Status> {
    if rows.is_empty() {
        return Ok(Vec::new());
    }
    let rows = rows.into_iter().map(|mut cells| {
        cells.truncate(LEFT_OUT + 1);
        cells.resize(table.columns.len(), Cell::Null);
        Ok(ToldRow::whole(FeedRow { seq: 0, time_us, row: encode_row(&cells).map_err(internal)? }))
    });
    let writes = row_operations(FEED, rows.collect::<Result<_, Status>>()?);
    Ok([internal_feed(FEED, "feed loads", table)].into_iter().chain(writes).collect())
}

/// The number of rows by month, street and policy.
fn count_rows<'a>(
    api: &IngestApi,
    table: &'static Table,
    rows: impl Iterator<Item = &'a ToldRow>,
) -> BTreeMap<[String; 3], i64> {
    let zone = api.replica.machine().read().input_zone();
    let dated = rows.filter(|it| !it.gone).filter_map(|it| {
        let cells = decode_row(&it.row.row).ok()?;
        let cell =
            |column: &str| cells.get(table.position(column)?).filter(|it| **it != Cell::Null);
        let period = resolution::period_of(table.name, &cell, &zone)?;
        Some((period, cells))
    });
    let dated: Vec<_> = dated.collect();
    let (state, mut streets, mut counts) =
        (api.replica.machine().read(), BTreeMap::new(), BTreeMap::new());
    for ([month, policy, _], cells) in &dated {
        let region = region_of(state.rows(), table, cells).unwrap_or_default();
        let street = streets.entry(region).or_insert_with(|| street_of(state.rows(), region));
        let policy = if policy.is_empty() { ALL } else { policy };
        *counts.entry([month.clone(), street.clone(), policy.to_owned()]).or_default() += 1;
    }
    counts
}

/// The writes for one request. `rejected` has what could be read of the lines that are not among `rows`.
pub(crate) fn of_request(
    api: &IngestApi,
    (load, table): (Load<'_>, &'static Table),
    rows: &[Result<ToldRow, schema::Text>],
    rejected: &[ToldRow],
) -> Result<Vec<Operation>, Status> {
    if resolution::period_columns(table.name).is_empty() {
        return Ok(Vec::new());
    }
    let covered = count_rows(api, table, rows.iter().flatten());
    let left_out = count_rows(api, table, rejected.iter());
    let state = api.replica.machine().read();
    let Some(coverage) = schema::civil::table(TABLE) else { return Ok(Vec::new()) };
    // A new row, and the one that this load has already written under its key.
    let row = |[month, street, policy]: &[String; 3], label: &str| {
        let texts = [table.name, month, street, policy, label].map(Cell::text);
        let counts = [Cell::Bool(label == load.feed), Cell::Int(0), Cell::Int(0)];
        let row: Vec<_> = texts.into_iter().chain(counts).collect();
        let stored = coverage.key_of(&row).ok().and_then(|key| state.rows().get(TABLE, &key));
        (row, stored.filter(|it| is_written_since(it, load.started_us)))
    };
    let covered = covered.keys().map(|it| row(it, load.feed));
    let mut new: Vec<_> = covered.filter(|it| it.1.is_none()).map(|it| it.0).collect();
    for (place, count) in &left_out {
        let (mut row, stored) = row(place, &load_label(load.feed, load.id));
        row[LEFT_OUT] = Cell::Int(count + stored.map_or(0, |it| left_out_of(&it)));
        new.push(row);
    }
    operations(coverage, new, api.replica.raft().now_us().max(load.started_us))
}

fn left_out_of(row: &[Cell]) -> i64 {
    if let Cell::Int(count) = row[LEFT_OUT] { count } else { 0 }
}

/// Whether a load is a corrected copy of an earlier one: it has at least as many rows, and as many of them were known
/// as the earlier one had stored. If that had stored none, the files must have the same name.
fn repeats((import, list): (&Import, &List), earlier: &List) -> bool {
    let added: u64 = import.tables.iter().filter(|it| it.0 != TABLE).map(|it| it.1.added).sum();
    let [taken, stored] = [list, earlier].map(|it| it.rows.saturating_sub(it.rejected));
    list.rows >= earlier.rows
        && taken.saturating_sub(added) >= stored
        && (stored > 0 || list.source == earlier.source)
}

/// The writes at the end of a load.
pub(super) fn of_finished(
    registers: &Registers,
    (id, import): (u64, &Import),
    list: &List,
    now_us: i64,
) -> Result<Vec<Operation>, Status> {
    let (Some(coverage), Some(feed)) =
        (schema::civil::table(TABLE), registers.feeds.get(&list.plan))
    else {
        return Ok(Vec::new());
    };
    let stored = registers.rows.with_first_key(coverage, &feed.spec.table, usize::MAX);
    let (label, prefix) = (load_label(&list.plan, id), load_label(&list.plan, ""));
    let named = |name: &str| -> Vec<_> {
        stored.iter().filter(|row| row[LIST].as_text() == Some(name)).collect()
    };
    let (own, earlier): (Vec<_>, Vec<_>) =
        named(&list.plan).into_iter().partition(|row| is_written_since(row, import.started_us));
    let rejected = named(&label);
    let with = |row: &[Cell], at: usize, cell: Cell| {
        let mut row = row.to_vec();
        row[at] = cell;
        row
    };
    let months: BTreeSet<_> = own.iter().chain(&rejected).map(|it| it[MONTH].as_text()).collect();
    let is_settled = |row: &[Cell]| {
        let earlier: u64 = row[LIST].as_text()?.strip_prefix(&prefix)?.parse().ok()?;
        if earlier == id {
            return Some(is_tolerated(list.rejected, list.rows));
        }
        let earlier = registers.imports.get(earlier).and_then(|it| it.header.lists.first());
        let is_repeated = earlier.is_none_or(|it| repeats((import, list), it));
        Some(is_repeated && months.contains(&row[MONTH].as_text()))
    };
    let settled = stored.iter().filter(|row| left_out_of(row) > 0 && is_settled(row) == Some(true));
    let mut rows: Vec<_> = settled.map(|row| with(row, LEFT_OUT, Cell::Int(0))).collect();
    // A row without a readable date may belong to any month of the load.
    let undated = list.rejected as i64 - rejected.iter().map(|it| left_out_of(it)).sum::<i64>();
    if undated > 0 && !is_tolerated(list.rejected, list.rows) {
        let marked = own.iter().map(|row| with(row, LIST, Cell::text(&label)));
        rows.extend(marked.map(|row| with(&row, LEFT_OUT, Cell::Int(undated))));
    }
    // A snapshot may have emptied what earlier loads covered. The rows that are left still cover their months.
    if list.absent > 0 && !list.needs_confirmation {
        rows.extend(earlier.iter().map(|row| with(row, COVERED, Cell::Bool(false))));
    }
    operations(coverage, rows, now_us)
}
