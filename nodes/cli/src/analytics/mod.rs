//! SQL, reports and the data lake.

pub(crate) mod catalogue;
pub(crate) mod lake;
mod lake_ask;
mod local_table;
pub(crate) mod pack;
pub(crate) mod report;
mod running_queries;
pub(crate) mod sql;
