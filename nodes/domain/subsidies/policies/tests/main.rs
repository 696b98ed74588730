//! Integration tests of subsidy policies, linked as one program.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test may stop at once"
)]

mod answers;
mod page;
mod published;
mod refused;
mod trial;
