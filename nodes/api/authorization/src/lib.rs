//! Authorizes, filters and audits every call.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

pub mod api;
pub mod asked_about;
mod audit;
pub mod caller;
pub mod deadline;
pub mod enforcement;
mod messages;
pub mod person_scope;
pub mod protection;
pub mod reading;
pub mod residents;
pub mod status;
pub mod technician;
pub mod write_scope;

pub use api::Api;
