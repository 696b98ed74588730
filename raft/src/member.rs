//! Who is in the group, and how each of them stands.

use std::collections::BTreeMap;

use crate::log::LogFigures;
use crate::space::Disk;
use serde::{Deserialize, Serialize};

/// A node as the others know it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, derive_more::Display)]
#[display("{}", self.raft)]
pub struct Member {
    /// `host:port` of the peer port.
    pub raft: String,
    /// Whatever the caller wants to be known about the node: its other addresses, its zone.
    pub meta: BTreeMap<String, String>,
}

impl Member {
    pub fn new(raft: impl Into<String>) -> Self {
        Self { raft: raft.into(), meta: BTreeMap::new() }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, derive_more::Display)]
#[display("{}", self.as_str())]
pub enum Role {
    Leader,
    Follower,
    Candidate,
    Learner,
}

impl Role {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Leader => "leader",
            Self::Follower => "follower",
            Self::Candidate => "candidate",
            Self::Learner => "learner",
        }
    }
}

/// Whether a member can be counted on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    Up,
    /// It is there and lacks more than a thousand committed entries.
    CatchingUp,
    /// Neither this node nor one that answers it has heard of it for four seconds.
    Down,
}

impl Standing {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Up => "up",
            Self::CatchingUp => "catching_up",
            Self::Down => "down",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberStatus {
    pub id: u64,
    pub role: Role,
    pub member: Member,
    /// Last index known to be on that node's disk: on the leader by the newest acknowledgement, else as
    /// the node said within the last second, or before it went.
    pub matched_index: Option<u64>,
    pub standing: Standing,
    /// When it was last heard, in microseconds since 1970; 0 for never since this node and those that
    /// answer it were started.
    pub heard_us: i64,
    /// Committed entries that it lacks.
    pub behind: u64,
    /// Unknown while it is down, or runs a program that does not report it.
    pub disk: Option<Disk>,
}

/// A node's view of itself and its group. Indexes start at 1; 0 means none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    pub node_id: u64,
    pub role: Role,
    /// Who leads, while a majority follows.
    pub leader_id: Option<u64>,
    /// Since when no majority is heard of, in microseconds since 1970; 0 while one is.
    pub majority_lost_us: i64,
    pub term: u64,
    pub last_log_index: u64,
    pub committed: u64,
    pub applied: u64,
    pub snapshot_index: u64,
    pub purged: u64,
    /// Time of the last applied entry, in microseconds.
    pub applied_time_us: i64,
    /// How far the group's time is ahead of this node's clock; 0 while the clock is good enough.
    pub clock_off_us: i64,
    pub log: LogFigures,
    pub disk: Option<Disk>,
    /// The fullest disk that a majority cannot do without.
    pub majority_disk: Option<Disk>,
    /// For how long nothing was applied here: by the monotonic clock, and at most the last entry's age.
    pub idle: std::time::Duration,
    /// Snapshots that could not be made since the start.
    pub snapshot_failures: u64,
    /// One above the highest id that ever was in the group, as far as this node has applied.
    pub next_id: u64,
    /// Ids of nodes that have left the group.
    pub left_ids: Vec<u64>,
    /// Drawn at random once for the group.
    pub identity: Option<String>,
    /// Nodes of another group of the same name that have called or answered in the last seconds.
    pub foreign_ids: Vec<u64>,
    pub members: Vec<MemberStatus>,
}
