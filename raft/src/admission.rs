//! Whether a node with an empty log is heard.
//!
//! An empty log is a new node's, or that of one that has lost its disk, and with it the votes that it
//! gave and the entries that it confirmed. The log cannot tell which; the owner of the node has to find
//! out, and until then the node answers none of its peers.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tonic::Status;

use crate::error::Error;
use crate::handle::Raft;

const CALLERS_MAX: usize = 64;

#[derive(Debug, Clone)]
pub(crate) struct Admission {
    is_given: Arc<AtomicBool>,
    callers: Arc<Mutex<BTreeSet<String>>>,
}

impl Admission {
    pub(crate) fn new(waits: bool) -> Self {
        Self { is_given: Arc::new(AtomicBool::new(!waits)), callers: Arc::default() }
    }

    fn is_given(&self) -> bool {
        self.is_given.load(Ordering::Acquire)
    }

    /// Refuses a call before the admission, and remembers the caller's contact.
    pub(crate) fn check(&self, contact: &str) -> Result<(), Status> {
        if self.is_given() {
            return Ok(());
        }
        let mut callers = self.callers.lock();
        if callers.len() < CALLERS_MAX {
            callers.insert(contact.to_owned());
        }
        Err(Status::unavailable(
            "the log of this node is empty, and it does not know yet whether it always was",
        ))
    }
}

impl Raft {
    /// True while the log is empty and nobody has said that it always was, see
    /// [`crate::Config::empty_log_waits`].
    pub fn waits_for_admission(&self) -> bool {
        !self.parts.admission.is_given()
    }

    /// The [`crate::Config::contact`] of each peer that has called while this node waited: their group has
    /// a member at this address. An older program's contact is empty.
    pub fn callers(&self) -> BTreeSet<String> {
        self.parts.admission.callers.lock().clone()
    }

    /// Says that the empty log is a new node's. That is on its disk when this returns, in the log itself:
    /// who loses the log loses this word as well.
    #[macros::boxed]
    pub async fn admit(&self) -> Result<(), Error> {
        if self.waits_for_admission() {
            let begun = self.parts.hold.begin(self.id()).await;
            begun.map_err(|e| Error::io("cannot begin the log", e))?;
            self.parts.admission.is_given.store(true, Ordering::Release);
        }
        Ok(())
    }
}
