//! Reads users' spreadsheets and text tables in a child process.

use jobs::{Error, Job, Limits};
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
