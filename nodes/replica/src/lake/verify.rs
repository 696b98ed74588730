//! Every byte of every file against its hash, in the folder and in the bucket; one copy mends the other.

use super::keep::upload_may_help;
use super::{Lake, LakeError};
use schema::lake::LakeFile;
use std::sync::Arc;
use warehouse::{FileError, FileFault, Place, Sealed};

/// After so many unreachable files in a row the bucket is not asked for the rest: each costs all retries.
const UNREACHABLE_MAX: u32 = 3;

/// How a file stands on this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found {
    Whole,
    /// What was done.
    Mended(&'static str),
    /// Its rows are still in the warehouse, and why.
    Waiting(String),
    Failed(FileError),
}

impl Lake {
    /// Tells of each file, with how many are done of how many.
    pub async fn verify(
        self: &Arc<Self>,
        tell: impl Fn(&LakeFile, Found, (u64, u64)),
    ) -> Result<(), LakeError> {
        self.caught_up().await?;
        let sealed = |lake: &Self| {
            let all = lake.replica.warehouse().sealed()?;
            if all.iter().all(|each| each.place != Place::Warehouse) {
                return Ok(all);
            }
            lake.keep().and_then(|_| Ok(lake.replica.warehouse().sealed()?))
        };
        let all = self.in_turn(sealed).await?;
        let mut unreachable = 0;
        for (done, sealed) in (1..).zip(all.iter().copied()) {
            let is_away = unreachable >= UNREACHABLE_MAX;
            let found = self.in_turn(move |lake| lake.look_at(&sealed, is_away)).await?;
            unreachable = match &found {
                Found::Failed(error) if error.fault == FileFault::Unreachable => unreachable + 1,
                _ => 0,
            };
            tell(&sealed.file, found, (done, all.len() as u64));
        }
        self.in_turn(Self::keep).await.map(drop)
    }

    fn look_at(&self, Sealed { file, place }: &Sealed, is_away: bool) -> Result<Found, LakeError> {
        let path = file.path();
        if *place == Place::Warehouse {
            let why = self.known.lock().troubles.get(&path).cloned();
            return Ok(Found::Waiting(why.unwrap_or_default()));
        }
        let is_here = self.scrub(file);
        let Some(bucket) = self.bucket.as_deref() else {
            let lost = format!("{path}: missing or damaged: copy it from another node");
            return Ok(if is_here {
                Found::Whole
            } else {
                Found::Failed(FileFault::Damaged.with(lost))
            });
        };
        let in_bucket = if is_away {
            Err(FileFault::Unreachable
                .with(format!("{path}: skipped, as the bucket keeps failing")))
        } else {
            bucket.get_checked(file).map(drop)
        };
        let exists = self.place_of(file).exists();
        let mended = match (is_here, in_bucket) {
            (_, Ok(())) if is_here || (self.is_old(file) && !exists) => Ok(Found::Whole),
            (_, Ok(())) => {
                self.fetch(bucket, file).map(|()| Found::Mended("taken from the bucket"))
            }
            (true, Err(error)) if upload_may_help(&error) => {
                self.upload(bucket, file).map(|()| Found::Mended("given to the bucket"))
            }
            (false, Err(error)) if exists => {
                let detail = format!("this node's copy is damaged; {}", error.detail);
                Err(FileFault::Damaged.with(detail).into())
            }
            (_, Err(error)) => Err(error.into()),
        };
        match mended {
            Err(LakeError::File(error)) => {
                tracing::warn!(%error, "a file of the lake was not verified");
                self.known.lock().offered.remove(&path);
                Ok(Found::Failed(error))
            }
            other => other,
        }
    }
}
