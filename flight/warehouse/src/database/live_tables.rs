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
use super::live_sources::{FeatureTable, NodeTable};
use super::watch_sources::{CalibrationTable, DriftTable, GroupTable};
use super::wire::Encoded;
use crate::{Error, FeatureScan, Live};

macro_rules! tables {
    ($($source:ty),*) => {
        pub(super) fn register(connection: &Connection) -> duckdb::Result<()> {
            $(register_table::<LiveTable<$source>>(connection, <$source>::FUNCTION)?;)*
            super::portrait_function::register(connection)?;
            live_lists::register(connection)
        }

        impl PageRequest {
            /// Runs in the node.
            pub(super) fn answer(self) -> Result<Page, Error> {
                match self.function.as_str() {
                    $(<$source>::FUNCTION => self.answer_from::<$source>(),)*
                    other => Err(Error::Internal(format!("there is no live table {other}"))),
                }
            }
        }
    };
}

tables!(FeatureTable, NodeTable, FeedTable, DriftTable, GroupTable, CalibrationTable);

/// What one of the functions gives: its columns, and its rows page by page.
pub(super) trait Source: Send + Sync + 'static {
    type Row;
    const FUNCTION: &'static str;
    /// Whether a [`FeatureScan`] follows the number, as JSON.
    const IS_FILTERED: bool = false;
    fn schema() -> SchemaRef;
    /// The rows of a page, and where the next one begins. Only features have more than one.
    fn page(live: &dyn Live, scan: FeatureScan) -> (Vec<Self::Row>, Option<FeatureScan>);
    /// One column of some rows.
    fn column(rows: &[Self::Row], at: usize) -> ArrayRef;
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct PageRequest {
    function: String,
    host: u64,
    columns: Vec<usize>,
    scan: FeatureScan,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Page {
    rows: Encoded,
    next: Option<FeatureScan>,
}

impl PageRequest {
    fn answer_from<S: Source>(self) -> Result<Page, Error> {
        let (rows, next) = S::page(host::live_of(self.host)?.as_ref(), self.scan);
        let width = S::schema().fields().len();
        let columns = self.columns.iter().filter(|at| **at < width);
        let arrays = columns.map(|at| S::column(&rows, *at)).collect();
        Ok(Page { rows: Encoded::of(&batch_of(arrays, rows.len())?)?, next })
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
    /// `None` before the first page, which the bound request has.
    next: Option<FeatureScan>,
    is_over: bool,
    rest: RecordBatch,
}

impl<S: Source> TableFunction for LiveTable<S> {
    type Scan = Mutex<Scan>;
    type Bound = PageRequest;
    const PARAMETERS: &'static [LogicalTypeId] = if S::IS_FILTERED {
        &[LogicalTypeId::Bigint, LogicalTypeId::Varchar]
    } else {
        &[LogicalTypeId::Bigint]
    };

    fn bind(bind: &BindInfo, arguments: &Arguments) -> Result<PageRequest, Failure> {
        add_columns(bind, &S::schema())?;
        let scan = arguments.text(1).map(|json| serde_json::from_str(&json)).transpose()?;
        Ok(PageRequest {
            function: S::FUNCTION.to_owned(),
            host: arguments.number(0)?,
            columns: Vec::new(),
            scan: scan.unwrap_or_default(),
        })
    }

    fn init(info: &InitInfo) -> Self::Scan {
        let columns = info.get_column_indices().into_iter();
        let columns = columns.map(|at| usize::try_from(at).unwrap_or(usize::MAX)).collect();
        let rest = RecordBatch::new_empty(Arc::new(Schema::empty()));
        Mutex::new(Scan { columns, next: None, is_over: false, rest })
    }

    fn read(
        bound: &Self::Bound,
        scan: &Self::Scan,
        output: &mut DataChunkHandle,
    ) -> Result<(), Failure> {
        let mut scan = scan.lock();
        while scan.rest.num_rows() == 0 {
            if scan.is_over {
                output.set_len(0);
                return Ok(());
            }
            let page = host::page(PageRequest {
                function: bound.function.clone(),
                host: bound.host,
                columns: scan.columns.clone(),
                scan: scan.next.take().unwrap_or_else(|| bound.scan.clone()),
            })?;
            scan.is_over = page.next.is_none();
            scan.next = page.next;
            scan.rest = page.rows.batch()?;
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
