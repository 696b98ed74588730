//! Which model versions exist, which one answers whom, and what has to be shown before a promotion.
//!
//! A pure function of the steps applied to it: no file, no model, no clock.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod error;
mod footprint;
mod gates;
mod labels;
mod messages;
mod name;
mod registry;
mod routing;
mod steps;
mod version;

pub use error::Error;
pub use footprint::Footprint;
pub use gates::{Compared, Gates, NANO};
pub use labels::{Tags, check_tags};
pub use name::check_name;
pub use registry::{Killed, Registry};
pub use routing::{Route, bucket, in_canary, in_shadow};
pub use version::{By, Change, Digests, Outcome, Push, Status, Verdict, Version};

/// The band of a score that rests on too little.
pub const UNKNOWN_BAND: &str = "unknown";

/// How many columns a model's scores may be grouped by.
pub const GROUP_COLUMNS_MAX: usize = 8;
