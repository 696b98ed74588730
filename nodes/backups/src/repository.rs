//! The objects of one cluster in a destination, compressed and encrypted.

use crate::Result;
use crate::versions::Versions;
use config::Backup as Schedule;
use encryption::{Error, FrameSealer, Keyring};
use replica::backup::BackupError;
use s3::{OBJECT_BYTES_MAX, Store};
use schema::hex;
use sha2::{Digest as _, Sha256};
use state::Digest;
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Has an empty object for each cluster, since a bucket has no folders to list.
const CLUSTERS: &str = "clusters";
/// Objects that are named by their content.
pub(crate) const DATA: &str = "data";
/// The first byte of an object.
const PLAIN: u8 = 1;
const ENCRYPTED: u8 = 2;
pub(crate) const DEPOSED: &str = "this node no longer leads";
const ZSTD_LEVEL: i32 = 1;

/// Where backups go, and the keys for them.
#[derive(Clone, Debug)]
pub struct Destination {
    store: Store,
    /// Data keys or backup keys; none with `backup.unencrypted`.
    keys: Option<Keyring>,
    versions: Option<Versions>,
}

impl Destination {
    /// None if the schedule names no destination. Calls nobody yet.
    pub fn open(
        schedule: &Schedule,
        insecure: bool,
        keys: Option<&Keyring>,
    ) -> Result<Option<Self>> {
        let store =
            Store::open("backup", schedule.dir.as_deref(), schedule.bucket.as_ref(), insecure);
        let Some(store) = store.map_err(BackupError::Refused)? else { return Ok(None) };
        if keys.is_none() && !schedule.unencrypted {
            let message = "backups are encrypted and there are no keys: a node needs cluster.pem, \
                           a command --keys FILE; or set backup.unencrypted";
            return Err(BackupError::Refused(message.to_owned()));
        }
        Ok(Some(Self {
            store,
            keys: keys.filter(|_| !schedule.unencrypted).cloned(),
            versions: None,
        }))
    }

    /// A local folder with the same keys.
    #[must_use]
    pub fn in_folder(&self, dir: PathBuf) -> Self {
        Self { store: Store::Folder(dir), keys: self.keys.clone(), versions: None }
    }

    /// For restores: also reads the objects that deletions have hidden in a bucket with versioning.
    /// With `as_of_us`, nothing counts that happened to the bucket later.
    pub fn with_versions(self, as_of_us: Option<i64>) -> Result<Self> {
        let versions = Versions::open(&self.store, CLUSTERS, as_of_us)?;
        Ok(Self { versions, ..self })
    }

    /// What to say when there is nothing to restore.
    pub fn no_backup(&self) -> BackupError {
        no_backup(&self.store, self.versions.as_ref())
    }

    /// The folder names of the clusters that have backups here.
    pub fn clusters(&self) -> Result<Vec<String>> {
        match &self.versions {
            Some(versions) => versions.list(&self.store, CLUSTERS, "", i64::MIN),
            None => Ok(self.store.list(CLUSTERS, "")?),
        }
    }

    /// Whether a cluster of this name has a backup here. A folder that is not there has none.
    pub fn has_backups_of(&self, cluster_id: &str) -> Result<bool> {
        if matches!(&self.store, Store::Folder(dir) if !dir.is_dir()) {
            return Ok(false);
        }
        Ok(!self.repository(cluster_id).backups()?.is_empty())
    }

    /// The number of the key that encrypts now; 0 for none.
    pub(crate) fn key(&self) -> u32 {
        self.keys.as_ref().and_then(Keyring::current).unwrap_or(0)
    }

    /// It goes on with the keys of this moment.
    pub fn repository(&self, cluster_id: &str) -> Repository {
        let is_safe = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        Repository {
            store: self.store.clone(),
            cluster: cluster_id.replace(|c| !is_safe(c), "_").replace("..", "__"),
            keys: self.keys.as_ref().map(Keyring::backup_keys),
            versions: self.versions.clone(),
            cancelled: Arc::default(),
        }
    }
}

fn no_backup(store: &Store, versions: Option<&Versions>) -> BackupError {
    let advice = match (store, versions) {
        (Store::Bucket(_), None) => {
            "; if they were deleted from a bucket with versioning, use a key that may list and read versions"
        }
        _ => "",
    };
    BackupError::Refused(format!("the destination has no backup yet{advice}"))
}

