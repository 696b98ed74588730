//! Reads users' spreadsheets and text tables in a child process, and bounds the uploads that bring files.

use jobs::{Error, Job, Limits};
use metrics::process::{SMALL_BYTES, spare_memory};
use tonic::Status;

/// Blocks until the job is done. Its own error is about the file's content.
pub fn read<T, J: Job<Output = Result<T, String>>>(job: &J, files: &[&[u8]]) -> Result<T, Status> {
    let outcome = jobs::run(job, files, Limits::OFFICE_FILE).map_err(|error| {
        let cause = format!("reading the file {error}");
        match error {
            Error::Start(_) | Error::Frozen { .. } => {
                Status::aborted(format!("{cause}: try again"))
            }
            Error::Signal(_) | Error::Exit(_) => {
                Status::invalid_argument(format!("{cause}; save it again, or as CSV"))
            }
            _ => too_large(&cause),
        }
    })?;
    outcome.map_err(Status::invalid_argument)
}

/// A status that clients do not retry, since the same file would fail at the next node too.
pub fn too_large(cause: &str) -> Status {
    Status::failed_precondition(format!("{cause}: split it, or give the nodes more memory"))
}

/// Ends an upload as soon as the node has no memory for the further copies that its use will make.
pub fn check_upload(received_bytes: usize, further_copies: u64) -> Result<(), Status> {
    let needed = received_bytes as u64 * further_copies;
    if needed <= SMALL_BYTES || needed <= spare_memory() {
        return Ok(());
    }
    Err(Status::failed_precondition(format!(
        "the upload is too large for this node's spare memory, which was used up after {} MiB: send less, or give the nodes more memory",
        received_bytes >> 20
    )))
}
