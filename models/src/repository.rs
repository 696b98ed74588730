//! Packages on disk, `<folder>/<name>/<version>/`.
//!
//! Invariant: a model runs only if every file of its package has the digest that was approved.

use std::fs;
use std::path::{Path, PathBuf};

use crate::package::{SUMS, write_durably};
use crate::{Digests, Error, Manifest, Package};
use registry::check_name;

#[derive(Clone, Debug)]
pub struct Repository {
    folder: PathBuf,
}

impl Repository {
    pub fn open(folder: impl Into<PathBuf>) -> Result<Self, Error> {
        let folder = folder.into();
        fs::create_dir_all(&folder).map_err(|error| Error::io(&folder, &error))?;
        Ok(Self { folder })
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Unpacks a package: written beside, then renamed, so that a crash leaves it whole or absent.
    /// A damaged copy of the same version is replaced.
    pub fn store(&self, package: &Package) -> Result<(), Error> {
        let Manifest { name, version, .. } = package.manifest();
        let place = self.place(name, version)?;
        if self.read(name, version, &package.digests()).is_ok() {
            return Ok(());
        }
        let parent = self.folder.join(name);
        let beside = parent.join(format!(".new-{version}"));
        for stale in [&beside, &place] {
            if stale.exists() {
                fs::remove_dir_all(stale).map_err(|error| Error::io(stale, &error))?;
            }
        }
        package.write_dir(&beside)?;
        write_durably(&beside.join(SUMS), package.sums().as_bytes())?;
        fs::rename(&beside, &place).map_err(|error| Error::io(&place, &error))?;
        // The rename itself must survive a power cut.
        fs::File::open(&parent)
            .and_then(|folder| folder.sync_all())
            .map_err(|error| Error::io(&parent, &error))
    }

    pub fn contains(&self, name: &str, version: &str) -> bool {
        self.place(name, version).is_ok_and(|place| place.is_dir())
    }

    pub fn remove(&self, name: &str, version: &str) -> Result<(), Error> {
        let place = self.place(name, version)?;
        if place.is_dir() {
            fs::remove_dir_all(&place).map_err(|error| Error::io(&place, &error))?;
        }
        Ok(())
    }

    /// The package as it was approved, or an error that names the file that is not.
    pub fn read(&self, name: &str, version: &str, expected: &Digests) -> Result<Package, Error> {
        let place = self.place(name, version)?;
        if !place.is_dir() {
            return Err(Error::NotFound(format!(
                "model {name} {version} is not on this node; push it again"
            )));
        }
        let broken = match Package::read_dir(&place) {
            Ok(package) if package.digests() == *expected => return Ok(package),
            Ok(package) => blame(&place, &package, expected),
            Err(error) => (place.clone(), error.to_string()),
        };
        Err(Error::Damaged { file: broken.0.display().to_string(), reason: broken.1 })
    }

    fn place(&self, name: &str, version: &str) -> Result<PathBuf, Error> {
        check_name("a model's name", name)?;
        check_name("a model's version", version)?;
        Ok(self.folder.join(name).join(version))
    }
}

/// Which file is not the approved one. The stored sums are believed only if they are the approved ones.
fn blame(place: &Path, package: &Package, expected: &Digests) -> (PathBuf, String) {
    let stored = fs::read_to_string(place.join(SUMS)).unwrap_or_default();
    if crate::sha256_hex(stored.as_bytes()) != expected.package {
        return (place.to_path_buf(), "its files are not those of the approved package".into());
    }
    let now = package.sums();
    let gone = stored.lines().find(|line| now.lines().all(|each| each != *line));
    let new = now.lines().find(|line| stored.lines().all(|each| each != *line));
    let name = gone.or(new).and_then(|line| line.split_once("  ")).map_or(SUMS, |(_, name)| name);
    (place.join(name), "its SHA-256 is not the approved one".into())
}
