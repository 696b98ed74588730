//! Runs the jobs that only the leader does.
//!
//! A job loops over [`Replica::lead`]. What it declares inside that loop starts afresh with each tenure. It then
//! works at each [`Tenure::tick`], or passes work that must stop with the leadership to [`Tenure::run`].

use crate::Replica;
use std::time::Duration;

/// One period in which this node leads.
#[derive(Debug)]
pub struct Tenure<'a>(&'a Replica);

impl Replica {
    /// Waits until this node leads. `None` if it stops first.
    pub async fn lead(&self) -> Option<Tenure<'_>> {
        let mut leadership = self.raft().leadership();
        leadership.has_changed().ok()?;
        leadership.wait_for(|leader| *leader == Some(self.id())).await.ok()?;
        Some(Tenure(self))
    }

    /// Asks a majority, because a leader that is cut off does not know it yet. Returns the committed index,
    /// or `None` if another node leads.
    pub async fn confirm_leadership(&self) -> Result<Option<u64>, raft::Error> {
        let index = self.raft().linearize().await?;
        Ok(self.raft().is_leader().then_some(index))
    }
}

impl Tenure<'_> {
    /// Waits for the next round of a periodic job. False once the leadership is lost.
    pub async fn tick(&self, pause: Duration) -> bool {
        self.run(tokio::time::sleep(pause)).await.is_some()
    }

    /// Cancels the work if the leadership is lost first.
    pub async fn run<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let mut leadership = self.0.raft().leadership();
        tokio::select! {
            biased;
            _ = leadership.wait_for(|leader| *leader != Some(self.0.id())) => None,
            output = work => Some(output),
        }
    }
}
