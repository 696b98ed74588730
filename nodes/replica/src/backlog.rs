//! Entries on their way from apply to the recorder.
//!
//! Apply does not wait for the warehouse: an alert would wait with it. What has no room in memory goes
//! to the disk, and only when too much lies there does apply wait.
//!
//! A transaction of the warehouse costs about the same for one row as for a thousand, so the recorder
//! lets entries gather between two of them, unless a reader waits for one or the room runs out.

use crate::overflow::Overflow;
use parking_lot::{Condvar, Mutex};
use schema::Change;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};
use std::io;
use std::path::PathBuf;
use std::sync::LazyLock;
use std::time::{Duration, Instant};

/// Bytes from which on nothing gathers any longer.
const BYTES_HURRY: usize = 48 << 20;
/// Entries that readers wait for; of more, the farthest are forgotten.
const WANTED_MAX: usize = 1_024;
/// What an entry takes beside its rows.
const ENTRY_BYTES: usize = 256;

/// How much may wait, in bytes.
#[derive(Clone, Copy, Debug)]
struct Limits {
    memory: usize,
    disk: u64,
    /// Of one file on the disk.
    file: u64,
}

/// What waits in memory at most.
const MEMORY_BYTES: usize = 256 << 20;
/// The same on this machine. A node that catches up holds it thrice: waiting, in a transaction and in the SQL process.
pub(crate) static MEMORY_SHARE: LazyLock<usize> = LazyLock::new(|| {
    let limit = metrics::process::memory().map_or(u64::MAX, |it| it.limit);
    (limit / 16).min(MEMORY_BYTES as u64) as usize
});
const LIMITS: Limits = Limits { memory: MEMORY_BYTES, disk: 4 << 30, file: 64 << 20 };

/// A warehouse that takes nothing for so long while rows wait is stuck.
const STUCK_AFTER: Duration = Duration::from_secs(30);

/// A warehouse that takes nothing.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Stuck {
    pub since: Duration,
    /// How fast the backlog has grown meanwhile.
    pub bytes_per_s: f64,
    /// What the backlog may still grow by before apply waits.
    pub room_bytes: u64,
}

/// What the recorder has to write.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Recorded {
    Entry {
        index: u64,
        changes: Vec<Change>,
    },
    /// The state was replaced by a snapshot: history in between has to come from a peer.
    Restored {
        index: u64,
    },
}

impl Recorded {
    fn index(&self) -> u64 {
        match self {
            Self::Entry { index, .. } | Self::Restored { index } => *index,
        }
    }

    /// About how much memory it takes.
    fn bytes(&self) -> usize {
        let changes = match self {
            Self::Entry { changes, .. } => changes.iter().map(Change::bytes).sum(),
            Self::Restored { .. } => 0,
        };
        ENTRY_BYTES + changes
    }
}

/// An entry on its way, measured once: what was counted in is what is counted out.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Waiting {
    pub bytes: usize,
    pub recorded: Recorded,
}

impl From<Recorded> for Waiting {
    fn from(recorded: Recorded) -> Self {
        Self { bytes: recorded.bytes(), recorded }
    }
}

/// There is no room for an entry.
struct Full {
    waiting: Waiting,
    why: io::Error,
}

#[derive(Debug)]
pub(crate) struct Backlog {
    held: Mutex<Held>,
    changed: Condvar,
}

#[derive(Debug)]
struct Held {
    /// The oldest of what waits. What came later is in the overflow.
    entries: VecDeque<Waiting>,
    overflow: Overflow,
    limits: Limits,
    /// When the recorder last made progress or had nothing to do, and the size of the backlog then.
    progressed: (Instant, u64),
    /// Apply waits for room.
    is_full: bool,
    /// Of the entries here, and of those that were taken and are not written yet.
    bytes: usize,
    /// The newest entry that was handed on.
    newest: u64,
    /// The entries that readers have asked for. One that is far ahead hides none that is here.
    wanted: BTreeSet<u64>,
    /// A snapshot waits for what is on the disk.
    durable_wanted: bool,
    closed: bool,
}

