//! Integration tests of the state machine, linked as one program.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test may stop at once"
)]

mod casework;
mod chronicles;
mod conditions;
mod feeds;
mod forgotten;
mod lives;
mod older;
mod released;
mod state;
mod subsidies;
mod views;
