//! Table functions that read the node's resident state.

use std::sync::Arc;

use arrow::{
    array::{Array, ArrayRef, RecordBatch, RecordBatchOptions},
    datatypes::{Field, Schema, SchemaRef},
};
use duckdb::{
    Connection,
    core::{DataChunkHandle, LogicalTypeId},
    vtab::{BindInfo, InitInfo, record_batch_to_duckdb_data_chunk},
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::callback::{
    Arguments, Failure, TableFunction, add_columns, placeholder, register_table,
};
use super::feed_source::FeedTable;
use super::held::CHUNK_ROWS;
use super::host;
use super::live_lists;
use super::live_sources::{FeatureTable, NodeTable, PortraitTable};
use super::watch_sources::{CalibrationTable, DriftTable, GroupTable};
use super::wire::Encoded;
use crate::{Error, Live};

macro_rules! tables {
    ($($source:ty),*) => {
        pub(super) fn register(connection: &Connection) -> duckdb::Result<()> {
            $(register_table::<LiveTable<$source>>(connection, <$source>::FUNCTION)?;)*
            live_lists::register(connection)
        }

        impl PageRequest {
            /// Runs in the node. `None` after the last page.
            pub(super) fn answer(self) -> Result<Option<Encoded>, Error> {
                match self.function.as_str() {
                    $(<$source>::FUNCTION => self.answer_from::<$source>(),)*
                    other => Err(Error::Internal(format!("there is no live table {other}"))),
                }
            }
        }
    };
}

tables!(
    FeatureTable,
    NodeTable,
    PortraitTable,
    FeedTable,
    DriftTable,
    GroupTable,
    CalibrationTable
);

/// What one of the functions gives: its columns, and its rows page by page.
pub(super) trait Source: Send + Sync + 'static {
    type Row;
    const FUNCTION: &'static str;
    /// Whether a resident's key follows the number.
    const KEYED: bool = false;
    fn schema() -> SchemaRef;
    /// The rows of a page; `None` after the last.
    fn page(live: &dyn Live, key: &str, page: usize) -> Result<Option<Vec<Self::Row>>, Error>;
    /// One column of some rows.
    fn column(rows: &[Self::Row], at: usize) -> ArrayRef;
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct PageRequest {
    function: String,
    host: u64,
    key: String,
    columns: Vec<usize>,
    page: usize,
}

impl PageRequest {
    fn answer_from<S: Source>(&self) -> Result<Option<Encoded>, Error> {
        let live = host::live_of(self.host)?;
        let Some(rows) = S::page(live.as_ref(), &self.key, self.page)? else { return Ok(None) };
        let width = S::schema().fields().len();
        let columns = self.columns.iter().filter(|at| **at < width);
        let arrays = columns.map(|at| S::column(&rows, *at)).collect();
        Ok(Some(Encoded::of(&batch_of(arrays, rows.len())?)?))
    }
}

fn batch_of(arrays: Vec<ArrayRef>, rows: usize) -> Result<RecordBatch, Error> {
    let field = |(place, array): (usize, &ArrayRef)| {
        Field::new(place.to_string(), array.data_type().clone(), true)
    };
    let schema = Schema::new(arrays.iter().enumerate().map(field).collect::<Vec<_>>());
    let options = RecordBatchOptions::new().with_row_count(Some(rows));
    Ok(RecordBatch::try_new_with_options(Arc::new(schema), arrays, &options)?)
}

struct LiveTable<S>(std::marker::PhantomData<S>);

/// Where a scan stands: the wanted columns, the next page, and what is left of the present one.
struct Scan {
    columns: Vec<usize>,
    next_page: usize,
    rest: RecordBatch,
}

impl<S: Source> TableFunction for LiveTable<S> {
    type Scan = Mutex<Scan>;
    type Bound = PageRequest;
    const PARAMETERS: &'static [LogicalTypeId] = if S::KEYED {
        &[LogicalTypeId::Bigint, LogicalTypeId::Varchar]
    } else {
        &[LogicalTypeId::Bigint]
    };

    fn bind(bind: &BindInfo, arguments: &Arguments) -> Result<PageRequest, Failure> {
        add_columns(bind, &S::schema())?;
        // Nobody has the empty key, so NULL gives no row.
        let (host, key) = (arguments.number(0)?, arguments.text(1).unwrap_or_default());
        Ok(PageRequest {
            function: S::FUNCTION.to_owned(),
            host,
            key,
            columns: Vec::new(),
            page: 0,
        })
    }

    fn init(info: &InitInfo) -> Self::Scan {
        let columns = info.get_column_indices().into_iter();
        let columns = columns.map(|at| usize::try_from(at).unwrap_or(usize::MAX)).collect();
        let rest = RecordBatch::new_empty(Arc::new(Schema::empty()));
        Mutex::new(Scan { columns, next_page: 0, rest })
    }

    fn read(
        bound: &Self::Bound,
        scan: &Self::Scan,
        output: &mut DataChunkHandle,
    ) -> Result<(), Failure> {
        let mut scan = scan.lock();
        while scan.rest.num_rows() == 0 {
            let (columns, page) = (scan.columns.clone(), scan.next_page);
            let Some(page) = host::page(PageRequest { columns, page, ..bound.clone() })? else {
                output.set_len(0);
                return Ok(());
            };
            scan.next_page += 1;
            scan.rest = page.batch()?;
        }
        let (left, width) = (scan.rest.num_rows(), S::schema().fields().len());
        let rows = left.min(CHUNK_ROWS);
        let mut given = scan.rest.columns().iter();
        let array = |(place, at): (usize, &usize)| {
            let array = (*at < width).then(|| given.next()).flatten();
            array.map_or_else(|| placeholder(output, place, rows), |it| Ok(it.slice(0, rows)))
        };
        let arrays = scan.columns.iter().enumerate().map(array).collect::<Result<_, _>>()?;
        let chunk = batch_of(arrays, rows)?;
        scan.rest = scan.rest.slice(rows, left - rows);
        record_batch_to_duckdb_data_chunk(&chunk, output)
    }
}
