//! What analysts ask: the live tables behind Flight, portraits and reports.
#![cfg_attr(
    test,
    allow(
        clippy::unwrap_used,
        clippy::expect_used,
        clippy::panic,
        reason = "a test may stop at once"
    )
)]

mod arguments;
mod catalogue;
pub mod city;
pub mod figures;
pub mod files;
pub mod library;
mod listed;
mod materialized;
mod measure_tables;
mod messages;
pub mod names;
mod own;
mod pack_tables;
mod packs;
pub mod rendering;
pub mod report_access;
mod report_checks;
mod rules_trial;
pub mod service;
mod values;
pub mod web;

pub use rules_trial::run as try_rules;
