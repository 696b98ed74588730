//! The composition root: the replicated state, the services, the command line.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod audit;
mod backfill;
mod backup;
pub mod cli;
pub mod client;
pub mod config;
#[cfg(test)]
mod divergence_tests;
pub mod exit;
mod joined;
mod keys;
mod known_peers;
mod local_path;
mod logging;
pub mod login;
mod newcomer;
pub mod node;
mod parity;
mod rebuild;
mod shipped;
pub mod subscriber;
