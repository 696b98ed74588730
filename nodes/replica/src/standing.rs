//! How a node stands to its cluster, as its status says it. Programs that do not know of this say nothing.

use raft::Raft;

schema::words! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Standing: as_str {
        /// The disk is empty, and may have been another.
        New "new",
        /// It is known that the disk is a new one; there is no cluster yet.
        Ready "ready",
        Member "member",
    }
}

impl Standing {
    pub fn of(raft: &Raft, status: &raft::Status) -> Self {
        if raft.waits_for_admission() {
            Self::New
        } else if status.members.is_empty() {
            Self::Ready
        } else {
            Self::Member
        }
    }
}
