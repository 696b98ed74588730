//! What restores leave in the ledger, so that no number is used twice.

use crate::{Entry, Ledger};
use schema::Changes;
use schema::table::Cell;
use serde::{Deserialize, Serialize};

/// A restore leaves out so many ids of each kind: far more than a district uses between two backups.
pub const IDS_SKIPPED: u32 = 1_000_000;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Restores {
    /// A multiple of [`IDS_SKIPPED`]. The decisions and steps of every claim are numbered above it.
    pub number_floor: u32,
    /// For each restore, the first and the last entry of which it kept only the digests.
    undone: Vec<(u64, u64)>,
}

impl Restores {
    pub fn has_undone(&self, seq: u64) -> bool {
        self.undone.iter().any(|(first, last)| (first..=last).contains(&&seq))
    }

    /// The number that follows a claim's last decision or step.
    pub fn next_number(&self, last: u32) -> u32 {
        last.max(self.number_floor).saturating_add(1)
    }
}

impl Ledger {
    /// Continues the chain with the digest of an entry that a restore to `log_index` undoes, if it is the next one.
    pub fn keep_digest(&mut self, entry: &Entry, log_index: u64, changes: &mut Changes) {
        if self.head() != (entry.seq.saturating_sub(1), entry.previous_hash) {
            return;
        }
        match self.restores.undone.last_mut() {
            Some((_, last)) if *last == self.last_seq => *last = entry.seq,
            _ => self.restores.undone.push((entry.seq, entry.seq)),
        }
        (self.last_seq, self.head) = (entry.seq, entry.hash);
        let hex = |hash: &[u8]| Cell::Text(schema::hex::encode(hash));
        let row = vec![
            Cell::Int(entry.seq as i64),
            Cell::Int(log_index as i64),
            hex(&entry.content_digest()),
            Cell::Time(entry.at_us),
            hex(&entry.previous_hash),
            hex(&entry.hash),
            Cell::Int(log_index as i64),
        ];
        changes.append("erased_entry", row);
    }
}
