//! Department feeds: what each may write, how far it has come, and which row of two is the newer one.

mod bulk;
mod corrections;
mod delta;
mod ingest_rows;
mod merge;
mod reading;
mod seen;
mod site;
mod spec;
mod status;
mod tombstones;
mod version;

pub(crate) use bulk::Bulk;
pub use corrections::{Corrections, held_columns};
pub(crate) use delta::{Delta, checksum};
pub use delta::{Origin, Value};
pub use ingest_rows::{ALL_TIME_US, NO_WAY_BACK};
pub use ingest_rows::{Fed, FeedRow, ToldRow};
pub use merge::{Merged, Standing, merge};
pub use reading::READING_BYTES_MAX;
pub use seen::Seen;
pub use spec::FeedSpec;
pub use spec::bit;
pub use status::{Feed, FeedStatus, Feeds, source_of};
pub use tombstones::Tombstones;
pub use version::{Stamp, Version, Write, is_taken_back, sign};
