//! A cluster that was restored from a backup holds the notices that waited in it until somebody releases them, since
//! they may have been sent long ago. After a drill's restore it holds new ones too.
//!
//! Each restored node has the word in a small file beside its data. The nodes learn it from each other
//! ([`super::peers`]), so it holds whoever leads, and its end reaches who was away.

use parking_lot::{Mutex, RwLock};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{Error, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

const FILE: &str = "restored.toml";

/// What is known of the restore that this cluster came from.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_field_names, reason = "as the file has them")]
pub(crate) struct Restored {
    pub(crate) restored_us: i64,
    /// When notices were released, by the group's time; 0 while they are held.
    pub(crate) released_us: i64,
    pub(crate) released_by: String,
    /// What waited at the release is not sent.
    pub(crate) only_new: bool,
    /// Notices from after the restore go out at once: it is no drill.
    pub(crate) sends_new: bool,
    /// The last restored entry of the log.
    pub(crate) restored_index: u64,
}

impl Restored {
    pub(crate) fn is_held(&self) -> bool {
        self.released_us == 0
    }

    /// Whether the restore has no say in a notice of this time.
    pub(crate) fn exempts(&self, at_us: i64) -> bool {
        self.sends_new && at_us >= self.restored_us
    }
}

/// Whether this node may send notices.
#[derive(Debug)]
pub struct Hold {
    dir: PathBuf,
    known: RwLock<Option<Restored>>,
    /// The others were asked: a node that joined a restored cluster has no file of its own.
    is_settled: AtomicBool,
    /// The restored cases whose alarm has come again, so that their notices are held no longer.
    pub(crate) renewed: Mutex<BTreeSet<String>>,
}

/// The restore of a node.
#[derive(Clone, Copy, Debug)]
pub struct Restore {
    pub now_us: i64,
    /// The last restored entry of the log.
    pub index: u64,
    pub is_drill: bool,
}

/// Holds the notices of a node that is being restored.
pub fn begin(dir: &Path, restore: Restore) -> std::io::Result<()> {
    let Restore { now_us: restored_us, index: restored_index, is_drill } = restore;
    write(
        dir,
        &Restored { restored_us, restored_index, sends_new: !is_drill, ..Restored::default() },
    )
}

impl Hold {
    pub fn open(dir: &Path) -> std::io::Result<Self> {
        let known = match std::fs::read_to_string(dir.join(FILE)) {
            // Half a file says at least that there was a restore.
            Ok(text) => Some(toml::from_str(&text).unwrap_or_default()),
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        let is_settled = AtomicBool::new(false);
        Ok(Self {
            dir: dir.to_owned(),
            known: RwLock::new(known),
            is_settled,
            renewed: Mutex::default(),
        })
    }

    pub(crate) fn restored(&self) -> Option<Restored> {
        self.known.read().clone()
    }

    pub(crate) fn is_held(&self) -> bool {
        self.known.read().as_ref().is_some_and(Restored::is_held)
    }

    /// Whether new notices are held too.
    pub(crate) fn is_drill(&self) -> bool {
        self.known.read().as_ref().is_some_and(|it| it.is_held() && !it.sends_new)
    }

    /// Whether any notice may go out: this is no drill, and whoever might know better was asked.
    pub(super) fn lets_go(&self) -> bool {
        self.is_settled.load(Ordering::Acquire) && !self.is_drill()
    }

    pub(super) fn settle(&self) {
        self.is_settled.store(true, Ordering::Release);
    }

    /// Takes a word that is newer than what is known here: a hold where none was known, a drill that any node was
    /// restored for, or the release. Gives whether it was.
    pub(super) fn learn(&self, word: &Restored) -> std::io::Result<bool> {
        let mut known = self.known.write();
        let is_news = match known.as_ref() {
            None => true,
            Some(known) => {
                known.is_held() && (!word.is_held() || (known.sends_new && !word.sends_new))
            }
        };
        if is_news {
            write(&self.dir, word)?;
            *known = Some(word.clone());
        }
        Ok(is_news)
    }
}

/// Whole or not at all, also after a power cut.
fn write(dir: &Path, word: &Restored) -> std::io::Result<()> {
    let text = toml::to_string(word).map_err(|error| Error::new(ErrorKind::InvalidData, error))?;
    let (place, draft) = (dir.join(FILE), dir.join(format!("{FILE}.new")));
    let mut file = File::create(&draft)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    std::fs::rename(&draft, &place)?;
    File::open(dir)?.sync_all()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn released(at_us: i64) -> Restored {
        Restored { restored_us: 1, released_us: at_us, ..Restored::default() }
    }

    #[test]
    fn a_hold_outlives_the_process_and_ends_once() {
        let dir = tempfile::tempdir().unwrap();
        let open = || Hold::open(dir.path()).unwrap();
        assert_eq!(open().restored(), None);
        begin(dir.path(), Restore { now_us: 1, index: 0, is_drill: true }).unwrap();
        let hold = open();
        hold.settle();
        assert!(hold.is_held() && !hold.lets_go());
        assert!(!hold.learn(&Restored { restored_us: 2, ..Restored::default() }).unwrap());
        assert!(hold.learn(&released(7)).unwrap());
        assert!(!hold.learn(&released(8)).unwrap(), "the first release counts");
        assert!(hold.lets_go());
        assert_eq!(open().restored(), Some(released(7)));
        assert!(!open().lets_go(), "nobody was asked yet");
    }

    #[test]
    fn who_joins_a_restored_cluster_holds_too_and_half_a_file_is_a_hold() {
        let dir = tempfile::tempdir().unwrap();
        let hold = Hold::open(dir.path()).unwrap();
        assert!(hold.learn(&Restored { restored_us: 1, ..Restored::default() }).unwrap());
        assert!(Hold::open(dir.path()).unwrap().is_held());
        std::fs::write(dir.path().join(FILE), "released_us = ").unwrap();
        assert!(Hold::open(dir.path()).unwrap().is_held());
    }
}
