//! How fresh a call's read has to be: the header `hearth-read` says it, else each call's own default.

use crate::deadline;
use crate::status::from_raft;
use flight::{MIN_LOG_INDEX_HEADER, READ_HEADER};
use raft::ReadLevel;
use replica::Replica;
use replica::reading::{parse, reach_by};
use std::time::Duration;
use tonic::Status;
use tonic::metadata::MetadataMap;

/// How long a call waits for this node to apply what it proposed elsewhere.
pub const APPLY_WITHIN: Duration = Duration::from_secs(10);

/// Waits until this node may answer a call; gives the index it has applied by then.
pub async fn reach(
    replica: &Replica,
    metadata: &MetadataMap,
    default: ReadLevel,
) -> Result<u64, Status> {
    let text = |name: &str| metadata.get(name).map(|value| value.to_str().unwrap_or_default());
    let level = match (text(READ_HEADER), text(MIN_LOG_INDEX_HEADER)) {
        (Some(level), _) => parse(level).map_err(Status::invalid_argument)?,
        (None, Some(index)) => parse(&format!("index={}", index.trim())).map_err(|_| {
            Status::invalid_argument(format!("{MIN_LOG_INDEX_HEADER} must be a whole number"))
        })?,
        (None, None) => default,
    };
    if level == ReadLevel::Local {
        return Ok(replica.machine().applied());
    }
    Box::pin(reach_by(replica, level, deadline::of(metadata)))
        .await
        .map_err(|error| from_raft(&error))
}
