//! A state outside a group: the file of a snapshot, under any name, without a membership.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use encryption::{Keyring, Reader};
use openraft::vote::RaftLeaderId as _;

use super::file::{Head, SnapshotFile, write};
use super::walk::{CONTEXT, Raw};
use crate::error::Error;
use crate::handle::Raft;
use crate::machine::{Frozen, Position};
use crate::restores::Restores;
use crate::types::{LeaderId, LogId, SnapshotMeta, StoredMembership};

/// Leads nowhere: entries that a group did not write itself are from this node.
const NOBODY: u64 = 0;

/// The place in the log of a group that begins with somebody else's state.
pub(crate) fn origin(at: Position) -> LogId {
    LogId::new(LeaderId::new(at.term, NOBODY), at.index)
}

/// A state in a file, every byte of which was read against its checksums.
#[derive(Debug)]
pub struct StateFile {
    file: SnapshotFile,
}

impl StateFile {
    pub fn open(path: &Path) -> Result<Self, Error> {
        Self::kept(path, None)
    }

    /// One that a node keeps, sealed or not.
    pub(crate) fn kept(path: &Path, keyring: Option<&Keyring>) -> Result<Self, Error> {
        Self::of(path, SnapshotFile::verify(path, keyring))
    }

    /// One that its owner has sealed; `path` is where it lies.
    pub fn unsealed(path: &Path, from: Reader) -> Result<Self, Error> {
        Self::of(path, SnapshotFile::check(Raw { from, path: path.to_owned() }))
    }

    fn of(path: &Path, file: io::Result<SnapshotFile>) -> Result<Self, Error> {
        let said = || format!("cannot read {}", path.display());
        Ok(Self { file: file.map_err(|e| Error::from_damage(e, said()))? })
    }

    pub fn path(&self) -> &Path {
        self.file.path()
    }

    pub fn position(&self) -> Position {
        let head = self.file.head();
        head.meta.last_log_id.map_or(Position::default(), |id| Position {
            index: id.index,
            term: id.leader_id.term,
            time_us: head.time_us,
        })
    }

    /// Every id that ever was in the membership of the group that the state comes from.
    pub fn ids(&self) -> &BTreeSet<u64> {
        &self.file.head().ids
    }

    pub(crate) fn membership(&self) -> openraft::Membership<u64, crate::Member> {
        self.file.head().meta.last_membership.membership().clone()
    }

    /// The restores that the state has been through.
    pub fn restores(&self) -> Restores {
        let nodes = self.file.head().meta.last_membership.membership().nodes();
        Restores::of(nodes.map(|(_, member)| member))
    }

    /// Hands the state to a reader.
    pub fn read<T>(&self, with: impl FnOnce(&mut dyn Read) -> io::Result<T>) -> Result<T, Error> {
        let mut outcome = None;
        let read = self.file.unpack(|from| {
            outcome = Some(with(from)?);
            Ok(())
        });
        match (read, outcome) {
            (Ok(()), Some(outcome)) => Ok(outcome),
            (Err(error), _) => {
                Err(Error::from_damage(error, format!("cannot read {}", self.path().display())))
            }
            (Ok(()), None) => Err(Error::damaged(self.path(), 0, "it ends too early")),
        }
    }
}

impl Raft {
    /// Writes a state of this group, frozen after the entry `at`, into a file of its own, durably. Gives it
    /// back as it was written, however it lies on the disk. Blocks.
    pub fn save_state(&self, path: &Path, at: Position, frozen: Frozen) -> Result<Reader, Error> {
        let ids = self.parts.progress.ids.lock().clone();
        save_state(path, self.parts.config.keyring.as_ref(), at, ids, &self.restores(), frozen)
    }
}

pub(crate) fn save_state(
    path: &Path,
    keyring: Option<&Keyring>,
    at: Position,
    ids: BTreeSet<u64>,
    restores: &Restores,
    frozen: Frozen,
) -> Result<Reader, Error> {
    let meta = SnapshotMeta { last_log_id: Some(origin(at)), last_membership: carrying(restores) };
    let head = Head { meta, time_us: at.time_us, ids };
    let dir = path.parent().unwrap_or(Path::new("."));
    write(dir, keyring, &head, frozen)
        .and_then(|draft| draft.keep(path))
        .and_then(|()| Reader::open(File::open(path)?, keyring, CONTEXT))
        .map_err(|e| Error::io(format!("cannot write {}", path.display()), e))
}

/// Restores are stored with the members, so a placeholder carries them where there are any.
fn carrying(restores: &Restores) -> StoredMembership {
    let mut placeholder = crate::Member::default();
    restores.store_in(&mut placeholder);
    if placeholder.meta.is_empty() {
        return StoredMembership::default();
    }
    let nodes = BTreeMap::from([(NOBODY, placeholder)]);
    let membership = openraft::Membership::new(vec![BTreeSet::from([NOBODY])], nodes);
    StoredMembership::new(None, membership.unwrap_or_default())
}
