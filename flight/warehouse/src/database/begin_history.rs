//! The first words of a table's history: its rows as they stand, in the form in which changes are written
//! from then on.

use schema::sql::{identifier, literal};
use schema::table::{Column, ColumnType, Table};

use super::layout::full_name;
use crate::{CATALOG, SCHEMA};

/// Before whatever else the entry changed.
const SEQ: i32 = -1;

/// Writes the rows of a table into `register_history`, as known from a log entry on.
pub(super) fn begin_history(table: &Table, log_index: u64, time_us: i64) -> String {
    let key = table.columns.iter().take(table.key).map(|column| identifier(column.name));
    let cells =
        table.columns.iter().map(|column| format!("{}, {}", literal(column.name), value(column)));
    // A patch of nothing leaves out what is empty.
    format!(
        "INSERT INTO {CATALOG}.{SCHEMA}.register_history SELECT {}, concat_ws('|', {}), {log_index}, \
         {SEQ}, 0, make_timestamp({time_us}), \
         CAST(json_merge_patch('{{}}', json_object({})) AS VARCHAR) FROM {}",
        literal(table.name),
        key.collect::<Vec<_>>().join(", "),
        cells.collect::<Vec<_>>().join(", "),
        full_name(table)
    )
}

/// Times in microseconds and dates in days since 1970; JSON has no word for a number that is not finite.
fn value(column: &Column) -> String {
    let name = identifier(column.name);
    match column.kind {
        ColumnType::Time => format!("epoch_us({name})"),
        ColumnType::Date => format!("{name} - DATE '1970-01-01'"),
        ColumnType::Real => format!(
            "CASE WHEN isfinite({name}) THEN to_json({name}) ELSE to_json(CAST({name} AS VARCHAR)) END"
        ),
        _ => name,
    }
}