impl Held {
    fn total_bytes(&self) -> u64 {
        self.bytes as u64 + self.overflow.bytes()
    }

    fn note_progress(&mut self) {
        self.progressed = (Instant::now(), self.total_bytes());
    }

    /// Whether somebody waits for an entry that is here and not recorded yet, or room is short.
    fn is_urgent(&self, recorded: u64) -> bool {
        let is_awaited =
            self.wanted.range(recorded + 1..).next().is_some_and(|it| *it <= self.newest);
        let is_short = self.bytes >= BYTES_HURRY || !self.overflow.is_empty();
        is_awaited || self.durable_wanted || self.closed || is_short
    }

    /// Takes an entry in. One larger than all room in memory goes in alone.
    fn admit(&mut self, waiting: Waiting) -> Result<(), Full> {
        let has_room = self.bytes == 0 || self.bytes + waiting.bytes <= self.limits.memory;
        if self.overflow.is_empty() && has_room {
            self.bytes += waiting.bytes;
            self.entries.push_back(waiting);
            return Ok(());
        }
        // Serialising plain data into memory cannot fail.
        let stored = postcard::to_vec(&waiting).unwrap_or_default();
        self.overflow.push(&stored).map_err(|why| Full { waiting, why })
    }

    /// The oldest entry that waits. An error means that entries are lost.
    fn take(&mut self) -> io::Result<Option<Waiting>> {
        if let Some(waiting) = self.entries.pop_front() {
            return Ok(Some(waiting));
        }
        let Some(stored) = self.overflow.pop()? else { return Ok(None) };
        let waiting: Waiting = postcard::from_bytes(&stored).map_err(io::Error::other)?;
        self.bytes += waiting.bytes;
        Ok(Some(waiting))
    }
}

impl Backlog {
    pub(crate) fn new(dir: PathBuf) -> Self {
        Self::limited(dir, Limits { memory: *MEMORY_SHARE, ..LIMITS })
    }

    fn limited(dir: PathBuf, limits: Limits) -> Self {
        let held = Held {
            entries: VecDeque::new(),
            overflow: Overflow::new(dir, limits.disk, limits.file),
            limits,
            progressed: (Instant::now(), 0),
            is_full: false,
            bytes: 0,
            newest: 0,
            wanted: BTreeSet::new(),
            durable_wanted: false,
            closed: false,
        };
        Self { held: Mutex::new(held), changed: Condvar::new() }
    }

    /// Hands an entry on; waits only where there is no room on the disk either. After the end nobody
    /// wants it any more.
    pub(crate) fn put(&self, recorded: Recorded) {
        let index = recorded.index();
        let mut waiting = Waiting::from(recorded);
        let mut is_told = false;
        let mut held = self.held.lock();
        if held.total_bytes() == 0 {
            held.note_progress();
        }
        while !held.closed
            && let Err(full) = held.admit(waiting)
        {
            if !is_told {
                tracing::warn!(index, why = %full.why, "the warehouse is far behind, the log waits for it");
            }
            (is_told, held.is_full) = (true, true);
            waiting = full.waiting;
            self.changed.wait(&mut held);
        }
        held.is_full = false;
        let before = std::mem::replace(&mut held.newest, index);
        // The recorder looks when it has gathered; sooner where somebody waits.
        if held.entries.len() <= 1 || held.is_urgent(before) {
            self.changed.notify_all();
        }
    }

    /// The oldest entry; waits until there is one. Nothing after the end.
    pub(crate) fn wait(&self) -> io::Result<Option<Waiting>> {
        let mut held = self.held.lock();
        loop {
            let oldest = held.take()?;
            if oldest.is_some() || held.closed {
                return Ok(oldest);
            }
            self.changed.wait(&mut held);
        }
    }

    /// The oldest entry, if there is one.
    pub(crate) fn take(&self) -> io::Result<Option<Waiting>> {
        self.held.lock().take()
    }

    /// Whether nothing waits.
    pub(crate) fn is_empty(&self) -> bool {
        let held = self.held.lock();
        held.entries.is_empty() && held.overflow.is_empty()
    }

