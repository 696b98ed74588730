//! Reads users' spreadsheets and text tables in a child process, and bounds the uploads that bring files.

use jobs::{Error, Job, Limits};
use metrics::process::{SMALL_BYTES, spare_memory};
use proto::status;
use schema::Text;
use tonic::{Code, Status};

schema::messages! {
    file_memory(work, mib):
        "{work} needs more memory than the {mib} MiB that this node can spare: split it, or give the nodes more memory",
        zh: "处理这个文件所需的内存超过了服务器的余量（{mib} MiB），请改用较小的文件";
    upload_memory(mib):
        "the upload is too large for this node's spare memory, which was used up after {mib} MiB: send less, or give \
        the nodes more memory",
        zh: "上传到 {mib} MiB 时，服务器的内存余量已不足，请改用较小的文件";
    file_reading_aborted(cause): "reading the file {cause}: try again", zh: "读取文件时中断，请重试";
    file_reading_crashed(cause): "reading the file {cause}; save it again, or as CSV",
        zh: "文件无法读取，请重新保存，或另存为 CSV";
    file_reading_over_limit(cause): "reading the file {cause}: split it, or give the nodes more memory",
        zh: "读取这个文件所需的时间或内存过多，请把文件拆小后再试";
}

/// Blocks until the job is done. Its own error is about the file's content.
pub fn read<T, E: Into<Text>, J: Job<Output = Result<T, E>>>(
    job: &J,
    files: &[&[u8]],
) -> Result<T, Status> {
    let outcome = jobs::run(job, files, Limits::OFFICE_FILE).map_err(|error| {
        let cause = error.to_string();
        match error {
            Error::Start(_) | Error::Frozen { .. } => {
                status(Code::Aborted, file_reading_aborted(cause))
            }
            Error::Signal(_) | Error::Exit(_) => {
                status(Code::InvalidArgument, file_reading_crashed(cause))
            }
            Error::NodeMemory { mib } => too_large(file_memory("reading the file", mib)),
            _ => too_large(file_reading_over_limit(cause)),
        }
    })?;
    outcome.map_err(|text| status(Code::InvalidArgument, text))
}

/// A status that clients do not retry, since the same file would fail at the next node too.
pub fn too_large(text: Text) -> Status {
    status(Code::FailedPrecondition, text)
}

/// Ends an upload as soon as the node has no memory for the further copies that its use will make.
pub fn check_upload(received_bytes: usize, further_copies: u64) -> Result<(), Status> {
    let needed = received_bytes as u64 * further_copies;
    if needed <= SMALL_BYTES || needed <= spare_memory() {
        return Ok(());
    }
    Err(too_large(upload_memory(received_bytes >> 20)))
}
