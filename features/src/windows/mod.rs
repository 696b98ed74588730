//! Time windows, and the series of tiles that they are read from.

pub(crate) mod bundle;
pub(crate) mod packed;
pub mod series;
pub(crate) mod topic;
pub mod window;
pub(crate) mod zones;
