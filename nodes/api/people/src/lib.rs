//! The handlers of search, portraits, identities and a person's rights.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod context;
mod identities;
mod json;
mod messages;
pub mod people;
pub mod privacy;

pub use context::PeopleApi;
