//! One member of one district: raft, the state behind it, and the warehouse that is filled from both.
//!
//! It knows no client and runs no model.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod agree;
mod backfill;
mod backlog;
pub mod backup;
mod batch;
mod checker;
pub mod clock;
pub mod data_keys;
mod derived;
mod erasure;
mod error;
mod event_check;
mod files;
mod freshness;
mod host;
pub mod identities;
pub mod lake;
pub mod leader_jobs;
pub mod live_features;
mod machine;
pub mod masking;
mod metrics;
pub mod occupants;
pub mod online;
mod overflow;
mod package_sweep;
mod quarantine;
pub mod reading;
mod recent_scores;
mod recorder;
mod replica;
mod settings;
mod standing;
mod tick;
mod writable;

pub use self::metrics::{BackupStatus, Metrics, PublishStatus};
pub use agree::NotYet;
pub use backfill::until_repaired;
pub use backlog::Stuck;
pub use checker::voters;
pub use derived::is_history_of_the_log;
pub use error::{End, Error, Fatal};
pub use event_check::EventCheck;
pub use freshness::{Freshness, Newest, Since};
pub use machine::{Machine, StateCopy};
pub use quarantine::{Quarantine, lift as lift_quarantine};
pub use recent_scores::{NextScores, RecentScores};
pub use recorder::UNFOLDED_BYTES;
pub use replica::Replica;
pub use settings::{Settings, raft_member};
pub use standing::Standing;
pub use writable::{Writable, out_of_service};
