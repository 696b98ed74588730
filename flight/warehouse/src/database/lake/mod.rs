//! Readings that have left the file for Parquet files, and how statements see both as one table.
//!
//! ```text
//!  sensor_event = near months (DuckDB's own reader) + far months (fetched, checked, read) + sensor_event_open
//! ```
//!
//! Rows are deleted and their file joins the view in one transaction, so a statement sees each reading once. Until
//! the first file does, `sensor_event` is a plain table that every program can open.

mod bucket;
mod erased;
mod far;
mod slices;
mod view;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::File,
    path::{Path, PathBuf},
    sync::Arc,
};

use duckdb::{Connection, params};
use parking_lot::RwLock;
use schema::lake::{LakeFile, SEALED_TABLE, Slice};
use schema::table::ColumnType;
use schema::{civil, hex};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use self::{far::Far, view::Moved};
use super::{
    layout::LAKE_FORMAT_VERSION,
    open::{Database, one_line},
    record::Writer,
};
use crate::Error;

pub use bucket::Bucket;
pub(super) use erased::{ERASURE_TABLES, RETIRE_REPLACED};
pub use slices::LakeTimes;
pub(crate) use view::{EVENTS_OF, IN_ORDER, MIXED, OPEN_TABLE, in_order};
pub(super) use view::{has_readings, open_table};

/// The lake's folder beside the warehouse, where no other is said.
const FOLDER: &str = "lake";
const CURRENT: &str = "hearth.civil.lake_file";

/// One warehouse's lake.
#[derive(Debug)]
pub(super) struct Lake {
    pub(super) dir: PathBuf,
    /// The number that the view passes to find `far`.
    id: u64,
    far: Arc<Far>,
    /// By path. Changed by who holds the writer.
    moved: RwLock<BTreeMap<String, Moved>>,
}

/// A file that the log has sealed, and where this node reads its rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed {
    pub file: LakeFile,
    pub place: Place,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Place {
    Warehouse,
    Folder,
    /// Fetched when a statement asks for its month.
    Bucket,
}

/// The folder that the database may read, spelled as DuckDB compares it.
pub(super) fn folder(file: &Path, said: Option<&Path>) -> Result<PathBuf, Error> {
    let beside = file.parent().filter(|folder| !folder.as_os_str().is_empty());
    let found = match said {
        Some(dir) => std::fs::create_dir_all(dir).and_then(|()| dir.canonicalize()),
        None => beside.unwrap_or(Path::new(".")).canonicalize().map(|dir| dir.join(FOLDER)),
    };
    found.map_err(|error| {
        Error::Invalid(format!(
            "the lake's folder {} cannot be used: {error}",
            said.unwrap_or(file).display()
        ))
    })
}

/// All columns of a reading for a SELECT, with an expression in the place of each time.
fn with_times(expression: impl Fn(&str) -> String) -> String {
    let columns = civil::table(SEALED_TABLE).into_iter().flat_map(|table| table.columns);
    let times = columns.filter(|column| column.kind == ColumnType::Time);
    let times: Vec<_> = times.map(|it| format!("{} AS {}", expression(it.name), it.name)).collect();
    format!("* REPLACE ({})", times.join(", "))
}

/// A time column of a file of either [`LakeTimes`] as `TIMESTAMP`. A cast from `TIMESTAMPTZ` would depend on the
/// session's zone and take ten times as long. The CASE is decided when the statement is planned.
fn stored_time(name: &str) -> String {
    format!(
        "CASE WHEN typeof({name}) = 'TIMESTAMP' THEN {name}::TIMESTAMP ELSE make_timestamp(epoch_us({name})) END"
    )
}

/// A file's size and SHA-256.
pub(super) fn measure(path: &Path) -> std::io::Result<(u64, [u8; 32])> {
    let mut hash = digest_io::IoWrapper(Sha256::new());
    let bytes = std::io::copy(&mut File::open(path)?, &mut hash)?;
    Ok((bytes, hash.0.finalize().into()))
}

/// Whether what lies at a path is the file that was sealed.
pub fn is_whole(path: &Path, file: &LakeFile) -> bool {
    measure(path).is_ok_and(|found| found == (file.bytes, file.sha256))
}

