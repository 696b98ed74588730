//! Every byte of every file against its hash, in the folder and in the bucket; one copy mends the other.

use super::{Lake, LakeError};
use features::lake::LakeFile;
use flight::{Place, Sealed};
use std::sync::Arc;

/// How a file stands on this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found {
    Whole,
    /// What was done.
    Mended(&'static str),
    /// Its rows are still in the warehouse, and why.
    Waiting(String),
    Damaged(String),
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
        for (done, sealed) in (1..).zip(all.iter().copied()) {
            let found = self.in_turn(move |lake| Ok(lake.look_at(&sealed))).await?;
            tell(&sealed.file, found, (done, all.len() as u64));
        }
        self.in_turn(Self::keep).await.map(drop)
    }

    fn look_at(&self, Sealed { file, place }: &Sealed) -> Found {
        if *place == Place::Warehouse {
            return Found::Waiting(
                self.known.lock().troubles.get(&file.path()).cloned().unwrap_or_default(),
            );
        }
        let is_here = self.scrub(file);
        let Some(bucket) = self.bucket.as_deref() else {
            let lost =
                || Found::Damaged("missing or damaged: copy it from another node".to_owned());
            return if is_here { Found::Whole } else { lost() };
        };
        let mended = match (is_here, self.download(bucket, file).map(drop)) {
            (true, Ok(())) => Ok(Found::Whole),
            (false, Ok(())) if self.is_old(file) && !self.place_of(file).exists() => {
                Ok(Found::Whole)
            }
            (false, Ok(())) => {
                self.fetch(bucket, file).map(|()| Found::Mended("taken from the bucket"))
            }
            (true, Err(_)) => {
                self.upload(bucket, file).map(|()| Found::Mended("given to the bucket"))
            }
            (false, Err(error)) => Err(error),
        };
        mended.unwrap_or_else(|error| Found::Damaged(error.to_string()))
    }
}
