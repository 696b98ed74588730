//! Warns of the lines of a list that would undo what staff have recorded since.
//!
//! The registers' merge keeps a corrected value. Homes, wearers, deaths and absences are derived from a line, so it
//! is compared before they are written: here, and in `resolution`.

use super::base::Base;
use super::texts;
use registers::Registers;
use registers::feeds::{Origin, Version, bit, held_columns};
use resolution::{Remark, Resolved, Row, TableRows};
use schema::civil::{self, WEARER};
use schema::table::{Cell, Table, decode_row};
use std::collections::BTreeMap;

/// A feed's last value of a column.
struct Stated {
    version: Version,
    column: usize,
    cell: Cell,
}

fn stated(registers: &Registers, table: &Table, key: &[u8]) -> Vec<Stated> {
    let values =
        registers.rows.standing(table, key).into_iter().flat_map(|it| it.into_values(table));
    let fed = values.filter_map(|it| match it.origin {
        Origin::Fed(version) if !version.takes_back() => {
            Some(Stated { version, column: it.column, cell: it.cell })
        }
        _ => None,
    });
    fed.collect()
}

fn feed_of(registers: &Registers, plan: &str, table: &str) -> Option<usize> {
    registers.feeds.get(&format!("{plan}.{table}")).map(|it| it.number.into())
}

/// See [`resolution::Cluster::is_from_plan`].
pub(super) fn is_from_plan(
    registers: &Registers,
    resident: &str,
    column: &str,
    plan: &str,
) -> Option<bool> {
    let (feed, table) = (feed_of(registers, plan, "resident")?, civil::table("resident")?);
    let (column, row) =
        (bit(table.position(column)?), registers.rows.standing(table, resident.as_bytes())?);
    Some(row.stamps.iter().any(|it| it.columns & column != 0 && it.version.feed_number() == feed))
}

/// The feeds of corrections and of files that only name wearers: each one's number, and its table.
pub(super) struct StaffFeeds(BTreeMap<usize, String>);

impl StaffFeeds {
    pub(super) fn of(registers: &Registers) -> Self {
        let feeds = registers.feeds.iter().filter(|it| it.spec.is_of_staff());
        Self(feeds.map(|it| (it.number.into(), it.spec.table.clone())).collect())
    }

    fn has_table(&self, table: &str) -> bool {
        self.0.values().any(|it| it == table)
    }

    fn wrote(&self, value: &Stated) -> bool {
        self.0.contains_key(&value.version.feed_number())
    }

    /// By feed: the values that are all older than the newest one of staff. A feed that has some counts alone.
    fn overtaken<'a>(
        &self,
        values: &[&'a Stated],
        own: Option<usize>,
        own_only: bool,
    ) -> Vec<Vec<&'a Stated>> {
        let is_own = |it: &Stated| Some(it.version.feed_number()) == own;
        let newest = values.iter().filter(|it| self.wrote(it)).map(|it| it.version).max();
        let own_only = own_only || values.iter().any(|it| is_own(it));
        let mut by_feed = BTreeMap::<usize, Vec<&Stated>>::new();
        for value in values.iter().filter(|it| if own_only { is_own(it) } else { !self.wrote(it) })
        {
            by_feed.entry(value.version.feed_number()).or_default().push(value);
        }
        by_feed.into_values().filter(|all| all.iter().all(|it| Some(it.version) < newest)).collect()
    }

    /// See [`resolution::Cluster::before_handover`].
    pub(super) fn before_handover(
        &self,
        registers: &Registers,
        device: &str,
        plan: &str,
        own_only: bool,
    ) -> Vec<[String; 2]> {
        let Some(table) = civil::table("device").filter(|it| self.has_table(it.name)) else {
            return Vec::new();
        };
        let columns = ["dwelling_id", WEARER].map(|it| table.position(it));
        let all = stated(registers, table, device.as_bytes());
        let values: Vec<_> = all.iter().filter(|it| columns.contains(&Some(it.column))).collect();
        let lists = self.overtaken(&values, feed_of(registers, plan, table.name), own_only);
        let text = |values: &[&Stated], column| {
            let value = values.iter().find(|it| Some(it.column) == column);
            value.and_then(|it| it.cell.as_text()).unwrap_or_default().to_owned()
        };
        lists.iter().map(|values| columns.map(|column| text(values, column))).collect()
    }
}

