//! Portraits, care scales and erasure of one resident, and retention.

pub(crate) mod absence;
pub(crate) mod forget;
mod identity;
mod life_change;
pub(crate) mod person;
mod person_export;
pub(crate) mod portrait;
pub(crate) mod retention;
pub(crate) mod scale;
pub(crate) mod task;
