//! What a district publishes, and how a city reads the publications of all its districts as one database.
//!
//! ```text
//!  district: tables and views --export--> Parquet files + Manifest
//!  city:     files of all districts --City::show--> a second DuckDB database whose tables are views over them
//! ```
//!
//! The second database has the names, macros and access rules of the first, so reports and SQL run unchanged.

mod catalog;
mod endpoint;
mod export;
mod manifest;
mod paid_twice;
mod snapshot;

pub use catalog::names_kept_table;
pub(super) use catalog::{is_own, is_published, names_own_table, shared_key};
pub use endpoint::City;
pub use export::{Export, Replacement};
pub use manifest::{MANIFEST, Manifest, PublishedColumn, PublishedFile, PublishedTable};
pub use paid_twice::PAID_TWICE;
pub use snapshot::{District, Freshness, Gap, Snapshot};

/// The key of a city's result metadata that says, as a JSON list, how fresh each district is.
pub const DISTRICTS_KEY: &str = "hearth.districts";
/// The key of a city's result metadata that names the SQL dialect of the engine that answered.
pub const DIALECT_KEY: &str = "hearth.dialect";
pub const DUCKDB_DIALECT: &str = "duckdb";
/// The column that every published table gets: the twelve-digit code of its district.
pub const DISTRICT_COLUMN: &str = "district";
/// The city's table with a row for each district.
pub const STATUS_TABLE: &str = "district_status";
