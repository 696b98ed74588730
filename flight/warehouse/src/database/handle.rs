//! The warehouse as the rest of the program uses it, wherever DuckDB runs.

use std::{
    collections::VecDeque,
    path::Path,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering},
    },
};

use arrow::array::RecordBatch;
use parking_lot::Mutex;
use schema::table::{Cell, Table};

use super::{
    Answer, Bucket, Recording, Relation, Settings,
    answer::query,
    city::City,
    engine::EngineSettings,
    forget::FORGOTTEN,
    open::{Database, LOG_EXTENSION},
    paths,
    process::{Restarts, Supervisor},
    query::Task,
    reader::Reader,
    store::{Backend, Store},
};
use crate::{Error, Live};

/// Rows of `query_log` that wait for the next recording; the oldest are dropped beyond it.
const NOTES_MAX: usize = 4096;

/// The DuckDB file: one writer, pooled readers.
#[derive(Debug)]
pub struct Warehouse {
    pub(super) store: Arc<Store>,
    /// Held during a change, so that cached results see one at a time.
    pub(super) writing: Mutex<()>,
    pub(super) city: OnceLock<Arc<City>>,
    pub(super) damage: OnceLock<String>,
    notes: Mutex<VecDeque<Vec<Cell>>>,
    removals: AtomicU64,
}

impl Warehouse {
    /// Opens the warehouse at `file`, which must be called [`super::WAREHOUSE_FILE`], or makes it. DuckDB runs in
    /// this process, so it is for tools and tests, and not for users' SQL.
    pub fn open(file: &Path, settings: Settings) -> Result<Self, Error> {
        Store::open(file, settings, false, None).map(Self::new)
    }

    /// The same with DuckDB in a supervised child process, which calls [`crate::serve_as_child`].
    pub fn open_in_child(file: &Path, settings: Settings) -> Result<Self, Error> {
        paths::check(file)?;
        let child = Arc::new(Supervisor::start(settings.memory_bytes_max)?);
        Store::open(file, settings, false, Some(child)).map(Self::new)
    }

    /// Opens a warehouse that must be there already.
    pub fn open_existing(file: &Path, settings: Settings) -> Result<Self, Error> {
        if file.exists() {
            Self::open(file, settings)
        } else {
            Err(Error::NotFound(format!("there is no warehouse at {}", file.display())))
        }
    }

    pub(super) fn new(store: Store) -> Self {
        Self {
            store: Arc::new(store),
            writing: Mutex::default(),
            city: OnceLock::new(),
            damage: OnceLock::new(),
            notes: Mutex::default(),
            removals: AtomicU64::new(0),
        }
    }

    /// Ends the child process, if there is one, and so frees the file. Blocks.
    pub fn close(&self) {
        self.store.supervisor().into_iter().for_each(|child| child.close());
    }

    pub fn is_closed(&self) -> bool {
        self.store.supervisor().is_some_and(|child| child.is_closed())
    }

    /// How often the child process has ended, and why it last did.
    pub fn restarts(&self) -> Restarts {
        self.store.supervisor().map_or_default(|child| child.restarts())
    }

    /// What [`crate::scrub`] has found wrong with the file.
    pub fn damage(&self) -> Option<&str> {
        self.damage.get().map(String::as_str)
    }

    /// How many damaged files of this warehouse were moved aside and are still there.
    pub fn damaged_copies(&self) -> u64 {
        let prefix = format!("{}.damaged-", super::WAREHOUSE_FILE);
        let beside = self.file().parent().and_then(|folder| folder.read_dir().ok());
        let names = beside.into_iter().flatten().flatten().map(|entry| entry.file_name());
        names.filter(|name| name.to_string_lossy().starts_with(&prefix)).count() as u64
    }

    pub fn file(&self) -> &Path {
        &self.store.file
    }

    pub fn lake_dir(&self) -> &Path {
        &self.store.lake_dir
    }

    /// The log index that everything up to has been recorded.
    pub fn recorded_index(&self) -> u64 {
        self.store.recorded.load(Ordering::Acquire)
    }

    /// New statements are refused until this index is recorded, because tables would seem empty or short. Peers
    /// still get the history that is there.
    pub fn complete_from(&self) -> &AtomicU64 {
        &self.store.complete_from
    }

