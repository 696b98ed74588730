//! Files that are either wholly there, on disk, or not there.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use encryption::{private_file, private_folder};

use crate::config::PIECE_BYTES;

/// Ending of a file that is still being written; removed at start.
const UNFINISHED: &str = "tmp";
/// A large file goes to the disk in parts of this size while it is written, so that the log's own
/// fsync never waits behind all of it.
pub(crate) const SYNC_EVERY_BYTES: usize = 2 << 20;
/// The longest rest after such a part.
const REST_MAX: Duration = Duration::from_millis(100);

/// A file under a temporary name, until it is kept.
#[derive(Debug)]
pub(crate) struct Draft {
    file: File,
    path: PathBuf,
    unsynced_bytes: usize,
    kept: bool,
}

impl Draft {
    pub(crate) fn create(dir: &Path) -> io::Result<Self> {
        static NEXT: AtomicU64 = AtomicU64::new(0);
        let name =
            format!("{}-{}.{UNFINISHED}", std::process::id(), NEXT.fetch_add(1, Ordering::Relaxed));
        let path = dir.join(name);
        let file = private_file().create_new(true).read(true).write(true).open(&path)?;
        Ok(Self { file, path, unsynced_bytes: 0, kept: false })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    /// Syncs the content; the name stays temporary.
    pub(crate) fn sync(&mut self) -> io::Result<()> {
        self.file.flush()?;
        sync_all(&self.file)
    }

    /// Gives the synced file its name, and makes the name durable.
    pub(crate) fn keep(mut self, path: &Path) -> io::Result<()> {
        self.sync()?;
        fs::rename(&self.path, path)?;
        self.kept = true;
        sync_folder_of(path)
    }
}

impl Write for Draft {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.file.write(bytes)?;
        self.unsynced_bytes += written;
        if self.unsynced_bytes >= SYNC_EVERY_BYTES {
            self.unsynced_bytes = 0;
            sync_part(&self.file)?;
        }
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        if !self.kept {
            // The next start removes what cannot be removed now.
            drop(fs::remove_file(&self.path));
        }
    }
}

/// A simulated crash ends no process, so what is written stays written.
fn sync_all(file: &File) -> io::Result<()> {
    if cfg!(feature = "sim") { Ok(()) } else { file.sync_all() }
}

/// Syncs a part of a large file, and leaves the disk to others for as long as that took.
pub(crate) fn sync_part(file: &File) -> io::Result<()> {
    if cfg!(feature = "sim") {
        return Ok(());
    }
    let begun = Instant::now();
    file.sync_data()?;
    std::thread::sleep(begun.elapsed().min(REST_MAX));
    Ok(())
}

/// Writes a file anew under its name, so that its bytes reach the disk even where a flush of them has
/// failed before. The system calls such bytes clean: it goes on reading them from memory until the
/// machine restarts, and no later flush of the same file writes them.
pub(crate) fn renew(path: &Path) -> io::Result<()> {
    let Some(dir) = path.parent() else { return Err(io::ErrorKind::InvalidInput.into()) };
    let mut from = File::open(path)?;
    let mut draft = Draft::create(dir)?;
    let mut piece = vec![0; PIECE_BYTES];
    // Piece by piece: a copy that is left to the system may share the old file's blocks on the disk,
    // and they lack these very bytes.
    loop {
        let read = from.read(&mut piece)?;
        if read == 0 {
            return draft.keep(path);
        }
        draft.write_all(&piece[..read])?;
    }
}

pub(crate) fn sync_folder_of(path: &Path) -> io::Result<()> {
    match path.parent() {
        Some(dir) => sync_all(&File::open(dir)?),
        None => Ok(()),
    }
}

/// Creates a folder that only this user enters, and removes what an earlier run left unfinished in it.
pub(crate) fn prepare_folder(dir: &Path) -> io::Result<()> {
    private_folder(dir)?;
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.extension().is_some_and(|e| e == UNFINISHED) {
            fs::remove_file(path)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_draft_leaves_nothing_unless_kept() {
        let dir = tempfile::tempdir().unwrap();
        drop(Draft::create(dir.path()).unwrap());
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);

        let mut draft = Draft::create(dir.path()).unwrap();
        draft.write_all(b"x").unwrap();
        let kept = dir.path().join("kept");
        draft.keep(&kept).unwrap();
        assert_eq!(fs::read(kept).unwrap(), b"x");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_renewed_file_is_another_one_with_the_same_bytes() {
        use std::os::unix::fs::MetadataExt as _;
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("data");
        let bytes: Vec<u8> = (0..3 * PIECE_BYTES + 7).map(|at| (at % 251) as u8).collect();
        fs::write(&path, &bytes).unwrap();
        let before = File::open(&path).unwrap();
        renew(&path).unwrap();
        assert!(fs::read(&path).unwrap() == bytes);
        assert_ne!(fs::metadata(&path).unwrap().ino(), before.metadata().unwrap().ino());
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }

    #[test]
    fn a_start_removes_unfinished_files_only() {
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("1-1.tmp"), b"x").unwrap();
        fs::write(dir.path().join("data"), b"x").unwrap();
        prepare_folder(dir.path()).unwrap();
        let left: Vec<_> =
            fs::read_dir(dir.path()).unwrap().map(|e| e.unwrap().file_name()).collect();
        assert_eq!(left, ["data"]);
    }
}
