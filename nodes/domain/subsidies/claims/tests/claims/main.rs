//! A district's desk at work: applications, decisions, batches and letters, by policies as officers write them.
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
mod monthly_lists;
mod policy_book;
