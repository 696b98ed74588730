//! Opening the file, its settings, and what is shared between the writer and the readers.

use std::{
    path::{Path, PathBuf},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use arrow::array::RecordBatch;
use duckdb::{Config, Connection};
use parking_lot::Mutex;
use schema::civil;
use schema::sql::literal;
use schema::table::{Cell, Table};

use super::{
    Recording, Relation,
    city::City,
    deep::NESTING_MAX,
    engine::Engine,
    forget::FORGOTTEN,
    hold::Hold,
    lake::{self, Lake},
    layout,
    live_tables::LiveTables,
    paths, planning_functions,
    pool::Pool,
    predict_function,
    reader::Reader,
    record::Writer,
    scoped,
    zone::{self, LocalTime},
};
use crate::{Error, Live};

/// The name that the file must have: DuckDB calls the catalog by it.
pub const WAREHOUSE_FILE: &str = "hearth.duckdb";
/// DuckDB's log stands beside the file.
const LOG_EXTENSION: &str = "duckdb.wal";
/// A commit that takes the write-ahead log past this folds it into the file. What is not folded lies in memory
/// unpacked, and more would not fit into a small warehouse's.
const CHECKPOINT_THRESHOLD: &str = "256MB";

/// What the warehouse may use of the machine.
#[derive(Clone, Debug)]
pub struct Settings {
    pub memory_bytes_max: u64,
    pub spill_bytes_max: u64,
    /// No query spills into this much of the free disk space.
    pub disk_reserve_bytes: u64,
    pub threads: usize,
    /// How many queries run at once; four times as many may wait for their turn.
    pub queries_max: usize,
    /// How long a query may wait for its turn.
    pub queue_time_max: Duration,
    pub query_time_max: Duration,
    pub result_bytes_max: u64,
    /// Where sealed months lie, if not beside the file.
    pub lake_dir: Option<PathBuf>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            memory_bytes_max: 2 << 30,
            spill_bytes_max: 16 << 30,
            disk_reserve_bytes: 0,
            threads: std::thread::available_parallelism().map_or(2, usize::from),
            queries_max: 16,
            queue_time_max: Duration::from_secs(10),
            query_time_max: Duration::from_mins(5),
            result_bytes_max: 16 << 30,
            lake_dir: None,
        }
    }
}

/// The DuckDB file: one writer, pooled readers.
#[derive(Debug)]
pub struct Warehouse {
    file: PathBuf,
    log: PathBuf,
    pub(super) writer: Mutex<Writer>,
    pub(super) lake: Lake,
    recorded: Arc<AtomicU64>,
    reader: Reader,
    live: LiveTables,
    pub(super) local_time: LocalTime,
    pub(super) city: OnceLock<Arc<City>>,
    removals: AtomicU64,
    // Last, so that it is let go after the connections.
    pub(super) hold: Arc<Hold>,
}

impl Warehouse {
    /// Opens the warehouse at `file`, which must be called [`WAREHOUSE_FILE`], or makes it.
    pub fn open(file: &Path, settings: Settings) -> Result<Self, Error> {
        Self::open_with_priority(file, settings, || ())
    }

    /// DuckDB's worker threads get the priority that `lower_priority` gives a thread. The caller keeps its own for
    /// making the tables and views, so that a busy machine does not starve a start.
    pub fn open_with_priority(
        file: &Path,
        settings: Settings,
        lower_priority: fn(),
    ) -> Result<Self, Error> {
        if file.file_name().is_none_or(|name| name != WAREHOUSE_FILE) {
            return Err(Error::Invalid(format!(
                "the warehouse must be called {WAREHOUSE_FILE}, not {}",
                file.display()
            )));
        }
        let hold = Hold::take(file)?;
        let existed = file.exists();
        let classify = |error: &duckdb::Error| classify_opening(file, existed, error);
        let path = paths::database(file)?;
        let connect = || {
            lower_priority();
            Connection::open_with_flags(path, config(&settings)?)
        };
        let connection = std::thread::scope(|scope| scope.spawn(connect).join())
            .map_err(|_| Error::Internal("opening the warehouse has failed".to_owned()))?
            .map_err(|error| classify(&error))?;
        let lake_dir = lake::folder(file, settings.lake_dir.as_deref())?;
        // Before anything in the file is bound. Only an open database takes a folder that it may read.
        paths::check(&lake_dir)?;
        let allowed = [lake_dir.display().to_string(), paths::pattern(&lake_dir)];
        let allowed = allowed.map(|folder| literal(&format!("{folder}/"))).join(", ");
        confine(&connection, &allowed, &settings).map_err(|error| classify(&error))?;
        layout::prepare(&connection, file).map_err(|error| classify(&error))??;
        let live = LiveTables::register(&connection).map_err(|error| classify(&error))?;
        let local_time = LocalTime::register(&connection).map_err(|error| classify(&error))?;
        predict_function::register(&connection).map_err(|error| classify(&error))?;
        planning_functions::register(&connection, live.id()).map_err(|error| classify(&error))?;
        let lake =
            Lake::open(&connection, lake_dir, file, live.id()).map_err(|error| classify(&error))?;
        layout::create_views(&connection, live.id())?;
        connection
            .execute_batch(
                "SET GLOBAL TimeZone = 'UTC'; USE hearth.civil; \
                 SET allowed_configs = ['disabled_optimizers']; SET lock_configuration = true",
            )
            .map_err(|error| classify(&error))?;
        let relations = layout::relations(&connection).map_err(|error| classify(&error))?;
        let world = scoped::World::new(&connection, relations, live.id());
        let world = world.map_err(|error| classify(&error))?;
        let root = connection.try_clone().map_err(|error| classify(&error))?;
        let writer = Writer::new(connection).map_err(|error| classify(&error))?;
        let recorded = Arc::new(AtomicU64::new(writer.recorded_index()));
        let pool = Pool::new(
            file.to_owned(),
            root,
            settings,
            Arc::clone(&recorded),
            world,
            Arc::clone(&hold),
        );
        pool.reload_cutoffs()?;
        let reader = Reader::new(Arc::new(pool));
        Ok(Self {
            file: file.to_path_buf(),
            log: file.with_extension(LOG_EXTENSION),
            writer: Mutex::new(writer),
            lake,
            recorded,
            reader,
            live,
            local_time,
            city: OnceLock::new(),
            removals: AtomicU64::new(0),
            hold,
        })
    }

