//! The handlers of membership, backups, metrics and diagnosis.

pub mod cluster;
mod context;
mod messages;
pub mod monitoring;
pub mod protection;
pub mod scrape;

pub use context::OperationsApi;
