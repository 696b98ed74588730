//! Folders and files that only the service's user reads.
//!
//! A new file gets the rights that it is opened with, less those of the umask. Libraries that open their
//! own files ask for 0666, so with the usual umask of 022 everybody could read them: the folders around
//! them keep everybody out.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

/// Everything that a group and all others may do.
const OTHERS: u32 = 0o077;
/// Named where they could not be closed.
const NAMED_MAX: usize = 16;

/// How to open a new file.
pub fn private_file() -> OpenOptions {
    let mut options = File::options();
    options.mode(0o600);
    options
}

/// Makes a folder, and those above it that are not there. One that is there is closed too, unless it
/// belongs to another user, as the mount of a container's volume does.
pub fn private_folder(dir: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(dir)?;
    close(dir, &fs::metadata(dir)?.permissions()).map(drop)
}

/// What became of a folder that an older program may have made.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Closed {
    /// Files and folders that others could read until now.
    pub changed: u64,
    /// The first of those that they still can, because another user owns them.
    pub left_open: Vec<PathBuf>,
}

/// Takes the rights of all others from a folder and everything below it. Links are not followed.
pub fn close_to_others(dir: &Path) -> io::Result<Closed> {
    let mut closed = Closed::default();
    let mut folders = vec![dir.to_owned()];
    closed.note(dir, &fs::metadata(dir)?.permissions())?;
    while let Some(folder) = folders.pop() {
        let entries = match fs::read_dir(&folder) {
            // A folder of the system that nobody enters, like lost+found.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => continue,
            // Removed meanwhile.
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            entries => entries?,
        };
        for entry in entries {
            let path = entry?.path();
            let facts = match fs::symlink_metadata(&path) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                facts => facts?,
            };
            if facts.is_dir() || facts.is_file() {
                closed.note(&path, &facts.permissions())?;
            }
            if facts.is_dir() {
                folders.push(path);
            }
        }
    }
    Ok(closed)
}

impl Closed {
    fn note(&mut self, path: &Path, found: &Permissions) -> io::Result<()> {
        match close(path, found)? {
            Outcome::Changed => self.changed += 1,
            Outcome::NotOurs if self.left_open.len() < NAMED_MAX => {
                self.left_open.push(path.to_owned());
            }
            Outcome::Private | Outcome::NotOurs => {}
        }
        Ok(())
    }
}

enum Outcome {
    Private,
    Changed,
    NotOurs,
}

fn close(path: &Path, found: &Permissions) -> io::Result<Outcome> {
    if found.mode() & OTHERS == 0 {
        return Ok(Outcome::Private);
    }
    let wanted = Permissions::from_mode(found.mode() & 0o7777 & !OTHERS);
    match fs::set_permissions(path, wanted) {
        Ok(()) => Ok(Outcome::Changed),
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Ok(Outcome::NotOurs),
        // A file that goes away meanwhile is closed to everybody.
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Outcome::Private),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mode(path: &Path) -> u32 {
        fs::symlink_metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn what_is_made_is_private_whatever_was_there() {
        let dir = tempfile::tempdir().unwrap();
        let folder = dir.path().join("a/b");
        private_folder(&folder).unwrap();
        assert_eq!((mode(&folder), mode(&dir.path().join("a"))), (0o700, 0o700));
        let file = folder.join("file");
        private_file().create_new(true).write(true).open(&file).unwrap();
        assert_eq!(mode(&file), 0o600);
        fs::set_permissions(&folder, Permissions::from_mode(0o755)).unwrap();
        private_folder(&folder).unwrap();
        assert_eq!(mode(&folder), 0o700);
    }

    #[test]
    fn the_folder_of_an_older_program_is_closed_whole() {
        let dir = tempfile::tempdir().unwrap();
        let outside = dir.path().join("outside");
        fs::write(&outside, b"x").unwrap();
        let node = dir.path().join("node");
        let log = node.join("raft/log");
        fs::create_dir_all(&log).unwrap();
        fs::write(log.join("chunk.wal"), b"x").unwrap();
        fs::write(node.join("hearth.duckdb"), b"x").unwrap();
        std::os::unix::fs::symlink(&outside, node.join("link")).unwrap();
        let open = |path: &Path, mode| {
            fs::set_permissions(path, Permissions::from_mode(mode)).unwrap();
        };
        for path in [&node, &node.join("raft"), &log] {
            open(path, 0o755);
        }
        for path in [&log.join("chunk.wal"), &node.join("hearth.duckdb"), &outside] {
            open(path, 0o644);
        }
        let closed = close_to_others(&node).unwrap();
        assert_eq!(closed, Closed { changed: 5, left_open: Vec::new() });
        assert_eq!((mode(&node), mode(&log)), (0o700, 0o700));
        assert_eq!((mode(&log.join("chunk.wal")), mode(&outside)), (0o600, 0o644));
        assert_eq!(close_to_others(&node).unwrap(), Closed::default());
    }
}
