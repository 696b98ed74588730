//! The state of a running node at one log entry, which the other voters confirm.

use crate::{Replica, StateCopy, voters};
use state::{Command, DeskStep, SentBackup};
use std::time::Duration;

/// How long the copy waits for the entry that it belongs to.
const COPY_WITHIN: Duration = Duration::from_secs(10);
const COPY_TRIES: usize = 3;
/// How long the voters' hashes are waited for.
const AGREED_WITHIN: Duration = Duration::from_secs(20);

/// The state at an entry where the replicas compare their states. None if this node lags.
#[macros::boxed]
pub async fn capture(replica: &Replica) -> Result<Option<StateCopy>, raft::Error> {
    for _ in 0..COPY_TRIES {
        let copied = replica.machine().copy_at_next_check();
        replica.propose(&Command::CheckState { voters: voters(replica) }).await?;
        // A snapshot of the leader may pass the entry by.
        if let Ok(Ok(copy)) = tokio::time::timeout(COPY_WITHIN, copied).await {
            return Ok(Some(copy));
        }
    }
    Ok(None)
}

/// The SHA-256 of the state that most voters held at a captured entry, if they report it in time.
#[macros::boxed]
pub async fn majority_digest(replica: &Replica, at_index: u64) -> Option<state::Digest> {
    let mut applied = replica.machine().watch_applied();
    let reported = async {
        loop {
            let agreed = replica.machine().read().checks().agreed();
            match agreed {
                Some((index, digest)) if index == at_index => return Some(digest),
                // A later check has come out; that of this state is forgotten.
                Some((index, _)) if index > at_index => return None,
                _ => applied.changed().await.ok()?,
            }
        }
    };
    tokio::time::timeout(AGREED_WITHIN, reported).await.ok()?
}

/// Adds a backup to the console's list. It is complete without that.
#[macros::boxed]
pub async fn list_backup(replica: &Replica, sent: SentBackup) {
    let command = Command::StepDesk(Box::new(DeskStep::NoteBackup(sent)));
    if let Err(error) = replica.propose(&command).await {
        tracing::warn!(%error, "a backup was taken, but is not listed");
    }
}
