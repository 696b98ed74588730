//! The ledger outside of a cluster: entries checked one by one, and files that can be checked by themselves.

mod check;
mod file;
mod parquet;

pub(crate) use check::{Checked, Checker};
pub(crate) use file::{ExportFile, FileError, Header, read as read_file};
