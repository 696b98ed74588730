//! The district as offices keep it: lists with names, citizen numbers and addresses instead of keys, and with the
//! deaths, moves, duplicates and typing errors of real ones.

mod citizen;
mod directory;
mod lists;
mod typing;

pub use citizen::{Address, Citizen, citizens};
pub use directory::{DirectoryEntry, directory};
pub use lists::{List, lists};
pub use typing::retyped;
