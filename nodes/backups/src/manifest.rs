//! The description of one backup. It is written last, so a backup exists whole or not at all.

use crate::Result;
use crate::repository::{Repository, numbers};
use replica::backup::{BackupError, Source};
use schema::lake::LakeFile;
use serde::{Deserialize, Serialize};
use state::Digest;
use std::collections::BTreeSet;

pub(crate) const BACKUPS: &str = "backups";
pub(crate) const FORMAT: u32 = 1;

/// What is known of a backup without a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{:020}-{}-{}", self.index, self.time_us, self.key)]
pub struct BackupName {
    /// It holds everything up to this log entry, which has this time.
    pub index: u64,
    pub time_us: i64,
    /// 0 if it is not encrypted.
    pub key: u32,
}

/// Objects are given by their names in the folder `data`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Manifest {
    pub(crate) format: u32,
    pub program: String,
    pub(crate) cluster: String,
    pub(crate) group: String,
    pub(crate) identity: Option<String>,
    pub(crate) restores: raft::Restores,
    pub(crate) members: usize,
    pub(crate) ids: BTreeSet<u64>,
    pub(crate) term: u64,
    /// Most voters held this state.
    pub agreed: bool,
    pub(crate) state_sha256: Digest,
    pub(crate) state: Vec<String>,
    /// Model packages and stored files.
    pub(crate) files: Vec<(Digest, String)>,
    pub(crate) history: Vec<Piece>,
    /// The readings that `history` lacks. A file that could not be read has no object.
    pub(crate) lake: Vec<(LakeFile, Option<String>)>,
    /// The time of the last backup that read all history.
    pub full_us: i64,
    /// A write-once bucket has got every object of this backup since then.
    #[serde(default)]
    pub(crate) renewed_us: i64,
    /// Changes with every erasure, after which older pieces must not be reused.
    pub(crate) erasures: [u64; 2],
    pub added_bytes: u64,
}

/// Rows of a history table as an Arrow stream.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Piece {
    pub(crate) table: String,
    pub(crate) rows: u64,
    pub(crate) object: String,
}

impl Manifest {
    pub fn source(&self) -> Source<'_> {
        Source { cluster: &self.cluster, group: &self.group, members: self.members }
    }

    pub fn history_rows(&self) -> u64 {
        let sealed = self.lake.iter().map(|(file, _)| file.slice.rows);
        self.history.iter().map(|piece| piece.rows).chain(sealed).sum()
    }

    pub fn missing_lake_files(&self) -> usize {
        self.lake.iter().filter(|(_, object)| object.is_none()).count()
    }

    pub(crate) fn objects(&self) -> impl Iterator<Item = &String> {
        let files = self.files.iter().map(|(_, object)| object);
        let history = self.history.iter().map(|piece| &piece.object);
        let lake = self.lake.iter().filter_map(|(_, object)| object.as_ref());
        self.state.iter().chain(files).chain(history).chain(lake)
    }
}

#[derive(Deserialize)]
struct Format {
    format: u32,
}

impl Repository {
    /// The oldest first.
    pub fn backups(&self) -> Result<Vec<BackupName>> {
        let parse = |name: &String| {
            let [index, time_us, key] = numbers(name)?;
            Some(BackupName { index, time_us: time_us.try_into().ok()?, key: key.try_into().ok()? })
        };
        Ok(self.list(BACKUPS, "")?.iter().filter_map(parse).collect())
    }

    pub fn manifest(&self, name: BackupName) -> Result<Manifest> {
        let name = name.to_string();
        let text = self.get(BACKUPS, &name)?;
        if serde_json::from_slice::<Format>(&text).is_ok_and(|found| found.format > FORMAT) {
            let message = format!("backup {name} has a newer format; use a newer program");
            return Err(BackupError::Refused(message));
        }
        serde_json::from_slice(&text).map_err(|why| self.damaged(BACKUPS, &name, &why.to_string()))
    }

    pub(crate) fn put_manifest(&self, name: BackupName, manifest: &Manifest) -> Result<()> {
        let text = serde_json::to_vec(manifest);
        let text = text.map_err(|error| BackupError::Refused(error.to_string()))?;
        self.register()?;
        self.put(BACKUPS, &name.to_string(), &text).map(drop)
    }
}
