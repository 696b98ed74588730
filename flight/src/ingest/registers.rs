//! Rows of reference tables, replicated like any write and upserted by key.

use std::collections::BTreeMap;

use arrow::array::RecordBatch;
use arrow_flight::{decode::FlightRecordBatchStream, error::FlightError};
use futures::{StreamExt, TryStreamExt};
use schema::table::{Cell, RowError, Table, encode_row};
use tonic::Status;
use warehouse::{Error, rows_of};

use super::{Analyst, Progress};

/// What is proposed to the log at once.
const PROPOSAL_ROWS_MAX: usize = 2048;
const PROPOSAL_BYTES_MAX: usize = 1 << 20;
/// The cells of so many rows stay in the caches, of the processor and of the allocator.
const ROWS_AT_ONCE: usize = 128;
/// So much of a load with dates is put in order at once.
const ORDERED_BYTES_MAX: usize = 64 << 20;
const DATE: &str = "as_of";

/// A row as the log has it.
struct Row {
    bytes: Vec<u8>,
    /// The hash of its key, and the time from which it holds.
    dated: Option<(u64, i64)>,
}

/// A load `in_parts` goes to the log as it comes. Any other is read first, so that a history may come in any order.
pub(super) async fn load(
    analyst: &Analyst,
    table: &'static Table,
    batches: &mut FlightRecordBatchStream,
    in_parts: bool,
    progress: &mut Progress,
) -> Result<(), Status> {
    let site = analyst.warehouse.site();
    // `hearth load` sends parts, and warns of repeated keys itself.
    let key = table.columns.iter().take(if in_parts { 0 } else { table.key });
    let mut keys = super::keys::KeyCheck::new(key.map(|it| it.name));
    let encode = |batch: Result<RecordBatch, FlightError>| {
        let begun = batch.map(super::without_index).map(|batch| {
            let checked = keys.add(&batch);
            let declared = site.table(table.name).and_then(|own| {
                let column = own.columns.iter().find(|it| batch.column_by_name(&it.name).is_some())?;
                Some(own.field(column))
            });
            tokio::task::spawn_blocking(move || {
                if let Some(field) = declared {
                    return Err(Error::Invalid(format!(
                        "{field} is the site's own: fill it with `hearth import` or `hearth feed load`"
                    )));
                }
                let rows = encoded(table, &batch, in_parts)?;
                checked.map(|()| (sent_columns(table, &batch), rows))
            })
        });
        async {
            Ok::<_, Status>(begun?.await.map_err(|error| Error::Internal(error.to_string()))??)
        }
    };
    let mut load = Load { analyst, table, columns: 0, waiting: Vec::new(), bytes: 0, progress };
    // The next batch is made ready while one is applied. One proposal at a time keeps the rows in their order.
    let mut ready = std::pin::pin!(batches.map(encode).buffered(2));
    while let Some((columns, rows)) = ready.try_next().await? {
        if columns != load.columns {
            load.propose().await?;
            load.columns = columns;
        }
        for row in rows {
            let row = row.map_err(Error::from)?;
            let is_ordered = load.waiting.first().is_some_and(|it| it.dated.is_some());
            let is_full = if is_ordered {
                load.bytes > ORDERED_BYTES_MAX
            } else {
                !fits(load.waiting.len(), load.bytes + row.bytes.len())
            };
            if is_full {
                load.propose().await?;
            }
            load.bytes += row.bytes.len();
            load.waiting.push(row);
        }
    }
    load.propose().await
}

/// Whether a proposal of so many rows takes another, with which it has so many bytes.
fn fits(rows: usize, bytes: usize) -> bool {
    rows == 0 || (rows < PROPOSAL_ROWS_MAX && bytes <= PROPOSAL_BYTES_MAX)
}

/// Rows on their way into the log, in portions that fit an entry whatever the size of the batches.
struct Load<'a> {
    analyst: &'a Analyst,
    table: &'static Table,
    /// A bit for each column that was sent.
    columns: u64,
    waiting: Vec<Row>,
    bytes: usize,
    progress: &'a mut Progress,
}

impl Load<'_> {
    async fn propose(&mut self) -> Result<(), Status> {
        let mut rows = std::mem::take(&mut self.waiting);
        self.bytes = 0;
        order_versions(&mut rows);
        let mut rows = rows.into_iter().peekable();
        while rows.peek().is_some() {
            let (mut portion, mut bytes) = (Vec::new(), 0);
            while let Some(row) = rows.next_if(|it| fits(portion.len(), bytes + it.bytes.len())) {
                bytes += row.bytes.len();
                portion.push(row.bytes);
            }
            let count = portion.len();
            self.progress.log_index =
                self.analyst.live.ingest(self.table, self.columns, portion).await?;
            self.progress.rows += count;
        }
        Ok(())
    }
}

/// The last row of a key is its present one, so rows are sorted by date if a key's come in another order.
fn order_versions(rows: &mut [Row]) {
    let mut newest = BTreeMap::new();
    let mut dated = rows.iter().filter_map(|row| row.dated);
    if dated.any(|(key, at_us)| newest.insert(key, at_us).is_some_and(|before| before > at_us)) {
        rows.sort_by_key(|row| row.dated.map_or(i64::MAX, |(_, at_us)| at_us));
    }
}

fn sent_columns(table: &Table, batch: &RecordBatch) -> u64 {
    let positions =
        batch.schema_ref().fields().iter().filter_map(|field| table.position(field.name()));
    positions.fold(0, |all, at| all | 1 << at)
}

/// The rows of a batch as the log has them, or why it cannot have one.
fn encoded(
    table: &Table,
    batch: &RecordBatch,
    in_parts: bool,
) -> Result<Vec<Result<Row, RowError>>, Error> {
    let kind_of = |name: &str| table.position(name).map(|at| table.columns[at].kind);
    warehouse::exact::check_load(table.name, batch, kind_of)?;
    let date = table.position(DATE).filter(|_| !in_parts);
    let encode = |row: Vec<Cell>| {
        table.check(&row)?;
        table.check_key(&row)?;
        let dated = match date.map(|at| &row[at]) {
            Some(Cell::Time(at_us)) => Some((schema::hash_of(&table.key_of(&row)?), *at_us)),
            _ => None,
        };
        Ok(Row { bytes: encode_row(table.trimmed(&row))?, dated })
    };
    let mut rows = Vec::with_capacity(batch.num_rows());
    // Also a batch without rows has columns that may be wrong.
    for from in (0..batch.num_rows().max(1)).step_by(ROWS_AT_ONCE) {
        let part = batch.slice(from, ROWS_AT_ONCE.min(batch.num_rows() - from));
        rows.extend(rows_of(table, &part)?.map(encode));
    }
    Ok(rows)
}
