//! Quoting for generated SQL. Prefer a bound parameter where a statement can take one.

use chrono::DateTime;

use crate::table::Cell;

/// A string literal that evaluates to `text`. Backslashes have no special meaning in it.
pub fn literal(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}

/// A quoted identifier for one table, column or alias. A dot is part of the name.
pub fn identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// An expression of exactly this value and type, which DuckDB and DataFusion read alike. `None` for a list, a text with
/// a NUL, and a time beyond the calendar.
pub fn constant(value: &Cell) -> Option<String> {
    Some(match value {
        Cell::Null => "NULL".to_owned(),
        Cell::Bool(value) => value.to_string(),
        Cell::Int(value) => format!("CAST({value} AS BIGINT)"),
        Cell::Real(value) => format!("CAST('{value:?}' AS DOUBLE)"),
        Cell::Text(text) if !text.contains('\0') => literal(text),
        Cell::Time(us) => {
            let time = DateTime::from_timestamp_micros(*us)?.naive_utc();
            format!("CAST('{time}Z' AS TIMESTAMP(6))")
        }
        Cell::Date(days) => {
            let day = DateTime::from_timestamp(i64::from(*days) * 86_400, 0)?.date_naive();
            format!("DATE '{day}'")
        }
        Cell::Text(_) | Cell::Texts(_) | Cell::Ints(_) | Cell::Reasons(_) => return None,
    })
}
