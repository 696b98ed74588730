//! A district's desk at work: applications, decisions, lists and letters, by policies as officers write them.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test may stop at once"
)]

mod decisions;
mod district;
mod grants;
mod highest;
mod letters;
mod policy_book;
