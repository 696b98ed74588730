//! Replacing the files that hold erased or expired readings.
//!
//! The leader makes each file anew and proposes its hash. Every node then gets it like a newly sealed file, and
//! deletes the old one from its folder and from the bucket. A file that is wholly past retention gets a
//! tombstone instead.

use super::{Lake, LakeError, ROUND, disk};
use schema::lake::{LakeFile, Slice};
use schema::retention::DataKind;
use state::{Command, Reply};
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::{Duration, Instant};
use warehouse::{LakeTimes, Place};

/// After a rewrite, corrections wait this many times as long as it took. Meanwhile the other nodes make its files.
const REST: u32 = 2;

#[derive(Default)]
pub(super) struct Progress {
    /// The last attempt: up to which log entry it knew the work, and when it ended.
    tried: Option<(u64, Instant)>,
    rests_until: Option<Instant>,
}

impl Lake {
    /// Waits until this node's files and the bucket have no readings that were erased up to a log index.
    pub async fn until_erased(&self, index: u64, within: Duration) -> bool {
        let mut erased = self.erased.subscribe();
        tokio::time::timeout(within, erased.wait_for(|done| *done >= index)).await.is_ok()
    }

    pub(super) async fn follow_erasures(self: &Arc<Self>, progress: &mut Progress) {
        let erasures = self.replica.machine().read().erasures().clone();
        let (due, done) = (erasures.lake_due, erasures.lake_done);
        let index = due.max(erasures.lake_changed);
        let was_tried =
            progress.tried.is_some_and(|(tried, at)| tried == index && at.elapsed() < ROUND);
        if *self.erased.borrow() >= due
            || was_tried
            || self.replica.machine().recorded_index() < index
        {
            return;
        }
        let outcome = if done < due && self.replica.raft().is_leader() {
            let expired =
                self.replica.machine().read().retention().last_index(&[DataKind::Readings]);
            let (is_urgent, began) = (erasures.last_index.max(expired) > done, Instant::now());
            if !is_urgent && progress.rests_until.is_some_and(|end| began < end) {
                return;
            }
            let outcome = self.rewrite(due, done).await;
            progress.rests_until = outcome.is_ok().then(|| Instant::now() + began.elapsed() * REST);
            outcome
        } else if erasures.lake_changed > due || *self.erased.borrow() < done {
            self.in_turn(move |lake| lake.delete_replaced(done)).await
        } else {
            return;
        };
        if let Err(error) = outcome {
            tracing::warn!(%error, "erased or expired readings are still in the lake; trying again in a minute");
        }
        progress.tried = Some((index, Instant::now()));
    }

    async fn rewrite(self: &Arc<Self>, due: u64, done: u64) -> Result<(), LakeError> {
        let files = self.in_turn(move |lake| Ok(lake.replica.warehouse().files_to_check(done)?));
        for LakeFile { slice, .. } in files.await? {
            let made = self.in_turn(move |lake| {
                let rows = lake.replica.warehouse().count_slice(&slice)?;
                let cutoff_us =
                    lake.replica.machine().read().retention().deleted_before_us(DataKind::Readings);
                if rows == 0 && cutoff_us.is_some_and(|cutoff_us| slice.until_us <= cutoff_us) {
                    return Ok(Some(LakeFile::tombstone(slice)));
                }
                let make = || lake.make(&Slice { rows: 0, ..slice }, LakeTimes::Utc);
                (rows < slice.rows).then(make).transpose()
            });
            let Some(file) = made.await? else { continue };
            let proposed = self.propose_file(due, Some(file)).await;
            // One file at a time, so that the disk need not hold the lake twice.
            let kept = self.in_turn(move |lake| {
                let kept = lake.delete_replaced(done);
                drop(std::fs::remove_file(lake.made(&file)));
                kept
            });
            let kept = kept.await;
            proposed?;
            if let Err(error) = kept {
                tracing::warn!(%error, "a replaced file of the lake is not deleted yet");
            }
        }
        self.propose_file(due, None).await?;
        // The next rewrite may be due already.
        self.in_turn(move |lake| lake.delete_replaced(due)).await
    }

    async fn propose_file(&self, due: u64, file: Option<LakeFile>) -> Result<(), LakeError> {
        match self.replica.propose(&Command::RewriteLake { due, file }).await? {
            (_, Reply::Refused(refusal)) => Err(refusal.into()),
            _ => self.caught_up().await.map(drop),
        }
    }

    /// Deletes each replaced file once its successor is read here and is in the bucket.
    fn delete_replaced(&self, done: u64) -> Result<(), LakeError> {
        let warehouse = self.replica.warehouse();
        // The rows may have differed only because an erasure was not recorded yet.
        self.known.lock().differ.clear();
        let replaced = warehouse.replaced_files()?;
        let tombstones = warehouse.retire_expired_files()?;
        self.keep()?;
        let current = warehouse.sealed()?;
        for old in replaced {
            let is_ready = current.iter().any(|new| {
                new.file.slice.has_range_of(&old.slice)
                    && new.place != Place::Warehouse
                    && (self.bucket.is_none()
                        || self.known.lock().offered.contains(&new.file.path()))
            });
            if !is_ready && !tombstones.iter().any(|it| it.slice.has_range_of(&old.slice)) {
                return Err(warehouse::Error::Unavailable(format!(
                    "the file that replaces {} is not in place",
                    old.path()
                ))
                .into());
            }
            let own = self.place_of(&old);
            if let Err(error) = std::fs::remove_file(&own)
                && error.kind() != ErrorKind::NotFound
            {
                return Err(disk(&own)(error));
            }
            // This fails unless the month has no other file.
            drop(own.parent().map(std::fs::remove_dir));
            if let Some(bucket) = &self.bucket {
                bucket.delete(&old.path())?;
            }
            warehouse.forget_file(&old)?;
        }
        warehouse.finish_erasures(done)?;
        self.erased.send_replace(done);
        Ok(())
    }
}
