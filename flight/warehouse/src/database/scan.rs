//! A whole register as Arrow batches, straight from the node's memory. DuckDB would decompress each text, copy it into
//! its result buffer and convert it.

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use schema::Cells;
use schema::table::Table;

use super::query::{Head, Outcome, Sink};
use super::shown::shown_batch;
use crate::{Error, rows::BatchBuilder};

/// Each batch waits for its entry in the audit log.
const BATCH_ROWS: usize = schema::personal::AUDITED_PEOPLE_MAX;

/// A register's rows as they were at one moment.
pub trait RegisterRows: Send {
    fn rows(&self) -> Box<dyn Iterator<Item = Cells<'_>> + '_>;
}

pub(super) struct Scan {
    pub(super) table: &'static Table,
    pub(super) rows: Box<dyn RegisterRows>,
    /// As DuckDB would give it.
    pub(super) schema: SchemaRef,
    pub(super) log_index: u64,
}

impl Scan {
    pub(super) fn send(&self, sink: &mut dyn Sink) -> Result<Outcome, Error> {
        let (schema, log_index) = (self.schema.clone(), self.log_index);
        sink.head(Head { schema, log_index, parameter_types: Vec::new() })?;
        let mut rows = self.rows.rows().peekable();
        while rows.peek().is_some() {
            sink.batch(self.batch(rows.by_ref().take(BATCH_ROWS))?)?;
        }
        Ok(Outcome::Sent)
    }

    fn batch<'a>(&self, mut rows: impl Iterator<Item = Cells<'a>>) -> Result<RecordBatch, Error> {
        let mut batch = BatchBuilder::new(self.table, BATCH_ROWS);
        rows.try_for_each(|row| batch.push_cells(row))?;
        let batch = batch.finish()?;
        shown_batch(&self.schema, batch.columns(), batch.num_rows())
    }
}
