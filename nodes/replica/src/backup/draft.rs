//! A folder under a temporary name until it is whole.

use super::error::BackupError;
use super::manifest::{FileEntry, MANIFEST_FILE, STATE_FILE};
use super::sealed::{self, context};
use super::sums::Summing;
use encryption::{Keyring, Writer, private_file, private_folder};
use std::ffi::OsString;
use std::fs::{File, TryLockError};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU32, Ordering};

/// Behind the name of a backup that is still being written.
pub(crate) const UNFINISHED: &str = ".unfinished";

#[derive(Debug)]
pub struct Draft {
    dir: PathBuf,
    out: PathBuf,
    /// Held while somebody writes; a process that dies lets go of it.
    _lock: File,
    kept: bool,
    /// One that seals.
    keyring: Option<Keyring>,
    /// Files of a sealed backup are numbered: their names could tell something.
    numbered: AtomicU32,
}

impl Draft {
    /// Refuses a name that is taken. What a process that died has left is removed. Sealed with the current
    /// key of the keyring, if there is one.
    pub fn begin(out: &Path, keyring: Option<&Keyring>) -> Result<Self, BackupError> {
        match out.read_dir().map(|mut entries| entries.next().is_some()) {
            Ok(false) => {}
            Ok(true) => {
                let said = format!("{} is there already; give another --out", out.display());
                return Err(BackupError::Refused(said));
            }
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            Err(source) => return Err(BackupError::Io { path: out.to_owned(), source }),
        }
        let Some(name) = out.file_name() else {
            let said = format!("{} is no name for a folder", out.display());
            return Err(BackupError::Refused(said));
        };
        let mut name = OsString::from(name);
        name.push(UNFINISHED);
        let dir = out.with_file_name(name);
        private_folder(&dir).map_err(BackupError::io(&dir))?;
        let draft = Self {
            _lock: lock(&dir)?,
            dir,
            out: out.to_owned(),
            kept: false,
            keyring: keyring.filter(|keyring| keyring.current().is_some()).cloned(),
            numbered: AtomicU32::new(1),
        };
        draft.empty().map_err(BackupError::io(&draft.dir))?;
        for folder in draft.folders() {
            let folder = draft.dir.join(folder);
            private_folder(&folder).map_err(BackupError::io(&folder))?;
        }
        Ok(draft)
    }

    fn is_sealed(&self) -> bool {
        self.keyring.is_some()
    }

    fn folders(&self) -> &'static [&'static str] {
        if self.is_sealed() { &[sealed::DATA] } else { &["files", "history"] }
    }

    fn empty(&self) -> std::io::Result<()> {
        for entry in std::fs::read_dir(&self.dir)? {
            let path = entry?.path();
            if path.is_dir() {
                std::fs::remove_dir_all(path)?;
            } else {
                std::fs::remove_file(path)?;
            }
        }
        Ok(())
    }

    /// Forgets the state and the files, which another node is asked for.
    pub fn clear_files(&self) -> Result<(), BackupError> {
        let folder = self.dir.join(self.folders()[0]);
        let clear = || {
            std::fs::remove_dir_all(&folder)?;
            private_folder(&folder)?;
            match std::fs::remove_file(self.dir.join(STATE_FILE)) {
                Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(error),
                _ => Ok(()),
            }
        };
        clear().map_err(BackupError::io(&self.dir))
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    pub fn create(&self, name: String) -> Result<DraftFile, BackupError> {
        if !self.is_sealed() {
            return self.create_at(name, String::new());
        }
        let number = self.numbered.fetch_add(1, Ordering::Relaxed);
        self.create_at(name, format!("{}/{number:06}", sealed::DATA))
    }

    fn create_at(&self, name: String, place: String) -> Result<DraftFile, BackupError> {
        let path = self.dir.join(if place.is_empty() { &name } else { &place });
        let file = private_file().create_new(true).write(true).open(&path);
        let file = file.and_then(|file| Writer::new(file, self.keyring.as_ref(), &context(&name)));
        let file = file.map_err(BackupError::io(&path))?;
        Ok(DraftFile { name, place, path, file, summing: Summing::default() })
    }

    /// Writes the manifest, makes everything durable and gives the folder its name.
    pub fn keep(mut self, manifest: &str) -> Result<(), BackupError> {
        let sealing = self.keyring.as_ref().and_then(Keyring::current);
        let place = sealing.map_or(String::new(), |_| sealed::PLACE.to_owned());
        let mut file = self.create_at(MANIFEST_FILE.to_owned(), place)?;
        file.write(manifest.as_bytes())?;
        file.finish()?;
        if let Some(key) = sealing {
            self.cover(key)?;
        }
        let folder = self.out.parent().filter(|parent| !parent.as_os_str().is_empty());
        let folder = folder.unwrap_or(Path::new("."));
        let named = || {
            for within in self.folders().iter().chain([&""]) {
                File::open(self.dir.join(within))?.sync_all()?;
            }
            std::fs::rename(&self.dir, &self.out)?;
            File::open(folder)?.sync_all()
        };
        named().map_err(BackupError::io(&self.out))?;
        self.kept = true;
        Ok(())
    }

    fn cover(&self, key: u32) -> Result<(), BackupError> {
        let path = self.dir.join(MANIFEST_FILE);
        let text = sealed::cover(key)?;
        let written =
            private_file().create_new(true).write(true).open(&path).and_then(|mut file| {
                file.write_all(text.as_bytes())?;
                file.sync_all()
            });
        written.map_err(BackupError::io(&path))
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        if !self.kept {
            // The next one who takes this name removes what cannot be removed now.
            drop(std::fs::remove_dir_all(&self.dir));
        }
    }
}

