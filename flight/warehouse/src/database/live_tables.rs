//! Table functions that read the node's resident state.
//!
//! Each open warehouse has a number, and the views of `schema/views.sql` pass it.

use std::sync::{
    Arc, Weak,
    atomic::{AtomicU64, Ordering},
};

use arrow::{
    array::{Array, ArrayRef, BooleanArray, Int64Array, RecordBatch, RecordBatchOptions},
    datatypes::{Field, Schema, SchemaRef},
};
use duckdb::{
    Connection,
    core::{DataChunkHandle, LogicalTypeId},
    vtab::{
        BindInfo, InitInfo, record_batch_to_duckdb_data_chunk, to_duckdb_logical_type_for_field,
    },
};
use parking_lot::{Mutex, RwLock};

use super::callback::{Arguments, Failure, TableFunction, register_table};
use super::feed_source::FeedTable;
use super::held::{CHUNK_ROWS, Held};
use super::live_lists;
use super::live_sources::{FeatureTable, NodeTable, PortraitTable};
use super::watch_sources::{CalibrationTable, DriftTable, GroupTable};
use crate::Live;

type Slot = RwLock<Option<Weak<dyn Live>>>;

static SLOTS: Held<u64, Slot> = Held::new();
static NEXT_ID: AtomicU64 = AtomicU64::new(1);

/// One warehouse's place for the node.
pub(super) struct LiveTables {
    id: u64,
    slot: Arc<Slot>,
}

impl std::fmt::Debug for LiveTables {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LiveTables").field("id", &self.id).finish_non_exhaustive()
    }
}

impl LiveTables {
    pub(super) fn register(connection: &Connection) -> duckdb::Result<Self> {
        let tables = Self { id: NEXT_ID.fetch_add(1, Ordering::Relaxed), slot: Arc::default() };
        SLOTS.hold(tables.id, &tables.slot);
        register_table::<LiveTable<FeatureTable>>(connection, "hearth_live_features")?;
        register_table::<LiveTable<NodeTable>>(connection, "hearth_live_nodes")?;
        register_table::<LiveTable<PortraitTable>>(connection, "hearth_live_portrait")?;
        register_table::<LiveTable<FeedTable>>(connection, "hearth_live_feeds")?;
        register_table::<LiveTable<DriftTable>>(connection, "hearth_live_drift")?;
        register_table::<LiveTable<GroupTable>>(connection, "hearth_live_groups")?;
        register_table::<LiveTable<CalibrationTable>>(connection, "hearth_live_calibration")?;
        live_lists::register(connection)?;
        Ok(tables)
    }

    pub(super) fn id(&self) -> u64 {
        self.id
    }

    pub(super) fn attach(&self, live: &Arc<dyn Live>) {
        *self.slot.write() = Some(Arc::downgrade(live));
    }
}

pub(super) fn live_of(id: u64) -> Result<Arc<dyn Live>, Failure> {
    let live = SLOTS.find(&id).and_then(|slot| slot.read().as_ref().and_then(Weak::upgrade));
    live.ok_or_else(|| "this warehouse is not attached to a running node".into())
}

/// What one of the functions gives: its columns, and its rows page by page.
pub(super) trait Source: Send + Sync + 'static {
    type Row: Send + Sync;
    /// Whether a resident's key follows the number.
    const KEYED: bool = false;
    fn schema() -> SchemaRef;
    /// The rows of a page; `None` after the last.
    fn page(live: &dyn Live, key: &str, page: usize) -> Result<Option<Vec<Self::Row>>, Failure>;
    /// One column of some rows.
    fn column(rows: &[Self::Row], at: usize) -> ArrayRef;
}

struct LiveTable<S>(std::marker::PhantomData<S>);

pub(super) struct Bound {
    id: u64,
    key: String,
}

/// Where a scan stands: the wanted columns, the next page, and how far the present one was read.
pub(super) struct Scan<R> {
    columns: Vec<usize>,
    next_page: usize,
    rows: Vec<R>,
    at: usize,
}

impl<S: Source> TableFunction for LiveTable<S> {
    type Scan = Mutex<Scan<S::Row>>;
    type Bound = Bound;
    const PARAMETERS: &'static [LogicalTypeId] = if S::KEYED {
        &[LogicalTypeId::Bigint, LogicalTypeId::Varchar]
    } else {
        &[LogicalTypeId::Bigint]
    };

    fn bind(bind: &BindInfo, arguments: &Arguments) -> Result<Bound, Failure> {
        for field in S::schema().fields() {
            bind.add_result_column(field.name(), to_duckdb_logical_type_for_field(field)?);
        }
        // Nobody has the empty key, so NULL gives no row.
        Ok(Bound { id: arguments.number(0)?, key: arguments.text(1).unwrap_or_default() })
    }

    fn init(info: &InitInfo) -> Self::Scan {
        let columns = info.get_column_indices().into_iter();
        let columns = columns.map(|at| usize::try_from(at).unwrap_or(usize::MAX)).collect();
        Mutex::new(Scan { columns, next_page: 0, rows: Vec::new(), at: 0 })
    }

    fn read(
        bound: &Self::Bound,
        scan: &Self::Scan,
        output: &mut DataChunkHandle,
    ) -> Result<(), Failure> {
        let mut scan = scan.lock();
        while scan.at == scan.rows.len() {
            let live = live_of(bound.id)?;
            let Some(rows) = S::page(live.as_ref(), &bound.key, scan.next_page)? else {
                output.set_len(0);
                return Ok(());
            };
            scan.next_page += 1;
            scan.rows = rows;
            scan.at = 0;
        }
        let end = scan.rows.len().min(scan.at + CHUNK_ROWS);
        let batch = chunk::<S>(&scan.rows[scan.at..end], &scan.columns, output)?;
        record_batch_to_duckdb_data_chunk(&batch, output)?;
        scan.at = end;
        Ok(())
    }
}

/// The wanted columns of some rows, in the order in which DuckDB wants them.
fn chunk<S: Source>(
    rows: &[S::Row],
    columns: &[usize],
    output: &DataChunkHandle,
) -> Result<RecordBatch, Failure> {
    let schema = S::schema();
    let mut fields = Vec::with_capacity(columns.len());
    let mut arrays = Vec::with_capacity(columns.len());
    for (place, at) in columns.iter().enumerate() {
        let array = if *at < schema.fields().len() {
            S::column(rows, *at)
        } else {
            // Where rows are only counted DuckDB asks for a column that is not there.
            match output.flat_vector(place).logical_type().id() {
                LogicalTypeId::Boolean => {
                    Arc::new(BooleanArray::from(vec![true; rows.len()])) as ArrayRef
                }
                LogicalTypeId::Bigint => Arc::new(Int64Array::from(vec![0; rows.len()])),
                other => {
                    return Err(
                        format!("a live table has no column of type {other:?} there").into()
                    );
                }
            }
        };
        fields.push(Field::new(place.to_string(), array.data_type().clone(), true));
        arrays.push(array);
    }
    let options = RecordBatchOptions::new().with_row_count(Some(rows.len()));
    Ok(RecordBatch::try_new_with_options(Arc::new(Schema::new(fields)), arrays, &options)?)
}
