//! The earlier values of the rows that policies read, by the time from which each was valid.
//!
//! Only columns that have changed take memory. Masks are never kept, and a row's past goes with the row.

use crate::Writer;
use crate::feeds::{Standing, Write, bit};
use crate::people::HOUSEHOLD;
use imbl::{OrdMap, OrdSet};
use schema::Zone;
use schema::calendar::Day;
use schema::table::{Cell, Table};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// New tables go last: the position is part of a stored key.
const TABLES: [&str; 5] =
    ["resident", "household", "health_summary", "resident_value", "household_value"];
/// A new value of these is a correction for all time.
const TIMELESS: [&str; 9] = [
    "id_mask",
    "name_mask",
    "sex",
    "birth_ym",
    "ethnic_code",
    "death_date",
    "updated",
    "src_dept",
    "as_of",
];
/// The first known value of these also counts for the time before it.
const LASTING: [&str; 3] = ["hukou_code12", "household_id", "size"];
/// Values kept for a column. The oldest are dropped, and their time becomes unknown.
const VALUES_MAX: usize = 120;

/// Sets of columns whose months are kept for a row.
const STATED_MAX: usize = 16;

/// A column's value from a time on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DatedCell {
    column: usize,
    pub from_us: i64,
    pub cell: Cell,
}

/// The last 64 months for which a feed has sent some columns, changed or not. Departments send whole lists, and a
/// correction of March's says nothing about April.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct Stated {
    columns: u64,
    newest: i64,
    /// The lowest bit is the newest month.
    months: u64,
}

impl Stated {
    fn add(&mut self, month: i64) {
        let shifted = |bits: u64, by: i64| if by < 64 { bits << by } else { 0 };
        let newest = self.newest.max(month);
        self.months = shifted(self.months, newest - self.newest) | shifted(1, newest - month);
        self.newest = newest;
    }

    fn after(&self, month: i64) -> Option<i64> {
        let all =
            (0..64_i64).filter(|back| self.months >> back & 1 == 1).map(|back| self.newest - back);
        all.filter(|it| *it > month).min()
    }
}

/// Months since the year 0. The zone is fixed, since the numbers are stored.
fn month_of(time_us: i64) -> i64 {
    let day = Day::of_days(Zone::DEFAULT.day(time_us));
    day.year() * 12 + i64::from(day.month()) - 1
}

/// Noon of a month's first day in UTC, which is that day nearly everywhere.
fn start_us(month: i64) -> i64 {
    let days = Day::new(month.div_euclid(12), month.rem_euclid(12) as u8 + 1, 1).days();
    (days * 24 + 12).saturating_mul(3_600_000_000)
}

/// Rows are identified by a 64-bit hash of table and key.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Past {
    /// All nodes keep it.
    pub is_kept: bool,
    /// The earliest `as_of` of rows whose own is later by now.
    first_us: OrdMap<u64, i64>,
    stated: OrdMap<u64, Vec<Stated>>,
    /// By column, then time.
    values: OrdMap<u64, Arc<[DatedCell]>>,
    /// A household and somebody who has belonged to it and to another.
    movers: OrdSet<(String, String)>,
}

/// The past of one row.
#[derive(Clone, Copy, Debug, Default)]
pub struct RowPast<'a> {
    /// `None` if it is the row's own `as_of`.
    pub first_us: Option<i64>,
    values: &'a [DatedCell],
}

impl<'a> RowPast<'a> {
    /// Oldest first, ending with the present value. Empty if the column has always had that.
    pub fn column(&self, column: usize) -> &'a [DatedCell] {
        let start = self.values.partition_point(|it| it.column < column);
        &self.values[start..self.values.partition_point(|it| it.column <= column)]
    }
}

fn id_of(table: &str, key: &[u8]) -> Option<u64> {
    // FNV-1a, since the hash is stored and may never change.
    let table = TABLES.iter().position(|it| *it == table)? as u8;
    let mix = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
    Some([table].iter().chain(key).fold(0xcbf2_9ce4_8422_2325, mix))
}

fn as_of(table: &Table, row: &Standing) -> Option<i64> {
    if let Cell::Time(at_us) = row.row.get(table.position("as_of")?)? { Some(*at_us) } else { None }
}

fn stamped_us(row: &Standing, column: usize) -> Option<i64> {
    row.stamps.iter().find(|it| it.columns & bit(column) != 0).map(|it| it.version.time_us)
}

fn dated_columns(table: &Table) -> impl Iterator<Item = usize> {
    (table.key..table.columns.len()).filter(|at| !TIMELESS.contains(&table.columns[*at].name))
}

/// What a write says about a row.
struct Update<'a> {
    before: &'a Standing,
    values: Vec<DatedCell>,
    /// The row's `as_of` afterwards.
    as_of_us: Option<i64>,
    /// Newer values stay in the row, so these hold only until the next one.
    is_late: bool,
}

impl Past {
    /// Whether a column's first known value also counts for earlier times.
    pub fn reaches_back(column: &str) -> bool {
        TIMELESS.contains(&column) || LASTING.contains(&column)
    }

