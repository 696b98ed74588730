//! Records in `list_coverage` what a feed load covers. A load comes in many requests, possibly to several nodes, so
//! each request adds its months and streets, and the end of the load marks them if rows were rejected.

use super::coverage::{ALL, TABLE, is_tolerated, street_of};
use super::draft::{internal_feed, row_operations};
use super::internal;
use crate::IngestApi;
use authorization::write_scope::rows::region_of;
use registers::imports::{Import, List, Operation};
use registers::{FeedRow, Registers, ToldRow};
use schema::table::{Cell, Table, decode_row, encode_row};
use state::Level;
use std::collections::BTreeSet;
use tonic::Status;

const FEED: &str = "load.list_coverage";
/// The positions of `month`, `list` and `left_out`.
const MONTH: usize = 1;
const LIST: usize = 4;
const LEFT_OUT: usize = 7;

fn coverage_table(registers: &Registers) -> Option<&'static Table> {
    schema::civil::table(TABLE).filter(|_| registers.level >= Level::DEVICES.0)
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

/// The writes for the months, streets and policies of one request that the load has not recorded since it began.
pub(crate) fn of_rows(
    api: &IngestApi,
    (feed, table): (&str, &'static Table),
    rows: &[Result<ToldRow, String>],
    since_us: i64,
) -> Result<Vec<Operation>, Status> {
    let zone = api.replica.machine().read().input_zone();
    let dated = rows.iter().flatten().filter(|it| !it.gone).filter_map(|it| {
        let cells = decode_row(&it.row.row).ok()?;
        let cell =
            |column: &str| cells.get(table.position(column)?).filter(|it| **it != Cell::Null);
        let period = resolution::period_of(table.name, &cell, &zone)?;
        Some((period, cells))
    });
    let dated: Vec<_> = dated.collect();
    let state = api.replica.machine().read();
    let (stored, Some(coverage)) = (state.rows(), coverage_table(state.registers())) else {
        return Ok(Vec::new());
    };
    let places: BTreeSet<_> = dated
        .iter()
        .map(|([month, policy, _], cells)| (month, region_of(stored, table, cells), policy))
        .collect();
    let keys = places.into_iter().map(|(month, region, policy)| {
        let policy = if policy.is_empty() { ALL } else { policy };
        [month.clone(), street_of(stored, region.unwrap_or_default()), policy.to_owned()]
    });
    let new = keys.collect::<BTreeSet<_>>().into_iter().filter_map(|[month, street, policy]| {
        let texts = [table.name, &month, &street, &policy, feed].map(Cell::text);
        let row: Vec<_> =
            texts.into_iter().chain([Cell::Bool(true), Cell::Int(0), Cell::Int(0)]).collect();
        let earlier = stored.get(TABLE, &coverage.key_of(&row).ok()?);
        earlier.is_none_or(|it| !is_written_since(&it, since_us)).then_some(row)
    });
    operations(coverage, new.collect(), api.replica.raft().now_us().max(since_us))
}

/// Marks what a finished load covers as partial if it has rejected rows. It also clears the marks of the loads that
/// it repeats: those about the same months, whose file had the same name or the same number of rows.
pub(super) fn left_out(
    registers: &Registers,
    (id, import): (u64, &Import),
    list: &List,
    now_us: i64,
) -> Result<Vec<Operation>, Status> {
    let (Some(coverage), Some(feed)) = (coverage_table(registers), registers.feeds.get(&list.plan))
    else {
        return Ok(Vec::new());
    };
    let (own, mut marks): (Vec<_>, Vec<_>) = registers
        .rows
        .with_first_key(coverage, &feed.spec.table, usize::MAX)
        .into_iter()
        .partition(|row| {
            row[LIST].as_text() == Some(&list.plan) && is_written_since(row, import.started_us)
        });
    let months: BTreeSet<_> = own.iter().filter_map(|row| row[MONTH].as_text()).collect();
    let prefix = format!("{} import ", list.plan);
    let is_repeated = |row: &[Cell]| {
        let earlier = row[LIST].as_text()?.strip_prefix(&prefix)?.parse().ok()?;
        let earlier = registers.imports.get(earlier).and_then(|it| it.header.lists.first());
        let is_same = earlier.is_none_or(|it| it.source == list.source || it.rows == list.rows);
        Some(is_same && months.contains(row[MONTH].as_text()?))
    };
    marks.retain(|row| row[LEFT_OUT] != Cell::Int(0) && is_repeated(row) == Some(true));
    for row in &mut marks {
        row[LEFT_OUT] = Cell::Int(0);
    }
    if !is_tolerated(list.rejected, list.rows) {
        marks.extend(own.into_iter().map(|mut row| {
            row[LIST] = Cell::Text(format!("{prefix}{id}"));
            row[LEFT_OUT] = Cell::Int(list.rejected as i64);
            row
        }));
    }
    operations(coverage, marks, now_us)
}
