//! Cases and the people who work on them.

pub mod alerts;
mod assignees;
pub(crate) mod casework;
pub(crate) mod family_feed;
pub mod message;
pub(crate) mod open_cases;
mod shifts;
pub(crate) mod silences;
pub mod web;
