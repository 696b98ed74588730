//! The decision ledger and the audit log.

pub(crate) mod audit;
mod export;
mod outcome_file;
mod who_saw;
