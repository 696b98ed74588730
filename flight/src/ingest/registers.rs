//! Bulk load: rows of reference tables, replicated like any write and upserted by key.

use arrow::array::RecordBatch;
use arrow_flight::{
    decode::FlightRecordBatchStream,
    error::FlightError,
    sql::{CommandStatementIngest, TableExistsOption, server::PeekableFlightDataStream},
};
use flight_client::MORE_OPTION;
use futures::{StreamExt, TryStreamExt};
use schema::civil;
use schema::site::SiteTable;
use schema::table::{Mode, RowError, Table, encode_row};
use std::time::Duration;
use tonic::{Request, Status};
use warehouse::{CATALOG, Error, SCHEMA, nearest, rows_of};

use super::{Operation, analyst::Analyst};

/// What is proposed to the log at once.
const PROPOSAL_ROWS_MAX: usize = 2048;
const PROPOSAL_BYTES_MAX: usize = 1 << 20;
/// The cells of so many rows stay in the caches, of the processor and of the allocator.
const ROWS_AT_ONCE: usize = 128;
/// How long the answer waits until this node's own tables show the rows. They are safe before.
const SHOWN_WAIT_MAX: Duration = Duration::from_secs(10);
/// A part of a load is answered once the tables are no more entries behind: the log goes on with the next part while
/// the warehouse writes, which is cheapest with some hundred entries at once.
const ENTRIES_BEHIND_MAX: u64 = 300;

pub(super) async fn ingest(
    analyst: &Analyst,
    command: CommandStatementIngest,
    request: Request<PeekableFlightDataStream>,
) -> Result<i64, Status> {
    let operation = if command.temporary { Operation::Save } else { Operation::Ingest };
    let caller = analyst.admit(request.metadata(), operation).await?;
    let mut batches = super::answer::batches_of(request.into_inner());
    if command.temporary {
        return analyst.lists.take_in(&caller.session, &command, &mut batches).await;
    }
    if command.transaction_id.as_ref().is_some_and(|id| !id.is_empty()) {
        return Err(Status::invalid_argument(
            "rows are loaded for good and cannot be rolled back; load them outside a transaction",
        ));
    }
    if analyst.warehouse.site().table(&command.table).is_some_and(SiteTable::is_own) {
        return Err(refuse_declared(&command.table).into());
    }
    let table = wanted_table(&command)?;
    let mut load =
        Load { analyst, table, columns: 0, portion: Vec::new(), bytes: 0, count: 0, index: 0 };
    if let Err(status) = load.take_in(&mut batches).await {
        // What was proposed before stays in: an upsert can be sent again as it is.
        let text = match load.count {
            0 => status.message().to_owned(),
            count => format!("{}; {count} rows before it are in", status.message()),
        };
        return Err(Status::new(status.code(), text));
    }
    let is_part = command.options.get(MORE_OPTION).is_some_and(|more| more == "true");
    let behind = if is_part { ENTRIES_BEHIND_MAX } else { 0 };
    let (count, index) = (load.count, load.index.saturating_sub(behind));
    if index > analyst.warehouse.recorded_index() {
        // Somebody who asks next should see the rows; where this takes too long they come later.
        match analyst.live.wait_recorded(index, SHOWN_WAIT_MAX).await {
            Ok(()) | Err(Error::Late(_)) => (),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(count)
}

/// Rows on their way into the log, in portions that fit an entry whatever the size of the batches.
struct Load<'a> {
    analyst: &'a Analyst,
    table: &'static Table,
    /// A bit for each column that was sent.
    columns: u64,
    portion: Vec<Vec<u8>>,
    bytes: usize,
    count: i64,
    index: u64,
}

impl Load<'_> {
    async fn take_in(&mut self, batches: &mut FlightRecordBatchStream) -> Result<(), Status> {
        let (table, site) = (self.table, self.analyst.warehouse.site());
        let encode = |batch: Result<RecordBatch, FlightError>| {
            let begun = batch.map(|batch| {
                let declared = site.table(table.name).and_then(|own| {
                    let column =
                        own.columns.iter().find(|it| batch.column_by_name(&it.name).is_some())?;
                    Some(own.field(column))
                });
                tokio::task::spawn_blocking(move || {
                    if let Some(field) = declared {
                        return Err(refuse_declared(&field));
                    }
                    encoded(table, &batch).map(|rows| (sent_columns(table, &batch), rows))
                })
            });
            async {
                Ok::<_, Status>(begun?.await.map_err(|error| Error::Internal(error.to_string()))??)
            }
        };
        // The next batch is made ready while one is applied. One proposal at a time keeps the rows in their order.
        let mut ready = std::pin::pin!(batches.map(encode).buffered(2));
        while let Some((columns, rows)) = ready.try_next().await? {
            if columns != self.columns {
                self.propose().await?;
                self.columns = columns;
            }
            for row in rows {
                let row = row.map_err(Error::from)?;
                let size = row.len();
                if self.portion.len() == PROPOSAL_ROWS_MAX || self.bytes + size > PROPOSAL_BYTES_MAX
                {
                    self.propose().await?;
                }
                self.portion.push(row);
                self.bytes += size;
            }
        }
        self.propose().await
    }

    async fn propose(&mut self) -> Result<(), Status> {
        if self.portion.is_empty() {
            return Ok(());
        }
        let rows = std::mem::take(&mut self.portion);
        self.bytes = 0;
        let proposed = rows.len() as i64;
        self.index = self.analyst.live.ingest(self.table, self.columns, rows).await?;
        self.count += proposed;
        Ok(())
    }
}

