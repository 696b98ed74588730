//! Captured rows that the log of served scores does not have yet.
//!
//! The entry of their event makes them durable: a replay captures them again, and no snapshot is published that has
//! passed one of them. So a call need not wait for a second entry, and the leader logs what a dead node has left.

use crate::CapturedRow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// No further row is kept beyond this.
const BYTES_MAX: usize = 64 << 20;

#[derive(Debug, Default)]
pub struct UnloggedRows {
    by_capture: BTreeMap<u128, Arc<CapturedRow>>,
    /// The log index and the capture of each row.
    oldest_first: BTreeSet<(u64, u128)>,
    bytes: usize,
}

impl UnloggedRows {
    pub(crate) fn insert(&mut self, row: &Arc<CapturedRow>) {
        if row.capture.log.is_some() && self.bytes < BYTES_MAX {
            self.remove(row.capture.id);
            self.bytes += row.bytes();
            self.oldest_first.insert((row.log_index, row.capture.id));
            self.by_capture.insert(row.capture.id, Arc::clone(row));
        }
    }

    pub fn remove(&mut self, capture: u128) {
        if let Some(row) = self.by_capture.remove(&capture) {
            self.bytes -= row.bytes();
            self.oldest_first.remove(&(row.log_index, capture));
        }
    }

    /// Whether every node keeps this row until it is logged. The margin is for nodes that have replayed more of the
    /// log than this one.
    pub fn is_recoverable(&self, capture: u128) -> bool {
        self.by_capture.contains_key(&capture) && self.bytes < BYTES_MAX / 2
    }

    pub fn oldest_index(&self) -> Option<u64> {
        self.oldest_first.first().map(|(log_index, _)| *log_index)
    }

    /// The rows that were captured up to a log index.
    pub fn through(&self, log_index: u64) -> Vec<Arc<CapturedRow>> {
        self.by_capture.values().filter(|row| row.log_index <= log_index).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::captures::tests::row;

    #[test]
    fn a_row_is_not_relied_on_near_the_limit_nor_kept_beyond_it() {
        let mut unlogged = UnloggedRows::default();
        let quarter = |id| {
            let mut row = row(id, BYTES_MAX / 16);
            row.capture.log = Some(crate::LoggedAs::default());
            Arc::new(row)
        };
        unlogged.insert(&quarter(1));
        assert!(unlogged.is_recoverable(1));
        for id in [1, 2, 3, 4, 5] {
            unlogged.insert(&quarter(id));
        }
        assert_eq!((unlogged.through(1).len(), unlogged.is_recoverable(1)), (4, false));
        for id in [1, 2, 3, 3] {
            unlogged.remove(id);
        }
        assert_eq!([4, 5].map(|id| unlogged.is_recoverable(id)), [true, false]);
    }
}
