#![doc = include_str!("../README.md")]
#![cfg_attr(test, allow(clippy::unwrap_used, reason = "a test may stop at once"))]

mod packs;
mod pages;
mod schedule;
mod shelf;

pub use packs::{Pack, PackStep, Packs, check_pack};
pub use pages::{Page, Pages};
pub use schedule::Schedule;
pub use shelf::{By, Kind, Push, Saved, SavedStep, Shelf, TEXT_BYTES_MAX, check_name};
