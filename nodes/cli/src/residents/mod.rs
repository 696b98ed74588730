//! Portraits, care scales and erasure of one resident.

pub(crate) mod forget;
pub(crate) mod portrait;
pub(crate) mod scale;
