//! The shim between a node and its disk and clock, and the control file that steers it.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

/// Number of words in the control file, as in the shim.
const WORDS: u64 = 14;

/// What a fault of the disk hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    Everything = 0,
    /// Everything below `raft/`.
    Raft = 1,
    /// The warehouse and the rest.
    Others = 2,
    /// The log's own files, in which the votes are as well.
    Log = 3,
}

/// Words of the control file; the order is the shim's.
#[derive(Clone, Copy, Debug)]
enum Word {
    Hang = 0,
    FailSyncs = 1,
    Full = 2,
    ClockUs = 3,
    Scope = 4,
    Hung = 5,
    Failed = 6,
    Refused = 7,
    SyncedFile = 8,
    Synced = 9,
    LostFile = 10,
    LostFrom = 11,
    LostTo = 12,
    SlowMs = 13,
}

/// The library, if `make faults` has built it.
pub(crate) fn library() -> Option<PathBuf> {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../.native/shim.so").canonicalize().ok()
}

/// The control file of one node.
#[derive(Debug)]
pub(crate) struct Control {
    pub(crate) path: PathBuf,
    file: File,
}

impl Control {
    pub(crate) fn create(path: PathBuf) -> Self {
        let mut options = OpenOptions::new();
        let file = options.read(true).write(true).create(true).truncate(true).open(&path).unwrap();
        file.set_len(WORDS * 8).unwrap();
        Self { path, file }
    }

    fn set(&self, word: Word, value: i64) {
        self.file.write_all_at(&value.to_ne_bytes(), word as u64 * 8).unwrap();
    }

    fn get(&self, word: Word) -> i64 {
        let mut bytes = [0; 8];
        self.file.read_exact_at(&mut bytes, word as u64 * 8).unwrap();
        i64::from_ne_bytes(bytes)
    }

    /// Every sync from now on hangs until [`Self::heal`].
    pub(crate) fn hang(&self, scope: Scope) {
        self.set(Word::Scope, scope as i64);
        self.set(Word::Hang, 1);
    }

    /// Every sync of the log takes this much longer until [`Self::heal`].
    pub(crate) fn slow_down(&self, ms: i64) {
        self.set(Word::Scope, Scope::Log as i64);
        self.set(Word::SlowMs, ms);
    }

    /// The next sync fails with EIO.
    pub(crate) fn fail_one_sync(&self, scope: Scope) {
        self.set(Word::Scope, scope as i64);
        self.set(Word::FailSyncs, 1);
    }

    /// Every write is refused with ENOSPC until [`Self::heal`].
    pub(crate) fn fill(&self, scope: Scope) {
        self.set(Word::Scope, scope as i64);
        self.set(Word::Full, 1);
    }

    pub(crate) fn shift_clock(&self, us: i64) {
        self.set(Word::ClockUs, us);
    }

    pub(crate) fn heal(&self) {
        for word in [Word::Hang, Word::FailSyncs, Word::Full, Word::ClockUs, Word::SlowMs] {
            self.set(word, 0);
        }
    }

    /// Syncs hung, syncs failed and writes refused, ever.
    pub(crate) fn hits(&self) -> i64 {
        [Word::Hung, Word::Failed, Word::Refused].map(|word| self.get(word)).iter().sum()
    }

    /// The inode of a file of the log whose sync has failed, and the bytes in it that are in memory only.
    pub(crate) fn lost(&self) -> Option<(u64, std::ops::Range<u64>)> {
        let inode = self.get(Word::LostFile) as u64;
        let bytes = self.get(Word::LostFrom) as u64..self.get(Word::LostTo) as u64;
        (inode > 0).then_some((inode, bytes))
    }

    /// The machine has restarted: nothing is in memory any more.
    pub(crate) fn forget_lost(&self) {
        self.set(Word::LostFile, 0);
    }

    /// Inode and length of the log's file as its last sync found it.
    pub(crate) fn synced(&self) -> Option<(u64, u64)> {
        let inode = self.get(Word::SyncedFile) as u64;
        (inode > 0).then(|| (inode, self.get(Word::Synced) as u64))
    }
}
