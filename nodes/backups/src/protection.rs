//! A bucket protects an object for a period from its upload, but backups reuse objects for much longer.

use crate::Result;
use crate::manifest::{BACKUPS, BackupName, Manifest};
use crate::repository::{DATA, Repository};
use replica::backup::BackupError;
use s3::Store;
use std::collections::BTreeSet;

const PROBE: &str = "probe";

impl Repository {
    /// Under Object Lock, locks all that a backup needs for as long as its manifest.
    pub(crate) fn renew_locks(&self, name: BackupName, manifest: &Manifest) -> Result<()> {
        let Some(lock) = self.store.lock(&self.path(BACKUPS, &name.to_string())?)? else {
            return Ok(());
        };
        let extend = |path: &str| {
            self.store.extend_lock(path, &lock).map_err(|error| {
                BackupError::Refused(format!("the backup is taken, but not wholly locked: {error}"))
            })
        };
        extend(&self.registration())?;
        let objects: BTreeSet<_> = manifest.objects().collect();
        objects.into_iter().try_for_each(|object| extend(&self.path(DATA, object)?))
    }

    /// Such a bucket cannot extend a period, so only a new upload renews it.
    pub(crate) fn is_write_once(&self) -> Result<bool> {
        if matches!(self.store, Store::Folder(_)) {
            return Ok(false);
        }
        let path = self.path(PROBE, "write-once")?;
        // The first write succeeds in any bucket once the object's own period has passed.
        let write = || self.store.put_unless_immutable(&path, Vec::new());
        Ok(!(write()? && write()?))
    }
}
