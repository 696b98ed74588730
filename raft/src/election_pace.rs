//! Keeps a node from starting an election while the last one still waits for a disk.
//!
//! An election takes four flushes in a row: the candidate's vote, a voter's, and then the result on each of them.
//! Every election begins with pre-votes, so it is enough to hold those back. Fast disks hold back none.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::runtime::TIMEOUT_EXTENSION;

#[derive(Clone, Debug, Default)]
pub(crate) struct ElectionPace(Arc<Mutex<State>>);

#[derive(Debug, Default)]
struct State {
    not_before: Option<Instant>,
    /// The last vote request to each peer. It is alive until it is answered or has timed out.
    requests: BTreeMap<u64, Weak<()>>,
}

impl ElectionPace {
    /// Allows as much time for each of the remaining flushes as this one took.
    pub(crate) fn vote_flushed(&self, begun: Instant) {
        let wait = (3 * begun.elapsed()).min(TIMEOUT_EXTENSION);
        self.0.lock().not_before = Some(Instant::now() + wait);
    }

    /// Drop the result when the request is over.
    pub(crate) fn vote_requested(&self, peer: u64) -> Arc<()> {
        let request = Arc::new(());
        self.0.lock().requests.insert(peer, Arc::downgrade(&request));
        request
    }

    /// This goes by peer, so that a dead one delays no election among the others.
    pub(crate) fn may_pre_vote(&self, peer: u64) -> bool {
        let state = self.0.lock();
        state.not_before.is_none_or(|at| at <= Instant::now())
            && state.requests.get(&peer).is_none_or(|it| it.strong_count() == 0)
    }
}