    pub fn of(&self, table: &str, key: &[u8]) -> RowPast<'_> {
        id_of(table, key).map_or_else(RowPast::default, |id| self.by_id(id))
    }

    fn by_id(&self, id: u64) -> RowPast<'_> {
        let values = self.values.get(&id).map_or(&[][..], |it| it);
        RowPast { first_us: self.first_us.get(&id).copied(), values }
    }

    /// Who has moved into or out of a household.
    pub fn movers<'a>(&'a self, household: &str) -> Vec<&'a str> {
        if self.movers.is_empty() {
            return Vec::new();
        }
        let all = self.movers.range((household.to_owned(), String::new())..);
        all.take_while(|it| it.0 == household).map(|it| it.1.as_str()).collect()
    }

    /// Returns whether anything has changed.
    fn update(&mut self, table: &Table, (id, key): (u64, &[u8]), update: &Update<'_>) -> bool {
        let (known, before) = (self.by_id(id), update.before);
        let old_first = known.first_us.or_else(|| as_of(table, before)).unwrap_or(i64::MIN);
        let first = update.values.iter().map(|it| it.from_us).fold(old_first, i64::min);
        let mut all = Vec::new();
        for column in dated_columns(table) {
            let new = update.values.iter().find(|it| it.column == column);
            let mut values = known.column(column).to_vec();
            if new.is_some() || first < old_first {
                let name = table.columns[column].name;
                let cell = before.row.get(column).unwrap_or(&Cell::Null);
                let old = |from_us| DatedCell { column, from_us, cell: cell.clone() };
                let stamped = stamped_us(before, column);
                if values.is_empty() {
                    values.push(old(stamped.map_or(old_first, |it| it.min(old_first))));
                }
                // The last confirmation of the old value limits what a late row can replace.
                let newest = values.last().map(|it| it.from_us);
                values.extend(stamped.filter(|it| Some(*it) > newest).map(old));
                if let Some(new) = new {
                    if update.is_late {
                        self.confirm_after(id, new, &mut values);
                    }
                    let is_newer = |it: &DatedCell| update.is_late && it.from_us > new.from_us;
                    values.retain(|it| it.from_us < new.from_us || is_newer(it));
                    let at = values.partition_point(|it| it.from_us < new.from_us);
                    values.insert(at, new.clone());
                }
                prune(&mut values, name, first);
            }
            all.append(&mut values);
        }
        let has_changed = all != known.values;
        if has_changed {
            self.store(table, (id, key), all);
        }
        if first == update.as_of_us.unwrap_or(i64::MIN) {
            self.first_us.remove(&id);
        } else if self.first_us.get(&id) != Some(&first) {
            self.first_us.insert(id, first);
        }
        has_changed || first < old_first
    }

    /// Repeats the value that a late one interrupts, in the next month for which it was sent.
    fn confirm_after(&self, id: u64, late: &DatedCell, values: &mut Vec<DatedCell>) -> Option<()> {
        let stated = self.stated.get(&id)?.iter().filter(|it| it.columns & bit(late.column) != 0);
        let month = stated.filter_map(|it| it.after(month_of(late.from_us))).min()?;
        let next = values.partition_point(|it| it.from_us <= late.from_us);
        let interrupted = values.get(next.checked_sub(1)?)?.clone();
        (month < month_of(values.get(next)?.from_us))
            .then(|| values.insert(next, DatedCell { from_us: start_us(month), ..interrupted }))
    }

    fn note_stated(&mut self, id: u64, columns: u64, time_us: i64) {
        let (all, month) = (self.stated.entry(id).or_default(), month_of(time_us));
        if let Some(known) = all.iter_mut().find(|it| it.columns == columns) {
            known.add(month);
        } else if all.len() < STATED_MAX {
            all.reserve_exact(1);
            all.push(Stated { columns, newest: month, months: 1 });
        }
    }

    fn store(&mut self, table: &Table, (id, key): (u64, &[u8]), values: Vec<DatedCell>) {
        let mover = |it: &DatedCell| {
            let household = it.cell.as_text().filter(|_| it.column == HOUSEHOLD)?;
            (table.name == "resident")
                .then(|| (household.to_owned(), String::from_utf8_lossy(key).into_owned()))
        };
        for old in self.values.remove(&id).unwrap_or_default().iter().filter_map(mover) {
            self.movers.remove(&old);
        }
        self.movers.extend(values.iter().filter_map(mover));
        if !values.is_empty() {
            self.values.insert(id, values.into());
        }
    }

    /// The columns of a row that have a value from exactly this time on.
    pub(crate) fn columns_from(&self, table: &Table, row: &[Cell], from_us: i64) -> u64 {
        let values = self.key_of(table, row).map_or(&[][..], |it| self.by_id(it.0).values);
        values.iter().filter(|it| it.from_us == from_us).fold(0, |all, it| all | bit(it.column))
    }

    /// Removes the values of an undone list that a later list has replaced by others. Returns whether there were any.
    pub(crate) fn retract(
        &mut self,
        table: &Table,
        row: &[Cell],
        is_undone: &dyn Fn(usize, &DatedCell) -> bool,
    ) -> bool {
        let Some((id, key)) = self.key_of(table, row) else { return false };
        let known = self.by_id(id).values;
        let kept = known.iter().enumerate().filter(|(at, it)| {
            let next = known.get(at + 1).filter(|next| next.column == it.column);
            next.is_none_or(|next| next.cell == it.cell) || !is_undone(it.column, it)
        });
        let kept: Vec<DatedCell> = kept.map(|it| it.1.clone()).collect();
        let has_changed = kept.len() < known.len();
        if has_changed {
            self.store(table, (id, &key), kept);
        }
        has_changed
    }

    pub(crate) fn remove(&mut self, table: &Table, row: &[Cell]) {
        if let Some((id, key)) = self.key_of(table, row) {
            self.first_us.remove(&id);
            self.stated.remove(&id);
            self.store(table, (id, &key), Vec::new());
        }
    }

    fn key_of(&self, table: &Table, row: &[Cell]) -> Option<(u64, Vec<u8>)> {
        let is_dated = self.is_kept && TABLES.contains(&table.name);
        let key = is_dated.then(|| table.key_of(row).ok())??;
        Some((id_of(table.name, &key)?, key))
    }
}

