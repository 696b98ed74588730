//! Has the replicas compared: the leader asks for a check, every node hashes its state at the check's
//! index and reports the digest, and a node that turns out to differ takes itself out of service.

use crate::machine::CheckPoint;
use crate::replica::Replica;
use raft::Frozen;
use sha2::{Digest as _, Sha256};
use state::{Command, Digest};
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;

/// Hashing may take up to one part in so many of the time between checks, however large the state is.
const SHARE: u32 = 50;
/// A report is sent again for so long; a later check makes it useless anyway.
const REPORT_WITHIN: Duration = Duration::from_secs(30);

/// On the leader, asks for a check every now and then.
pub(crate) async fn ask(replica: Arc<Replica>) {
    let every = Duration::from_secs(replica.settings().raft.check_seconds);
    while let Some(tenure) = replica.lead().await {
        while tenure.tick(every.max(replica.check_took() * SHARE)).await {
            let voters = voters(&replica);
            if let Err(error) = replica.propose(&Command::CheckState { voters }).await {
                tracing::debug!(%error, "a check of the state was not committed");
            }
        }
    }
}

pub fn voters(replica: &Replica) -> BTreeSet<u64> {
    let members = replica.raft().status().members;
    members.iter().filter(|member| member.role != raft::Role::Learner).map(|m| m.id).collect()
}

/// Hashes what the machine hands over and reports it.
pub(crate) async fn report(replica: Arc<Replica>, mut points: mpsc::Receiver<CheckPoint>) {
    while let Some(CheckPoint { index, frozen }) = points.recv().await {
        let begun = Instant::now();
        let digest = match raft::in_background("check", move || digest(frozen)).await {
            Ok(digest) => digest,
            Err(error) => {
                tracing::warn!(index, %error, "the state could not be hashed for a check");
                continue;
            }
        };
        replica.check_took_for(begun.elapsed());
        let command = Command::ReportState { node: replica.id(), index, digest };
        let begun = Instant::now();
        while let Err(error) = replica.propose(&command).await {
            if !error.is_retryable() || begun.elapsed() > REPORT_WITHIN {
                tracing::debug!(index, %error, "the report of a check was not committed");
                break;
            }
        }
    }
}

/// SHA-256 of the bytes that a snapshot of this state would hold.
pub(crate) fn digest(frozen: Frozen) -> io::Result<Digest> {
    let mut hasher = Hasher(Sha256::new());
    frozen(&mut hasher)?;
    Ok(hasher.0.finalize().into())
}

struct Hasher(Sha256);

impl Write for Hasher {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Replica {
    /// Waits until the log says that this member has diverged, and gives in which way.
    pub async fn diverged(&self) -> Option<String> {
        let own = self.id();
        let mut diverged = self.machine().watch_diverged();
        let all = diverged.wait_for(|all| all.contains_key(&own)).await.ok()?;
        let found = all.get(&own)?;
        Some(format!(
            "its state differed from what most voters hold at log index {}: {} here, {} there",
            found.index,
            schema::hex::encode(&found.held),
            schema::hex::encode(&found.expected)
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hash_is_of_what_a_snapshot_holds() {
        let state = state::State::founded();
        let bytes = state.to_bytes().unwrap();
        let digest = digest(Box::new(move |to| to.write_all(&bytes))).unwrap();
        let other = super::digest(Box::new(|to| to.write_all(b"something else"))).unwrap();
        assert_ne!(digest, other);
    }
}