/// See [`resolution::Cluster::former_homes`].
pub(super) fn former_homes(registers: &Registers, resident: &str, plan: &str) -> Vec<String> {
    let (Some(homes), Some(residents)) = (civil::table("former_home"), civil::table("resident"))
    else {
        return Vec::new();
    };
    let left = registers.rows.with_first_key(homes, resident, usize::MAX);
    if left.is_empty() {
        return Vec::new();
    }
    let (feed, column) = (feed_of(registers, plan, "resident"), residents.position("household_id"));
    let listed_us = stated(registers, residents, resident.as_bytes())
        .iter()
        .find(|it| Some(it.version.feed_number()) == feed && Some(it.column) == column)
        .map(|it| it.version.time_us);
    let since = left.iter().filter_map(|row| match row.as_slice() {
        [_, Cell::Text(dwelling), .., Cell::Time(at_us)] if listed_us < Some(*at_us) => {
            Some(dwelling.clone())
        }
        _ => None,
    });
    since.collect()
}

/// Of a row of `death_case`: the day of death, or else of the cremation.
pub(super) fn day_of_death(cells: &[Cell]) -> Option<&Cell> {
    cells.iter().find(|it| matches!(it, Cell::Date(_)))
}

/// All columns of a death, if it names no other day than one after which staff have found the person alive.
fn refuted_death(base: &Base, cells: &[Cell]) -> Option<u64> {
    let (residents, resident) = (civil::table("resident")?, cells.get(1)?.as_text()?);
    let column = residents.position("death_date")?;
    let all = stated(&base.registers, residents, resident.as_bytes());
    let alive = all
        .iter()
        .find(|it| base.staff.wrote(it) && it.column == column && it.cell == Cell::Null)?;
    let is_repeated = day_of_death(cells).is_none_or(|day| {
        all.iter().any(|it| it.column == column && it.version < alive.version && it.cell == *day)
    });
    (is_repeated && base.registers.rows.population(base.today()).is_alive(resident))
        .then_some(u64::MAX)
}

/// The end of an absence, if staff have recorded an earlier return.
fn overtaken_end(base: &Base, table: &Table, cells: &[Cell]) -> Option<u64> {
    let stored = base.registers.homes().absence(cells.first()?.as_text()?)?;
    let (actor, from, until) =
        (table.position("actor")?, table.position("from_ts")?, table.position("until_ts")?);
    let is_ended = stored.is_over(base.now_us)
        && !stored.text("actor").is_empty()
        && cells.get(actor)?.as_text() != Some(stored.text("actor"));
    let is_later = matches!(cells.get(until)?, Cell::Time(it) if *it > base.now_us);
    (is_ended && is_later && *cells.get(from)? == Cell::Time(stored.from_us))
        .then(|| bit(until) | bit(actor))
}

/// Warns of each line that would undo a record of staff, and takes out the values that the merge would not hold back.
pub(super) fn keep_corrections(base: &Base, plan: &str, resolved: &mut Resolved) {
    let Resolved { tables, warnings, mentioned, .. } = resolved;
    for TableRows { table, rows } in tables {
        if !base.staff.has_table(table.name) && !["death_case", "absence"].contains(&table.name) {
            continue;
        }
        let (feed, is_derived) =
            (format!("{plan}.{}", table.name), ["death_case", "absence"].contains(&table.name));
        let is_merged = !is_derived && !base.registers.old_rules.ignores_repeats;
        let is_of_staff = base.registers.feeds.get(&feed).is_some_and(|it| it.spec.is_of_staff());
        rows.retain_mut(|Row { source, cells, columns, deleted, .. }| {
            let cells = decode_row(cells).unwrap_or_default();
            let kept = match table.name {
                _ if *deleted => None,
                "death_case" => refuted_death(base, &cells),
                "absence" => overtaken_end(base, table, &cells),
                _ if is_of_staff => None,
                _ => held_columns(&base.registers, &feed, table, &cells, *columns),
            };
            let Some(kept) = kept.map(|it| it & *columns).filter(|it| *it != 0) else {
                return true;
            };
            let names = table.columns.iter().enumerate().filter(|it| kept & bit(it.0) != 0);
            let names: Vec<_> = names.map(|it| format!("{}.{}", table.name, it.1.name)).collect();
            let reason = texts::recorded_values_stay(names.join(", "));
            warnings.push(Remark { source: *source, reason });
            let key = cells.first().and_then(Cell::as_text);
            mentioned.entry(table.name).or_default().extend(key.map(str::to_owned));
            if !is_merged {
                *columns &= !kept;
            }
            *columns != 0
        });
    }
    warnings.sort_by_key(|it| it.source);
}
