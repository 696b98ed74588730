//! The four reasons why a file of the lake cannot be read or stored.

use serde::{Deserialize, Serialize};

schema::words! {
    /// In ascending order of severity.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    pub enum FileFault: name {
        /// The bucket does not answer or is overloaded. Nothing is known about the file.
        Unreachable "unreachable",
        /// The bucket rejects the credentials or the request. Nothing is known about the file.
        Forbidden "forbidden",
        /// The bucket says that the file does not exist.
        Absent "absent",
        /// The bytes are not those that were sealed.
        Damaged "damaged",
    }
}

impl FileFault {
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
        Some(FileFault::parse(fault)?.with(detail.to_owned()))
    }
}
