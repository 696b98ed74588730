//! A table function over lists that callers have sent: each is found by a handle that only its owner's
//! statements carry.

use std::{
    hash::{BuildHasher, Hasher, RandomState},
    sync::Arc,
};

use arrow::{array::RecordBatch, datatypes::SchemaRef};
use duckdb::{
    Connection,
    core::{DataChunkHandle, LogicalTypeId},
    vtab::{
        BindInfo, InitInfo, record_batch_to_duckdb_data_chunk, to_duckdb_logical_type_for_field,
    },
};
use parking_lot::Mutex;

use super::callback::{Arguments, Failure, TableFunction, register_table};
use super::held::{CHUNK_ROWS, Held};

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
    batch: usize,
    row: usize,
}

impl TableFunction for ListTable {
    type Scan = Mutex<Scan>;
    type Bound = Arc<List>;
    const PARAMETERS: &'static [LogicalTypeId] = &[LogicalTypeId::Varchar];
    const PROJECTS: bool = false;

    fn bind(bind: &BindInfo, arguments: &Arguments) -> Result<Arc<List>, Failure> {
        let handle = arguments.text(0).ok_or("a list is named by its handle, a text")?;
        let list = LISTS.find(&handle);
        let list = list.ok_or("the list is gone; send it again")?;
        for field in list.schema.fields() {
            bind.add_result_column(field.name(), to_duckdb_logical_type_for_field(field)?);
        }
        Ok(list)
    }

    fn init(_: &InitInfo) -> Self::Scan {
        Mutex::default()
    }

    fn read(
        list: &Self::Bound,
        scan: &Self::Scan,
        output: &mut DataChunkHandle,
    ) -> Result<(), Failure> {
        let mut scan = scan.lock();
        while let Some(batch) = list.batches.get(scan.batch) {
            let rows = CHUNK_ROWS.min(batch.num_rows() - scan.row);
            if rows > 0 {
                record_batch_to_duckdb_data_chunk(&batch.slice(scan.row, rows), output)?;
                scan.row += rows;
                return Ok(());
            }
            *scan = Scan { batch: scan.batch + 1, row: 0 };
        }
        output.set_len(0);
        Ok(())
    }
}