#[derive(Clone, Debug)]
pub struct Repository {
    pub(crate) store: Store,
    cluster: String,
    keys: Option<Keyring>,
    pub(crate) versions: Option<Versions>,
    /// Makes every further call fail.
    pub(crate) cancelled: Arc<AtomicBool>,
}

impl Repository {
    /// The name of its folder.
    pub fn cluster(&self) -> &str {
        &self.cluster
    }

    /// An empty one with the same keys, in a local folder.
    pub(crate) fn cache_in(&self, dir: PathBuf) -> Self {
        Self { store: Store::Folder(dir), ..self.current() }
    }

    /// The same without earlier versions of objects.
    pub(crate) fn current(&self) -> Self {
        Self { versions: None, ..self.clone() }
    }

    /// What to say when there is nothing to restore.
    pub fn no_backup(&self) -> BackupError {
        no_backup(&self.store, self.versions.as_ref())
    }

    /// The path of its entry in the list of clusters.
    pub(crate) fn registration(&self) -> String {
        format!("{CLUSTERS}/{}", self.cluster)
    }

    pub(crate) fn register(&self) -> Result<()> {
        if !self.store.list(CLUSTERS, "")?.contains(&self.cluster) {
            self.store.put_unless_immutable(&self.registration(), Vec::new())?;
        }
        Ok(())
    }

    pub(crate) fn key(&self) -> u32 {
        self.keys.as_ref().and_then(Keyring::current).unwrap_or(0)
    }

    /// Whether objects that were written with this key can be read.
    pub fn has_key(&self, number: u32) -> bool {
        self.keys.as_ref().map_or(number == 0, |keys| keys.numbers().contains(&number))
    }

    /// `KEY-HASH`. The hash is keyed, so a name does not confirm a guess about the content.
    pub(crate) fn name_of(&self, sha256: &Digest) -> Result<String> {
        let wrapped = self.keys.as_ref().map(|keys| keys.wrap(b"object name", sha256)).transpose();
        let wrapped = wrapped.map_err(|error| BackupError::Refused(error.to_string()))?.flatten();
        let hash = Sha256::digest(wrapped.as_deref().unwrap_or(sha256));
        Ok(format!("{}-{}", self.key(), hex::encode(&hash)))
    }

    pub(crate) fn path(&self, folder: &str, name: &str) -> Result<String> {
        if self.cancelled.load(Ordering::Relaxed) {
            return Err(BackupError::Unavailable(DEPOSED.to_owned()));
        }
        if name.contains('/') {
            return Err(self.damaged(folder, name, "this is no name of an object"));
        }
        Ok(format!("{}/{folder}/{name}", self.cluster).trim_end_matches('/').to_owned())
    }

    pub(crate) fn damaged(&self, folder: &str, name: &str, what: &str) -> BackupError {
        BackupError::damaged(&Path::new(&self.cluster).join(folder).join(name), None, what)
    }

    /// Gives the stored size, or none if a write-once bucket keeps an earlier object of this name.
    /// The object decrypts only under this name.
    pub(crate) fn put(&self, folder: &str, name: &str, content: &[u8]) -> Result<Option<u64>> {
        let path = self.path(folder, name)?;
        let object = self.encode(&path, content).map_err(BackupError::io(Path::new(&path)))?;
        let bytes = object.len() as u64;
        Ok(self.store.put_unless_immutable(&path, object)?.then_some(bytes))
    }

    fn encode(&self, path: &str, content: &[u8]) -> io::Result<Vec<u8>> {
        if content.len() as u64 >= OBJECT_BYTES_MAX {
            return Err(io::Error::other("an object of a backup must be smaller than 1 GiB"));
        }
        let mut encoder = zstd::Encoder::new(Vec::new(), ZSTD_LEVEL)?;
        encoder.include_checksum(true)?;
        encoder.write_all(content)?;
        let packed = encoder.finish()?;
        let key = self.keys.clone().map(|keys| FrameSealer::new(keys).key()).transpose()?;
        Ok(match key.flatten() {
            Some(key) => [&[ENCRYPTED], &key.seal(path.as_bytes(), &packed)?[..]].concat(),
            None => [&[PLAIN], &packed[..]].concat(),
        })
    }

