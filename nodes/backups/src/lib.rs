//! Scheduled incremental backups, the log archive, and restores to a point in time.
//!
//! Everything but [`run`] blocks, and must be called outside of an async runtime.
#![cfg_attr(test, allow(clippy::unwrap_used, reason = "a test may stop at once"))]

mod archive;
mod archiver;
mod chunks;
mod leader;
mod manifest;
mod mirror;
mod protection;
mod prune;
mod repository;
mod request;
mod restore;
mod rollback;
mod take;
mod versions;

pub use archive::reachable_until_us;
pub use leader::run;
pub use manifest::{BackupName, Manifest};
pub use repository::{Destination, Repository};
pub use request::Request;
pub use restore::{Reached, Restore, verify};

use replica::backup::BackupError;

type Result<T, E = BackupError> = std::result::Result<T, E>;
