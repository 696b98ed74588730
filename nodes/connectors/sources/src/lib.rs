//! Reads departments' databases, watched folders and Kafka topics. Only the leader reads, and it advances a
//! source's position only after the log has the data.

#[cfg(feature = "connectors")]
mod database;
mod folder;
#[cfg(feature = "connectors")]
mod kafka;
mod runner;

use config::{DatabaseSource, FolderSource, KafkaSource, Sources};
pub use folder::replace as replace_file;
pub use runner::{Context, Counters, Source, spawn, spawn_one};

use futures::future::BoxFuture;
use std::sync::Arc;

/// Whether this build has the clients of databases and Kafka.
pub const HAS_CONNECTORS: bool = cfg!(feature = "connectors");

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The same data would be refused again.
    #[error("{0}")]
    Refused(String),
    #[error("{0}")]
    Failed(String),
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error(transparent)]
    Log(#[from] raft::Error),
}

impl From<String> for Error {
    fn from(reason: String) -> Self {
        Self::Failed(reason)
    }
}

/// Rows of a query, as text. They may hold identifiers in clear.
#[derive(Debug, Default)]
pub struct QueryRows {
    pub columns: Vec<String>,
    pub rows: Vec<Vec<Option<String>>>,
}

/// What became of committed files or rows.
#[derive(Debug, Default)]
pub struct Outcome {
    pub import_id: u64,
    pub accepted: u64,
    pub rejected: u64,
    pub receipt: String,
    /// Empty if the importer rejected nothing.
    pub rejected_workbook: Vec<u8>,
    /// The files and sheets that were imported, each with its number of rejected rows.
    pub lists: Vec<(String, u64)>,
}

/// Writes to the log. Each future succeeds only once everything is committed.
pub trait Destination: Send + Sync {
    /// Fails while sources must leave their files and messages to another cluster.
    fn check_may_read(&self) -> Result<(), Error>;

    /// The most that one call of `import_files` takes.
    fn file_bytes_max(&self) -> u64;

    fn import_files<'a>(
        &'a self,
        source: &'a FolderSource,
        files: Vec<(String, Vec<u8>)>,
    ) -> BoxFuture<'a, Result<Outcome, Error>>;

    fn commit_rows<'a>(
        &'a self,
        source: &'a DatabaseSource,
        rows: QueryRows,
    ) -> BoxFuture<'a, Result<Outcome, Error>>;

    fn open_sink(
        &self,
        source: &KafkaSource,
        counts: Arc<mqtt::Figure>,
    ) -> Result<Box<dyn mqtt::Sink>, Error>;
}
