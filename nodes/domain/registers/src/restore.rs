//! Reads the rows of a snapshot. They are sorted by key, so each page is written once and the indexes are built
//! afterwards. The tables are independent, and the caller may read them in parallel.

use super::index::Index;
use super::page::PageBuilder;
use super::rows::{Rows, tables};
use super::shelf::{Shelf, mark_of};
use super::timeline::Timeline;
use schema::table::{RowError, Table};
use schema::{Shorthand, hash_of};
use serde::de::{Deserialize, Deserializer, Error};

pub type Task<'a> = Box<dyn FnOnce() + Send + 'a>;

/// Runs some tasks and a piece of the caller's own work, in any order or at once, and returns when all are done.
pub type Runner = fn(Vec<Task<'_>>, &mut dyn FnMut());

/// The [`Runner`] that does one thing after the other.
pub fn run_in_turn(tasks: Vec<Task<'_>>, own: &mut dyn FnMut()) {
    for task in tasks {
        task();
    }
    own();
}

/// Each key with its stored row. Postcard writes a map as a list of pairs.
type Stored<'a> = Vec<(&'a [u8], &'a [u8])>;

struct Restored {
    shelf: Shelf,
    shorthand: Shorthand,
    indexes: Vec<Index>,
    timelines: Vec<Timeline>,
}

fn restore(table: &'static Table, stored: Stored<'_>) -> Result<Restored, RowError> {
    if !stored.is_sorted_by(|one, next| one.0 < next.0) {
        return Err(RowError::Damaged);
    }
    let (mut shelf, mut shorthand) = (Shelf::new(table), Shorthand::new(table));
    let (mut page, mut brief) = (PageBuilder::default(), Vec::new());
    for (key, bytes) in stored {
        brief.clear();
        let stamps = shorthand.put_encoded(table, (key, bytes), &mut shelf.words, &mut brief)?;
        brief.extend_from_slice(stamps);
        if let Some(full) = page.push(mark_of(hash_of(key)), &brief) {
            shelf.push_page(full);
        }
    }
    if let Some(last) = page.take() {
        shelf.push_page(last);
    }
    let (mut indexes, mut timelines) = (Index::all_of(table), Timeline::all_of(table));
    for index in &mut indexes {
        index.build(&shelf);
    }
    for timeline in &mut timelines {
        timeline.build(&shelf);
    }
    Ok(Restored { shelf, shorthand, indexes, timelines })
}

fn restore_all(
    mut all: Vec<(&str, Stored<'_>)>,
    run: Runner,
    meanwhile: &mut dyn FnMut(),
) -> Result<Rows, String> {
    // The largest first, so that no thread begins it when the others are done.
    all.sort_by_key(|(_, stored)| std::cmp::Reverse(stored.len()));
    let mut outcomes: Vec<_> = all.iter().map(|_| None).collect();
    let mut tasks: Vec<Task<'_>> = Vec::new();
    for ((name, stored), outcome) in all.into_iter().zip(&mut outcomes) {
        let found = tables().enumerate().find(|(_, table)| table.name == name);
        let (place, table) = found.ok_or_else(|| format!("there is no table {name}"))?;
        tasks.push(Box::new(move || *outcome = Some((place, table, restore(table, stored)))));
    }
    run(tasks, meanwhile);
    let mut rows = Rows::default();
    for outcome in outcomes {
        let (place, table, restored) = outcome.ok_or("a table was not read")?;
        let Restored { shelf, shorthand, indexes, timelines } =
            restored.map_err(|error| format!("{}: {error}", table.name))?;
        for row in shelf.rows() {
            rows.upkeep.note(table, &shelf.cells(row), true);
        }
        rows.shelves[place] = shelf;
        rows.shorthands[place] = shorthand.into();
        rows.indexes[place] = indexes;
        rows.timelines[place] = timelines;
        crate::site::refresh(&mut rows, table);
    }
    // 0 would say that nobody has a home yet.
    rows.moves = 1;
    Ok(rows)
}

/// The rows of a snapshot's section. `meanwhile` runs beside the tables, unless their list is damaged.
pub fn restore_rows(
    bytes: &[u8],
    run: Runner,
    meanwhile: &mut dyn FnMut(),
) -> Result<Rows, String> {
    restore_all(postcard::from_bytes(bytes).map_err(|error| error.to_string())?, run, meanwhile)
}

impl<'de> Deserialize<'de> for Rows {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        restore_all(Vec::deserialize(from)?, run_in_turn, &mut || ()).map_err(D::Error::custom)
    }
}