    pub(crate) fn get(&self, folder: &str, name: &str) -> Result<Vec<u8>> {
        let path = self.path(folder, name)?;
        let object = match &self.versions {
            Some(versions) => versions.get(&self.store, &path)?,
            None => self.store.get(&path)?,
        };
        let refused = |why: &str| Err(BackupError::Refused(format!("{path} {why}")));
        let packed = match (object.split_first(), &self.keys) {
            (Some((&PLAIN, packed)), None) => packed.to_vec(),
            (Some((&ENCRYPTED, frame)), Some(keys)) => {
                keys.open_frame(path.as_bytes(), frame).map_err(|error| match error {
                    // The manifest that names a data object has opened with the same key.
                    Error::NoKey(number) if folder != DATA => BackupError::Refused(format!(
                        "the backups need key {number}: give the key file that was written after the rotation"
                    )),
                    Error::OtherKey(_) if folder != DATA => BackupError::Refused(format!(
                        "{path} is encrypted with another key than was given: is it of another cluster?"
                    )),
                    _ => self.damaged(folder, name, "it does not decrypt"),
                })?
            }
            (Some((&PLAIN, _)), Some(_)) => {
                return refused("is not encrypted: set backup.unencrypted if you trust it");
            }
            (Some((&ENCRYPTED, _)), None) => {
                return refused("is encrypted: remove backup.unencrypted and give the keys");
            }
            _ => return Err(self.damaged(folder, name, "its format is unknown to this program")),
        };
        let mut content = Vec::new();
        zstd::Decoder::new(&packed[..])
            .and_then(|from| from.take(OBJECT_BYTES_MAX).read_to_end(&mut content))
            .map_err(|error| self.damaged(folder, name, &error.to_string()))?;
        Ok(content)
    }

    /// False while a write-once bucket retains the object.
    pub(crate) fn delete(&self, folder: &str, name: &str) -> Result<bool> {
        Ok(self.store.delete_unless_immutable(&self.path(folder, name)?)?)
    }

    pub(crate) fn list(&self, folder: &str, after: &str) -> Result<Vec<String>> {
        let folder = self.path(folder, "")?;
        match &self.versions {
            Some(it) => it.list(&self.store, &folder, after, self.last_written_us(it)?),
            None => Ok(self.store.list(&folder, after)?),
        }
    }
}

/// The numbers of a name such as `12-7`, if it consists of just so many.
pub(crate) fn numbers<const N: usize>(name: &str) -> Option<[u64; N]> {
    let numbers: Option<Vec<u64>> = name.split('-').map(|part| part.parse().ok()).collect();
    numbers?.try_into().ok()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn repository(dir: &Path, key: Option<u8>) -> Repository {
        let keys = key.map(|byte| Keyring::new([(1, [byte; 32])], 1).unwrap());
        Destination { store: Store::Folder(dir.to_owned()), keys, versions: None }.repository("c")
    }

    #[test]
    fn no_changed_moved_or_foreign_object_is_accepted() {
        let dir = tempfile::tempdir().unwrap();
        let own = repository(dir.path(), Some(1));
        own.put(DATA, "a", b"wang xiulan").unwrap();
        assert_eq!(own.get(DATA, "a").unwrap(), b"wang xiulan");
        for other in [Some(2), None] {
            assert!(repository(dir.path(), other).get(DATA, "a").is_err());
        }
        let file = dir.path().join("c/data/a");
        std::fs::copy(&file, dir.path().join("c/data/b")).unwrap();
        assert!(matches!(own.get(DATA, "b"), Err(BackupError::Damaged { .. })));
        let whole = std::fs::read(&file).unwrap();
        for at in 0..whole.len() {
            let mut flipped = whole.clone();
            flipped[at] ^= 1;
            std::fs::write(&file, flipped).unwrap();
            assert!(own.get(DATA, "a").is_err(), "byte {at}");
        }
        repository(dir.path(), None).put(DATA, "a", b"planted").unwrap();
        assert!(own.get(DATA, "a").unwrap_err().to_string().contains("not encrypted"));
    }
}
