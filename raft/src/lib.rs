//! Replicates opaque commands between processes.
//!
//! A command is acknowledged when a majority has it on disk and this group's state machine has
//! applied it. The owner of the state implements [`StateMachine`]; everything else goes through
//! [`Raft`].

mod adapter;
mod admission;
mod background;
mod batch;
mod blob;
mod blocking;
mod change;
mod clock;
mod clock_poll;
#[cfg(not(feature = "sim"))]
mod committed;
mod compaction;
mod config;
mod durable;
mod election_pace;
mod error;
mod executor;
mod forward;
mod founding;
#[cfg(test)]
mod garbage;
mod handle;
mod handover;
mod identity;
mod inspect;
mod keys;
mod lineage;
mod log;
mod machine;
mod member;
mod offline;
mod peer;
mod propose;
mod queue;
mod read;
mod responder;
mod restores;
mod roll;
mod roll_call;
mod running;
mod runtime;
#[cfg(feature = "sim")]
pub mod sim;
mod snapshot;
mod space;
mod status;
mod steady_clock;
#[cfg(test)]
mod suite;
mod types;
mod wall;
mod watch;

pub use background::{give_way, in_background};
pub use blob::BlobId;
#[cfg(not(feature = "sim"))]
pub use committed::Committed;
pub use config::{BLOB_MAX_BYTES, COMMAND_MAX_BYTES, Config, MESSAGE_MAX_BYTES};
/// A file that a node keeps, as it was written, whether it lies sealed on the disk or not.
pub use encryption::Reader as KeptFile;
pub use error::Error;
pub use founding::{Origin, found};
pub use handle::{Applied, Raft};
pub use identity::{place_aside, resolve_id, start_over};
pub use inspect::{Inspected, inspect};
pub use keys::KeyUse;
pub use log::LogFigures;
pub use machine::{Frozen, Position, StateMachine};
pub use member::{Member, MemberStatus, Role, Standing, Status};
pub use offline::StoppedNode;
pub use read::ReadLevel;
pub use restores::Restores;
pub use snapshot::StateFile;
pub use space::{DISK_FLOOR_BYTES, Disk, DiskState};