    /// What waits in memory and on the disk, in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        self.held.lock().total_bytes()
    }

    /// The warehouse has taken something, perhaps history from a peer.
    pub(crate) fn note_progress(&self) {
        self.held.lock().note_progress();
    }

    pub(crate) fn stuck(&self, now: Instant) -> Option<Stuck> {
        let held = self.held.lock();
        let ((progressed, bytes_then), bytes) = (held.progressed, held.total_bytes());
        let since = now.saturating_duration_since(progressed);
        let room_bytes = (held.limits.memory as u64 + held.limits.disk).saturating_sub(bytes);
        (bytes > 0 && since > STUCK_AFTER).then(|| Stuck {
            since,
            bytes_per_s: bytes.saturating_sub(bytes_then) as f64 / since.as_secs_f64(),
            room_bytes: if held.is_full { 0 } else { room_bytes },
        })
    }

    /// Counts out what has been written.
    pub(crate) fn release(&self, bytes: usize) {
        let mut held = self.held.lock();
        held.bytes -= bytes;
        held.note_progress();
        self.changed.notify_all();
    }

    /// A reader waits for this entry.
    pub(crate) fn want(&self, index: u64) {
        let mut held = self.held.lock();
        held.wanted.insert(index);
        if held.wanted.len() > WANTED_MAX {
            held.wanted.pop_last();
        }
        self.changed.notify_all();
    }

    /// A snapshot waits until what is here is on the disk.
    pub(crate) fn want_durable(&self) {
        self.held.lock().durable_wanted = true;
        self.changed.notify_all();
    }

    /// Whether a snapshot waits; asks once.
    pub(crate) fn take_durable_wanted(&self) -> bool {
        std::mem::take(&mut self.held.lock().durable_wanted)
    }

    /// Nothing comes any more, or nobody takes anything out: whoever waits goes on.
    pub(crate) fn close(&self) {
        self.held.lock().closed = true;
        self.changed.notify_all();
    }

    /// Lets entries gather until then, or until it is urgent to write them.
    pub(crate) fn gather(&self, recorded: u64, until: Instant) {
        let mut held = self.held.lock();
        held.wanted = held.wanted.split_off(&(recorded + 1));
        while !held.is_urgent(recorded) {
            let left = until.saturating_duration_since(Instant::now());
            if left == Duration::ZERO {
                return;
            }
            self.changed.wait_for(&mut held, left);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::civil;
    use schema::table::Cell;
    use std::sync::Arc;

    /// Far beyond what a test may take.
    const LATER: Duration = Duration::from_mins(10);

    fn entry(index: u64, bytes: usize) -> Recorded {
        let table = civil::table("grid").unwrap();
        let rows = vec![vec![Cell::text("x".repeat(bytes))]].into();
        Recorded::Entry { index, changes: vec![Change::Upsert { table, rows }] }
    }

    fn backlog() -> (Arc<Backlog>, tempfile::TempDir) {
        let dir = tempfile::tempdir().unwrap();
        (Arc::new(Backlog::new(dir.path().to_owned())), dir)
    }

    /// Gathers in a thread, which ends only when something is urgent.
    fn gathering(backlog: &Arc<Backlog>, recorded: u64) -> std::thread::JoinHandle<()> {
        let backlog = Arc::clone(backlog);
        std::thread::spawn(move || backlog.gather(recorded, Instant::now() + LATER))
    }

    #[test]
    fn a_reader_and_a_full_room_end_the_gathering() {
        let (backlog, _dir) = backlog();
        let waits = gathering(&backlog, 4);
        backlog.put(entry(5, 10));
        backlog.want(7);
        assert!(!waits.is_finished(), "entry 7 is not here yet");
        backlog.put(entry(7, 10));
        waits.join().unwrap();
        let waits = gathering(&backlog, 7);
        backlog.put(entry(8, BYTES_HURRY));
        waits.join().unwrap();
        while let Some(taken) = backlog.take().unwrap() {
            backlog.release(taken.bytes);
        }
        backlog.want_durable();
        gathering(&backlog, 8).join().unwrap();
        assert!(backlog.take_durable_wanted() && !backlog.take_durable_wanted());
        backlog.gather(8, Instant::now());
    }

    #[test]
    fn a_reader_far_ahead_hides_no_other() {
        let (backlog, _dir) = backlog();
        (1..=2 * WANTED_MAX as u64).for_each(|ahead| backlog.want(1_000_000 + ahead));
        backlog.put(entry(5, 10));
        assert!(!backlog.held.lock().is_urgent(4));
        backlog.want(5);
        let held = backlog.held.lock();
        assert!(held.is_urgent(4) && !held.is_urgent(5) && held.wanted.len() == WANTED_MAX);
    }

    #[test]
    fn nothing_gathers_while_entries_lie_on_the_disk() {
        let dir = tempfile::tempdir().unwrap();
        let backlog = Backlog::limited(dir.path().to_owned(), Limits { memory: 1_000, ..LIMITS });
        backlog.put(entry(1, 500));
        assert!(!backlog.held.lock().is_urgent(0));
        backlog.put(entry(2, 500));
        backlog.release(backlog.take().unwrap().unwrap().bytes);
        assert!(backlog.held.lock().is_urgent(1));
    }

    #[test]
    fn what_has_no_room_in_memory_waits_on_the_disk_and_holds_nobody_up() {
        let (backlog, _dir) = backlog();
        backlog.put(entry(1, LIMITS.memory + 1));
        for index in 2..6 {
            backlog.put(entry(index, 10));
        }
        backlog.put(Recorded::Restored { index: 9 });
        for index in [1, 2, 3, 4, 5, 9] {
            let taken = backlog.wait().unwrap().unwrap();
            assert_eq!(taken.recorded.index(), index);
            assert_eq!(taken.bytes, taken.recorded.bytes(), "measured before it went to the disk");
            if let Recorded::Entry { changes, .. } = &taken.recorded {
                assert!(
                    matches!(changes[..], [Change::Upsert { table, .. }] if table.name == "grid")
                );
            }
            backlog.release(taken.bytes);
        }
        assert!(backlog.is_empty());
        assert_eq!(backlog.bytes(), 0);
    }

    #[test]
    fn where_there_is_no_room_at_all_apply_waits_and_nothing_is_lost() {
        const SMALL: Limits = Limits { memory: 2_000, disk: 3_000, file: 1_000 };
        let dir = tempfile::tempdir().unwrap();
        // A disk that becomes full, and one that takes nothing.
        for dir in [dir.path().to_owned(), dir.path().join("is not there")] {
            let backlog = Arc::new(Backlog::limited(dir, SMALL));
            let mut filled = 0;
            while backlog.held.lock().admit(entry(filled + 1, 300).into()).is_ok() {
                filled += 1;
            }
            let last = filled + 20;
            let apply = {
                let backlog = Arc::clone(&backlog);
                std::thread::spawn(move || {
                    for index in filled + 1..=last {
                        backlog.put(entry(index, 300));
                    }
                })
            };
            std::thread::sleep(Duration::from_millis(50));
            assert_eq!(backlog.held.lock().newest, 0, "nothing comes in before something goes");
            for index in 1..=last {
                let taken = backlog.wait().unwrap().unwrap();
                assert_eq!(taken.recorded.index(), index);
                backlog.release(taken.bytes);
                let held = backlog.held.lock();
                assert!(held.bytes <= SMALL.memory && held.overflow.bytes() <= SMALL.disk);
            }
            apply.join().unwrap();
            assert!(backlog.is_empty());
            assert_eq!(backlog.bytes(), 0);
        }
    }

    #[test]
    fn a_closed_backlog_gives_what_it_has_and_then_nothing() {
        let (backlog, _dir) = backlog();
        backlog.put(entry(1, 10));
        backlog.close();
        backlog.put(entry(2, 10));
        assert_eq!(backlog.wait().unwrap().map(|taken| taken.recorded.index()), Some(1));
        assert!(backlog.wait().unwrap().is_none());
    }
}
