//! What the process says when it ends. The errors of the rooms say their kind; the numbers are here alone.

use client::ClientError;
use replica::backup::BackupError;
use tonic::Code;
use warehouse::{FileError, FileFault};

/// The command succeeded, or a node was asked to stop.
pub const DONE: i32 = 0;
/// `hearth doctor` found something that needs attention.
pub const FINDINGS: i32 = 1;
/// Wrong usage or configuration. Do not restart a node until its file is corrected.
pub const USAGE: i32 = 2;
/// The request was refused or its object was not found, or a node cannot start.
pub const REFUSED: i32 = 3;
/// No node could answer. For a node, a port is in use or the disk fails: restart it.
pub const UNAVAILABLE: i32 = 4;
/// Data are damaged, lost or diverged (start the node with `--rebuild`), or were written by a newer program.
pub const DAMAGED: i32 = 5;
/// The bucket does not have a file of the lake.
pub const ABSENT: i32 = 6;
/// The consensus core died; start the process again.
pub const CORE_DIED: i32 = 70;

pub(crate) fn of_lake(fault: FileFault) -> i32 {
    match fault {
        FileFault::Unreachable => UNAVAILABLE,
        FileFault::Forbidden => REFUSED,
        FileFault::Absent => ABSENT,
        FileFault::Damaged => DAMAGED,
    }
}

pub(crate) fn of_client(error: &ClientError) -> i32 {
    if let ClientError::Refused(status) = error
        && let Some(error) = FileError::from_message(status.message())
    {
        return of_lake(error.fault);
    }
    match error {
        ClientError::Address(_) => USAGE,
        ClientError::Login(_) => REFUSED,
        ClientError::Unavailable { .. } => UNAVAILABLE,
        ClientError::Refused(_) if error.is_final() => REFUSED,
        ClientError::Refused(status) => match status.code() {
            Code::Unavailable | Code::ResourceExhausted | Code::DeadlineExceeded => UNAVAILABLE,
            Code::DataLoss => DAMAGED,
            _ => REFUSED,
        },
    }
}

pub(crate) fn of_backup(error: &BackupError) -> i32 {
    match error {
        BackupError::Warehouse(warehouse::Error::Lake(error)) => of_lake(error.fault),
        BackupError::Damaged { .. }
        | BackupError::Node { .. }
        | BackupError::Raft(raft::Error::Damaged { .. })
        | BackupError::Warehouse(warehouse::Error::Damaged { .. }) => DAMAGED,
        BackupError::Refused(_)
        | BackupError::Io { .. }
        | BackupError::Raft(raft::Error::Refused(_) | raft::Error::Io { .. }) => REFUSED,
        BackupError::Unavailable(_) | BackupError::Raft(_) | BackupError::Warehouse(_) => {
            UNAVAILABLE
        }
    }
}
