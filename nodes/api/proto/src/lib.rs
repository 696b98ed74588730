//! The protocol, ready for clients and servers.
#![cfg_attr(test, allow(clippy::unwrap_used, reason = "a test may stop at once"))]

mod actions;
pub mod error_code;
mod event;
mod finding;
mod generated;
pub mod json;
mod permit;
pub mod reflect;
mod sent;
mod unary;

pub use actions::{WARNING_HEADER, check as check_fields, check_same_record, rename_unread_fields};
pub use error_code::{ErrorCode, status, text_of};
pub use generated::{calls, feast, feast_server, hearth, inference, sent_events};
pub use permit::{Permit, Policy, language};
pub use schema::text::Language;
pub use sent::SentEvents;
pub use unary::on_warning;

/// Every message and service, for server reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/descriptor.bin"));

/// Stands beside an UNAVAILABLE that neither time nor another node changes.
pub const FINAL: &str = "hearth-final";
/// A response header of `Scores.Watch`: the position of a wanted entity that is unknown or hidden. It may repeat.
pub const UNKNOWN_ENTITY_HEADER: &str = "hearth-unknown-entity";
