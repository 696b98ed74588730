//! Loads a backup into a new warehouse, and replays the log archive on it.

use crate::Result;
use crate::archive::{FILES, LOG, SegmentName, behind, contiguous};
use crate::chunks::Download;
use crate::manifest::{BACKUPS, BackupName, Manifest, Piece};
use crate::repository::{DATA, Repository};
use arrow::ipc::reader::StreamReader;
use raft::Position;
use replica::backup::{BackupError, Contents, Progress, RowRecorder, record_current};
use schema::{At, civil, hex};
use sha2::{Digest as _, Sha256};
use state::rollback::Statement;
use state::{Digest, State};
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Write as _};
use std::path::Path;
use tempfile::TempDir;
use warehouse::{Recording, WAREHOUSE_FILE, Warehouse};

/// Why a replay has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reached {
    /// The time that was asked for, or the end of the archive.
    End,
    /// The archive has later entries, but lacks the next one.
    Gap,
}

/// A backup, brought forward to some entry of the archive.
#[derive(derive_more::Debug)]
#[debug("Restore({:?})", self.at)]
pub struct Restore {
    pub manifest: Manifest,
    /// The last entry that is applied.
    pub at: Position,
    pub(crate) state: State,
    pub(crate) warehouse: Warehouse,
    pub(crate) files: Files,
    pub(crate) statement: Statement,
}

/// Local copies of the files that the state names, since the new node gets them only at the end.
pub(crate) struct Files {
    cache: Repository,
    ids: BTreeSet<Digest>,
    /// The name of the last one from the archive.
    archived: String,
    _dir: TempDir,
}

impl Files {
    pub(crate) fn add(&mut self, content: &[u8]) -> Result<()> {
        let id: Digest = Sha256::digest(content).into();
        self.cache.put(DATA, &hex::encode(&id), content)?;
        self.ids.insert(id);
        Ok(())
    }
}

impl Restore {
    /// Makes the warehouse and the lake of a node in `dir`.
    pub fn load(
        repository: &Repository,
        name: BackupName,
        dir: &Path,
        settings: warehouse::Settings,
    ) -> Result<Self> {
        Self::load_with(repository, name, (dir, settings), true)
    }

    /// Files of the lake are read and checked, and written only with `writes_lake`.
    fn load_with(
        repository: &Repository,
        name: BackupName,
        (dir, settings): (&Path, warehouse::Settings),
        writes_lake: bool,
    ) -> Result<Self> {
        let progress = Progress::default();
        let damaged = |what: &str| repository.damaged(BACKUPS, &name.to_string(), what);
        progress.say("reading the state");
        let (manifest, state) = read_state(repository, name)?;
        let warehouse = Warehouse::open(&dir.join(WAREHOUSE_FILE), settings)?;
        for (done, piece) in manifest.history.iter().enumerate() {
            progress.say(&format!("loading history: {} %", done * 100 / manifest.history.len()));
            load_piece(repository, piece, &warehouse)?;
        }
        for (file, object) in &manifest.lake {
            progress.say(&format!("reading {}", file.path()));
            let content = object.as_ref().map(|it| repository.get(DATA, it)).transpose()?;
            if content.as_ref().is_some_and(|it| Sha256::digest(it)[..] != file.sha256[..]) {
                return Err(damaged("a file of the lake is not the one that was sealed"));
            }
            let content = content.filter(|_| writes_lake);
            if let Some(content) = &content {
                let path = warehouse.lake_dir().join(file.path());
                write_lake_file(&path, content).map_err(BackupError::io(&path))?;
            }
            warehouse.adopt_file(file, content.is_some())?;
        }
        record_current(&warehouse, &state)?;
        let cache = TempDir::with_prefix_in("files-", dir).map_err(BackupError::io(dir))?;
        let mut files = Files {
            cache: repository.cache_in(cache.path().to_owned()),
            ids: BTreeSet::new(),
            archived: behind(name.index),
            _dir: cache,
        };
        for (_, object) in &manifest.files {
            files.add(&repository.get(DATA, object)?)?;
        }
        let at = Position { index: name.index, term: manifest.term, time_us: name.time_us };
        Ok(Self { manifest, at, state, warehouse, files, statement: Statement::default() })
    }

    /// Applies the archived entries up to a time. After an error of the destination it can be called again.
    pub fn replay(&mut self, repository: &Repository, until_us: i64) -> Result<Reached> {
        let progress = Progress::default();
        let all = repository.segments_after(self.at.index)?;
        // The writer stores files before the entries that name them.
        for name in repository.list(FILES, &self.files.archived)? {
            self.files.add(&repository.get(FILES, &name)?)?;
            self.files.archived = name;
        }
        let segments = contiguous(self.at.index, &all);
        for (done, name) in segments.iter().enumerate() {
            progress.say(&format!("replaying the log: {} %", done * 100 / segments.len()));
            self.apply(repository, *name, until_us)?;
            if name.time_us > until_us {
                return Ok(Reached::End);
            }
        }
        Ok(if segments.len() < all.len() { Reached::Gap } else { Reached::End })
    }

