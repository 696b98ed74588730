//! Compact, deterministic collections that are cheap to snapshot.

pub(crate) mod interner;
pub(crate) mod key;
pub(crate) mod keyed;
pub(crate) mod paged;
pub mod prefetch;
