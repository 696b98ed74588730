//! Bulk loads: into a temporary table, a register, a declared table, or the events.

mod events;
mod keys;
mod own_table;
mod registers;

use std::collections::BTreeSet;
use std::time::Duration;

use arrow::array::RecordBatch;
use arrow_flight::sql::{
    CommandStatementIngest, TableExistsOption, server::PeekableFlightDataStream,
};
use flight_client::MORE_OPTION;
use schema::civil;
use schema::lake::SEALED_TABLE as EVENT_TABLE;
use schema::table::{Mode, Table};
use tonic::{Request, Status};
use warehouse::{CATALOG, Error, Ingested, SCHEMA, nearest};

use super::{Operation, analyst::Analyst};

/// How long the answer waits until this node's own tables show the rows. They are safe before.
const SHOWN_WAIT_MAX: Duration = Duration::from_secs(10);
/// A part of a load is answered once the tables are no more entries behind: the log goes on with the next part while
/// the warehouse writes, which is cheapest with some hundred entries at once.
const ENTRIES_BEHIND_MAX: u64 = 300;

/// How far a load has come.
#[derive(Default)]
struct Progress {
    /// The rows before the first that has failed, which are all in.
    rows: usize,
    log_index: u64,
}

impl Progress {
    /// Notes a portion that ends before the row `end`. `row_of` gives the row of a position in the portion.
    fn add(
        &mut self,
        ingested: &Ingested,
        end: usize,
        row_of: impl Fn(usize) -> usize,
    ) -> Result<(), Status> {
        self.log_index = self.log_index.max(ingested.log_index);
        let Some((at, reason)) = ingested.rejected.first() else {
            self.rows = end;
            return Ok(());
        };
        // Rows after the refused one are in too, so this message does the counting.
        self.rows = 0;
        let refused: BTreeSet<usize> = ingested.rejected.iter().map(|it| row_of(it.0)).collect();
        Err(Status::invalid_argument(format!(
            "row {}: {reason}; the load has stopped after {end} rows, of which {} had something refused, \
             and the rest of them is in",
            row_of(*at) + 1,
            refused.len()
        )))
    }
}

pub(super) async fn ingest(
    analyst: &Analyst,
    command: CommandStatementIngest,
    request: Request<PeekableFlightDataStream>,
) -> Result<i64, Status> {
    let operation = match command.table.as_str() {
        _ if command.temporary => Operation::Save,
        EVENT_TABLE => Operation::IngestEvents,
        _ => Operation::Ingest,
    };
    let caller = analyst.admit(request.metadata(), operation).await?;
    let batches = &mut super::answer::batches_of(request.into_inner());
    if command.temporary {
        return analyst.lists.take_in(&caller.scope, &command, batches).await;
    }
    check_place(&command)?;
    let (site, mut progress) = (analyst.warehouse.site(), Progress::default());
    let more = command.options.get(MORE_OPTION);
    let loaded = if operation == Operation::IngestEvents {
        check_mode(&command)?;
        events::load(analyst, batches, &mut progress).await
    } else if let Some(table) = site.table(&command.table).filter(|it| it.is_own()) {
        check_mode(&command)?;
        own_table::load(analyst, table, batches, &mut progress).await
    } else {
        let table = wanted_register(&command)?;
        check_mode(&command)?;
        registers::load(analyst, table, batches, more.is_some(), &mut progress).await
    };
    if let Err(status) = loaded {
        // What was proposed before stays in: the load can be sent again as it is.
        let text = match progress.rows {
            0 => status.message().to_owned(),
            count => format!("{}; {count} rows before it are in", status.message()),
        };
        return Err(Status::new(status.code(), text));
    }
    let behind = if more.is_some_and(|more| more == "true") { ENTRIES_BEHIND_MAX } else { 0 };
    let index = progress.log_index.saturating_sub(behind);
    if index > analyst.warehouse.recorded_index() {
        // Somebody who asks next should see the rows; where this takes too long they come later.
        match analyst.live.wait_recorded(index, SHOWN_WAIT_MAX).await {
            Ok(()) | Err(Error::Late(_)) => (),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(progress.rows as i64)
}

/// pyarrow adds a column for the unnamed index of a pandas frame that has been filtered or shuffled.
fn without_index(mut batch: RecordBatch) -> RecordBatch {
    let names = batch.schema();
    for (at, field) in names.fields().iter().enumerate().rev() {
        if field.name().starts_with("__index_level_") {
            batch.remove_column(at);
        }
    }
    batch
}

fn check_place(command: &CommandStatementIngest) -> Result<(), Status> {
    if command.transaction_id.as_ref().is_some_and(|id| !id.is_empty()) {
        return Err(Status::invalid_argument(
            "rows are loaded for good and cannot be rolled back; load them outside a transaction",
        ));
    }
    let here = |given: &Option<String>, name: &str| {
        given.as_deref().is_none_or(|each| each.is_empty() || each == name)
    };
    if here(&command.catalog, CATALOG) && here(&command.schema, SCHEMA) {
        return Ok(());
    }
    Err(Status::invalid_argument(format!("tables are in catalog {CATALOG}, schema {SCHEMA}")))
}

fn wanted_register(command: &CommandStatementIngest) -> Result<&'static Table, Status> {
    let references = || civil::TABLES.iter().filter(|each| each.mode == Mode::Reference);
    let Some(table) = civil::table(&command.table) else {
        let options = command.table_definition_options.unwrap_or_default();
        // Whoever makes a table gives it a name of its own, and no misspelt one.
        let is_made = options.if_exists() == TableExistsOption::Fail;
        let near = nearest(&command.table, references().map(|it| it.name).chain([EVENT_TABLE]));
        let hint = near
            .filter(|_| !is_made)
            .map_or_else(String::new, |near| format!("did you mean {near}? Otherwise, "));
        let text = format!(
            "there is no table {}; {hint}only temporary tables can be made: load it with temporary=True, \
             or declare it with `hearth site table`",
            command.table
        );
        return Err(Status::invalid_argument(text));
    };
    if table.mode != Mode::Reference {
        let text = format!(
            "table {} is kept by the cluster itself; only reference tables, declared tables and {EVENT_TABLE} are loaded",
            table.name
        );
        return Err(Status::invalid_argument(text));
    }
    Ok(table)
}

fn check_mode(command: &CommandStatementIngest) -> Result<(), Status> {
    let (table, advice) = (&command.table, "load with mode append, which upserts by key");
    match command.table_definition_options.map(|options| options.if_exists()) {
        Some(TableExistsOption::Fail) => {
            Err(Status::already_exists(format!("table {table} exists; {advice}")))
        }
        Some(TableExistsOption::Replace) => {
            Err(Status::invalid_argument(format!("table {table} cannot be replaced; {advice}")))
        }
        _ => Ok(()),
    }
}
