//! Restores from a bucket with versioning, in which a deletion only hides an object.
//!
//! A restore sees the bucket as it was when the last backup was written, and all that was added since. Earlier
//! deletions hold: they are pruning, or the end of an earlier cluster of the same name.

use crate::Result;
use crate::manifest::BACKUPS;
use crate::repository::Repository;
use replica::backup::BackupError;
use s3::{Store, StoreError, Version};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

#[derive(Clone, Debug)]
pub(crate) struct Versions {
    /// Later writes and deletions are ignored.
    as_of_us: Option<i64>,
    has_read_deleted: Arc<AtomicBool>,
}

impl Versions {
    /// None if the store does not list the versions in `folder`.
    pub(crate) fn open(store: &Store, folder: &str, as_of_us: Option<i64>) -> Result<Option<Self>> {
        let why = match store.versions(folder, "", "") {
            Ok(_) if matches!(store, Store::Folder(_)) => "the destination is a folder".to_owned(),
            Ok(_) => return Ok(Some(Self { as_of_us, has_read_deleted: Arc::default() })),
            Err(error) if error.is_refusal() || error.is_absent() => error.to_string(),
            Err(error) => return Err(error.into()),
        };
        match as_of_us {
            Some(_) => Err(BackupError::Refused(format!("earlier versions cannot be read: {why}"))),
            None => Ok(None),
        }
    }

    fn read(&self, store: &Store, folder: &str, start: &str, after: &str) -> Result<Vec<Version>> {
        let mut versions = store.versions(folder, start, after)?;
        versions.retain(|it| self.as_of_us.is_none_or(|as_of_us| it.written_us <= as_of_us));
        Ok(versions)
    }

    /// The names behind `after`, with those that were deleted at `deleted_since_us` or later.
    pub(crate) fn list(
        &self,
        store: &Store,
        folder: &str,
        after: &str,
        deleted_since_us: i64,
    ) -> Result<Vec<String>> {
        let mut names = surviving(&self.read(store, folder, "", after)?, deleted_since_us);
        // What is there now does not depend on how well a server lists versions.
        if self.as_of_us.is_none() {
            names.extend(store.list(folder, after)?);
        }
        Ok(names.into_iter().collect())
    }

    /// The newest version, even if it was deleted.
    pub(crate) fn get(&self, store: &Store, path: &str) -> Result<Vec<u8>> {
        if self.as_of_us.is_none() {
            match store.get(path) {
                Err(error) if error.is_absent() => {}
                current => return Ok(current?),
            }
        }
        let (folder, name) = path.rsplit_once('/').unwrap_or_default();
        let versions = self.read(store, folder, name, "")?.into_iter();
        let id = versions.rev().filter(|it| it.name == name).find_map(|it| it.id);
        let id = id.ok_or_else(|| StoreError::Absent(path.into()))?;
        self.has_read_deleted.fetch_or(self.as_of_us.is_none(), Ordering::Relaxed);
        Ok(store.get_version(path, &id)?)
    }
}

fn surviving(versions: &[Version], deleted_since_us: i64) -> BTreeSet<String> {
    let survivor = |history: &[Version]| {
        let newest = history.iter().rposition(|it| it.id.is_some())?;
        let deletion = history.get(newest + 1);
        let survives = deletion.is_none_or(|it| it.written_us >= deleted_since_us);
        survives.then(|| history[newest].name.clone())
    };
    versions.chunk_by(|a, b| a.name == b.name).filter_map(survivor).collect()
}

impl Repository {
    /// When the last backup was written, by the bucket's clock.
    pub(crate) fn last_written_us(&self, versions: &Versions) -> Result<i64> {
        let manifests = versions.read(&self.store, &self.path(BACKUPS, "")?, "", "")?;
        let written = manifests.iter().filter(|it| it.id.is_some()).map(|it| it.written_us);
        Ok(written.max().unwrap_or(i64::MIN))
    }

    /// Whether an object that was read had been deleted.
    pub fn has_read_deleted(&self) -> bool {
        self.versions.as_ref().is_some_and(|it| it.has_read_deleted.load(Ordering::Relaxed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_deletions_before_the_last_backup_hold() {
        // Odd times are writes, and even ones deletions.
        let histories: [(&str, &[i64]); 6] = [
            ("expired", &[20]),
            ("hidden", &[1, 20]),
            ("kept", &[1]),
            ("pruned", &[1, 2]),
            ("pruned and deleted again", &[1, 2, 20]),
            ("written again", &[1, 2, 3]),
        ];
        let versions = histories.iter().flat_map(|(name, times)| {
            times.iter().map(|time| Version {
                name: (*name).to_owned(),
                written_us: *time,
                is_latest: false,
                id: (time % 2 == 1).then(String::new),
            })
        });
        let names = Vec::from_iter(surviving(&versions.collect::<Vec<_>>(), 10));
        assert_eq!(names, ["hidden", "kept", "written again"]);
    }
}