    /// Records a batch and its index in one transaction. A batch that was recorded before is skipped whole, so a call
    /// that failed is simply repeated. Blocks: call it from the recorder's own thread.
    pub fn record(&self, recording: &Recording) -> Result<(), Error> {
        let _alone = self.writing.lock();
        let _writing = self.store.results.write(Some(recording));
        let notes = Vec::from(std::mem::take(&mut *self.notes.lock()));
        let written = self.write(recording, &notes);
        let (index, catalog) =
            written.inspect_err(|_| notes.into_iter().for_each(|row| self.note_query(row)))?;
        if let Some(catalog) = catalog {
            *self.store.catalog.lock() = catalog;
        }
        self.store.durable.fetch_max(index, Ordering::AcqRel);
        self.pass_over(index);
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

    /// Entries up to this index say nothing about tables, so what is recorded holds for it, too. The
    /// file learns of it with the next recording.
    pub fn pass_over(&self, index: u64) {
        self.store.recorded.fetch_max(index, Ordering::AcqRel);
    }

    /// How long the write-ahead log is, that a start has to read.
    pub fn unfolded_bytes(&self) -> u64 {
        std::fs::metadata(self.file().with_extension(LOG_EXTENSION)).map_or(0, |log| log.len())
    }

    /// Read-only access, as an analyst has it.
    pub fn reader(&self) -> Reader {
        Reader::new(Arc::clone(&self.store))
    }

    /// What SQL and reports read: at a city the districts' tables, and otherwise the same as [`Self::reader`].
    pub fn analytics(&self) -> Reader {
        let Some(city) = self.city() else { return self.reader() };
        city.database.reader().beside(&self.reader())
    }

    /// The queries that run now, the oldest first.
    pub fn running_queries(&self) -> Vec<super::RunningQuery> {
        let mut all = self.store.running.by_id();
        all.extend(self.analysed().store.running.by_id());
        all.into_values().collect()
    }

    /// The warehouse behind [`Self::analytics`].
    pub(super) fn analysed(&self) -> &Self {
        self.city().map_or(self, |city| &city.database)
    }

    /// The readings of `after < log_index <= through` that are still rows. It reads no file of the lake.
    pub async fn unsealed_readings(&self, after: u64, through: u64) -> Result<Answer, Error> {
        self.store.wait_filled().await?;
        query(&self.store, None, Task::Unsealed { after, through }).await
    }

    /// Makes an engine answer the reports and free SQL of this city endpoint. Blocks.
    pub fn use_engine(&self, settings: &EngineSettings) -> Result<(), Error> {
        self.analysed().start_engine(settings)?;
        self.analysed().store.has_engine.store(true, Ordering::Release);
        Ok(())
    }

    pub fn has_engine(&self) -> bool {
        self.analysed().store.has_engine.load(Ordering::Acquire)
    }

    /// Set if this is the warehouse of a city endpoint.
    pub fn city(&self) -> Option<&City> {
        self.city.get().map(Arc::as_ref)
    }

    /// Lends the node's resident state to the live tables. The warehouse keeps no hold on the node.
    pub fn attach(&self, live: &Arc<dyn Live>) {
        for warehouse in [self, self.analysed()] {
            *warehouse.store.host.live.write() = Some(Arc::downgrade(live));
        }
    }

    /// Where files are fetched that are not in the folder.
    pub fn attach_bucket(&self, bucket: Arc<dyn Bucket>) {
        drop(self.store.host.bucket.set(bucket));
    }

    /// Every table and view.
    pub fn relations(&self) -> Vec<Relation> {
        self.reader().relations()
    }

    /// The site's own columns and tables, as far as they are recorded.
    pub fn site(&self) -> Arc<schema::site::Site> {
        Arc::clone(&self.store.world().site)
    }

    /// Writes one row of `query_log` with the next recording.
    pub fn note_query(&self, row: Vec<Cell>) {
        let mut notes = self.notes.lock();
        if notes.len() == NOTES_MAX {
            notes.pop_front();
        }
        notes.push_back(row);
    }
}

/// For restores and checks, of a warehouse that [`Warehouse::open`] has opened.
impl Warehouse {
    pub(super) fn local(&self) -> Result<&Database, Error> {
        match &self.store.backend {
            Backend::Local(database) => Ok(database),
            Backend::Child(_) => Err(Error::Internal("a running node has this warehouse".into())),
        }
    }

    /// Adds to what was recorded at the last index.
    pub fn amend(&self, recording: &Recording) -> Result<(), Error> {
        self.local()?.writer.lock().reopen();
        self.record(recording)
    }

    /// Adds the rows of a Parquet file to a table, all or none; says how many. The recorded index
    /// stays as it is: this is how a new warehouse gets what an old one had recorded.
    pub fn load_parquet(&self, table: &'static Table, path: &Path) -> Result<u64, Error> {
        let (_alone, _writing) = (self.writing.lock(), self.store.results.write(None));
        self.local()?.load(table, |writer| writer.load_parquet(table, path))
    }

    /// [`Self::load_parquet`] for batches in the order of the table's columns.
    pub fn load_batches(
        &self,
        table: &'static Table,
        batches: impl Iterator<Item = Result<RecordBatch, Error>>,
    ) -> Result<u64, Error> {
        let (_alone, _writing) = (self.writing.lock(), self.store.results.write(None));
        self.local()?.load(table, |writer| writer.load_batches(table, batches))
    }

    /// Reads every row of every table, and so every block of the file against its checksum; gives
    /// the tables' names and how many rows they have.
    pub fn read_all(&self) -> Result<Vec<(&'static str, u64)>, Error> {
        let (writer, tables) = (self.local()?.writer.lock(), schema::civil::TABLES.iter());
        tables.map(|table| Ok((table.name, writer.read_whole(table)?))).collect()
    }
}
