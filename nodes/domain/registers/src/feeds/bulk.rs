//! Rows that come without a feed, by Flight SQL or `hearth load`.
//!
//! A column that no feed has written takes the value as it is, which costs no version. In the others the load is one
//! more source of the merge.

use super::merge::merge_columns;
use super::spec::KEPT_BY_STATE;
use super::version::BULK;
use super::{Corrections, Standing, Version, Write, bit};
use schema::civil::WEARING;
use schema::table::{Cell, RowError, Table};

/// One load into one table.
pub(crate) struct Bulk {
    pub(crate) table: &'static Table,
    /// A bit for each column that was sent.
    pub(crate) columns: u64,
    pub(crate) now_us: i64,
    pub(crate) corrections: Corrections,
}

impl Bulk {
    /// A device that moves to another dwelling does not take its wearer and its room along.
    fn columns_of(&self, stored: &[Cell], cells: &[Cell]) -> u64 {
        let table = self.table;
        let moves = table.name == "device"
            && table
                .position("dwelling_id")
                .is_some_and(|at| self.columns & bit(at) != 0 && stored.get(at) != cells.get(at));
        let wearing = WEARING.iter().chain(&["room"]).filter(|_| moves);
        let wearing = wearing.filter_map(|it| table.position(it));
        wearing.fold(self.columns, |all, at| all | bit(at))
    }

    /// Merges a row into the stored one. A changed row holds from now, unless it has an `as_of`.
    pub(crate) fn merge(&self, standing: &mut Standing, cells: &[Cell]) -> Result<(), RowError> {
        let (table, before) = (self.table, standing.row.clone());
        let (columns, date) = (self.columns_of(&before, cells), table.position("as_of"));
        let stated_us = match date.and_then(|at| cells.get(at)) {
            Some(Cell::Time(it)) => Some(*it),
            _ => None,
        };
        let version = Version { time_us: stated_us.unwrap_or(self.now_us), seq: 0, feed: BULK };
        let write =
            Write { cells, columns, version, released: &[], corrections: Some(&self.corrections) };
        let (overriding, mut has_changed) =
            (self.corrections.overriding_columns(standing, &write), false);
        for at in (table.key..cells.len()).filter(|at| columns & bit(*at) != 0 && Some(*at) != date)
        {
            let newest = standing.versions(at).max();
            if let Some(newest) = newest {
                // The load comes after all that is stored. A value that it only confirms keeps its date.
                let after = Version { feed: BULK, ..newest }.overriding(newest.overrides());
                let version = if before[at] == cells[at] { after } else { after.max(version) };
                merge_columns(standing, &Write { columns: bit(at), version, ..write }, overriding)?;
            } else {
                standing.row[at].clone_from(&cells[at]);
            }
            has_changed |=
                standing.row[at] != before[at] && !KEPT_BY_STATE.contains(&table.columns[at].name);
        }
        if let Some(at) = date.filter(|_| has_changed || stated_us.is_some()) {
            standing.row[at] = Cell::Time(version.time_us);
        }
        Ok(())
    }
}
