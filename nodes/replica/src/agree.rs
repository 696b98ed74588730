//! What all nodes agree to write: never more than the oldest program among them understands.

use crate::replica::Replica;
use state::{Command, Level};
use std::sync::Arc;
use std::time::{Duration, Instant};

const LOOK: Duration = Duration::from_millis(500);
/// For so long after the last node was replaced, one can be taken back to the older program.
const SETTLE: Duration = Duration::from_hours(24);
/// Within this time the nodes of a new cluster have agreed; its first commands wait for that.
const FOUND: Duration = Duration::from_secs(5);

/// Why a command is refused that a node of an older program could not read.
const UPGRADING: &str = "the cluster is being upgraded, and an older node could not read this: it works a \
                         day after every node runs the new program, or at once after `hearth cluster \
                         finish-upgrade`";

/// Why an upgrade cannot be finished now.
#[derive(Debug, thiserror::Error)]
pub enum NotYet {
    #[error("a member does not answer: start it or remove it, as nobody knows what it understands")]
    Silent,
    #[error(
        "a member runs an older program: replace it first, `hearth status` says the version of each"
    )]
    Older,
    #[error(transparent)]
    Raft(#[from] raft::Error),
}

/// On the leader: a new cluster agrees at once, one that was upgraded after a day without an older node.
pub(crate) async fn agree(replica: Arc<Replica>) {
    let mut since = None;
    loop {
        let level = replica.machine().read().level();
        if level >= Level::INTEGRITY
            && let Err(error) = Box::pin(replica.raft().require_identity()).await
        {
            tracing::debug!(%error, "the cluster has no identity yet");
        }
        tokio::time::sleep(LOOK).await;
        let Some(understood) = replica.next_level().filter(|_| replica.raft().is_leader()) else {
            since = None;
            continue;
        };
        let is_settled = since.get_or_insert_with(Instant::now).elapsed() >= SETTLE;
        // Only founding gives an identity before the first agreement, so a restart does not hide a new cluster.
        let is_new = level == Level::default() && replica.raft().has_identity();
        if !is_settled && !is_new {
            continue;
        }
        match replica.propose(&Command::AgreeOn(understood)).await {
            Ok(_) => tracing::info!(level = understood.0, "all nodes agree on what is written"),
            Err(error) => tracing::debug!(%error, "the agreement was not committed"),
        }
    }
}

impl Replica {
    /// Refuses a command that a node of an older program could not read.
    pub async fn until_all_know(&self, command: &[u8]) -> Result<(), raft::Error> {
        if Level::default().allows(command) {
            return Ok(());
        }
        self.until_level(|level| level.allows(command)).await
    }

    /// Waits for the agreement of a new cluster; refuses where a node of an older program could still come back.
    pub async fn until_level(&self, is_enough: impl Fn(Level) -> bool) -> Result<(), raft::Error> {
        let mut applied = self.machine().watch_applied();
        let is_known = || is_enough(self.machine().read().level());
        let known = async {
            while !is_known() {
                applied.changed().await.map_err(|_| raft::Error::Stopped)?;
            }
            Ok::<(), raft::Error>(())
        };
        tokio::time::timeout(FOUND, known)
            .await
            .unwrap_or_else(|_| Err(raft::Error::Refused(UPGRADING.to_owned())))
    }

    /// What the programs of all members understand; none while one of them does not answer.
    fn understood(&self) -> Option<Level> {
        self.raft().understood_by_all().map(Level)
    }

    /// The same, where it is more than they have agreed on.
    fn next_level(&self) -> Option<Level> {
        self.understood().filter(|understood| *understood > self.machine().read().level())
    }

    /// Whether all members run newer programs than they have agreed on.
    pub fn can_finish_upgrade(&self) -> bool {
        self.next_level().is_some()
    }

    /// From now on all is written as this program does, and no older one can come back.
    pub async fn finish_upgrade(&self) -> Result<(), NotYet> {
        let understood = self.understood().ok_or(NotYet::Silent)?;
        if understood < Level::NEWEST {
            return Err(NotYet::Older);
        }
        self.propose(&Command::AgreeOn(understood)).await?;
        Ok(())
    }
}
