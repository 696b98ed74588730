//! Table definitions, and the interface for reading their rows.

pub(crate) mod chronicle;
pub mod civil;
pub(crate) mod class;
pub mod derived;
pub mod lake;
pub mod personal;
pub mod retention;
pub(crate) mod row_source;
pub mod table;