fn refuse_declared(name: &str) -> Error {
    Error::Invalid(format!(
        "{name} is the site's own: fill it with `hearth import` or `hearth feed load`"
    ))
}

fn sent_columns(table: &Table, batch: &RecordBatch) -> u64 {
    let positions =
        batch.schema_ref().fields().iter().filter_map(|field| table.position(field.name()));
    positions.fold(0, |all, at| all | 1 << at)
}

/// The rows of a batch as the log has them, or why it cannot have one.
fn encoded(table: &Table, batch: &RecordBatch) -> Result<Vec<Result<Vec<u8>, RowError>>, Error> {
    let encode = |row: Vec<_>| {
        table.check(&row)?;
        table.check_key(&row)?;
        encode_row(table.trimmed(&row))
    };
    let mut rows = Vec::with_capacity(batch.num_rows());
    // Also a batch without rows has columns that may be wrong.
    for from in (0..batch.num_rows().max(1)).step_by(ROWS_AT_ONCE) {
        let part = batch.slice(from, ROWS_AT_ONCE.min(batch.num_rows() - from));
        rows.extend(rows_of(table, &part)?.map(encode));
    }
    Ok(rows)
}

fn wanted_table(command: &CommandStatementIngest) -> Result<&'static Table, Status> {
    let here = |given: &Option<String>, name: &str| {
        given.as_deref().is_none_or(|each| each.is_empty() || each == name)
    };
    if !(here(&command.catalog, CATALOG) && here(&command.schema, SCHEMA)) {
        return Err(Status::invalid_argument(format!(
            "tables are in catalog {CATALOG}, schema {SCHEMA}"
        )));
    }
    let references = || civil::TABLES.iter().filter(|each| each.mode == Mode::Reference);
    let Some(table) = civil::table(&command.table) else {
        let options = command.table_definition_options.unwrap_or_default();
        // Whoever makes a table gives it a name of its own, and no misspelt one.
        let is_made = options.if_exists() == TableExistsOption::Fail;
        let near = nearest(&command.table, references().map(|each| each.name));
        let hint = near
            .filter(|_| !is_made)
            .map_or_else(String::new, |near| format!("did you mean {near}? Otherwise, "));
        let text = format!(
            "there is no table {}; {hint}only temporary tables can be made: load it with temporary=True",
            command.table
        );
        return Err(Status::invalid_argument(text));
    };
    if table.mode != Mode::Reference {
        let text = format!(
            "table {} is kept by the cluster itself; only reference tables are loaded",
            table.name
        );
        return Err(Status::invalid_argument(text));
    }
    match command.table_definition_options.map(|options| options.if_exists()) {
        Some(TableExistsOption::Fail) => Err(Status::already_exists(format!(
            "table {} exists; load with mode append, which upserts by key",
            table.name
        ))),
        Some(TableExistsOption::Replace) => Err(Status::invalid_argument(
            "a reference table cannot be replaced; load with mode append, which upserts by key",
        )),
        _ => Ok(table),
    }
}
