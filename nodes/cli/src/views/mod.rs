//! Feature views, backfills and the parity check.

pub(crate) mod backfill;
mod parity;
pub(crate) mod verify_parity;
pub(crate) mod view;
