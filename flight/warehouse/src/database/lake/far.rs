//! A table function over files that are not in the folder: each is fetched, held against its hash, and read by a
//! DuckDB of its own. The warehouse itself reaches no network.

use std::{
    collections::{BTreeMap, VecDeque},
    path::PathBuf,
    sync::{
        Arc,
        mpsc::{Receiver, SyncSender, sync_channel},
    },
};

use arrow::array::RecordBatch;
use duckdb::{
    Connection,
    core::{DataChunkHandle, LogicalTypeId},
    vtab::{BindInfo, InitInfo, record_batch_to_duckdb_data_chunk},
};
use parking_lot::{Mutex, RwLock};
use schema::civil;
use schema::lake::{LakeFile, SEALED_TABLE};
use schema::sql::identifier;
use schema::table::{ColumnType, Table};

use super::is_whole;
use crate::{
    Error,
    database::{
        callback::{Arguments, Failure, TableFunction, add_columns, register_table},
        held::Held,
        host,
        live_lists::random_handle,
        parquet::select_of_parquet,
    },
    table_schema,
};

pub(super) const FUNCTION: &str = "hearth_lake";
/// Fetched files that stay for the next statement: a peer that catches up asks for the same ones again and again.
const FETCHED_MAX: usize = 8;
/// Chunks between the thread that reads a file and DuckDB.
const CHUNKS_AHEAD: usize = 16;

static LAKES: Held<u64, Far> = Held::new();

#[derive(Debug)]
pub(super) struct Far {
    id: u64,
    dir: PathBuf,
    /// Where fetched files lie.
    cache: PathBuf,
    files: RwLock<BTreeMap<String, LakeFile>>,
    fetched: Mutex<VecDeque<Arc<Fetched>>>,
}

/// A copy that goes when nobody reads it any more.
#[derive(Debug)]
struct Fetched {
    sha256: [u8; 32],
    path: PathBuf,
}

impl Drop for Fetched {
    fn drop(&mut self) {
        drop(std::fs::remove_file(&self.path));
    }
}

impl Far {
    pub(super) fn register(
        connection: &Connection,
        id: u64,
        dir: PathBuf,
        cache: PathBuf,
    ) -> duckdb::Result<Arc<Self>> {
        // What a process left that was killed.
        drop(std::fs::remove_dir_all(&cache));
        let far =
            Arc::new(Self { id, dir, cache, files: RwLock::default(), fetched: Mutex::default() });
        LAKES.hold(id, &far);
        register_table::<FarTable>(connection, FUNCTION)?;
        Ok(far)
    }

    pub(super) fn learn(&self, file: &LakeFile) {
        self.files.write().insert(file.path(), *file);
    }

    fn fetch(&self, file: &LakeFile) -> Result<Arc<Fetched>, Error> {
        if let Some(fetched) = self.fetched.lock().iter().find(|each| each.sha256 == file.sha256) {
            return Ok(Arc::clone(fetched));
        }
        let content = host::lake_file(self.id, *file)?;
        let fetched =
            Arc::new(Fetched { sha256: file.sha256, path: self.cache.join(random_handle()) });
        std::fs::create_dir_all(&self.cache)
            .and_then(|()| std::fs::write(&fetched.path, content))
            .map_err(|error| Error::Unavailable(format!("{}: {error}", self.cache.display())))?;
        let mut kept = self.fetched.lock();
        kept.truncate(FETCHED_MAX - 1);
        kept.push_front(Arc::clone(&fetched));
        Ok(fetched)
    }

    /// Sends the rows of one file, until nobody takes them.
    fn read(&self, file: &LakeFile, select: (&str, &str), to: &Chunks) -> Result<(), Error> {
        let own = self.dir.join(file.path());
        let fetched = (!is_whole(&own, file)).then(|| self.fetch(file)).transpose()?;
        let path = fetched.as_ref().map_or(&own, |fetched| &fetched.path);
        select_of_parquet(path, select, |batch| {
            to.send(Ok(Some(batch))).map_err(|_| Error::Cancelled)
        })
    }

