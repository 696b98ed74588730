//! Loads a table's file of which the cluster refuses some rows.

use crate::analytics::sql::failure;
use crate::ingestion::refused_lines::RefusedLines;
use anyhow::Context as _;
use formats::LineError;
use schema::table::Table;
use std::path::Path;

/// With more rejected rows, the file itself is wrong.
const REJECTED_MAX: u64 = 100;

/// Two rows that contradict each other refuse the whole file, since each would pass alone.
pub(super) fn is_about_a_row(error: &warehouse::Error) -> bool {
    matches!(error, warehouse::Error::Invalid(cause) if !cause.starts_with("rows "))
}

/// Sends the file in its own order, and halves each refused batch until the bad rows are alone. Returns how many rows
/// were stored.
pub(super) async fn load_good_rows(
    client: &mut flight_client::Client,
    table: &Table,
    file: &Path,
    refused: &mut RefusedLines,
) -> anyhow::Result<u64> {
    let (mut pending, mut line) = (Vec::new(), 1);
    let read = warehouse::read_parquet_batches(file, |batch| {
        let first = line;
        line += batch.num_rows() as u64;
        pending.push((first, batch));
        Ok(())
    });
    read.map_err(|error| failure(&error))?;
    pending.reverse();
    let (mut stored, limit) = (0, refused.count + REJECTED_MAX);
    while let Some((line, batch)) = pending.pop() {
        let rows = batch.num_rows();
        match client.ingest_part(table.name, vec![batch.clone()]).await {
            Ok(_) => stored += rows as u64,
            Err(error) if !is_about_a_row(&error) || refused.count == limit => {
                return Err(failure(&error)).with_context(|| file.display().to_string());
            }
            Err(error) if rows <= 1 => {
                let reason = error.to_string().replace("row 0: ", "");
                refused.add(file, &LineError::new(line, reason));
            }
            Err(_) => {
                let half = rows / 2;
                pending.push((line + half as u64, batch.slice(half, rows - half)));
                pending.push((line, batch.slice(0, half)));
            }
        }
    }
    Ok(stored)
}
