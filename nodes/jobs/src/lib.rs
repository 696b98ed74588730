//! Runs users' work in child processes of this program: a job for one file, or a service that stays.

mod channel;
mod child;
pub mod frames;
mod service;
mod supervisor;

pub use channel::Channel;
pub use child::serve;
pub use service::{Health, Parent, Service, lower_priority};
pub use supervisor::run;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The first argument of a child process. The second is the job's name.
pub const COMMAND: &str = "job";
/// Even a node without spare memory has to validate the shipped models.
const MEMORY_BYTES_MIN: u64 = 128 << 20;

pub trait Job: Serialize + DeserializeOwned {
    const NAME: &'static str;
    /// Variables that the child needs. It inherits only the path of the libraries.
    const ENVIRONMENT: &'static [(&'static str, &'static str)] = &[];
    type Output: Serialize + DeserializeOwned;

    /// Called in the child.
    fn run(self, files: Vec<Vec<u8>>) -> Self::Output;
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Limits {
    /// A child never gets more than half of the node's spare memory.
    pub address_space_mib: u64,
    /// Processor time. It may take four times as long on the clock.
    pub seconds: u64,
}

/// The first frame of a job's input. The job and its files follow.
#[derive(Serialize, Deserialize)]
struct Header {
    limits: Limits,
    keeps_priority: bool,
    files: usize,
}

impl Limits {
    /// Enough for the largest file that an import takes.
    pub const OFFICE_FILE: Self = Self { address_space_mib: 8 << 10, seconds: 300 };

    fn memory_bytes(self) -> u64 {
        let share = metrics::process::memory_budget().max(MEMORY_BYTES_MIN);
        share.min(self.address_space_mib << 20)
    }
}

/// Why a job has no result. Each message continues a subject, such as "its validation".
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("could not be started: {0}")]
    Start(#[from] std::io::Error),
    #[error("asked for more memory than the {mib} MiB it may have")]
    MemoryLimit { mib: u64 },
    #[error("needs more memory than the {mib} MiB that this node can spare")]
    NodeMemory { mib: u64 },
    #[error("took more than {seconds} s of processor time and was stopped")]
    ProcessorTime { seconds: u64 },
    #[error("did not end within {seconds} s and was stopped")]
    Timeout { seconds: u64 },
    #[error("made no progress for {seconds} s and was stopped")]
    Frozen { seconds: u64 },
    #[error("was killed by the system, most likely for want of memory")]
    Killed,
    #[error("was ended by signal {0}: the file broke it")]
    Signal(i32),
    #[error("ended with status {0} and no result")]
    Exit(i32),
}

/// Whether a message is that of a failed allocation in Rust, C++ or ONNX Runtime.
pub fn is_out_of_memory(message: &str) -> bool {
    ["bad_alloc", "bad allocation", "Failed to allocate memory", "memory allocation of"]
        .iter()
        .any(|words| message.contains(words))
}