    /// Deletes the fetched copy of a file once nobody reads it.
    pub(super) fn evict(&self, file: &LakeFile) {
        self.fetched.lock().retain(|each| each.sha256 != file.sha256);
    }
}

/// Rows, then nothing: an end without that is no whole answer.
type Chunk = Result<Option<RecordBatch>, Error>;
type Chunks = SyncSender<Chunk>;

struct FarTable;

struct Bound {
    far: Arc<Far>,
    table: &'static Table,
    files: Vec<LakeFile>,
    /// Which of their rows are wanted.
    test: String,
}

enum Scan {
    /// The places of the columns that are wanted.
    Before(Vec<usize>),
    Reading(Receiver<Chunk>),
    Over,
}

impl TableFunction for FarTable {
    type Scan = Mutex<Scan>;
    type Bound = Bound;
    const PARAMETERS: &'static [LogicalTypeId] = {
        use LogicalTypeId::{Bigint, Varchar};
        &[Bigint, Varchar, Bigint, Bigint]
    };

    fn bind(bind: &BindInfo, arguments: &Arguments) -> Result<Bound, Failure> {
        let table = civil::table(SEALED_TABLE).ok_or(SEALED_TABLE)?;
        add_columns(bind, &table_schema(table))?;
        let far = LAKES.find(&arguments.number(0)?).ok_or("the lake is closed")?;
        let (after, through, known) =
            (arguments.number(2)?, arguments.number(3)?, far.files.read());
        let mut files = Vec::new();
        for path in arguments.text(1).ok_or("no files are named")?.split(' ') {
            let file = known.get(path).ok_or_else(|| format!("{path} is no file of the lake"))?;
            files.extend(
                (after < file.slice.last_index && file.slice.first_index <= through)
                    .then_some(*file),
            );
        }
        drop(known);
        bind.set_cardinality(files.iter().map(|file| file.slice.rows).sum(), false);
        Ok(Bound {
            far,
            table,
            files,
            test: format!("log_index > {after} AND log_index <= {through}"),
        })
    }

    fn init(info: &InitInfo) -> Self::Scan {
        let columns = info.get_column_indices().into_iter();
        Mutex::new(Scan::Before(
            columns.map(|at| usize::try_from(at).unwrap_or(usize::MAX)).collect(),
        ))
    }

    fn read(
        bound: &Self::Bound,
        scan: &Self::Scan,
        output: &mut DataChunkHandle,
    ) -> Result<(), Failure> {
        let mut scan = scan.lock();
        if let Scan::Before(columns) = &*scan {
            *scan = Scan::Reading(begin(bound, columns, output)?);
        }
        if let Scan::Reading(chunks) = &*scan
            && let Some(batch) = chunks.recv()??
        {
            return record_batch_to_duckdb_data_chunk(&batch, output);
        }
        *scan = Scan::Over;
        output.set_len(0);
        Ok(())
    }
}

fn begin(
    bound: &Bound,
    columns: &[usize],
    output: &DataChunkHandle,
) -> Result<Receiver<Chunk>, Failure> {
    let column = |(place, at): (usize, &usize)| match bound.table.columns.get(*at) {
        Some(column) if column.kind == ColumnType::Time => super::stored_time(column.name),
        Some(column) => identifier(column.name),
        // Where rows are only counted DuckDB asks for a column that is not there.
        None if output.flat_vector(place).logical_type().id() == LogicalTypeId::Boolean => {
            "true".to_owned()
        }
        None => "0::BIGINT".to_owned(),
    };
    let columns = columns.iter().enumerate().map(column).collect::<Vec<_>>().join(", ");
    let (far, files, test) = (Arc::clone(&bound.far), bound.files.clone(), bound.test.clone());
    let (to, chunks) = sync_channel(CHUNKS_AHEAD);
    std::thread::Builder::new().name("lake-reader".to_owned()).spawn(move || {
        let read = files.iter().try_for_each(|file| far.read(file, (&columns, &test), &to));
        // Who has gone away need not know.
        drop(to.send(read.map(|()| None)));
    })?;
    Ok(chunks)
}
