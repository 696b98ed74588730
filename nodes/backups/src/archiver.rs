//! The leader's task that writes the log archive, and looks for requests.

use crate::Result;
use crate::archive::{Entry, FILES, SEGMENT_BYTES, Segment, SegmentName, contiguous};
use crate::leader::Node;
use crate::request::Request;
use replica::backup::BackupError;
use state::Digest;
use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

/// The whole archive since the newest backup is listed in every tenth round.
const ROUNDS_PER_CHECK: u64 = 10;

/// How far the archive is.
pub(crate) struct Archived {
    pub(crate) index: u64,
    pub(crate) files: BTreeSet<Digest>,
    /// The destination had a segment or a backup that ends at `index`.
    pub(crate) is_stored: bool,
}

impl Node {
    pub(crate) fn keep_archiving(&self, mut archived: Archived) {
        let mut gap_after = None;
        for round in 1..u64::MAX {
            let begun = Instant::now();
            let mut outcome = self.archive(&mut archived);
            if outcome.is_ok() && (gap_after.is_some() || round.is_multiple_of(ROUNDS_PER_CHECK)) {
                outcome = self.check_continuity(&mut gap_after);
            }
            self.report(outcome, |status| &mut status.archive_error);
            let every = Duration::from_secs(self.schedule.log_seconds);
            if !self.sleep(every.saturating_sub(begun.elapsed())) {
                return;
            }
        }
    }

    /// A gap is an error until a backup covers it. `gap_after` is the backup after which one is known.
    fn check_continuity(&self, gap_after: &mut Option<u64>) -> Result<()> {
        let repository = self.repository();
        let Some(newest) = repository.backups()?.pop() else { return Ok(()) };
        let segments = repository.segments_after(newest.index)?;
        let Some(next) = segments.get(contiguous(newest.index, &segments).len()) else {
            *gap_after = None;
            return Ok(());
        };
        if gap_after.replace(newest.index) != Some(newest.index) {
            self.needs_backup.store(true, Ordering::Relaxed);
        }
        let why = format!("the archive has a gap before entry {}; a backup follows", next.first);
        Err(BackupError::Refused(why))
    }

    fn archive(&self, archived: &mut Archived) -> Result<()> {
        let repository = self.repository();
        if archived.is_stored && !repository.reaches(archived.index)? {
            tracing::warn!("the destination lacks what was written to it; reading it anew");
            self.deposed.store(true, Ordering::Relaxed);
            return Ok(());
        }
        let (through, hash, files) = {
            let state = self.replica.machine().read();
            (state.applied(), state.hash(), state.files())
        };
        for id in files.difference(&archived.files) {
            let name = format!("{through:020}-{}", repository.name_of(id)?);
            repository.put(FILES, &name, &self.read_file(id)?)?;
        }
        archived.files = files;
        while archived.index < through {
            let read = self.replica.raft().read_committed(archived.index, through, SEGMENT_BYTES);
            let Some(read) = self.wait(read)?? else {
                tracing::warn!(
                    "log entries were purged before they were archived; a backup follows"
                );
                (archived.index, archived.is_stored) = (through, false);
                self.needs_backup.store(true, Ordering::Relaxed);
                break;
            };
            let Some(time_us) = read.entries.last().map(|(at, _)| at.time_us) else { break };
            // A restore to a time stops at the first later entry, so it cannot pass a time that was set back.
            if read.entries.iter().any(|(_, commands)| commands.is_empty()) {
                self.needs_backup.store(true, Ordering::Relaxed);
            }
            let name = SegmentName { first: archived.index + 1, last: read.through, time_us };
            let entries = read.entries.into_iter().map(|(at, commands)| Entry {
                index: at.index,
                term: at.term,
                time_us: at.time_us,
                commands,
            });
            let hash = (name.last == through).then_some(hash);
            repository.put_segment(name, &Segment { entries: entries.collect(), hash })?;
            (archived.index, archived.is_stored) = (name.last, true);
            self.update(|status| status.archived_us = Some(time_us));
        }
        if let Some(request) = repository.take_request()? {
            let flag =
                if request == Request::Full { &self.needs_rewrite } else { &self.needs_backup };
            flag.store(true, Ordering::Relaxed);
        }
        Ok(())
    }
}
