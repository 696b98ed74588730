//! Which files of the folder are whole. Parquet has no checksums that DuckDB reads, so a flipped bit would be
//! another reading: each file is held against its hash when it changes, and again each week.

use super::Lake;
use schema::lake::LakeFile;
use std::time::{Duration, Instant, SystemTime};

const AGAIN: Duration = Duration::from_hours(7 * 24);
/// What one round reads of files that have not changed.
pub(super) const ROUND_BYTES: u64 = 512 << 20;

/// What was found when a file was last read.
#[derive(Clone, Copy, Debug)]
pub(super) struct Scrubbed {
    at: Instant,
    modified: Option<SystemTime>,
    is_whole: bool,
}

impl Lake {
    /// Reads a file now.
    pub(super) fn scrub(&self, file: &LakeFile) -> bool {
        let own = self.place_of(file);
        let modified = std::fs::metadata(&own).and_then(|there| there.modified()).ok();
        let is_whole = warehouse::is_whole(&own, file);
        self.known
            .lock()
            .scrubbed
            .insert(file.path(), Scrubbed { at: Instant::now(), modified, is_whole });
        is_whole
    }

    /// Reads a file that is due, if the round has bytes left for that.
    pub(super) fn scrub_if_due(&self, file: &LakeFile, bytes_left: &mut u64) {
        let last = self.known.lock().scrubbed.get(&file.path()).copied();
        let is_due = *bytes_left > 0 && last.is_none_or(|last| last.at.elapsed() > AGAIN);
        if is_due && self.place_of(file).exists() {
            *bytes_left = bytes_left.saturating_sub(file.bytes);
            self.scrub(file);
        }
    }

    /// Whether a file is in the folder and not known to be damaged. One that has changed is read for that.
    pub(super) fn is_there(&self, file: &LakeFile) -> bool {
        let there = std::fs::metadata(self.place_of(file));
        let Some(there) = there.ok().filter(|there| there.len() == file.bytes) else {
            return false;
        };
        let last = self.known.lock().scrubbed.get(&file.path()).copied();
        match last {
            Some(last) if last.modified != there.modified().ok() => self.scrub(file),
            _ => last.is_none_or(|last| last.is_whole),
        }
    }
}
