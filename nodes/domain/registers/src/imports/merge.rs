//! Moves the register rows of a duplicate to the person who remains.

use super::journal::{Editor, Map};
use super::rows::{standing, values_of};
use crate::Registers;
use crate::feeds::Value;
use schema::table::{Cell, Mode, Table};
use schema::text::shared;
use schema::{Refusal, civil};

fn check(registers: &Registers, key: &str) -> Result<(), Refusal> {
    if !registers.rows.has("resident", key.as_bytes()) || registers.imports.survivor(key) != key {
        return Err(Refusal::not_found(shared::no_resident_unquoted(format!("{key:.64}"))));
    }
    if registers.forgotten.has(key) || registers.rows.is_restricted(key) {
        return Err(Refusal::precondition(format!("{key} is restricted or forgotten")));
    }
    Ok(())
}

impl Editor<'_, '_> {
    pub(super) fn merge(&mut self, duplicate: &str, survivor: &str) -> Result<(), Refusal> {
        if duplicate == survivor {
            return Err(Refusal::invalid("name two different residents"));
        }
        check(self.writer.registers, duplicate)?;
        check(self.writer.registers, survivor)?;
        for table in civil::TABLES.iter().filter(|table| table.mode == Mode::Reference) {
            for column in ["resident_key", "other_key", civil::WEARER] {
                let Some(at) = table.position(column) else { continue };
                for mut key in self.writer.registers.rows.having(table, column, duplicate) {
                    key.truncate(table.key);
                    self.move_row((table, key), at, survivor);
                }
            }
        }
        self.put(Map::Merged, duplicate, &survivor);
        Ok(())
    }

    /// Where the survivor has such a row already, the duplicate's fills its empty columns.
    fn move_row(
        &mut self,
        (table, mut key): (&'static Table, Vec<Cell>),
        column: usize,
        survivor: &str,
    ) {
        let mut values = values_of(table, standing(self.writer.registers, table, &key));
        if column >= table.key {
            // Another vendor's older row may name a former wearer.
            let shown = values
                .iter()
                .find(|it| it.column == column && it.cell != Cell::Null)
                .map(|it| it.cell.clone());
            let is_moved = |cell: &Cell| {
                *cell != Cell::Null && (table.name != "device" || Some(cell) == shown.as_ref())
            };
            for value in values.iter_mut().filter(|it| it.column == column && is_moved(&it.cell)) {
                value.cell = Cell::text(survivor);
            }
            return self.replace_row(table, &key, Some(values));
        }
        self.replace_row(table, &key, None);
        key[column] = Cell::text(survivor);
        if table.name == "relation" && key[0] == key[1] {
            return;
        }
        if let Some(own) = standing(self.writer.registers, table, &key) {
            let mut fills: Vec<bool> = own.row.iter().map(|cell| *cell == Cell::Null).collect();
            for (at, is_filled) in fills.iter_mut().enumerate() {
                // A roster that drops a duplicate does not say that the person has moved away.
                let has_value =
                    |it: &Value| it.column == at && it.cell != Cell::Null && !is_departure(it);
                *is_filled &= values.iter().any(has_value);
            }
            values.retain(|it| fills[it.column]);
            values.extend(own.into_all_values(table).into_iter().filter(|it| !fills[it.column]));
        }
        self.replace_row(table, &key, Some(values));
    }

    fn replace_row(&mut self, table: &'static Table, key: &[Cell], values: Option<Vec<Value>>) {
        let watched = self.recorder.watch(self.writer.registers, table, key.to_vec());
        self.store((table, key), values, "merge");
        self.recorder.record(self.writer.registers, watched, false);
    }
}

fn is_departure(value: &Value) -> bool {
    value.cell.as_text() == Some(super::MOVED)
}