/// Drops what the row itself says as well.
fn prune(values: &mut Vec<DatedCell>, column: &str, first_us: i64) {
    let unknown = values.iter().take_while(|it| it.cell == Cell::Null).count();
    values.drain(..unknown.max(values.len().saturating_sub(VALUES_MAX)));
    let is_plain = values.first().is_some_and(|oldest| {
        // Since when somebody has had a household tells newcomers from other members.
        let lasts = LASTING.contains(&column) && column != "household_id";
        values.iter().all(|it| it.cell == oldest.cell) && (oldest.from_us <= first_us || lasts)
    });
    if is_plain {
        values.clear();
    }
}

/// Remembers a row that may be about to change.
pub(crate) fn before_change(writer: &mut Writer<'_>, table: &Table, row: &[Cell]) {
    let rows = &writer.registers.rows;
    let key = rows.past.key_of(table, row);
    writer.before = key.and_then(|(_, key)| rows.standing(table, &key));
}

/// Dates the columns in which a row differs from the remembered one.
pub(crate) fn after_change(writer: &mut Writer<'_>, table: &Table, row: &[Cell]) -> Option<()> {
    let before =
        writer.before.take().filter(|it| it.row.get(..table.key) == row.get(..table.key))?;
    let rows = &mut writer.registers.rows;
    let (id, key) = rows.past.key_of(table, row)?;
    let after = rows.standing(table, &key)?;
    let (old_us, as_of_us) = (as_of(table, &before), as_of(table, &after));
    // A bulk load leaves the feeds' stamps as they were.
    let is_bulk = before.stamps == after.stamps && old_us != as_of_us;
    let values = dated_columns(table).filter_map(|column| {
        let stamp = |row| stamped_us(row, column).filter(|_| !is_bulk);
        // A value that an undo has removed was never valid.
        let from_us = stamp(&after).or(stamp(&before)).or(as_of_us).unwrap_or(writer.at.time_us);
        let cell = after.row.get(column)?;
        let is_backdated = Some(from_us) < stamp(&before).or(old_us) && *cell != Cell::Null;
        (before.row.get(column) != Some(cell) || is_backdated).then(|| DatedCell {
            column,
            from_us,
            cell: cell.clone(),
        })
    });
    let update = Update { before: &before, values: values.collect(), as_of_us, is_late: false };
    rows.past.update(table, (id, &key), &update);
    for old in &before.stamps {
        let month = month_of(old.version.time_us);
        let later = after.stamps.iter().filter(|it| month_of(it.version.time_us) > month);
        let replaced = later.fold(0, |columns, it| columns | it.columns) & old.columns;
        if replaced != 0 {
            rows.past.note_stated(id, replaced, old.version.time_us);
        }
    }
    Some(())
}

/// Keeps the columns of a feed's row that are older than those of the remembered row.
pub(crate) fn keep_late(writer: &mut Writer<'_>, table: &Table, write: &Write<'_>) -> Option<()> {
    let (before, from_us) = (writer.before.as_ref()?, write.version.time_us);
    let late = dated_columns(table)
        .filter(|at| write.columns & bit(*at) != 0 && stamped_us(before, *at) > Some(from_us));
    let value =
        |column: usize| Some(DatedCell { column, from_us, cell: write.cells.get(column)?.clone() });
    let values: Vec<DatedCell> = late.filter_map(value).collect();
    if values.is_empty() || write.version.takes_back() || table.check(write.cells).is_err() {
        return None;
    }
    let rows = &mut writer.registers.rows;
    let (id, key) = rows.past.key_of(table, write.cells)?;
    let update = Update { before, values, as_of_us: as_of(table, before), is_late: true };
    rows.past.note_stated(id, write.columns, from_us);
    if rows.past.update(table, (id, &key), &update) {
        writer.follower.row_changed(table, write.cells.first()?.as_text()?, rows);
    }
    Some(())
}
