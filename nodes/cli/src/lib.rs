//! The commands of `hearth`, in one folder per subject.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod accounts;
mod alerts;
mod analytics;
mod args;
mod auditing;
mod city;
pub mod exit;
mod files;
mod help;
mod ignored_options;
mod import;
mod ingestion;
mod manual;
mod models;
mod operations;
mod remote;
mod residents;
mod signals;
mod simulation;
mod subsidies;
mod terminal;
mod usage;
mod views;

pub use args::{Cli, one_line, run};
pub use signals::told_to_stop;
pub use terminal::output::Failure;

/// Set by `hearth dev`: the node stops when its standard input closes, so that it never outlives dev.
pub const PARENT_PIPE: &str = "HEARTH_PARENT_PIPE";

/// The node that `hearth serve`, `new` or `join` asks for.
#[derive(Debug)]
pub struct Serve {
    pub config: std::path::PathBuf,
    /// Replace damaged data with a copy from the peers.
    pub rebuild: bool,
    /// Print how to sign in and how to join.
    pub invite: bool,
}

/// Lists everything for which a node would refuse to start. The program supplies it too.
pub type CheckStart = fn(&config::Config) -> Vec<String>;

/// Runs a node and returns the exit status. The program supplies it, so this crate does not depend on the server.
pub type RunNode = fn(Serve) -> futures::future::LocalBoxFuture<'static, anyhow::Result<i32>>;
