//! The program itself: three processes on loopback that are killed, starved, misled and asked.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::too_many_lines,
    clippy::disallowed_methods,
    reason = "a test may stop at once, and tells its steps one after the other"
)]

mod api;
mod backups;
mod cases;
mod features;
mod imports;
mod inference;
mod ingestion;
mod models;
mod operations;
mod replication;
mod reports;
mod scoring;
mod support;
