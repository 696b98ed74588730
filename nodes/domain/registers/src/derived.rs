//! Keeps the rows of [`schema::derived`] and records their history.

use crate::{Registers, keep_history};
use schema::derived::{CASE, CASE_COLUMNS_OMITTED, CASE_RETENTION_US, CLAIM};
use schema::table::{Cell, Table};
use schema::{At, CellRef, Changes, civil};

/// How many expired cases one changed case removes at most.
const EXPIRED_AT_ONCE: usize = 8;

impl Registers {
    /// Keeps a row of `alert` for features. Its history is separate from that of `alert`, which also has old
    /// cases that were no longer in memory at the upgrade to level 8.
    pub fn put_case(&mut self, at: At, mut row: Vec<Cell>, changes: &mut Changes) {
        let Some(alert) = civil::table("alert") else { return };
        for column in CASE_COLUMNS_OMITTED.iter().filter_map(|name| alert.position(name)) {
            row[column] = Cell::Null;
        }
        self.put_derived(at, (alert, &CASE), &row, changes);
        self.expire_cases(alert, at.time_us - CASE_RETENTION_US);
    }

    pub fn put_claim(&mut self, at: At, row: &[Cell], changes: &mut Changes) {
        self.put_derived(at, (&CLAIM, &CLAIM), row, changes);
    }

    /// Replaces or removes a dwelling's row of `monitoring_pause`.
    pub fn put_pause(
        &mut self,
        at: At,
        (dwelling, row): (&str, Option<&[Cell]>),
        changes: &mut Changes,
    ) {
        let Some(table) = civil::table("monitoring_pause") else { return };
        if let Some(row) = row {
            self.put_derived(at, (table, table), row, changes);
            changes.upsert(table, row);
        } else if self.rows.remove(table, dwelling.as_bytes()).is_some() {
            changes.delete(table, &[Cell::text(dwelling)]);
        }
    }

    /// Replaces or removes a row of `task`, which has no history.
    pub fn put_task(&mut self, id: &str, row: Option<&[Cell]>, changes: &mut Changes) {
        let Some(table) = civil::table("task") else { return };
        if let Some(row) = row {
            debug_assert_eq!(table.check(row), Ok(()));
            if self.rows.put(table, row, id.as_bytes(), Some(&[])) == Ok(true) {
                changes.upsert(table, row);
            }
        } else if self.rows.remove(table, id.as_bytes()).is_some() {
            changes.delete(table, &[Cell::text(id)]);
        }
    }

    fn put_derived(
        &mut self,
        at: At,
        (table, recorded_as): (&Table, &Table),
        row: &[Cell],
        changes: &mut Changes,
    ) {
        debug_assert_eq!(table.check(row), Ok(()));
        let Some(key) = row.first().and_then(Cell::as_text) else { return };
        if self.rows.put(table, row, key.as_bytes(), Some(&[])) == Ok(true) {
            keep_history(changes, (at.index, at.time_us), (recorded_as, key, Some(row)));
        }
    }

    /// Case ids sort by the time of raising. No window reaches an expired case, so the history needs no entry.
    fn expire_cases(&mut self, alert: &Table, before_us: i64) {
        let oldest = self.rows.after(alert.name, "").take(EXPIRED_AT_ONCE);
        let expired =
            oldest.map_while(|mut row| match row.clone().nth(alert.position("raised_ts")?)? {
                CellRef::Time(raised_us) if raised_us < before_us => {
                    row.next_text().map(<[u8]>::to_vec)
                }
                _ => None,
            });
        for key in expired.collect::<Vec<_>>() {
            self.rows.remove(alert, &key);
        }
    }
}
