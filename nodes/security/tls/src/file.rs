//! Files with keys and certificates: read whole up to a limit, written whole or not at all.

use std::fs::{self, File};
use std::io::{ErrorKind, Read as _, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, fchown};
use std::path::Path;

use crate::error::Error;

/// Thousands of certificates; nobody has that many.
const BYTES_MAX: u64 = 1 << 20;

pub(crate) fn read(path: &Path) -> Result<Vec<u8>, Error> {
    let mut bytes = Vec::new();
    let file = File::open(path).map_err(|error| Error::file(path, &error))?;
    let read = file.take(BYTES_MAX + 1).read_to_end(&mut bytes);
    read.map_err(|error| Error::file(path, &error))?;
    if bytes.len() as u64 > BYTES_MAX {
        return Err(Error::file(path, &format!("it has more than {BYTES_MAX} bytes")));
    }
    Ok(bytes)
}

/// Gives the file its name once all of it is on the disk. A file that is replaced keeps its owner and
/// group, so that the service still reads what root has written.
pub(crate) fn write(path: &Path, text: &str, mode: u32) -> Result<(), Error> {
    let draft = path.with_added_extension("tmp");
    let written = || {
        match fs::remove_file(&draft) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        let mut file = File::options().write(true).create_new(true).mode(mode).open(&draft)?;
        if let Ok(old) = path.metadata() {
            fchown(&file, Some(old.uid()), None)?;
            if fchown(&file, None, Some(old.gid())).is_ok() {
                file.set_permissions(fs::Permissions::from_mode(mode | (old.mode() & 0o040)))?;
            }
        }
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&draft, path)?;
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty());
        File::open(folder.unwrap_or(Path::new(".")))?.sync_all()
    };
    written().map_err(|error| Error::file(path, &error))
}