impl Lake {
    /// Makes the view anew: it names this process, and the files that are there now.
    pub(super) fn open(
        connection: &Connection,
        dir: PathBuf,
        file: &Path,
        id: u64,
    ) -> duckdb::Result<Self> {
        let far = Far::register(connection, id, dir.clone(), file.with_extension("fetched"))?;
        let lake = Self { dir, id, far, moved: RwLock::default() };
        let mut moved = BTreeMap::new();
        if super::layout::has_lake(connection)? {
            let mut statement = connection.prepare("SELECT path, kept FROM internal.lake_moved")?;
            let kept = statement.query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?;
            let kept: BTreeMap<String, u64> = kept.collect::<duckdb::Result<_>>()?;
            for file in [files(connection, CURRENT)?, files(connection, erased::REPLACED)?].concat()
            {
                let Some(kept) = kept.get(&file.path()).copied() else { continue };
                let there = std::fs::metadata(lake.dir.join(file.path()));
                let is_near = there.is_ok_and(|there| there.len() == file.bytes);
                lake.far.learn(&file);
                moved.insert(file.path(), Moved { file, kept, is_near });
            }
        }
        lake.show(moved, |moved| lake.create_view(connection, moved))?;
        Ok(lake)
    }

    /// Takes these for the files that were moved out, once `make` has made their view. DuckDB opens files for that;
    /// a damaged one holds nothing up, as the slower way checks each when it is read, and names it.
    fn show<E>(
        &self,
        mut moved: BTreeMap<String, Moved>,
        make: impl Fn(&mut BTreeMap<String, Moved>) -> Result<(), E>,
    ) -> Result<(), E> {
        if make(&mut moved).is_err() {
            for each in moved.values_mut() {
                each.is_near = false;
            }
            make(&mut moved)?;
        }
        *self.moved.write() = moved;
        Ok(())
    }

    /// The full name of the table that has the readings which are in no file.
    pub(super) fn open_table(&self) -> String {
        open_table(!self.moved.read().is_empty())
    }

    fn create_view(
        &self,
        connection: &Connection,
        moved: &BTreeMap<String, Moved>,
    ) -> duckdb::Result<()> {
        connection.execute_batch(&view::sql(
            &self.dir,
            self.id,
            moved,
            &erased::visible(connection)?,
        ))
    }

    fn commit_view(&self, writer: &Writer, moved: BTreeMap<String, Moved>) -> Result<(), Error> {
        self.show(moved, |moved| {
            writer.in_transaction(|connection| {
                self.create_view(connection, moved).map_err(|error| broken(&error))
            })
        })
    }

    /// Makes the view again after the erased readings have changed.
    pub(super) fn refresh(&self, writer: &Writer) -> Result<(), Error> {
        let moved = self.moved.read().clone();
        self.commit_view(writer, moved)
    }
}

impl Database {
    /// Every file whose seal is recorded and that retention has not removed, oldest seal first. Blocks.
    pub(super) fn sealed(&self) -> Result<Vec<Sealed>, Error> {
        let files = files(&self.pool.apart()?, CURRENT).map_err(|error| broken(&error))?;
        let moved = self.lake.moved.read();
        let place = |file: &LakeFile| match moved.get(&file.path()) {
            None => Place::Warehouse,
            Some(moved) if moved.is_near => Place::Folder,
            Some(_) => Place::Bucket,
        };
        let files = files.into_iter().filter(|file| !file.is_tombstone());
        Ok(files.map(|file| Sealed { place: place(&file), file }).collect())
    }

    /// From now on the rows of a file are read from it. It has to be whole and flushed, in the folder or else in
    /// the bucket. Nothing changes unless this node has just as many rows as it has. Blocks.
    pub(super) fn move_out(&self, file: &LakeFile, is_near: bool) -> Result<(), Error> {
        let mut writer = self.writer.lock();
        let mut moved = self.lake.moved.read().clone();
        if moved.contains_key(&file.path()) {
            return Ok(());
        }
        self.lake.far.learn(file);
        let is_first = moved.is_empty();
        let old = moved
            .values()
            .find(|each| each.file.slice.has_range_of(&file.slice))
            .map(|each| each.file.path());
        let old = old.and_then(|path| moved.remove(&path));
        moved.insert(file.path(), Moved { file: *file, kept: 0, is_near });
        self.lake.show(moved, |moved| {
            writer.in_transaction(|connection| {
                let kept = match &old {
                    Some(old) => erased::swap(connection, old, file)?,
                    None => delete(connection, file, is_first)?,
                };
                moved.entry(file.path()).and_modify(|each| each.kept = kept);
                self.lake.create_view(connection, moved).map_err(|error| broken(&error))
            })
        })?;
        writer.has_lake = true;
        Ok(())
    }

    /// The sealed files whose rows have left the database. Blocks.
    pub(super) fn moved_files(&self) -> Result<Vec<LakeFile>, Error> {
        let mut files: Vec<_> = self.sealed()?.into_iter().map(|sealed| sealed.file).collect();
        let moved = self.lake.moved.read();
        files.retain(|file| moved.values().any(|each| each.file.slice.has_range_of(&file.slice)));
        Ok(files)
    }

