//! The one place where an outcome becomes a gRPC status.

use proto::ErrorCode;
use replica::identities::Error as VaultError;
use schema::Refusal;
use tonic::{Code, Status};

pub fn from_raft(error: &raft::Error) -> Status {
    let said = error.to_string();
    match error {
        raft::Error::NoLeader
        | raft::Error::Unreachable(_)
        | raft::Error::Stopped
        | raft::Error::Fatal(_) => Status::unavailable(said),
        raft::Error::DeadlineExceeded { .. } => Status::deadline_exceeded(said),
        raft::Error::Overloaded { .. } => ErrorCode::Overloaded.status(said),
        raft::Error::DiskFull { .. } => ErrorCode::StorageFull.status(said),
        raft::Error::TooLarge { .. } => ErrorCode::RequestTooLarge.status(said),
        raft::Error::Refused(_) => Status::failed_precondition(said),
        raft::Error::Damaged { .. } => Status::data_loss(said),
        raft::Error::Io { .. } => Status::internal(said),
    }
}

pub fn from_refusal(refusal: Refusal) -> Status {
    match refusal {
        Refusal::NotFound(text) => proto::status(Code::NotFound, text),
        Refusal::Precondition(text) => proto::status(Code::FailedPrecondition, text),
        Refusal::Invalid(text) => proto::status(Code::InvalidArgument, text),
        Refusal::Exhausted(text) => proto::status(Code::ResourceExhausted, text),
    }
}

/// A message of a stream over its limit: the transport's own OUT_OF_RANGE is RESOURCE_EXHAUSTED here.
pub fn over_limit(status: Status) -> Status {
    match status.code() {
        Code::OutOfRange => proto::error_code::over_size_limit(status.message()),
        _ => status,
    }
}

/// A refusal of somebody who is known.
pub fn denied(why: Refusal) -> Status {
    proto::status(Code::PermissionDenied, why)
}

#[expect(clippy::needless_pass_by_value, reason = "for map_err")]
pub fn from_vault(error: VaultError) -> Status {
    match error {
        VaultError::TooLong => Status::invalid_argument(error.to_string()),
        VaultError::Locked => Status::failed_precondition(error.to_string()),
        VaultError::Damaged | VaultError::Encryption(_) => Status::internal(error.to_string()),
    }
}
