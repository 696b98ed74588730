//! The versions of events that corrections have ended: they leave their tables, and are read in `event_correction`.

use duckdb::Connection;
use schema::lake::SEALED_TABLE;
use schema::{correction, record};

use super::record::Recording;

const CORRECTIONS: &str = "hearth.civil.event_correction";

/// Whether a recording may bring corrections. A restore loads them first, and then replaces tables.
pub(super) fn are_due(recording: &Recording) -> bool {
    !recording.replaces.is_empty()
        || recording
            .appends
            .iter()
            .any(|(table, rows)| table.name == correction::TABLE && !rows.is_empty())
}

/// Deletes the rows that were corrected after a log index, and hides them in the lake until its files are replaced.
/// `readings` is the table of those that are in no file.
pub(super) fn remove_old_rows(
    connection: &Connection,
    after: u64,
    readings: &str,
) -> duckdb::Result<()> {
    let new = format!("FROM {CORRECTIONS} WHERE log_index > {after}");
    let has = |test: &str| -> duckdb::Result<bool> {
        connection.query_row(&format!("SELECT EXISTS ({new} AND {test} IS NOT NULL)"), [], |row| {
            row.get(0)
        })
    };
    let delete = |table: &str| {
        connection.execute_batch(&format!(
            "DELETE FROM {table} AS t USING ({new}) AS c \
             WHERE t.log_index = c.event_index AND t.event_id = c.event_id AND t.source = c.source"
        ))
    };
    if has("fields")? {
        delete("hearth.civil.event_record")?;
    }
    if has("device_id")? {
        delete(readings)?;
        connection.execute_batch(&format!(
            "INSERT INTO hearth.internal.erased_event \
             SELECT source, event_id, event_index, log_index {new} AND device_id IS NOT NULL"
        ))?;
    }
    Ok(())
}

/// The end of a union that adds to a table the old versions whose corrections pass a test. Empty for a table that has
/// no events.
pub(crate) fn and_old_versions(table: &str, test: &str) -> String {
    let (columns, filled) = match table {
        SEALED_TABLE => (
            "device_id, dwelling_id, ts, kind, value, unit, quality, event_recv_ts, boot_id, seq",
            "device_id",
        ),
        record::TABLE => ("kind, ts, fields, keys, resident_key, event_recv_ts", "fields"),
        _ => return String::new(),
    };
    format!(
        " UNION ALL SELECT source, event_id, {columns}, event_index FROM {CORRECTIONS} WHERE {filled} IS NOT NULL AND {test}"
    )
}

/// The same for a copy of the entries `after < log index <= through`, which must not show a later correction.
pub(crate) fn and_corrected_later(table: &str, after: u64, through: u64) -> String {
    and_old_versions(
        table,
        &format!("event_index > {after} AND event_index <= {through} AND log_index > {through}"),
    )
}