/// Keeps others away from a file or folder, as long as the answer lives.
pub(crate) fn lock(path: &Path) -> Result<File, BackupError> {
    let file = File::open(path).map_err(BackupError::io(path))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(BackupError::Refused(format!(
            "{} is being written by another process",
            path.display()
        ))),
        Err(TryLockError::Error(source)) => Err(BackupError::Io { path: path.to_owned(), source }),
    }
}

/// One file of a draft.
#[derive(derive_more::Debug)]
#[debug("DraftFile({})", self.path.display())]
pub struct DraftFile {
    name: String,
    /// Below the folder, where it is not the name.
    place: String,
    path: PathBuf,
    file: Writer<File>,
    summing: Summing,
}

impl DraftFile {
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), BackupError> {
        self.summing.update(bytes);
        self.file.write_all(bytes).map_err(BackupError::io(&self.path))
    }

    /// What the file holds, once it is on the disk.
    pub fn finish(self) -> Result<FileEntry, BackupError> {
        let synced = self.file.finish().and_then(|file| file.sync_all());
        synced.map_err(BackupError::io(&self.path))?;
        Ok(FileEntry { place: self.place, ..FileEntry::new(self.name, self.summing.finish()) })
    }
}

impl Write for DraftFile {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let written = self.file.write(bytes)?;
        self.summing.update(&bytes[..written]);
        Ok(written)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        self.file.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_draft_is_either_whole_or_gone() {
        let dir = tempfile::tempdir().unwrap();
        let out = dir.path().join("b");
        let draft = Draft::begin(&out, None).unwrap();
        let second = Draft::begin(&out, None).unwrap_err();
        assert!(second.to_string().contains("another process"), "{second}");
        let mut file = draft.create("state".to_owned()).unwrap();
        file.write(b"x").unwrap();
        assert_eq!(file.finish().unwrap().bytes, 1);
        drop(draft);
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 0);

        // As a process that died leaves it.
        let left = dir.path().join("b.unfinished/history");
        std::fs::create_dir_all(&left).unwrap();
        std::fs::write(left.join("old"), b"x").unwrap();
        Draft::begin(&out, None).unwrap().keep("{}").unwrap();
        let mut names: Vec<_> =
            std::fs::read_dir(&out).unwrap().map(|each| each.unwrap().file_name()).collect();
        names.sort();
        assert_eq!(names, ["backup.json", "files", "history"]);
        assert_eq!(std::fs::read_dir(out.join("history")).unwrap().count(), 0);
        let taken = Draft::begin(&out, None).unwrap_err();
        assert!(taken.to_string().contains("there already"), "{taken}");
        assert!(matches!(taken, BackupError::Refused(_)));
    }
}
