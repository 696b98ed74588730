//! The four reasons why a file of the lake cannot be read or stored.

use serde::{Deserialize, Serialize};

/// In ascending order of severity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum FileFault {
    /// The bucket does not answer or is overloaded. Nothing is known about the file.
    Unreachable,
    /// The bucket rejects the credentials or the request. Nothing is known about the file.
    Forbidden,
    /// The bucket says that the file does not exist.
    Absent,
    /// The bytes are not those that were sealed.
    Damaged,
}

impl FileFault {
    pub fn name(self) -> &'static str {
        match self {
            Self::Unreachable => "unreachable",
            Self::Forbidden => "forbidden",
            Self::Absent => "absent",
            Self::Damaged => "damaged",
        }
    }

    pub fn from_name(name: &str) -> Option<Self> {
        let all = [Self::Unreachable, Self::Forbidden, Self::Absent, Self::Damaged];
        all.into_iter().find(|fault| fault.name() == name)
    }

    pub fn with(self, detail: String) -> FileError {
        FileError { fault: self, detail }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[error("lake file {}: {detail}", fault.name())]
pub struct FileError {
    pub fault: FileFault,
    /// One line that names the file.
    pub detail: String,
}

impl FileError {
    /// The inverse of `Display`: DuckDB and gRPC pass an error on as text.
    pub fn from_message(message: &str) -> Option<Self> {
        let (fault, detail) = message.strip_prefix("lake file ")?.split_once(": ")?;
        Some(FileFault::from_name(fault)?.with(detail.to_owned()))
    }
}
