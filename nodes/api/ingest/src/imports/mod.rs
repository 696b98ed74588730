//! Imports of office files.
//!
//! An import is drafted against a private copy of the registers, without the state's lock, and is then written in
//! small commands. The log refuses to begin it if another import came between, and it is drafted again.

mod absent;
mod applications;
mod base;
mod commit;
mod consequences;
pub mod correction;
mod coverage;
mod draft;
mod files;
pub mod life_change;
mod lists;
pub mod load;
pub(crate) mod load_coverage;
mod note;
mod reading;
mod receipt;
mod relocation;
mod review;
mod service;
mod texts;
mod unchanged;
mod undo;

pub(crate) use files::{Input, import};
pub(crate) use lists::is_feed_of_plan;
pub use reading::ReadTables;
pub use service::{ImportsService, detached, template};

/// The bytes of all files of one import.
pub(crate) const UPLOAD_BYTES_MAX: usize = 256 << 20;

/// Only the receipt is stored. The rest may quote the files, and is for their sender alone.
#[derive(Default)]
pub(crate) struct Imported {
    pub(crate) receipt: proto::hearth::ImportReceipt,
    /// Empty if no row was rejected.
    pub(crate) rejected_workbook: Vec<u8>,
    pub(crate) notes: Vec<note::Note>,
}

fn invalid(text: impl Into<schema::Text>) -> tonic::Status {
    proto::status(tonic::Code::InvalidArgument, text)
}

fn internal(error: impl std::fmt::Display) -> tonic::Status {
    tonic::Status::internal(format!("{error}"))
}
