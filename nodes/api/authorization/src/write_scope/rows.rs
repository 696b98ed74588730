//! Which register rows a caller may write: those of their own feeds, in their own regions.

use super::outside;
use access::{Area, Caller};
use registers::feeds::bit;
use registers::{FeedSpec, Rows, ToldRow};
use schema::civil;
use schema::dictionary::{Owner, belonging};
use schema::site::{self, SiteTable};
use schema::table::{Cell, Table, decode_row};
use state::State;
use tonic::Status;

/// From a resident up to the community: each table, and its column that holds the key of the next.
static PLACES: [(Owner, &str, &str); 5] = [
    (Owner::Resident, "resident", "household_id"),
    (Owner::Household, "household", "dwelling_id"),
    (Owner::Dwelling, "dwelling", "building_id"),
    (Owner::Building, "building", "grid_id"),
    (Owner::Grid, "grid", "community"),
];

/// Refuses a feed of which the caller may send no row at all.
pub fn check_feed(caller: &Caller, spec: &FeedSpec) -> Result<(), Status> {
    if !caller.may_send_feed(&spec.feed, &spec.department) {
        return Err(Status::permission_denied(format!(
            "feed {} belongs to {}, and is not among the feeds of {}",
            spec.feed, spec.department, caller.name
        )));
    }
    check_table(caller, &spec.table)
}

fn check_table(caller: &Caller, table: &str) -> Result<(), Status> {
    if caller.area == Area::Whole || belonging(table).is_some() {
        return Ok(());
    }
    Err(Status::permission_denied(format!(
        "table {table} is about the whole district, and {} works in {}",
        caller.name, caller.area
    )))
}

pub(super) fn check_feed_rows(
    state: &State,
    caller: &Caller,
    feed: &str,
    sent: &[ToldRow],
) -> Result<(), Status> {
    let known = state.registers().feeds.get(feed);
    let spec = &known.ok_or_else(|| Status::not_found(format!("no feed {feed:?}")))?.spec;
    check_feed(caller, spec)?;
    let mut rows = sent.iter();
    rows.try_for_each(|row| check_feed_row(state, caller, spec, row))
        .map_err(Status::permission_denied)
}

/// The error is the reason for rejecting this row.
pub fn check_feed_row(
    state: &State,
    caller: &Caller,
    spec: &FeedSpec,
    sent: &ToldRow,
) -> Result<(), String> {
    if caller.area != Area::Whole
        && let Some(parts) = spec.site_parts(state.rows().site(), sent)
    {
        let parts = parts?;
        if let Some(table) = state.rows().site().table(&spec.table).filter(|it| it.is_own()) {
            let values = parts.iter().filter_map(|(_, it)| decode_row(&it.row.row).ok());
            let values: Vec<_> = values.collect();
            check_entity_key(state.rows(), caller, table, &values)?;
            if table.region.is_some() {
                return check_region_column(state.rows(), caller, table, &values, sent.gone);
            }
        }
        // All parts are about one subject, and the first may be what puts it into a region.
        return parts
            .first()
            .map_or(Ok(()), |(spec, sent)| check_feed_row(state, caller, spec, sent));
    }
    let columns = |table: &Table| if sent.gone { 0 } else { sent.said & spec.owned(table) };
    check_row(state.rows(), caller, &spec.table, &sent.row.row, columns)
}

/// A bulk load, which replaces what any department has written in its columns.
pub(super) fn check_load(
    state: &State,
    caller: &Caller,
    table: &str,
    columns: u64,
    sent: &[Vec<u8>],
) -> Result<(), Status> {
    if !caller.may_send_any_feed() {
        let reason = format!("{} may write {table} only through their own feeds", caller.name);
        return Err(Status::permission_denied(reason));
    }
    check_table(caller, table)?;
    let mut rows = sent.iter();
    rows.try_for_each(|row| check_row(state.rows(), caller, table, row, |_| columns))
        .map_err(Status::permission_denied)
}

/// A row must lie in the caller's regions both as it is stored and with these columns written.
pub fn check_row(
    rows: &Rows,
    caller: &Caller,
    table: &str,
    encoded: &[u8],
    columns: impl FnOnce(&Table) -> u64,
) -> Result<(), String> {
    if caller.area == Area::Whole {
        return Ok(());
    }
    let table = civil::table(table).ok_or_else(|| format!("there is no table {table}"))?;
    let mut after = decode_row(encoded).map_err(|error| error.to_string())?;
    let before = rows.get(table.name, &table.key_of(&after).map_err(|error| error.to_string())?);
    let written = columns(table);
    for (at, cell) in after.iter_mut().enumerate().skip(table.key) {
        if written & bit(at) == 0 {
            *cell = before.as_ref().and_then(|row| row.get(at)).cloned().unwrap_or(Cell::Null);
        }
    }
    // A device's readings enter its wearer's scores.
    let wearer = table.position(civil::WEARER).filter(|at| written & bit(*at) != 0);
    if let Some(wearer) = wearer.and_then(|at| after.get(at)?.as_text()) {
        let region =
            rows.homes().dwelling_of_resident(wearer).and_then(|it| rows.homes().region_of(it));
        if !region.is_some_and(|it| caller.sees_region(it)) {
            return Err(outside(caller, "the wearer"));
        }
    }
    let key = after.first().and_then(Cell::as_text).unwrap_or_default();
    // See `check_entity_key`.
    let is_taken =
        table.name == "device" && before.is_none() && tables_with(rows, key).next().is_some();
    if !is_taken && before.iter().chain([&after]).all(|row| is_inside(rows, caller, table, row)) {
        return Ok(());
    }
    Err(outside(caller, &format!("this row of {} {key:.64}", table.name)))
}

