//! A file that names the native work under way, so that a node can say after a crash what it died in.
//!
//! It is never flushed: the kernel keeps the writes of a process that dies.

use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock, Weak};
use std::time::{Duration, Instant};

const FILE: &str = "in-flight";
/// A longer description is cut.
pub const SLOT_BYTES: usize = 1_024;
/// Work beyond so many pieces at once is not named.
const SLOTS: usize = 256;
/// How long a [`Frequent`] stays named after its last run, at most.
const LINGER: Duration = Duration::from_secs(1);

struct Journal {
    path: PathBuf,
    file: File,
    free: Mutex<Vec<usize>>,
    lingering: Mutex<Vec<Arc<Work>>>,
    interrupted: BTreeSet<String>,
    opened: Instant,
}

static JOURNAL: OnceLock<Journal> = OnceLock::new();

/// Reads what the last process left in a data folder, and begins to record there.
pub fn open(dir: &Path) -> std::io::Result<()> {
    let left = std::fs::read(dir.join(FILE)).unwrap_or_default();
    let texts = left.chunks(SLOT_BYTES).filter_map(|it| it.split(|byte| *byte == 0).next());
    let texts =
        texts.filter(|it| !it.is_empty()).map(|it| String::from_utf8_lossy(it).into_owned());
    let journal = Journal {
        path: dir.join(FILE),
        file: File::create(dir.join(FILE))?,
        free: Mutex::new((0..SLOTS).rev().collect()),
        lingering: Mutex::default(),
        interrupted: texts.collect(),
        opened: Instant::now(),
    };
    let journal = JOURNAL.get_or_init(|| journal);
    let expire = move || loop {
        std::thread::sleep(LINGER);
        let ended = std::mem::take(&mut *journal.lingering.lock());
        drop(ended);
    };
    std::thread::Builder::new().name(FILE.to_owned()).spawn(expire).map(drop)
}

/// The process ends by its own decision, so nothing that still runs is to blame.
pub fn close() {
    drop(JOURNAL.get().map(|it| std::fs::remove_file(&it.path)));
}

/// What ran when the last process died, and how long ago this one found that.
pub fn interrupted() -> impl Iterator<Item = (&'static str, Duration)> {
    JOURNAL
        .get()
        .into_iter()
        .flat_map(|it| it.interrupted.iter().map(|what| (what.as_str(), it.opened.elapsed())))
}

/// Named in the file until it is dropped.
#[derive(Debug)]
pub struct Work(Option<usize>);

impl Work {
    /// The description must not identify a person.
    pub fn begin(description: &str) -> Self {
        let work = Self(JOURNAL.get().and_then(|it| it.free.lock().pop()));
        work.write(&description[..description.floor_char_boundary(SLOT_BYTES - 1)]);
        work
    }

    fn write(&self, text: &str) {
        if let Some((journal, slot)) = JOURNAL.get().zip(self.0) {
            // A full disk must not stop the work.
            drop(
                journal
                    .file
                    .write_all_at(&[text.as_bytes(), &[0]].concat(), (slot * SLOT_BYTES) as u64),
            );
        }
    }
}

impl Drop for Work {
    fn drop(&mut self) {
        self.write("");
        JOURNAL.get().into_iter().for_each(|it| it.free.lock().extend(self.0));
    }
}

/// Work that is too short for a write each time. Its runs share one [`Work`].
#[derive(Debug, Default)]
pub struct Frequent {
    description: String,
    current: Mutex<Weak<Work>>,
}

impl Frequent {
    pub fn new(description: String) -> Self {
        Self { description, current: Mutex::default() }
    }

    pub fn begin(&self) -> Option<Arc<Work>> {
        let (journal, mut current) = (JOURNAL.get()?, self.current.lock());
        current.upgrade().or_else(|| {
            let work = Arc::new(Work::begin(&self.description));
            *current = Arc::downgrade(&work);
            journal.lingering.lock().push(Arc::clone(&work));
            Some(work)
        })
    }
}
