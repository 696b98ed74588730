//! File names for DuckDB, which reads `~`, `s3:`, `*`, `?`, `[a]` and `key=value` in a path as instructions.

use std::path::{Path, PathBuf};

use schema::sql::literal;

use crate::Error;

const GLOB: [char; 3] = ['*', '?', '['];

/// An absolute path begins with neither a home folder nor a URL scheme.
pub(super) fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| Path::new(".").join(path))
}

/// The glob pattern that matches this path alone.
pub fn pattern(path: &Path) -> String {
    absolute(path).to_string_lossy().replace('[', "[[]").replace('*', "[*]").replace('?', "[?]")
}

/// Refuses a path that [`pattern`] cannot express: in a pattern DuckDB splits at backslashes.
pub(super) fn check(path: &Path) -> Result<(), Error> {
    let reason = match absolute(path).to_str() {
        None => "is not UTF-8",
        Some(text) if text.contains('\\') && text.contains(GLOB) => {
            "has a backslash and one of * ? ["
        }
        Some(_) => return Ok(()),
    };
    Err(Error::Invalid(format!("the path {} {reason}: rename it", path.display())))
}

/// The path of a database. DuckDB names the write-ahead log by what stands before a question mark.
pub(super) fn database(file: &Path) -> Result<PathBuf, Error> {
    let file = absolute(file);
    if file.to_string_lossy().contains('?') {
        let reason = "DuckDB cannot keep a database below a folder with ? in its name";
        return Err(Error::Invalid(format!("{}: {reason}", file.display())));
    }
    Ok(file)
}

/// The SQL literal by which exactly this file is read.
pub(super) fn existing_file(path: &Path) -> Result<String, Error> {
    if !path.is_file() {
        return Err(Error::NotFound(format!("there is no file {}", path.display())));
    }
    check(path)?;
    Ok(literal(&pattern(path)))
}
