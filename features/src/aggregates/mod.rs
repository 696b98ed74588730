//! Aggregates, and the mergeable partial results that they are computed from.

pub mod aggregate;
pub(crate) mod exact;
pub mod incidents;
pub mod part;
pub(crate) mod rhythm;
pub(crate) mod statistic;
pub mod summary;
pub mod sweep;