    fn apply(&mut self, repository: &Repository, name: SegmentName, until_us: i64) -> Result<()> {
        let segment = repository.segment(name)?;
        let mut rows = RowRecorder::new(&self.warehouse);
        let applied = self.at.index;
        let entries = segment.entries.iter().filter(|entry| entry.index > applied);
        for entry in entries.take_while(|entry| entry.time_us <= until_us) {
            let (index, term) = (entry.index, entry.term);
            let time_us = entry.time_us;
            let replies = self.state.apply(At { index, term, time_us }, &entry.commands);
            replies.map_err(|error| BackupError::Refused(error.to_string()))?;
            rows.add(index, self.state.take_changes())?;
            self.at = Position { index, term, time_us: self.state.clock_us() };
        }
        rows.flush()?;
        if self.at.index == name.last && segment.hash.is_some_and(|it| it != self.state.hash()) {
            let what = "replaying it gives another state than the cluster had";
            return Err(repository.damaged(LOG, &name.to_string(), what));
        }
        Ok(())
    }

    /// The files that the state names and the repository lacks.
    pub fn missing_files(&self) -> Vec<Digest> {
        self.state.files().difference(&self.files.ids).copied().collect()
    }

    pub fn into_contents(self) -> Result<Contents> {
        let Self { manifest, at, state, warehouse, files, statement } = self;
        warehouse.record(&Recording { through: at.index, ..Recording::default() })?;
        let present: Vec<Digest> = state.files().intersection(&files.ids).copied().collect();
        let contents = present.into_iter().map(move |id| {
            // Borrowed whole, so that the closure keeps the folder too.
            let files = &files;
            files.cache.get(DATA, &hex::encode(&id)).map_err(io::Error::other)
        });
        let (restores, ids) = (manifest.restores, manifest.ids);
        Ok(Contents { state, warehouse, at, restores, ids, statement, files: Box::new(contents) })
    }
}

pub(crate) fn read_state(repository: &Repository, name: BackupName) -> Result<(Manifest, State)> {
    let manifest = repository.manifest(name)?;
    let mut chunks = Download::new(repository, &manifest.state);
    let state = State::from_reader(&mut chunks).map_err(|error| {
        chunks.failure.take().unwrap_or_else(|| BackupError::Refused(error.to_string()))
    })?;
    if chunks.hash.finalize()[..] != manifest.state_sha256[..] || state.applied() != name.index {
        return Err(repository.damaged(
            BACKUPS,
            &name.to_string(),
            "its state is not the one that was backed up",
        ));
    }
    Ok((manifest, state))
}

fn load_piece(repository: &Repository, piece: &Piece, warehouse: &Warehouse) -> Result<()> {
    let table = civil::table(&piece.table).ok_or_else(|| {
        BackupError::Refused(format!("this program has no table {}; use a newer one", piece.table))
    })?;
    let content = repository.get(DATA, &piece.object)?;
    let batches = StreamReader::try_new(&content[..], None).map_err(warehouse::Error::from)?;
    let batches = batches.map(|batch| batch.map_err(warehouse::Error::from));
    if warehouse.load_batches(table, batches)? == piece.rows {
        return Ok(());
    }
    Err(repository.damaged(DATA, &piece.object, "it has another number of rows than it had"))
}

fn write_lake_file(path: &Path, content: &[u8]) -> io::Result<()> {
    let folder = path.parent().unwrap_or(path);
    std::fs::create_dir_all(folder)?;
    let mut file = File::create(path)?;
    file.write_all(content)?;
    file.sync_all()?;
    folder.ancestors().take(3).try_for_each(|folder| File::open(folder)?.sync_all())
}

/// Restores a backup and the log after it into the empty folder `scratch`, and reads every row back.
/// Gives the last entry that a restore reaches.
pub fn verify(
    repository: &Repository,
    name: BackupName,
    scratch: &Path,
    settings: &warehouse::Settings,
) -> Result<Position> {
    let settings = warehouse::Settings { lake_dir: None, ..settings.clone() };
    let mut restore = Restore::load_with(repository, name, (scratch, settings), false)?;
    if restore.replay(repository, i64::MAX)? == Reached::Gap {
        let what = format!("entry {} is missing", restore.at.index + 1);
        return Err(repository.damaged(LOG, "", &what));
    }
    if let Some(id) = restore.missing_files().first() {
        return Err(repository.damaged(FILES, "", &format!("{} is missing", hex::encode(id))));
    }
    restore.warehouse.read_all()?;
    Ok(restore.at)
}
