//! Backups: a cluster's state at one log index, the files it names and the history up to there, in a
//! folder that is either whole or recognisably not; and a new cluster from one.
//!
//! ```text
//! backup.json          what the others are, with their checksums; written last
//! state                the state, as a snapshot holds it
//! files/<sha-256>      what the state names by content: model packages
//! history/<table>-00001.arrows.zst   rows of the history tables, by the log index that wrote them
//! ```
//!
//! Where there are data keys the backup is sealed, and tells nothing but the number of its key:
//!
//! ```text
//! backup.json          the key's number
//! manifest             what backup.json says else
//! data/000001          everything else, in the order in which it came
//! ```

mod capture;
mod draft;
mod error;
mod manifest;
mod ranges;
mod restore;
mod rows;
mod sealed;
mod sums;
mod survivor;
mod verify;

pub use capture::{capture, list_backup, majority_digest};
pub use draft::{Draft, DraftFile};
pub use error::BackupError;
pub use manifest::{FileEntry, Manifest, STATE_FILE};
pub use ranges::{IndexRanges, RangeRows, collect_range};
pub use restore::{
    BACKUP_COPY, Claimed, Contents, STATEMENT_FILE, Source, Target, amend, is_being_restored,
    read_backup, record_current, refuse_unfinished,
};
pub use rows::RowsFile;
pub use survivor::{Rows as RowRecorder, Survivor, Tail, finish_recovery, is_recovery_prepared};
pub use verify::{NodeReport, verify_backup, verify_node};

use std::io::{IsTerminal as _, Write as _};

/// Says on a terminal how far a long work is; nothing in a pipe.
#[derive(Debug)]
pub struct Progress {
    shown: bool,
}

impl Default for Progress {
    fn default() -> Self {
        Self { shown: std::io::stderr().is_terminal() }
    }
}

impl Progress {
    pub fn say(&self, what: &str) {
        if self.shown {
            eprint!("\r\x1b[K{what}");
            // A terminal that has gone away hears nothing anyway.
            drop(std::io::stderr().flush());
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.say("");
    }
}
