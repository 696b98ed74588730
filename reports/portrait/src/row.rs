//! Cells of a register's row by their names.

use schema::civil;
use schema::table::Cell;

pub(crate) type Row = Vec<Cell>;

pub(crate) fn cell<'a>(table: &str, row: &'a [Cell], column: &str) -> Option<&'a Cell> {
    row.get(civil::table(table)?.position(column)?)
}

pub(crate) fn text<'a>(table: &str, row: &'a [Cell], column: &str) -> Option<&'a str> {
    cell(table, row, column)?.as_text()
}

pub(crate) fn time(table: &str, row: &[Cell], column: &str) -> Option<i64> {
    match cell(table, row, column)? {
        Cell::Time(at_us) => Some(*at_us),
        _ => None,
    }
}

pub(crate) fn date(table: &str, row: &[Cell], column: &str) -> Option<i32> {
    match cell(table, row, column)? {
        Cell::Date(days) => Some(*days),
        _ => None,
    }
}
