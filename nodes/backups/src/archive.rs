//! The log archive: committed entries in segments, and the files that came with them.
//!
//! Segments of two leaders may overlap. They agree where they do, since only committed entries are written.

use crate::Result;
use crate::manifest::BackupName;
use crate::repository::{Repository, numbers};
use bytes::Bytes;
use replica::backup::BackupError;
use serde::{Deserialize, Serialize};
use state::Digest;

pub(crate) const LOG: &str = "log";
/// Files that no backup had yet, as `INDEX-NAME` with an index at which the state named them.
pub(crate) const FILES: &str = "files";
/// A segment ends with the entry that takes it past this size.
pub(crate) const SEGMENT_BYTES: usize = 32 << 20;

#[derive(Clone, Copy, Debug, derive_more::Display)]
#[display("{:020}-{}-{}", self.last, self.first, self.time_us)]
pub(crate) struct SegmentName {
    pub(crate) first: u64,
    pub(crate) last: u64,
    /// Of its last entry.
    pub(crate) time_us: i64,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Segment {
    pub(crate) entries: Vec<Entry>,
    /// The state's hash chain after the last entry, where the writer knew it.
    pub(crate) hash: Option<Digest>,
}

#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) index: u64,
    pub(crate) term: u64,
    pub(crate) time_us: i64,
    pub(crate) commands: Vec<Bytes>,
}

/// Sorts before the name of every segment and file with a later index, and behind all others.
pub(crate) fn behind(index: u64) -> String {
    format!("{:020}", index + 1)
}

impl Repository {
    /// The segments with entries after an index, ordered by their ends.
    pub(crate) fn segments_after(&self, index: u64) -> Result<Vec<SegmentName>> {
        let parse = |name: &String| {
            let [last, first, time_us] = numbers(name)?;
            Some(SegmentName { first, last, time_us: time_us.try_into().ok()? })
        };
        Ok(self.list(LOG, &behind(index))?.iter().filter_map(parse).collect())
    }

    /// Whether a segment or a backup ends at this index or later.
    pub(crate) fn reaches(&self, index: u64) -> Result<bool> {
        Ok(!self.segments_after(index.saturating_sub(1))?.is_empty()
            || self.backups()?.last().is_some_and(|newest| newest.index >= index))
    }

    pub(crate) fn segment(&self, name: SegmentName) -> Result<Segment> {
        let name = name.to_string();
        postcard::from_bytes(&self.get(LOG, &name)?)
            .map_err(|error| self.damaged(LOG, &name, &error.to_string()))
    }

    pub(crate) fn put_segment(&self, name: SegmentName, segment: &Segment) -> Result<()> {
        let content = postcard::to_vec(segment);
        let content = content.map_err(|error| BackupError::Refused(error.to_string()))?;
        self.put(LOG, &name.to_string(), &content).map(drop)
    }
}

/// The segments that continue from an index without a gap.
pub(crate) fn contiguous(index: u64, segments: &[SegmentName]) -> &[SegmentName] {
    let later = &segments[segments.partition_point(|segment| segment.last <= index)..];
    let mut through = index;
    let continues =
        |segment: &&SegmentName| segment.first <= std::mem::replace(&mut through, segment.last) + 1;
    &later[..later.iter().take_while(continues).count()]
}

/// For each of these backups, which are in order, the latest time that the archive leads to from it.
pub fn reachable_until_us(repository: &Repository, backups: &[BackupName]) -> Result<Vec<i64>> {
    let segments = repository.segments_after(backups.first().map_or(0, |first| first.index))?;
    let end = |backup: &BackupName| {
        contiguous(backup.index, &segments).last().map_or(backup.time_us, |last| last.time_us)
    };
    Ok(backups.iter().map(end).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_segments_continue_and_a_gap_ends_them() {
        let segments = [(1, 5), (6, 8), (6, 10), (9, 12), (14, 20)]
            .map(|(first, last)| SegmentName { first, last, time_us: 0 });
        let end = |index| contiguous(index, &segments).last().map(|segment| segment.last);
        assert_eq!([0, 7, 12, 13, 20].map(end), [Some(12), Some(12), None, Some(20), None]);
    }
}