    /// Adds a sealed file to a restored warehouse, which has loaded only the unsealed readings. Blocks.
    pub(super) fn adopt_file(&self, file: &LakeFile, is_near: bool) -> Result<(), Error> {
        let mut writer = self.writer.lock();
        let mut moved = self.lake.moved.read().clone();
        let is_first = moved.is_empty();
        self.lake.far.learn(file);
        moved.insert(file.path(), Moved { file: *file, kept: 0, is_near });
        self.lake.show(moved, |moved| {
            writer.in_transaction(|connection| {
                let mut adopt = || {
                    // A reading that was corrected while the backup was taken is among the rows too.
                    let kept = delete_rows(connection, file, is_first)?.kept;
                    moved.entry(file.path()).and_modify(|each| each.kept = kept);
                    self.lake.create_view(connection, moved)
                };
                adopt().map_err(|error| broken(&error))
            })
        })?;
        writer.has_lake = true;
        Ok(())
    }

    /// Which of the files that were moved out are read in the folder from now on. Statements that run already go on
    /// as they began. Blocks.
    pub(super) fn read_near(&self, paths: &BTreeSet<String>) -> Result<(), Error> {
        let writer = self.writer.lock();
        let mut moved = self.lake.moved.read().clone();
        for (path, each) in &mut moved {
            each.is_near = paths.contains(path);
        }
        if moved == *self.lake.moved.read() {
            return Ok(());
        }
        self.lake.commit_view(&writer, moved)
    }
}

/// Renames the table of readings, so that the view can take its name.
fn prepare_first_move(connection: &Connection) -> duckdb::Result<()> {
    connection.execute_batch(&format!(
        "CREATE TABLE internal.lake_moved (path VARCHAR, kept UBIGINT); \
         UPDATE internal.meta SET format_version = {LAKE_FORMAT_VERSION}; \
         ALTER TABLE hearth.civil.{SEALED_TABLE} RENAME TO {OPEN_TABLE}"
    ))
}

/// What became of a file's rows in the table.
struct Deleted {
    gone: u64,
    /// Their order within their entry counts.
    kept: u64,
}

fn delete_rows(
    connection: &Connection,
    file: &LakeFile,
    is_first: bool,
) -> duckdb::Result<Deleted> {
    let (open, rows) = (open_table(true), slices::test(&file.slice));
    if is_first {
        prepare_first_move(connection)?;
    }
    let gone = connection
        .execute(&format!("DELETE FROM {open} WHERE {rows} AND log_index NOT IN ({MIXED})"), [])?;
    let count = format!("SELECT count(*) FROM {open} WHERE {rows}");
    let kept: u64 = connection.query_row(&count, [], |row| row.get(0))?;
    connection
        .execute("INSERT INTO internal.lake_moved VALUES (?, ?)", params![file.path(), kept])?;
    Ok(Deleted { gone: gone as u64, kept })
}

/// Deletes a file's rows, all of which must be there; returns [`Deleted::kept`].
fn delete(connection: &Connection, file: &LakeFile, is_first: bool) -> Result<u64, Error> {
    let Deleted { gone, kept } =
        delete_rows(connection, file, is_first).map_err(|error| broken(&error))?;
    if gone + kept != file.slice.rows {
        return Err(Error::Invalid(format!(
            "this node has {} readings where {} has {}",
            gone + kept,
            file.path(),
            file.slice.rows
        )));
    }
    Ok(kept)
}

fn files(connection: &Connection, source: &str) -> duckdb::Result<Vec<LakeFile>> {
    let mut statement = connection.prepare(&format!(
        "SELECT epoch_us(from_ts), epoch_us(until_ts), first_index, last_index, rows, bytes, sha256 \
         FROM {source} ORDER BY log_index, from_ts")
    )?;
    let file = |row: &duckdb::Row<'_>| {
        let slice = Slice {
            from_us: row.get(0)?,
            until_us: row.get(1)?,
            first_index: row.get(2)?,
            last_index: row.get(3)?,
            rows: row.get(4)?,
        };
        let sha256 = hex::decode32(&row.get::<_, String>(6)?).unwrap_or_default();
        Ok(LakeFile { slice, bytes: row.get(5)?, sha256 })
    };
    statement.query_map([], file)?.collect()
}

fn broken(error: &duckdb::Error) -> Error {
    Error::Internal(format!("the lake: {}", one_line(error)))
}

/// Whether DuckDB's message is about a Parquet file that went before it was listed, or before it was opened.
pub(super) fn is_missing_file(message: &str) -> bool {
    (message.starts_with("IO Error: No files found") && message.contains(".parquet\""))
        || (message.starts_with("IO Error: Cannot open file")
            && message.contains(".parquet\": No such file"))
}
