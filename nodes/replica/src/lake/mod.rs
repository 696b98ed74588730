//! Closed months of readings leave the warehouse for Parquet files.
//!
//! ```text
//!  one node: rows --> files --hashes--> log        every node: log --> the same files --> rows are deleted
//! ```
//!
//! Only the hashes are replicated. A file is derived like the warehouse, so a node that was rebuilt or restored
//! copies rows as ever, finds the seals among them, and comes to the same files.

mod expire;
mod keep;
mod rewrite;
mod scrub;
mod seal;
mod verify;

use crate::replica::Replica;
use parking_lot::Mutex;
use schema::lake::{LakeFile, Month};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use warehouse::Bucket;

pub use verify::Found;

/// How soon a new seal is seen.
const LOOK: Duration = Duration::from_secs(1);
/// How soon a file is missed that is gone, and something is tried again that failed.
const ROUND: Duration = Duration::from_mins(1);

#[derive(Debug, thiserror::Error)]
pub enum LakeError {
    #[error(transparent)]
    Raft(#[from] raft::Error),
    #[error(transparent)]
    Warehouse(#[from] warehouse::Error),
    #[error(transparent)]
    Refused(#[from] schema::Refusal),
    #[error("{}: {source}", path.display())]
    Disk { path: PathBuf, source: std::io::Error },
    #[error(transparent)]
    File(#[from] warehouse::FileError),
    #[error(
        "this node's rows give another file than {0}: copy that from the node which sealed it into the same place here"
    )]
    Differs(String),
}

fn disk(path: &Path) -> impl FnOnce(std::io::Error) -> LakeError {
    let path = path.to_owned();
    move |source| LakeError::Disk { path, source }
}

/// One node's files.
#[derive(Debug)]
pub struct Lake {
    replica: Arc<Replica>,
    config: config::Lake,
    bucket: Option<Arc<dyn Bucket>>,
    /// Sealing, keeping and verifying take turns.
    turn: Arc<tokio::sync::Mutex<()>>,
    known: Mutex<keep::Known>,
    /// No file of this node has readings that were erased up to this log index.
    erased: tokio::sync::watch::Sender<u64>,
}

impl Lake {
    pub fn new(
        replica: Arc<Replica>,
        config: config::Lake,
        bucket: Option<Arc<dyn Bucket>>,
    ) -> Arc<Self> {
        if let Some(bucket) = &bucket {
            replica.warehouse().attach_bucket(Arc::clone(bucket));
        }
        let lake = Self {
            replica,
            config,
            bucket,
            turn: Arc::default(),
            known: Mutex::default(),
            erased: tokio::sync::watch::Sender::default(),
        };
        // What a process left that was killed.
        drop(std::fs::remove_dir_all(lake.work()));
        Arc::new(lake)
    }

    /// What a node does by itself for as long as it runs.
    #[macros::boxed]
    pub async fn run(self: Arc<Self>) {
        let (mut kept, mut kept_at, mut sealed_at) = (0, Instant::now(), None::<Instant>);
        let every = Duration::from_secs(self.config.seal_every_seconds);
        let mut rewriting = rewrite::Progress::default();
        let (mut started_us, mut expiry_failed) = (crate::clock::now_us(), None);
        loop {
            tokio::time::sleep(LOOK).await;
            // The clock may have been ahead at the start.
            started_us = started_us.min(self.replica.raft().now_us());
            self.expire_if_due(started_us, &mut expiry_failed).await;
            self.follow_erasures(&mut rewriting).await;
            let files = self.replica.machine().read().seals().files();
            if files != kept || (files > 0 && kept_at.elapsed() >= ROUND) {
                // Until the warehouse has all seals it is asked again at each look.
                kept = self.in_turn(Self::keep).await.unwrap_or_else(|error| {
                    tracing::warn!(%error, "the lake was not looked after; trying again in a minute");
                    files
                });
                kept_at = Instant::now();
            }
            let is_due =
                self.replica.raft().is_leader() && sealed_at.is_none_or(|at| at.elapsed() >= every);
            if let Some(days) = self.config.seal_after_days.filter(|_| is_due) {
                sealed_at = Some(Instant::now());
                if let Err(error) = self.seal(None, days, |_, _| ()).await {
                    tracing::warn!(%error, "sealing of closed months did not finish");
                }
            }
        }
    }

    /// How many files were not as they should be when they were last looked after.
    pub fn troubles(&self) -> usize {
        self.known.lock().troubles.len()
    }

    /// Files are made here, beside where they go, under the number of the node: several may share a folder.
    fn work(&self) -> PathBuf {
        self.replica.warehouse().lake_dir().join(format!(".work-{}", self.replica.id()))
    }

    fn place_of(&self, file: &LakeFile) -> PathBuf {
        self.replica.warehouse().lake_dir().join(file.path())
    }

    /// Whether a file's month is one of those that only the bucket keeps.
    fn is_old(&self, file: &LakeFile) -> bool {
        let today = Month::of_time(self.replica.machine().read().clock_us());
        self.bucket.is_some() && file.month().plus(self.config.near_months) < today
    }

    /// Does what blocks, on a thread that gives way to alerts. The turn is the thread's, so it lasts to the end
    /// even where nobody waits for that any more.
    async fn in_turn<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Self) -> Result<T, LakeError> + Send + 'static,
    ) -> Result<T, LakeError> {
        let turn = Arc::clone(&self.turn).lock_owned().await;
        let (lake, (tell, told)) = (Arc::clone(self), tokio::sync::oneshot::channel());
        let thread = std::thread::Builder::new().name("lake".to_owned()).spawn(move || {
            raft::give_way();
            drop(tell.send(work(&lake)));
            drop(turn);
        });
        thread.map_err(disk(&self.work()))?;
        told.await
            .map_err(|_| warehouse::Error::Internal("the lake's thread ended early".to_owned()))?
    }
}
