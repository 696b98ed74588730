//! How fresh a call's read has to be: the header `hearth-read` says it, else each call's own default.

use crate::deadline;
use crate::status::from_raft;
use raft::ReadLevel;
use replica::Replica;
use replica::reading::{check_position, parse, reach_by, reach_level};
use std::time::Duration;
use tonic::Status;
use tonic::metadata::MetadataMap;
use warehouse::{HISTORY_HEADER, MIN_LOG_INDEX_HEADER, READ_HEADER};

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
    if let Some(history) = history(metadata) {
        let in_request = if let ReadLevel::AtLeast(index) = default { Some(index) } else { None };
        // A position elsewhere in the request, such as a cursor, is good in the present history only.
        let index = warehouse::named_index(metadata).max(in_request).unwrap_or(u64::MAX);
        let checked = Box::pin(check_position(replica, index, Some(history))).await;
        checked.map_err(|error| from_raft(&error))?;
    }
    if level == ReadLevel::Local {
        return Ok(replica.machine().applied());
    }
    Box::pin(reach_by(replica, level, deadline::of(metadata)))
        .await
        .map_err(|error| from_raft(&error))
}

/// Waits until this node has applied all that the cluster has committed.
pub async fn catch_up(replica: &Replica) -> Result<(), Status> {
    reach_level(replica, ReadLevel::Linearizable).await.map(drop).map_err(|error| from_raft(&error))
}

/// The history that the caller's positions belong to, if it names one.
pub fn history(metadata: &MetadataMap) -> Option<&str> {
    metadata.get(HISTORY_HEADER).map(|value| value.to_str().unwrap_or_default())
}

/// Refuses to resume a stream after a log index that this cluster's log does not have.
pub async fn check_resumed(replica: &Replica, seen: u64) -> Result<(), Status> {
    // This node may be a moment behind the one that the caller spoke to last.
    if seen <= replica.machine().applied() {
        return Ok(());
    }
    let end = reach(replica, &MetadataMap::new(), ReadLevel::Linearizable).await?;
    if seen <= end {
        return Ok(());
    }
    let restores = replica.raft().restores();
    if restores.shared_through().is_some() {
        return Err(from_raft(&restores.refusal()));
    }
    Err(proto::ErrorCode::InvalidSubscription.status(format!(
        "this log index is beyond the end of this cluster's log, which is {end}: begin anew without a position"
    )))
}
