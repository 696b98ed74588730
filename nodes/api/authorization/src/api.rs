//! What every handler is given.

use crate::audit::AuditLog;
use replica::Replica;
use state::{Command, Reply};
use std::sync::{Arc, OnceLock, Weak};
use tonic::Status;

#[derive(Debug)]
pub struct Api {
    pub replica: Arc<Replica>,
    pub audit: Arc<AuditLog>,
    pub limits: config::Limits,
    /// Figures about fewer people are hidden.
    pub smallest_group: i64,
    /// The cluster has no sign-in.
    pub is_open: bool,
    /// Set once all handlers exist, before a port opens.
    pub reviewer: OnceLock<Weak<dyn crate::protection::Reviewer>>,
    /// Held from a change's last review until it is applied, since two that are harmless alone may uncover a danger.
    pub reviewed_change: tokio::sync::Mutex<()>,
}

impl Api {
    pub fn zone(&self) -> schema::Zone {
        self.replica.machine().read().zone().clone()
    }

    /// What the log answers to a command, unless it refuses.
    pub async fn propose(&self, command: &Command) -> Result<Reply, Status> {
        Ok(self.commit(command).await?.1)
    }

    /// The same with the index of its entry.
    pub async fn commit(&self, command: &Command) -> Result<(u64, Reply), Status> {
        crate::write_scope::commit(&self.replica, command).await
    }
}

/// Lets the state of a subject's handlers, which has a field `api`, be used as an [`Api`].
#[macro_export]
macro_rules! extends_api {
    ($subject:ty) => {
        impl std::ops::Deref for $subject {
            type Target = $crate::Api;

            fn deref(&self) -> &Self::Target {
                &self.api
            }
        }
    };
}

pub fn now(api: &Api) -> i64 {
    api.replica.raft().now_us()
}

/// Commits a command, and waits until this node has applied it.
pub async fn carry_out(api: &Api, command: &Command) -> Result<(u64, Reply), Status> {
    let (index, reply) = api.commit(command).await?;
    reached(api, index).await?;
    Ok((index, reply))
}

/// A follower may be a moment behind the leader that has answered.
async fn reached(api: &Api, index: u64) -> Result<(), Status> {
    let mut applied = api.replica.machine().watch_applied();
    while api.replica.machine().read().applied() < index {
        applied.changed().await.map_err(|_| Status::unavailable("this node stops"))?;
    }
    Ok(())
}
