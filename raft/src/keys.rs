//! Which data keys the files of a node hang on. A key may go once nothing does.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::Path;

use encryption::key_of;

use crate::background::in_background;
use crate::config::Config;
use crate::error::Error;
use crate::handle::Raft;
use crate::{identity, log};

/// Bytes on the disk.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct KeyUse {
    /// Entries, until a snapshot has gone past them and they are purged.
    pub log: u64,
    /// Until the next snapshot.
    pub snapshots: u64,
    /// Until [`Raft::renew_blob_keys`].
    pub blobs: u64,
}

impl Config {
    /// Fails where the settings are wrong or the folder is another node's. Changes nothing.
    pub fn check_folder(&self) -> Result<(), Error> {
        self.check()?;
        if identity::is_claimed(&self.dir) { identity::check(self) } else { Ok(()) }
    }

    /// Fails where the keyring does not open the folder's data. The node may be running. Blocks.
    pub fn check_keys(&self) -> Result<(), Error> {
        let unreadable = |e| Error::io(format!("cannot read {}", self.dir.display()), e);
        log::try_keys(&self.log_dir(), self.keyring.as_ref())
            .map_err(|e| Error::from_damage(e, "cannot read the log"))?;
        let known = self.keyring.as_ref().map_or_default(encryption::Keyring::numbers);
        for folder in [self.snapshot_dir(), self.blob_dir()].iter().filter(|it| it.is_dir()) {
            let mut keys = files(folder).map_err(unreadable)?.into_iter().filter_map(|it| it.0);
            if let Some(key) = keys.find(|key| !known.contains(key)) {
                let missing = encryption::Error::NoKey(key);
                return Err(Error::Refused(format!("a file in {} is {missing}", folder.display())));
            }
        }
        Ok(())
    }
}

impl Raft {
    /// Purges the log up to an index, as far as a snapshot covers it, whatever is usually kept for followers.
    pub async fn purge_log(&self, upto: u64) -> Result<(), Error> {
        let trigger = self.parts.core.trigger();
        trigger.purge_log(upto).await.map_err(|e| Error::Fatal(e.to_string()))
    }

    /// What hangs on each data key, and under `None` what lies open. Reads the whole log.
    pub async fn key_use(&self) -> Result<BTreeMap<Option<u32>, KeyUse>, Error> {
        let config = self.parts.config.clone();
        let counting = move || {
            let mut found: BTreeMap<Option<u32>, KeyUse> = BTreeMap::new();
            for (key, bytes) in log::keys(&config.log_dir())? {
                found.entry(key).or_default().log += bytes;
            }
            for (key, bytes) in files(&config.snapshot_dir())? {
                found.entry(key).or_default().snapshots += bytes;
            }
            for (key, bytes) in files(&config.blob_dir())? {
                found.entry(key).or_default().blobs += bytes;
            }
            Ok(found)
        };
        let counted = in_background("keys", counting).await;
        counted.map_err(|e| Error::io("cannot tell what hangs on which key", e))
    }

    /// Seals those blobs anew that hang on another key than the current one, or opens them where nothing
    /// is sealed any more; gives how many. Log and snapshots follow by themselves.
    pub async fn renew_blob_keys(&self) -> Result<u64, Error> {
        let blobs = self.parts.blobs.clone();
        let renewed = in_background("keys", move || blobs.renew_keys()).await;
        renewed.map_err(|e| Error::from_damage(e, "cannot seal a blob anew"))
    }
}

fn files(folder: &Path) -> io::Result<Vec<(Option<u32>, u64)>> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        // Removed meanwhile.
        let Ok(file) = File::open(entry?.path()) else { continue };
        found.push((key_of(&file)?, file.metadata()?.len()));
    }
    Ok(found)
}
