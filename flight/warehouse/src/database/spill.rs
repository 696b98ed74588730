//! Keeps the temporary files of queries out of the disk space that is reserved for alarms.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::query::too_much;
use crate::Error;

const LOOK_EVERY: Duration = Duration::from_millis(20);
/// More than DuckDB writes between two looks and an interrupt.
const MARGIN_BYTES: u64 = 256 << 20;

/// Returns when the running queries of a database must stop.
pub(super) async fn until_full(database: PathBuf, reserve_bytes: u64) -> Error {
    let mut watch = SpillWatch::default();
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        if watch.nears_reserve(&database, reserve_bytes) {
            return too_much("the disk has no space for the rest");
        }
    }
}

#[derive(Default)]
struct SpillWatch {
    /// The temporary files' size at the last look at a nearly full disk.
    spilled: Option<u64>,
}

impl SpillWatch {
    /// Whether the temporary files of a database grow while its disk is nearly down to the reserve.
    fn nears_reserve(&mut self, database: &Path, reserve_bytes: u64) -> bool {
        let free = rustix::fs::statvfs(database)
            .map_or(u64::MAX, |it| it.f_bavail.saturating_mul(it.f_frsize));
        if free > reserve_bytes.saturating_add(MARGIN_BYTES) {
            return false;
        }
        let files = std::fs::read_dir(database.with_extension("duckdb.tmp")).into_iter().flatten();
        let bytes = files.filter_map(|it| Some(it.ok()?.metadata().ok()?.blocks() * 512)).sum();
        self.spilled.replace(bytes).is_some_and(|before| bytes > before)
    }
}
