//! What both ends of a Flight connection share, so that a client needs no database.
#![cfg_attr(test, allow(clippy::unwrap_used, reason = "a test may stop at once"))]

pub mod cast;
mod error;
pub mod exact;
mod file_error;
pub mod rows;

pub use error::Error;
pub use file_error::{FileError, FileFault};

/// The key of every result's schema metadata that says which log index was read.
pub const LOG_INDEX_KEY: &str = "hearth.log_index";
/// The key of a result's schema metadata that lists, by position from 0, the timestamps that are local times.
pub const LOCAL_TIMES_KEY: &str = "hearth.local_times";
/// The header by which a caller demands that an index has been recorded before the answer.
pub const MIN_LOG_INDEX_HEADER: &str = "hearth-min-log-index";
/// The history that a log index belongs to; it changes with each restore.
pub const HISTORY_HEADER: &str = "hearth-history";
/// The header that says how fresh a read has to be: `linearizable`, `local`, `index=N`, `within=2s`.
pub const READ_HEADER: &str = "hearth-read";
/// The header that says what a caller looks at people for. JDBC and ADBC send it like any other.
pub const PURPOSE_HEADER: &str = "hearth-purpose";
