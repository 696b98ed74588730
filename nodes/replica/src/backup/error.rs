//! What can go wrong with a backup.

use std::path::{Path, PathBuf};

#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error("{} is damaged{} ({what}); use another backup", file.display(), at_byte(*offset))]
    Damaged {
        file: PathBuf,
        /// Where the first block begins that is not as it was written.
        offset: Option<u64>,
        what: String,
    },
    #[error("{0}")]
    Refused(String),
    #[error("{}: {source}", path.display())]
    Io { path: PathBuf, source: std::io::Error },
    #[error("{0}")]
    Unavailable(String),
    #[error(transparent)]
    Raft(#[from] raft::Error),
    #[error(transparent)]
    Warehouse(#[from] warehouse::Error),
    /// Damage of a node's own data, which has another remedy.
    #[error("{} is damaged ({what}); rebuild the node from its peers: hearth serve --config FILE --rebuild", file.display())]
    Node { file: PathBuf, what: String },
}

impl BackupError {
    pub fn damaged(file: &Path, offset: impl Into<Option<u64>>, what: &str) -> Self {
        Self::Damaged { file: file.to_owned(), offset: offset.into(), what: what.to_owned() }
    }

    /// Damage in a file of a backup, found by raft: it is not the node that has to be rebuilt.
    pub fn of_backup(error: raft::Error) -> Self {
        match error {
            raft::Error::Damaged { file, offset, what } => Self::Damaged { file, offset, what },
            other => Self::Raft(other),
        }
    }

    /// Says of which file. One that is sealed may be damaged, or its key may be missing.
    pub fn io(path: &Path) -> impl FnOnce(std::io::Error) -> Self + use<> {
        let path = path.to_owned();
        move |source| match source.downcast::<encryption::Error>() {
            Ok(encryption::Error::Damaged { offset, what }) => {
                Self::Damaged { file: path, offset: Some(offset), what }
            }
            Ok(other) => Self::Refused(format!("{}: {other}", path.display())),
            Err(source) => Self::Io { path, source },
        }
    }
}

fn at_byte(offset: Option<u64>) -> String {
    offset.map_or_else(String::new, |offset| format!(" at byte {offset}"))
}
