//! Department rows into the reference tables.

use crate::erasure::OF_ERASED;
use crate::feeds::{Bulk, Corrections};
use crate::history::key_text;
use crate::{DeadLetter, Writer, past};
use schema::table::{Cell, Mode, RowError, Table, decode_into};
use schema::{Refusal, civil};

impl Writer<'_> {
    /// Whole rows, as the cluster itself writes them, and as loads did up to version 1.1.
    pub fn upsert_rows(&mut self, table: &str, rows: &[Vec<u8>]) -> Result<u32, Refusal> {
        self.load_rows(table, None, rows)
    }

    /// Merges the `columns` of a bulk load's rows, one bit each, and returns how many rows have changed.
    pub fn load_rows(
        &mut self,
        table: &str,
        columns: Option<u64>,
        rows: &[Vec<u8>],
    ) -> Result<u32, Refusal> {
        let Some(table) = civil::table(table).filter(|table| table.mode == Mode::Reference) else {
            let said = format!(
                "{table:?} is not a reference table: its rows come from the cluster itself"
            );
            return Err(Refusal::invalid(said));
        };
        // All or nothing: every row is checked before the first one moves.
        let mut row = Vec::new();
        let invalid = |error: RowError| Refusal::invalid(error.to_string());
        for bytes in rows {
            decode_into(bytes, &mut row).map_err(invalid)?;
            table.pad(&mut row);
            table.check(&row).and_then(|()| table.check_key(&row)).map_err(invalid)?;
            self.registers.rows.site().check_row(table, &row).map_err(Refusal::invalid)?;
        }
        let bulk = columns.map(|columns| {
            let corrections = Corrections::agreed(self.registers, table).unwrap_or_default();
            Bulk { table, columns, now_us: self.at.time_us, corrections }
        });
        let mut changed = 0;
        for bytes in rows {
            // To decode a row again takes less than the memory to keep them all.
            decode_into(bytes, &mut row).map_err(invalid)?;
            let key = table.key_of(&row).map_err(invalid)?;
            // A load that does not know wearers and rooms keeps them, unless the device moves to another dwelling.
            if table.name == "device"
                && bulk.is_none()
                && let Some(stored) = self.registers.rows.get(table.name, &key)
                && stored.get(1) == row.get(1)
            {
                row.extend(stored.into_iter().skip(row.len()));
            }
            table.pad(&mut row);
            if self.is_of_erased(table, &row) {
                self.keep_letter(DeadLetter::new("feed", table.name, OF_ERASED, &[]));
                continue;
            }
            self.registers.forgotten.blank(table, &mut row);
            self.announce_row(table, &row);
            let was_taken_back = self.put_back_by(table, &key);
            let (mut behind, mut is_shown_anew) = (None, true);
            if let Some(bulk) = &bulk
                && let Some(mut standing) = self.registers.rows.standing(table, &key)
            {
                let before = standing.row.clone();
                bulk.merge(&mut standing, &row).map_err(invalid)?;
                behind = standing.behind().ok().filter(|_| !standing.stamps.is_empty());
                (is_shown_anew, row) = (standing.row != before, standing.row);
            }
            let is_put =
                self.registers.rows.put(table, &row, &key, behind.as_deref()).unwrap_or(false);
            if (is_put && is_shown_anew) || was_taken_back {
                self.learn_row(table, &row);
                self.changes.upsert(table, &row);
                changed += 1;
            }
        }
        Ok(changed)
    }

    /// A row of this key is about to change.
    pub fn announce_row(&mut self, table: &Table, row: &[Cell]) {
        past::before_change(self, table, row);
        if let Some(key) = row.first().and_then(Cell::as_text) {
            self.follower.row_changes(table, key, &self.registers.rows);
        }
    }

    /// What else follows from a row that was put in its place.
    pub fn learn_row(&mut self, table: &Table, row: &[Cell]) {
        past::after_change(self, table, row);
        if table.name == "relation" && !agrees(table, row) {
            self.registers.withdrawn_consents.extend(relative_of(table, row));
        }
        if let Some(key) = row.first().and_then(Cell::as_text) {
            self.follower.row_changed(table, key, &self.registers.rows);
        }
        if self.has_history(table) {
            self.keep_history(table, &key_text(table, row), Some(row));
        }
    }

    /// What follows from a row that is gone; `before` is how it stood.
    pub fn forget_row(&mut self, table: &Table, before: &[Cell]) {
        self.registers.rows.past.remove(table, before);
        self.registers.identities.note_withdrawal(table, before);
        if table.name == "relation" {
            self.registers.withdrawn_consents.extend(relative_of(table, before));
        }
        let Some(key) = before.first().and_then(Cell::as_text) else { return };
        self.follower.row_changed(table, key, &self.registers.rows);
        if self.has_history(table) {
            self.keep_history(table, &key_text(table, before), None);
        }
    }

    /// A row that was taken back stands in its place again, with its versions, to be held against what
    /// comes; false where there is none. Whoever calls looks whether it may stay.
    pub(crate) fn put_back_by(&mut self, table: &Table, key: &[u8]) -> bool {
        let Some(stored) = self.registers.tombstones.take(table, key) else { return false };
        self.registers.rows.put_stored(table, key, &stored).is_ok()
    }
}

fn relative_of(table: &Table, row: &[Cell]) -> Option<String> {
    let relative = table.position("other_key").and_then(|at| row.get(at)?.as_text());
    relative.map(str::to_owned)
}

/// Whether a row of `relation` says in so many words that the relative may know.
fn agrees(table: &Table, row: &[Cell]) -> bool {
    let cell = table.position("consent").and_then(|at| row.get(at));
    matches!(cell, Some(Cell::Bool(true)))
}