    /// Opens a warehouse that must be there already.
    pub fn open_existing(file: &Path, settings: Settings) -> Result<Self, Error> {
        if file.exists() {
            Self::open(file, settings)
        } else {
            Err(Error::NotFound(format!("there is no warehouse at {}", file.display())))
        }
    }

    pub fn file(&self) -> &Path {
        &self.file
    }

    /// The log index that everything up to has been recorded.
    pub fn recorded_index(&self) -> u64 {
        self.recorded.load(Ordering::Acquire)
    }

    /// New statements are refused until this index is recorded, because tables would seem empty or short. Peers
    /// still get the history that is there.
    pub fn complete_from(&self) -> &AtomicU64 {
        &self.reader.pool().complete_from
    }

    /// Records a batch and its index in one transaction. A batch that was recorded before is skipped
    /// whole. Blocks: call it from the recorder's own thread.
    pub fn record(&self, recording: &Recording) -> Result<(), Error> {
        let pool = self.reader.pool();
        let mut writer = self.writer.lock();
        let changes_homes = scoped::are_changed_by(recording) || !recording.sweeps.is_empty();
        let _changing = changes_homes.then(|| pool.homes.change());
        let _writing = pool.results.write(Some(recording));
        let index = writer.record(recording, || pool.take_notes())?;
        for (table, _) in recording.appends.iter().filter(|(_, rows)| !rows.is_empty()) {
            self.follow_zone(&writer, table)?;
        }
        let mut changed = recording.upserts.iter().chain(&recording.deletes);
        if changed.any(|(table, _)| table.name == schema::site::DECLARATIONS) {
            pool.reload_world()?;
        }
        if !recording.erasures.is_empty() {
            self.lake.refresh(&writer)?;
        }
        if !recording.sweeps.is_empty() {
            pool.reload_cutoffs()?;
        }
        self.recorded.fetch_max(index, Ordering::AcqRel);
        let mut added = recording.upserts.iter().chain(&recording.appends);
        if added.any(|(table, rows)| {
            [FORGOTTEN, "restriction"].contains(&table.name) && !rows.is_empty()
        }) || !(recording.erasures.is_empty() && recording.sweeps.is_empty())
        {
            self.removals.fetch_add(1, Ordering::AcqRel);
        }
        Ok(())
    }

    /// A number that changes when an erasure, a restriction or retention has been recorded.
    pub fn removals(&self) -> u64 {
        self.removals.load(Ordering::Acquire)
    }

    /// Adds to what was recorded at the last index: for a restore, before the node runs.
    pub fn amend(&self, recording: &Recording) -> Result<(), Error> {
        self.writer.lock().reopen();
        self.record(recording)
    }

    /// Entries up to this index say nothing about tables, so what is recorded holds for it, too. The
    /// file learns of it with the next recording.
    pub fn pass_over(&self, index: u64) {
        self.recorded.fetch_max(index, Ordering::AcqRel);
    }

    /// Adds the rows of a Parquet file to a table, all or none; says how many. The recorded index
    /// stays as it is: this is how a new warehouse gets what an old one had recorded.
    pub fn load_parquet(&self, table: &'static Table, path: &Path) -> Result<u64, Error> {
        let mut writer = self.writer.lock();
        let _changing = self.reader.pool().homes.change();
        let _writing = self.reader.pool().results.write(None);
        let rows = writer.load_parquet(table, path)?;
        self.follow_zone(&writer, table).map(|()| rows)
    }

