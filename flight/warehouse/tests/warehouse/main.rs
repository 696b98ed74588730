//! The warehouse without a server.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test may stop at once"
)]

mod catalogue;
mod folder;
mod garbage;
mod lake;
mod limits;
mod past;
mod quoting;
mod reading;
mod recording;
mod restricted;
mod sla;
mod unseen;