/// The entity that these value rows of a declared table are about.
fn entity_key(table: &SiteTable, values: &[Vec<Cell>]) -> Option<String> {
    site::entity_key(&table.name, |at| values.first()?.get(at)?.as_text())
}

/// A row of a table that is limited by region must lie in the caller's regions before and after the change.
fn check_region_column(
    rows: &Rows,
    caller: &Caller,
    table: &SiteTable,
    values: &[Vec<Cell>],
    is_withdrawn: bool,
) -> Result<(), String> {
    let key = entity_key(table, values).unwrap_or_default();
    let field = format!("{}.{}", table.name, table.region.as_deref().unwrap_or_default());
    let stored = site::entity_value(rows, &field, &key)
        .and_then(|row| std::str::from_utf8(row.text_at(site::TEXT)?).ok());
    let sent = values
        .iter()
        .find(|row| row.get(site::FIELD).and_then(Cell::as_text) == Some(field.as_str()));
    let after = match sent.filter(|_| !is_withdrawn) {
        Some(row) => row.get(site::TEXT).and_then(Cell::as_text),
        None => stored,
    };
    let is_inside = |region: Option<&str>| region.is_some_and(|it| caller.sees_region(it));
    let is_new = stored.is_none() && !site::has_entity(rows, &table.name, &key);
    if is_inside(after) && (is_new || is_inside(stored)) {
        return Ok(());
    }
    Err(outside(caller, &format!("this row of {} {key:.64}", table.name)))
}

/// Devices and the rows of declared tables get their events by one key, so a new one with the key of another would
/// share its readings. Only an account of the whole district may arrange that.
fn check_entity_key(
    rows: &Rows,
    caller: &Caller,
    table: &SiteTable,
    values: &[Vec<Cell>],
) -> Result<(), String> {
    let key = entity_key(table, values).filter(|_| table.why_no_entities().is_none());
    let Some(key) = key.filter(|key| !site::has_entity(rows, &table.name, key)) else {
        return Ok(());
    };
    // Keys that begin with one subject lie in one place.
    let is_elsewhere =
        |other: &SiteTable| other.about != table.about || other.about == site::NOTHING;
    if rows.has("device", key.as_bytes()) || tables_with(rows, &key).any(is_elsewhere) {
        return Err(outside(caller, &format!("this row of {} {key:.64}", table.name)));
    }
    Ok(())
}

/// The declared tables in which this key is an entity.
fn tables_with<'a>(rows: &'a Rows, key: &'a str) -> impl Iterator<Item = &'a SiteTable> {
    let tables = rows.site().tables.iter().filter(|it| it.why_no_entities().is_none());
    tables.filter(move |it| site::has_entity(rows, &it.name, key))
}

/// Whether the caller may learn that a stored row exists.
pub fn sees_row(rows: &Rows, caller: &Caller, table: &Table, row: &[Cell]) -> bool {
    caller.area == Area::Whole
        || belonging(table.name).is_none()
        || is_inside(rows, caller, table, row)
}

fn is_inside(rows: &Rows, caller: &Caller, table: &Table, row: &[Cell]) -> bool {
    // A grid that is named like a region takes over that region's buildings.
    let grid = row.first().and_then(Cell::as_text).filter(|_| table.name == "grid");
    grid.and_then(|key| rows.homes().region_of_grid(key)).is_none_or(|it| caller.sees_region(it))
        && region_of(rows, table, row).is_some_and(|region| caller.sees_region(region))
}

/// The region of a row, which need not be stored yet, by the dictionary's rules that SQL follows too.
pub fn region_of<'a>(rows: &'a Rows, table: &Table, row: &'a [Cell]) -> Option<&'a str> {
    let text = |column: &str| row.get(table.position(column)?)?.as_text();
    let (owner, key) = belonging(table.name)?.iter().find_map(|line| {
        let only = line.only.as_ref();
        let applies = only.is_none_or(|(column, value)| text(column) == Some(value.as_str()));
        Some((&line.owner, text(&line.column).filter(|_| applies)?))
    })?;
    if *owner == Owner::Region {
        return Some(key);
    }
    let from = PLACES.iter().position(|(place, ..)| place == owner)?;
    PLACES[from..].iter().try_fold(key, |key, (_, place, column)| {
        if *place == table.name {
            text(column)
        } else if *place == "grid" {
            rows.homes().region_of_grid(key)
        } else {
            rows.text(place, key, column)
        }
    })
}
