//! Reads the snapshot and the log of a stopped node, without a majority.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::pin::pin;

use bytes::Bytes;
use encryption::Reader;
use futures::TryStreamExt as _;
use openraft::storage::RaftLogStorage as _;
use openraft::{Membership, RaftLogReader as _};

use crate::blob::{self, BlobId};
use crate::config::Config;
use crate::error::Error;
use crate::inspect::inspect;
use crate::log::LogStore;
use crate::machine::{Frozen, Position};
use crate::member::Member;
use crate::snapshot::{StateFile, save_state};
use crate::types::Payload;

/// The verified data of a stopped node. The node cannot start while this exists.
#[derive(Debug)]
pub struct StoppedNode {
    config: Config,
    log: LogStore,
    pub snapshot: Option<StateFile>,
    /// The last entry that the node knows to be committed. Later ones may have been acknowledged, too.
    pub committed: u64,
    /// The last entry that it has.
    pub last: Position,
    /// The newest membership that it knows.
    pub members: BTreeMap<u64, Member>,
    pub voters: BTreeSet<u64>,
    /// Every id that ever was a member's.
    pub ids: BTreeSet<u64>,
    pub blobs: BTreeSet<BlobId>,
}

impl StoppedNode {
    /// Refuses a folder that is in use, damaged, or another node's. Blocks.
    pub async fn open(config: Config) -> Result<Self, Error> {
        let found = inspect(&config)?;
        let mut log = LogStore::open(&config)?;
        let committed = log.read_committed().await.map_err(unreadable)?;
        let base = found.state.as_ref().map_or_default(StateFile::position);
        let mut node = Self {
            config,
            log,
            committed: committed.map_or(0, |id| id.index).max(base.index),
            last: base,
            members: BTreeMap::new(),
            voters: BTreeSet::new(),
            ids: found.state.as_ref().map_or_default(|file| file.ids().clone()),
            snapshot: found.state,
            blobs: found.blobs,
        };
        node.replay(|_, _| Ok::<(), Error>(())).await?;
        Ok(node)
    }

    /// Hands the commands of every entry after the snapshot to `apply`, committed or not.
    pub async fn replay<E: From<Error>>(
        &mut self,
        mut apply: impl FnMut(Position, &[Bytes]) -> Result<(), E>,
    ) -> Result<(), E> {
        let base = self.snapshot.as_ref().map(StateFile::position);
        self.last = base.unwrap_or_default();
        if let Some(membership) = self.snapshot.as_ref().map(StateFile::membership) {
            self.set_members(&membership);
        }
        let first = base.map_or(0, |at| at.index + 1);
        let mut reader = self.log.get_log_reader().await;
        let mut entries = pin!(reader.entries_stream(first..).await);
        while let Some(entry) = entries.try_next().await.map_err(unreadable)? {
            self.last.index = entry.log_id.index;
            self.last.term = entry.log_id.leader_id.term;
            match entry.payload {
                Payload::Blank => {}
                Payload::Membership(membership) => self.set_members(&membership),
                Payload::Normal(batch) => {
                    let opened = batch
                        .open()
                        .map_err(|what| Error::damaged(&self.config.log_dir(), None, what))?;
                    self.last.time_us = opened.log_time_us(self.last.time_us);
                    apply(self.last, &opened.commands)?;
                }
            }
        }
        Ok(())
    }

    fn set_members(&mut self, membership: &Membership<u64, Member>) {
        self.members = membership.nodes().map(|(id, member)| (*id, member.clone())).collect();
        self.voters = membership.voter_ids().collect();
        self.ids.extend(self.members.keys());
    }

    /// The contents of these blobs, each read when it is asked for.
    pub fn read_blobs(
        &self,
        ids: Vec<BlobId>,
    ) -> impl Iterator<Item = io::Result<Vec<u8>>> + use<> {
        let (dir, keyring) = (self.config.blob_dir(), self.config.keyring.clone());
        ids.into_iter().map(move |id| {
            let mut content = Vec::new();
            let mut from = blob::open(&dir.join(blob::hex(&id)), keyring.as_ref())?;
            io::copy(&mut from, &mut content)?;
            Ok(content)
        })
    }

    /// As [`crate::Raft::save_state`].
    pub fn save_state(&self, path: &Path, at: Position, frozen: Frozen) -> Result<Reader, Error> {
        let restores = crate::Restores::of(self.members.values());
        save_state(path, self.config.keyring.as_ref(), at, self.ids.clone(), &restores, frozen)
    }
}

fn unreadable(error: io::Error) -> Error {
    Error::from_damage(error, "cannot read the log")
}
