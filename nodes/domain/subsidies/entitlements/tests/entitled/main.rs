//! Texts, registers and time together: who is entitled to what.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test may stop at once"
)]

mod answers;
mod district;
mod sample;
mod simulated;
mod steps;
mod sweeps;
mod texts;
mod time;
mod together;
