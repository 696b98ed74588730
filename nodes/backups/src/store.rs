//! A folder or a bucket, as named objects that appear atomically.

use crate::Result;
use encryption::{private_file, private_folder};
use replica::backup::BackupError;
use s3::S3;
use std::fs::File;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use warehouse::{Bucket as _, FileError, FileFault};

/// An object is held in memory. The largest are model packages and files of the lake.
pub(crate) const OBJECT_BYTES_MAX: u64 = 1 << 30;
/// Where a folder's objects are written before they get their names.
const DRAFTS: &str = "drafts";
const DRAFT_AGE_MAX: Duration = Duration::from_hours(24);

#[derive(Clone, Debug)]
pub(crate) enum Store {
    Folder(PathBuf),
    Bucket(Arc<S3>),
}

impl Store {
    pub(crate) fn get(&self, path: &str) -> Result<Vec<u8>> {
        match self {
            Self::Bucket(bucket) => bucket.get(path, OBJECT_BYTES_MAX).map_err(of_bucket(path)),
            Self::Folder(root) => {
                let (path, mut content) = (mounted(root)?.join(path), Vec::new());
                let read = File::open(&path)
                    .and_then(|file| file.take(OBJECT_BYTES_MAX).read_to_end(&mut content));
                match read {
                    Err(error) if error.kind() == ErrorKind::NotFound => Err(absent(&path)),
                    read => read.map(|_| content).map_err(BackupError::io(&path)),
                }
            }
        }
    }

    pub(crate) fn put(&self, path: &str, content: Vec<u8>) -> Result<()> {
        match self {
            Self::Bucket(bucket) => bucket.put(path, content).map_err(of_bucket(path)),
            Self::Folder(root) => {
                let path = mounted(root)?.join(path);
                write_durably(root, &path, &content).map_err(BackupError::io(&path))
            }
        }
    }

    pub(crate) fn delete(&self, path: &str) -> Result<()> {
        match self {
            Self::Bucket(bucket) => bucket.delete(path).map_err(of_bucket(path)),
            Self::Folder(root) => match std::fs::remove_file(root.join(path)) {
                Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
                removed => removed.map_err(BackupError::io(&root.join(path))),
            },
        }
    }

    /// The names in a folder that sort behind `after`, in order.
    pub(crate) fn list(&self, folder: &str, after: &str) -> Result<Vec<String>> {
        let dir = match self {
            Self::Bucket(bucket) => return bucket.list(folder, after).map_err(of_bucket(folder)),
            Self::Folder(root) => mounted(root)?.join(folder),
        };
        let entries = match std::fs::read_dir(&dir) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            entries => entries.map_err(BackupError::io(&dir))?,
        };
        let names = entries.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()));
        let mut names = names.collect::<io::Result<Vec<_>>>().map_err(BackupError::io(&dir))?;
        names.retain(|name| name.as_str() > after);
        names.sort();
        Ok(names)
    }

    /// Removes what killed writers have left. A bucket has nothing of the kind.
    pub(crate) fn remove_old_drafts(&self) {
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
    let message = format!("the backup folder {} is not there: mount it", root.display());
    Err(BackupError::Unavailable(message))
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

fn absent(path: &Path) -> BackupError {
    BackupError::damaged(path, None, "it is not there")
}

fn of_bucket(path: &str) -> impl FnOnce(FileError) -> BackupError {
    move |error| match error.fault {
        FileFault::Unreachable => BackupError::Unavailable(error.detail),
        FileFault::Forbidden => BackupError::Refused(error.detail),
        FileFault::Absent | FileFault::Damaged => {
            BackupError::damaged(Path::new(path), None, &error.detail)
        }
    }
}
