//! The handlers of events, feeds and imports.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod change_texts;
mod context;
pub mod dead_letters;
pub mod events;
pub mod feeds;
pub mod imports;
mod redaction;
pub mod senders;
pub mod source_intake;
mod source_texts;
pub mod web;

pub use context::IngestApi;
