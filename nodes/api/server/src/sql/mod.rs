//! What analysts ask: the live tables behind Flight, portraits and reports.

mod arguments;
mod catalogue;
pub(crate) mod city;
pub(crate) mod editions;
pub(crate) mod figures;
pub(crate) mod files;
mod library;
mod listed;
pub(crate) mod live;
mod names;
mod own;
mod pack_tables;
mod packs;
pub(crate) mod rendering;
mod report_access;
mod report_checks;
mod rules_trial;
pub(crate) mod service;
mod values;
pub(crate) mod web;

pub(crate) use rules_trial::run as try_rules;
