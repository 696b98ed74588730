//! Reads a backup, or the folder of a stopped node, against everything that is known of it.

use super::Progress;
use super::error::BackupError;
use super::manifest::{MANIFEST_FILE, Manifest, STATE_FILE};
use crate::settings::Settings;
use encryption::Keyring;
use raft::StateFile;
use schema::hex;
use sha2::{Digest as _, Sha256};
use state::{Digest, State};
use std::io::Read;
use std::path::Path;
use warehouse::{WAREHOUSE_FILE, Warehouse};

/// A backup's state, which is the one that its manifest names.
pub(super) struct Verified {
    pub state: State,
    pub file: StateFile,
}

/// Every file of a backup against its checksums; gives what it is.
pub fn verify_backup(
    dir: &Path,
    keyring: Option<&Keyring>,
    progress: &Progress,
) -> Result<Manifest, BackupError> {
    let manifest = Manifest::read(dir, keyring)?;
    check_files(dir, keyring, &manifest, progress)?;
    progress.say("reading the state");
    read_state(dir, keyring, &manifest)?;
    Ok(manifest)
}

/// Every file against its checksums.
pub(super) fn check_files(
    dir: &Path,
    keyring: Option<&Keyring>,
    manifest: &Manifest,
    progress: &Progress,
) -> Result<(), BackupError> {
    let total = manifest.bytes().max(1);
    let mut read = 0;
    for file in &manifest.files {
        progress.say(&format!("reading {}: {} %", file.name, read * 100 / total));
        file.check(dir, keyring)?;
        read += file.bytes;
    }
    Ok(())
}

/// The state against what the cluster said of it.
pub(super) fn read_state(
    dir: &Path,
    keyring: Option<&Keyring>,
    manifest: &Manifest,
) -> Result<Verified, BackupError> {
    let listed = manifest.files_by_name();
    let Some(&file) = listed.get(STATE_FILE) else {
        let what = "it names no state";
        return Err(BackupError::damaged(&dir.join(MANIFEST_FILE), None, what));
    };
    let path = file.path(dir);
    let file = StateFile::unsealed(&path, file.open(dir, keyring)?);
    let file = file.map_err(BackupError::of_backup)?;
    let (state, digest) = parse(&file).map_err(BackupError::of_backup)?;
    let wrong = |what: &str| BackupError::damaged(&path, None, what);
    let at = file.position();
    if (state.applied(), at.index, at.term) != (manifest.index, manifest.index, manifest.term) {
        return Err(wrong("it is the state of another entry than backup.json says"));
    }
    if hex::encode(&state.hash()) != manifest.state_hash {
        return Err(wrong("its chain of entries is not what the cluster said"));
    }
    if hex::encode(&digest) != manifest.state_sha256 {
        return Err(wrong("its SHA-256 is not what the cluster said"));
    }
    for id in state.files() {
        let name = file_name(&id);
        if listed.get(name.as_str()).is_none_or(|file| file.sha256 != hex::encode(&id)) {
            let what = "the state names it and it is not in the backup";
            return Err(BackupError::damaged(&dir.join(name), None, what));
        }
    }
    Ok(Verified { state, file })
}

/// Where a backup has a content-addressed file.
pub(crate) fn file_name(id: &Digest) -> String {
    format!("files/{}", hex::encode(id))
}

/// The state in a file and the SHA-256 of its bytes.
fn parse(file: &StateFile) -> Result<(State, Digest), raft::Error> {
    file.read(|from| {
        let mut hashing = Hashing { from, hash: Sha256::new() };
        let state = State::from_reader(&mut hashing)?;
        Ok((state, hashing.hash.finalize().into()))
    })
}

struct Hashing<'a> {
    from: &'a mut dyn Read,
    hash: Sha256,
}

impl Read for Hashing<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        let read = self.from.read(buffer)?;
        self.hash.update(&buffer[..read]);
        Ok(read)
    }
}

/// What a stopped node's folder holds.
#[derive(Debug)]
pub struct NodeReport {
    pub snapshot_index: u64,
    pub state_sha256: Option<Digest>,
    pub last_index: u64,
    pub log_records: u64,
    pub files: usize,
    /// Named by the snapshot and not here: the node fetches them from its peers.
    pub files_missing: usize,
    pub recorded_index: u64,
    pub rows: u64,
}

/// Log, snapshot, files and warehouse of a node that is not running. The warehouse is opened as a
/// start opens it; everything else is only read.
pub fn verify_node(settings: &Settings, progress: &Progress) -> Result<NodeReport, BackupError> {
    let own = &settings.node;
    super::refuse_unfinished(&own.dir).map_err(BackupError::Refused)?;
    progress.say("reading log, snapshots and files");
    let found = raft::inspect(&settings.raft(own.id))?;
    let (mut snapshot_index, mut state_sha256, mut files_missing) = (0, None, 0);
    if let Some(file) = &found.state {
        let damaged =
            |what: &str| BackupError::Node { file: file.path().to_owned(), what: what.to_owned() };
        let (state, digest) = parse(file).map_err(|error| damaged(&error.to_string()))?;
        if state.applied() > file.position().index {
            return Err(damaged("its state is of a later entry than it says"));
        }
        snapshot_index = file.position().index;
        state_sha256 = Some(digest);
        files_missing = state.files().difference(&found.blobs).count();
    }
    progress.say("reading the warehouse");
    let path = own.dir.join(WAREHOUSE_FILE);
    let (mut recorded_index, mut rows) = (0, 0);
    if path.exists() {
        let warehouse = Warehouse::open_existing(&path, settings.warehouse.clone())?;
        recorded_index = warehouse.recorded_index();
        let tables = warehouse
            .read_all()
            .map_err(|error| BackupError::Node { file: path.clone(), what: error.to_string() })?;
        rows = tables.iter().map(|(_, rows)| rows).sum();
    }
    if recorded_index < snapshot_index {
        let what =
            format!("it is recorded up to {recorded_index}, the log begins after {snapshot_index}");
        return Err(BackupError::Node { file: path, what });
    }
    Ok(NodeReport {
        snapshot_index,
        state_sha256,
        last_index: found.last.unwrap_or(snapshot_index).max(snapshot_index),
        log_records: found.records,
        files: found.blobs.len(),
        files_missing,
        recorded_index,
        rows,
    })
}
