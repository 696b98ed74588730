//! Making the files of closed months, and telling the log their hashes.

use super::{Lake, LakeError, disk};
use crate::reading::reach_level;
use raft::ReadLevel;
use schema::Refusal;
use schema::calendar::DAY_US;
use schema::lake::{LakeFile, Month, SEAL_FILES_MAX, Seal, Slice};
use state::{Command, Reply};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use warehouse::{LakeTimes, Place};

const RECORDED_WITHIN: Duration = Duration::from_mins(2);

impl Lake {
    /// Seals what is not sealed yet of one month, or of all that have been over for so many days. When it ends,
    /// this node reads those readings from the files. Tells of each, with how many readings of its seal are done.
    pub async fn seal(
        self: &Arc<Self>,
        only: Option<Month>,
        days: u16,
        tell: impl Fn(&LakeFile, (u64, u64)),
    ) -> Result<(), LakeError> {
        reach_level(&self.replica, ReadLevel::Linearizable).await?;
        let through = self.caught_up().await?;
        let open =
            Month::of_time(self.replica.machine().read().clock_us() - i64::from(days) * DAY_US);
        if let Some(month) = only.filter(|month| *month >= open) {
            return Err(Refusal::precondition(format!("{month} is not over yet")).into());
        }
        let months =
            self.in_turn(move |lake| Ok(lake.replica.warehouse().months_before(open)?)).await?;
        let mut is_kept = false;
        for (month, last) in
            months.into_iter().filter(|(month, _)| only.is_none_or(|only| only == *month))
        {
            // Readings that come meanwhile wait for the next time.
            let last = last.min(through);
            while self.sealed_through(month) < last && self.seal_some(month, last, &tell).await? {
                is_kept = true;
            }
        }
        if !is_kept && self.bucket.is_some() {
            self.in_turn(Self::keep).await?;
        }
        let Some(mut error) = self.known.lock().failed_upload.clone() else { return Ok(()) };
        error.detail.push_str(" (sealed, but not uploaded: the file stays on the nodes)");
        Err(error.into())
    }

    fn sealed_through(&self, month: Month) -> u64 {
        self.replica.machine().read().seals().through(month)
    }

    /// Waits until the warehouse has what is applied; says how much that is.
    pub(super) async fn caught_up(&self) -> Result<u64, LakeError> {
        let applied = self.replica.machine().read().applied();
        let late = || {
            warehouse::Error::Unavailable(
                "the warehouse of this node is far behind; ask another".to_owned(),
            )
        };
        self.replica.recorded(applied, RECORDED_WITHIN).await.ok_or_else(late)?;
        Ok(applied)
    }

    /// One seal, of as many entries as fit into one. False where they have no readings of the month.
    async fn seal_some(
        self: &Arc<Self>,
        month: Month,
        last: u64,
        tell: &impl Fn(&LakeFile, (u64, u64)),
    ) -> Result<bool, LakeError> {
        let after = self.sealed_through(month);
        let (through, slices) = self.in_turn(move |lake| lake.slices(month, after, last)).await?;
        let (mut files, mut done) = (Vec::new(), 0);
        let all = slices.iter().map(|slice| slice.rows).sum();
        let times = LakeTimes::Utc;
        let sealed = async {
            for slice in slices {
                let file = self.in_turn(move |lake| lake.make(&slice, times)).await?;
                done += slice.rows;
                tell(&file, (done, all));
                files.push(file);
            }
            if files.is_empty() {
                return Ok(false);
            }
            let seal = Seal { month, after, through, files: files.clone() };
            let (index, reply) = self.replica.propose(&Command::SealMonth(seal)).await?;
            if let Reply::Refused(refusal) = reply {
                return Err(refusal.into());
            }
            tracing::info!(%month, files = files.len(), readings = all, "sealed");
            self.replica.recorded(index, RECORDED_WITHIN).await;
            let moved = self.in_turn(|lake| {
                lake.keep()?;
                Ok(lake.replica.warehouse().sealed()?)
            });
            let moved = moved.await?;
            let waits = moved
                .iter()
                .find(|each| each.place == Place::Warehouse && files.contains(&each.file));
            let trouble =
                waits.and_then(|each| self.known.lock().troubles.get(&each.file.path()).cloned());
            trouble.map_or(Ok(true), |why| {
                Err(Refusal::precondition(format!(
                    "{month} is sealed, and its rows are still in this warehouse: {why}"
                ))
                .into())
            })
        };
        let sealed = sealed.await;
        for file in &files {
            drop(std::fs::remove_file(self.made(file)));
        }
        sealed
    }

    fn slices(
        &self,
        month: Month,
        after: u64,
        mut through: u64,
    ) -> Result<(u64, Vec<Slice>), LakeError> {
        loop {
            let slices =
                self.replica.warehouse().slices(month, (after, through), self.config.file_rows)?;
            let first = slices.iter().map(|slice| slice.first_index).min().unwrap_or(through);
            if slices.len() <= SEAL_FILES_MAX || first == through {
                return Ok((through, slices));
            }
            through = first.midpoint(through);
        }
    }

    /// Where a file waits that was made here.
    pub(super) fn made(&self, file: &LakeFile) -> PathBuf {
        self.work().join(schema::hex::encode(&file.sha256))
    }

    /// Makes a sealed file from this node's rows; false if they give other bytes. Only its hash says which format
    /// the file has.
    pub(super) fn reproduce(&self, file: &LakeFile) -> Result<bool, LakeError> {
        for times in [LakeTimes::Utc, LakeTimes::Zoneless] {
            let made = self.make(&file.slice, times)?;
            if made == *file {
                return Ok(true);
            }
            drop(std::fs::remove_file(self.made(&made)));
        }
        Ok(false)
    }

    /// Writes a slice of this node's rows to where [`Self::made`] says.
    pub(super) fn make(&self, slice: &Slice, times: LakeTimes) -> Result<LakeFile, LakeError> {
        let path = self.scratch()?;
        let file = self.replica.warehouse().write_slice(slice, times, &path)?;
        std::fs::rename(&path, self.made(&file)).map_err(disk(&path))?;
        Ok(file)
    }

    /// A path for who has the turn.
    pub(super) fn scratch(&self) -> Result<PathBuf, LakeError> {
        let work = self.work();
        std::fs::create_dir_all(&work).map_err(disk(&work))?;
        Ok(work.join("next"))
    }
}
