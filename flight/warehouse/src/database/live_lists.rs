//! A table function over lists that callers have sent: each is found by a handle that only its owner's
//! statements carry.

use std::{
    hash::{BuildHasher, Hasher, RandomState},
    sync::Arc,
};

use arrow::{
    array::{Array as _, RecordBatch},
    datatypes::{DataType, SchemaRef},
};
use duckdb::{
    Connection,
    core::{DataChunkHandle, LogicalTypeId},
    vtab::{BindInfo, InitInfo, record_batch_to_duckdb_data_chunk},
};
use parking_lot::Mutex;

use super::callback::{Arguments, Failure, TableFunction, add_columns, register_table};
use super::held::{CHUNK_ROWS, Held};
use super::host;
use crate::Error;

/// Rows that somebody sent, for as long as somebody holds them.
#[derive(Debug)]
pub struct List {
    pub schema: SchemaRef,
    pub batches: Vec<RecordBatch>,
}

static LISTS: Held<String, List> = Held::new();

/// The handle that the function finds the list by.
pub fn hold(list: &Arc<List>) -> String {
    let handle = random_handle();
    LISTS.hold(handle.clone(), list);
    handle
}

/// A list that is held in this process.
pub(super) fn find(handle: &str) -> Result<Arc<List>, Error> {
    LISTS.find(handle).ok_or_else(|| Error::Query("the list is gone; send it again".to_owned()))
}

/// The lists of this process that a statement reads. It holds them, so that their owner may replace them meanwhile.
pub(crate) fn read_by(sql: &str) -> Vec<Arc<List>> {
    let handles = sql.split("hearth_list('").skip(1).filter_map(|rest| rest.split('\'').next());
    handles.filter_map(|handle| LISTS.find(handle)).collect()
}

/// A region's keys are held where DuckDB runs, and a caller's temporary table in the node.
fn fetch(handle: &str, wants_rows: bool) -> Result<Arc<List>, Error> {
    find(handle).or_else(|_| Ok(Arc::new(host::list(handle.to_owned(), wants_rows)?.decode()?)))
}

/// The handle among a function's arguments.
pub(super) fn handle_in(arguments: &Arguments) -> Result<String, Failure> {
    Ok(arguments.text(0).ok_or("a list is named by its handle, a text")?)
}

/// A word that nobody guesses.
pub(super) fn random_handle() -> String {
    let random = || RandomState::new().build_hasher().finish();
    format!("{:016x}{:016x}", random(), random())
}

pub(super) fn register(connection: &Connection) -> duckdb::Result<()> {
    register_table::<super::scoped::CachedTable>(connection, "hearth_cached")?;
    register_table::<ListTable>(connection, "hearth_list")
}

pub(super) struct ListTable;

/// The next batch, and how far it was read.
#[derive(Default)]
pub(super) struct Scan {
    /// Fetched from the node by the first read, because a statement is bound several times.
    list: Option<Arc<List>>,
    batch: usize,
    row: usize,
}

impl TableFunction for ListTable {
    type Scan = Mutex<Scan>;
    type Bound = String;
    const PARAMETERS: &'static [LogicalTypeId] = &[LogicalTypeId::Varchar];
    const PROJECTS: bool = false;

    fn bind(bind: &BindInfo, arguments: &Arguments) -> Result<String, Failure> {
        let handle = handle_in(arguments)?;
        add_columns(bind, &fetch(&handle, false)?.schema)?;
        Ok(handle)
    }

    fn init(_: &InitInfo) -> Self::Scan {
        Mutex::default()
    }

    fn read(
        handle: &Self::Bound,
        scan: &Self::Scan,
        output: &mut DataChunkHandle,
    ) -> Result<(), Failure> {
        let mut scan = scan.lock();
        let list = match scan.list.take() {
            Some(list) => list,
            None => fetch(handle, true)?,
        };
        scan.list = Some(Arc::clone(&list));
        while let Some(batch) = list.batches.get(scan.batch) {
            let rows = CHUNK_ROWS.min(batch.num_rows() - scan.row);
            if rows > 0 {
                write(&batch.slice(scan.row, rows), output)?;
                scan.row += rows;
                return Ok(());
            }
            (scan.batch, scan.row) = (scan.batch + 1, 0);
        }
        output.set_len(0);
        Ok(())
    }
}

/// DuckDB's driver writes a NULL interval as one of no length.
fn write(batch: &RecordBatch, output: &mut DataChunkHandle) -> Result<(), Failure> {
    record_batch_to_duckdb_data_chunk(batch, output)?;
    for (at, column) in batch.columns().iter().enumerate() {
        if matches!(column.data_type(), DataType::Interval(_)) {
            let mut vector = output.flat_vector(at);
            (0..column.len())
                .filter(|row| column.is_null(*row))
                .for_each(|row| vector.set_null(row));
        }
    }
    Ok(())
}
