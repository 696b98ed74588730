//! The handlers of membership, backups, metrics and diagnosis.

pub mod cluster;
mod context;
pub mod monitoring;
pub mod protection;
pub mod scrape;

pub use context::OperationsApi;
