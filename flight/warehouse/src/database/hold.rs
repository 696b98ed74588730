//! One opener a file. DuckDB keeps other processes away by itself, but not this one.

use std::{
    collections::BTreeSet,
    fs::File,
    io,
    path::{Path, PathBuf},
    sync::LazyLock,
};

use parking_lot::Mutex;

use crate::Error;

static HELD: LazyLock<Mutex<BTreeSet<PathBuf>>> = LazyLock::new(Mutex::default);

/// Keeps a file to its holder.
#[derive(Debug)]
pub(super) struct Hold {
    file: PathBuf,
    /// Closing any descriptor of the file drops DuckDB's lock on it, so this one outlives the connections.
    opened: Mutex<Option<File>>,
}

impl Hold {
    pub(super) fn take(file: &Path) -> Result<Self, Error> {
        let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty());
        let folder = folder.unwrap_or(Path::new("."));
        let folder = folder.canonicalize().map_err(|error| {
            Error::Invalid(format!("the folder {} cannot be used: {error}", folder.display()))
        })?;
        let file = folder.join(file.file_name().unwrap_or_default());
        if HELD.lock().insert(file.clone()) {
            Ok(Self { file, opened: Mutex::default() })
        } else {
            let text = format!("{} is open already; close it first", file.display());
            Err(Error::Unavailable(text))
        }
    }

    /// Reads or writes the file past DuckDB.
    pub(super) fn with_file<T>(&self, work: impl FnOnce(&File) -> io::Result<T>) -> io::Result<T> {
        let mut opened = self.opened.lock();
        let open = || File::options().read(true).write(true).open(&self.file);
        let file = opened.take().map_or_else(open, Ok)?;
        work(opened.insert(file))
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        drop(self.opened.get_mut().take());
        HELD.lock().remove(&self.file);
    }
}
