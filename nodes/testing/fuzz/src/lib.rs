#![doc = include_str!("../README.md")]
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "it is a part of tests, which may stop at once"
)]

mod breaking;
mod chance;
mod examples;
mod target;
mod trying;

pub use chance::Chance;
pub use examples::{blocks, file, files};
pub use target::{Said, Target, at_the_door, must_be_told, text};
