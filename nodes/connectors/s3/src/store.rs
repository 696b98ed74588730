//! A folder or a bucket, as named objects that appear atomically.

use crate::failure::Failure;
use crate::{Lock, S3, Version};
use config::BucketConfig;
use encryption::{private_file, private_folder};
use replica::backup::BackupError;
use std::fs::File;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use warehouse::{Bucket as _, FileError, FileFault};

/// An object is held in memory. The largest are model packages and Parquet files.
pub const OBJECT_BYTES_MAX: u64 = 1 << 30;
/// Where a folder's objects are written before they get their names.
const DRAFTS: &str = "drafts";
const DRAFT_AGE_MAX: Duration = Duration::from_hours(24);

#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("the folder {} is not there: mount it", .0.display())]
    Unmounted(PathBuf),
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: io::Error },
    #[error("{} is not there", .0.display())]
    Absent(PathBuf),
    #[error("{}", error.detail)]
    Bucket { path: PathBuf, error: FileError },
}

type Result<T, E = StoreError> = std::result::Result<T, E>;

#[derive(Clone, Debug)]
pub enum Store {
    Folder(PathBuf),
    Bucket(Arc<S3>),
}

impl Store {
    /// The `dir` or the `bucket` of a section of the configuration; `None` without either. Calls nobody yet.
    pub fn open(
        section: &str,
        dir: Option<&Path>,
        bucket: Option<&BucketConfig>,
        insecure: bool,
    ) -> Result<Option<Self>, String> {
        let bucket = bucket.map(|bucket| S3::open(&format!("{section}.bucket"), bucket, insecure));
        let bucket = bucket.transpose()?.map(|bucket| Self::Bucket(Arc::new(bucket)));
        Ok(dir.map(|dir| Self::Folder(dir.to_owned())).or(bucket))
    }

    pub fn get(&self, path: &str) -> Result<Vec<u8>> {
        match self {
            Self::Bucket(bucket) => bucket.get(path, OBJECT_BYTES_MAX).map_err(of_bucket(path)),
            Self::Folder(root) => {
                let (path, mut content) = (mounted(root)?.join(path), Vec::new());
                let read = File::open(&path)
                    .and_then(|file| file.take(OBJECT_BYTES_MAX).read_to_end(&mut content));
                match read {
                    Err(error) if error.kind() == ErrorKind::NotFound => {
                        Err(StoreError::Absent(path))
                    }
                    read => read.map(|_| content).map_err(StoreError::io(&path)),
                }
            }
        }
    }

    pub fn put(&self, path: &str, content: Vec<u8>) -> Result<()> {
        match self {
            Self::Bucket(bucket) => bucket.put(path, content).map_err(of_bucket(path)),
            Self::Folder(root) => {
                let path = mounted(root)?.join(path);
                write_durably(root, &path, &content).map_err(StoreError::io(&path))
            }
        }
    }

    pub fn delete(&self, path: &str) -> Result<()> {
        match self {
            Self::Bucket(bucket) => bucket.delete(path).map_err(of_bucket(path)),
            Self::Folder(root) => match std::fs::remove_file(root.join(path)) {
                Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
                removed => removed.map_err(StoreError::io(&root.join(path))),
            },
        }
    }

    /// [`Self::put`], but false if the object exists and a write-once bucket refuses to replace it.
    pub fn put_unless_immutable(&self, path: &str, content: Vec<u8>) -> Result<bool> {
        match (self.put(path, content), self) {
            (Err(error), Self::Bucket(bucket))
                if error.is_refusal() && bucket.size(path).is_ok() =>
            {
                Ok(false)
            }
            (outcome, _) => outcome.map(|()| true),
        }
    }

    /// [`Self::delete`], but false while a write-once bucket retains the object.
    pub fn delete_unless_immutable(&self, path: &str) -> Result<bool> {
        let Self::Bucket(bucket) = self else { return self.delete(path).map(|()| true) };
        match bucket.remove(path) {
            Err(Failure::Response { status: 409, .. }) => Ok(false),
            outcome => outcome.map(|()| true).map_err(of_request(bucket, path)),
        }
    }

    /// None without Object Lock, or if the key may not read retention periods.
    pub fn lock(&self, path: &str) -> Result<Option<Lock>> {
        let Self::Bucket(bucket) = self else { return Ok(None) };
        bucket.lock(path).map_err(of_request(bucket, path))
    }

    /// Locks an object for at least as long as `lock` lasts.
    pub fn extend_lock(&self, path: &str, lock: &Lock) -> Result<()> {
        let Self::Bucket(bucket) = self else { return Ok(()) };
        bucket.extend_lock(path, lock).map_err(of_request(bucket, path))
    }