    /// [`Self::load_parquet`] for batches in the order of the table's columns.
    pub fn load_batches(
        &self,
        table: &'static Table,
        batches: impl Iterator<Item = Result<RecordBatch, Error>>,
    ) -> Result<u64, Error> {
        let mut writer = self.writer.lock();
        let _changing = self.reader.pool().homes.change();
        let _writing = self.reader.pool().results.write(None);
        let rows = writer.load_batches(table, batches)?;
        self.follow_zone(&writer, table).map(|()| rows)
    }

    fn follow_zone(&self, writer: &Writer, changed: &Table) -> Result<(), Error> {
        if changed.name != zone::TABLE {
            return Ok(());
        }
        self.local_time
            .reload(&writer.connection)
            .map_err(|error| Error::Internal(one_line(&error)))
    }

    /// Reads every row of every table, and so every block of the file against its checksum; gives
    /// the tables' names and how many rows they have.
    pub fn read_all(&self) -> Result<Vec<(&'static str, u64)>, Error> {
        let writer = self.writer.lock();
        civil::TABLES.iter().map(|table| Ok((table.name, writer.read_whole(table)?))).collect()
    }

    /// How long the write-ahead log is, that a start has to read.
    pub fn unfolded_bytes(&self) -> u64 {
        std::fs::metadata(&self.log).map_or(0, |log| log.len())
    }

    /// Folds the write-ahead log into the file. False where somebody writes just now.
    pub fn checkpoint(&self) -> Result<bool, Error> {
        self.writer.lock().checkpoint()
    }

    /// Read-only access, as an analyst has it.
    pub fn reader(&self) -> Reader {
        self.reader.clone()
    }

    /// What SQL and reports read: at a city the districts' tables, and otherwise the same as [`Self::reader`].
    pub fn analytics(&self) -> Reader {
        let Some(city) = self.city() else { return self.reader() };
        city.database.reader().beside(&self.reader)
    }

    /// Makes an engine answer the reports and free SQL of this city endpoint.
    pub fn use_engine(&self, engine: Arc<dyn Engine>) -> Result<(), Error> {
        let reader = self.analytics();
        let sql = format!("SET disabled_optimizers = {}", literal(engine.disabled_optimizers()));
        reader
            .pool()
            .apart()?
            .execute_batch(&sql)
            .map_err(|error| Error::Internal(one_line(&error)))?;
        reader
            .pool()
            .engine
            .set(engine)
            .map_err(|_| Error::Internal("it has an engine already".into()))
    }

    pub fn has_engine(&self) -> bool {
        self.analytics().pool().engine.get().is_some()
    }

    /// Set if this is the warehouse of a city endpoint.
    pub fn city(&self) -> Option<&City> {
        self.city.get().map(Arc::as_ref)
    }

    /// Lends the node's resident state to the live tables. The warehouse keeps no hold on the node.
    pub fn attach(&self, live: &Arc<dyn Live>) {
        self.live.attach(live);
        if let Some(city) = self.city() {
            city.database.attach(live);
        }
    }

    /// Every table and view.
    pub fn relations(&self) -> Vec<Relation> {
        self.reader.relations()
    }

    /// The site's own columns and tables, as far as they are recorded.
    pub fn site(&self) -> Arc<schema::site::Site> {
        Arc::clone(&self.reader.pool().world().site)
    }

    /// Writes one row of `query_log` with the next recording.
    pub fn note_query(&self, row: Vec<Cell>) {
        self.reader.pool().note(row);
    }
}

fn confine(connection: &Connection, folders: &str, settings: &Settings) -> duckdb::Result<()> {
    // DuckDB ignores the limit of temporary files among the options of opening.
    connection.execute_batch(&format!(
        "SET max_temp_directory_size = '{}B'; SET allowed_directories = [{folders}]; \
         SET enable_external_access = false",
        settings.spill_bytes_max
    ))
}

fn config(settings: &Settings) -> duckdb::Result<Config> {
    Config::default()
        .enable_autoload_extension(false)?
        .with("allow_community_extensions", "false")?
        .with("checkpoint_threshold", CHECKPOINT_THRESHOLD)?
        .with("preserve_insertion_order", "true")?
        .with("max_expression_depth", NESTING_MAX.to_string())?
        .max_memory(&format!("{}B", settings.memory_bytes_max))?
        .threads(i64::try_from(settings.threads.max(1)).unwrap_or(1))
}

fn classify_opening(file: &Path, existed: bool, error: &duckdb::Error) -> Error {
    let text = one_line(error);
    if text.contains("Could not set lock") || text.contains("already attached") {
        return Error::Unavailable(format!(
            "{} is open in another process; stop it first",
            file.display()
        ));
    }
    if existed {
        Error::Damaged { file: file.to_path_buf(), reason: text }
    } else {
        Error::Internal(format!("{} cannot be made: {text}", file.display()))
    }
}

/// DuckDB's message without the excerpt and the caret below it, in one line.
pub(super) fn one_line(error: &duckdb::Error) -> String {
    let text = error.to_string();
    let lines = text.lines().map(str::trim).take_while(|line| !line.starts_with("LINE "));
    lines.filter(|line| !line.is_empty()).collect::<Vec<_>>().join(" ")
}
