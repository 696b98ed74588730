//! Rows of a table that the site has declared.

use arrow::array::RecordBatch;
use arrow_flight::decode::FlightRecordBatchStream;
use futures::TryStreamExt;
use schema::site::SiteTable;
use schema::table::Cell;
use tonic::Status;
use warehouse::{Error, nearest, read_column};

use super::{Analyst, Progress};

const ROWS_AT_ONCE: usize = 1_000;

pub(super) async fn load(
    analyst: &Analyst,
    table: &SiteTable,
    batches: &mut FlightRecordBatchStream,
    progress: &mut Progress,
) -> Result<(), Status> {
    let mut keys = super::keys::KeyCheck::new(
        table.layout().into_iter().take(table.key_width()).map(|it| it.0),
    );
    while let Some(batch) = batches.try_next().await?.map(super::without_index) {
        keys.add(&batch)?;
        let names: Vec<String> =
            batch.schema_ref().fields().iter().map(|it| it.name().clone()).collect();
        // Also a batch without rows has columns that may be wrong.
        for from in (0..batch.num_rows().max(1)).step_by(ROWS_AT_ONCE) {
            let rows =
                rows_of(table, &batch.slice(from, ROWS_AT_ONCE.min(batch.num_rows() - from)))?;
            let (first, count) = (progress.rows, rows.len());
            let ingested = analyst.live.ingest_own(&table.name, &names, rows).await?;
            progress.add(&ingested, first + count, |at| first + at)?;
        }
    }
    Ok(())
}

fn rows_of(table: &SiteTable, batch: &RecordBatch) -> Result<Vec<Vec<Cell>>, Error> {
    let mut layout = table.layout();
    layout.retain(|(name, _)| *name != "src_dept");
    let kind_of = |name: &str| layout.iter().find(|it| it.0 == name).map(|it| it.1);
    warehouse::exact::check_load(&table.name, batch, kind_of)?;
    let mut rows = vec![Vec::new(); batch.num_rows()];
    let fields = batch.schema_ref().fields();
    for (at, (field, array)) in fields.iter().zip(batch.columns()).enumerate() {
        let (table, name) = (&table.name, field.name());
        let Some((_, kind)) = layout.iter().find(|it| it.0 == name) else {
            let near = nearest(name, layout.iter().map(|it| it.0));
            let hint = near.map_or_else(String::new, |near| format!("; did you mean {near}?"));
            return Err(Error::Invalid(format!("table {table} takes no column {name}{hint}")));
        };
        if fields[..at].iter().any(|other| other.name() == name) {
            return Err(Error::Invalid(format!("column {name} appears twice")));
        }
        let cells = read_column(*kind, array)
            .map_err(|reason| Error::Invalid(format!("column {table}.{name}: {reason}")))?;
        rows.iter_mut().zip(cells).for_each(|(row, cell)| row.push(cell));
    }
    Ok(rows)
}
