//! Reads committed entries back from the log of a running node, for an archive.

use bytes::Bytes;
use futures::TryStreamExt as _;
use openraft::RaftLogReader as _;
use std::collections::BTreeSet;
use std::pin::pin;

use crate::error::Error;
use crate::handle::Raft;
use crate::machine::Position;
use crate::types::Payload;

/// Consecutive entries of the log.
#[derive(Debug, Default)]
pub struct Committed {
    /// Those for the state machine. The time of one with commands may lie before that of an earlier entry, which
    /// then counts.
    pub entries: Vec<(Position, Vec<Bytes>)>,
    /// The last index that was read, with or without commands.
    pub through: u64,
}

impl Raft {
    /// The entries of `after < index <= through`, which must be applied, until `bytes_max` is passed.
    /// None if the log no longer has them.
    #[macros::boxed]
    pub async fn read_committed(
        &self,
        after: u64,
        through: u64,
        bytes_max: usize,
    ) -> Result<Option<Committed>, Error> {
        let keyring = self.parts.config.keyring.clone();
        let mut reader = self.parts.hold.reader(keyring).ok_or(Error::Stopped)?;
        let mut entries = pin!(reader.entries_stream(after + 1..=through).await);
        let (mut read, mut bytes) = (Committed { through: after, ..Committed::default() }, 0);
        while bytes < bytes_max {
            let entry = match entries.try_next().await {
                Ok(Some(entry)) => entry,
                Ok(None) => break,
                Err(_) if self.status().purged > after => return Ok(None),
                Err(error) => return Err(Error::from_damage(error, "cannot read the log")),
            };
            let (index, term) = (entry.log_id.index, entry.log_id.leader_id.term);
            read.through = index;
            if let Payload::Normal(batch) = entry.payload {
                let damaged = |what| Error::damaged(&self.parts.config.log_dir(), None, what);
                let opened = batch.open().map_err(damaged)?;
                bytes += batch.len();
                let at = Position { index, term, time_us: opened.time_us };
                read.entries.push((at, opened.commands));
            }
        }
        Ok(Some(read))
    }

    /// Every id that ever was a member's.
    pub fn used_ids(&self) -> BTreeSet<u64> {
        self.parts.progress.ids.lock().clone()
    }
}