    /// Of the objects in a folder whose names start with `start` and sort behind `after`: by name, the oldest first.
    pub fn versions(&self, folder: &str, start: &str, after: &str) -> Result<Vec<Version>> {
        let Self::Bucket(bucket) = self else { return Ok(Vec::new()) };
        bucket.versions(folder, start, after).map_err(of_request(bucket, folder))
    }

    pub fn get_version(&self, path: &str, id: &str) -> Result<Vec<u8>> {
        let Self::Bucket(bucket) = self else { return Err(StoreError::Absent(path.into())) };
        bucket.download_version(path, id).map_err(of_request(bucket, path))
    }

    /// The names in a folder that sort behind `after`, in order.
    pub fn list(&self, folder: &str, after: &str) -> Result<Vec<String>> {
        let dir = match self {
            Self::Bucket(bucket) => return bucket.list(folder, after).map_err(of_bucket(folder)),
            Self::Folder(root) => mounted(root)?.join(folder),
        };
        let entries = match std::fs::read_dir(&dir) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(StoreError::io(&dir))?,
        };
        let names = entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
        let mut names = names.collect::<io::Result<Vec<_>>>().map_err(StoreError::io(&dir))?;
        names.retain(|name| name.as_str() > after);
        names.sort();
        Ok(names)
    }

    /// Removes what killed writers have left. A bucket has nothing of the kind.
    pub fn remove_old_drafts(&self) {
        let Self::Folder(root) = self else { return };
        for entry in std::fs::read_dir(root.join(DRAFTS)).into_iter().flatten().flatten() {
            let modified = entry.metadata().and_then(|facts| facts.modified());
            if modified.is_ok_and(|at| at.elapsed().is_ok_and(|age| age > DRAFT_AGE_MAX)) {
                drop(std::fs::remove_file(entry.path()));
            }
        }
    }
}

/// The root is never created: a missing one is usually a share that is not mounted.
fn mounted(root: &Path) -> Result<&Path> {
    if root.is_dir() {
        return Ok(root);
    }
    Err(StoreError::Unmounted(root.to_owned()))
}

fn write_durably(root: &Path, path: &Path, content: &[u8]) -> io::Result<()> {
    let (drafts, folder) = (root.join(DRAFTS), path.parent().unwrap_or(root));
    if !folder.is_dir() || !drafts.is_dir() {
        private_folder(&drafts)?;
        private_folder(folder)?;
        for parent in folder.ancestors().take_while(|parent| parent.starts_with(root)) {
            File::open(parent)?.sync_all()?;
        }
    }
    let create = |path: &Path| private_file().create_new(true).write(true).open(path);
    let mut draft = tempfile::Builder::new().make_in(drafts, create)?;
    draft.write_all(content)?;
    draft.as_file().sync_all()?;
    draft.persist(path)?;
    File::open(folder)?.sync_all()
}

fn of_bucket(path: &str) -> impl FnOnce(FileError) -> StoreError {
    move |error| StoreError::Bucket { path: path.into(), error }
}

fn of_request(bucket: &S3, path: &str) -> impl FnOnce(Failure) -> StoreError {
    move |failure| of_bucket(path)(bucket.error(path, &failure))
}

impl StoreError {
    /// Whether a bucket has answered that it does not allow or know the request.
    pub fn is_refusal(&self) -> bool {
        matches!(self, Self::Bucket { error, .. } if error.fault == FileFault::Forbidden)
    }

    fn io(path: &Path) -> impl FnOnce(io::Error) -> Self {
        move |source| Self::Io { path: path.to_owned(), source }
    }

    /// Whether the store has answered that there is no such object.
    pub fn is_absent(&self) -> bool {
        match self {
            Self::Absent(_) => true,
            Self::Bucket { error, .. } => error.fault == FileFault::Absent,
            Self::Unmounted(_) | Self::Io { .. } => false,
        }
    }
}

impl From<StoreError> for BackupError {
    fn from(error: StoreError) -> Self {
        match error {
            StoreError::Unmounted(root) => Self::Unavailable(format!(
                "the backup folder {} is not there: mount it",
                root.display()
            )),
            StoreError::Io { path, source } => Self::Io { path, source },
            StoreError::Absent(path) => Self::damaged(&path, None, "it is not there"),
            StoreError::Bucket { path, error } => match error.fault {
                FileFault::Unreachable => Self::Unavailable(error.detail),
                FileFault::Forbidden => Self::Refused(error.detail),
                FileFault::Absent | FileFault::Damaged => Self::damaged(&path, None, &error.detail),
            },
        }
    }
}
