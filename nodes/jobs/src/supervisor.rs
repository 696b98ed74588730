//! The node's side: starts a child, feeds it, watches it, and says why it gave no result.

use crate::{COMMAND, Error, Header, Job, Limits, MEMORY_BYTES_MIN, frames, is_out_of_memory};
use metrics::process;
use rustix::process::Signal;
use std::io::{self, Read};
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::path::PathBuf;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

const WATCH_EVERY: Duration = Duration::from_millis(10);
/// A child that has used no processor time for so long is stopped or deadlocked.
const FROZEN_AFTER: Duration = Duration::from_secs(20);
/// Time on the clock for each second of processor time, since a child has a low priority.
const CLOCK_BY_CPU: u64 = 4;
const STDERR_BYTES_MAX: u64 = 64 << 10;

/// Blocks until the child has ended.
pub fn run<J: Job>(job: &J, files: &[&[u8]], limits: Limits) -> Result<J::Output, Error> {
    let header = Header { limits, keeps_priority: priority::is_kept(), files: files.len() };
    let header = postcard::to_vec(&header).map_err(io::Error::other)?;
    let job = postcard::to_vec(job).map_err(io::Error::other)?;
    let memory_bytes = limits.memory_bytes();
    let mut child = command::<J>()?.spawn()?;
    let (stdin, stdout, stderr) = (child.stdin.take(), child.stdout.take(), child.stderr.take());
    let (status, output, errors) = std::thread::scope(|scope| {
        // A child that has ended reads no more, and its status says why.
        scope.spawn(|| {
            let mut all = [&header[..], &job].into_iter().chain(files.iter().copied());
            stdin.map(|mut stdin| all.try_for_each(|frame| frames::write(&mut stdin, frame)))
        });
        let output = scope.spawn(|| read_up_to(stdout, memory_bytes));
        let errors = scope.spawn(|| read_up_to(stderr, STDERR_BYTES_MAX));
        let status = watch(&mut child, limits, memory_bytes);
        if status.is_err() {
            drop(child.kill().and_then(|()| child.wait()));
        }
        (status, output.join().unwrap_or_default(), errors.join().unwrap_or_default())
    });
    let status = status?;
    if status.success() {
        // Only a result that was cut at its limit cannot be decoded.
        return postcard::from_bytes(&output).map_err(|_| out_of_memory(limits, memory_bytes));
    }
    // Standard error may quote the file, so it is not passed on.
    Err(match status.signal() {
        _ if is_out_of_memory(&String::from_utf8_lossy(&errors)) => {
            Error::MemoryLimit { mib: limits.address_space_mib }
        }
        Some(signal) if signal == Signal::XCPU.as_raw() => {
            Error::ProcessorTime { seconds: limits.seconds }
        }
        Some(signal) if signal == Signal::KILL.as_raw() => Error::Killed,
        Some(signal) => Error::Signal(signal),
        None => Error::Exit(status.code().unwrap_or(-1)),
    })
}

pub(crate) fn own_program(name: &str) -> io::Result<Command> {
    // By this name it is the program that runs, also after an update has replaced its file.
    let itself = PathBuf::from("/proc/self/exe");
    let mut command = Command::new(if itself.exists() { itself } else { std::env::current_exe()? });
    command.arg0("hearth").args([COMMAND, name]);
    Ok(command)
}

fn command<J: Job>() -> io::Result<Command> {
    let mut command = own_program(J::NAME)?;
    command.current_dir("/").env_clear().envs(J::ENVIRONMENT.iter().copied());
    for name in ["LD_LIBRARY_PATH", "DYLD_FALLBACK_LIBRARY_PATH"] {
        #[expect(clippy::disallowed_methods, reason = "passed on to a process of this program")]
        command.envs(std::env::var_os(name).map(|value| (name, value)));
    }
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    Ok(command)
}

/// Returns an error while the child still runs.
fn watch(child: &mut Child, limits: Limits, memory_bytes: u64) -> Result<ExitStatus, Error> {
    let (begun, seconds) = (Instant::now(), limits.seconds * CLOCK_BY_CPU);
    let (mut ticks, mut progressed, mut share) = (0, begun, process::Share::of_job());
    loop {
        if let Some(status) = child.try_wait()? {
            return Ok(status);
        }
        if let Some(now) = process::of_child(child.id()) {
            if now.anonymous_bytes > memory_bytes {
                return Err(out_of_memory(limits, memory_bytes));
            }
            // Other children may have grown since it began. Like SQL, it may take as much as it leaves spare.
            if share.set(now.anonymous_bytes) > MEMORY_BYTES_MIN
                && now.anonymous_bytes > process::SMALL_BYTES
                && now.anonymous_bytes > process::spare_memory()
            {
                return Err(Error::NodeMemory { mib: now.anonymous_bytes >> 20 });
            }
            if std::mem::replace(&mut ticks, now.processor_ticks) != ticks {
                progressed = Instant::now();
            } else if progressed.elapsed() > FROZEN_AFTER {
                return Err(Error::Frozen { seconds: FROZEN_AFTER.as_secs() });
            }
        }
        if begun.elapsed().as_secs() >= seconds {
            return Err(Error::Timeout { seconds });
        }
        std::thread::sleep(WATCH_EVERY);
    }
}

fn out_of_memory(limits: Limits, memory_bytes: u64) -> Error {
    let mib = memory_bytes >> 20;
    if mib < limits.address_space_mib {
        Error::NodeMemory { mib }
    } else {
        Error::MemoryLimit { mib }
    }
}

/// The rest is read and dropped, so that the child does not wait.
fn read_up_to(stream: Option<impl Read>, bytes_max: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    if let Some(mut stream) = stream {
        drop(stream.by_ref().take(bytes_max).read_to_end(&mut bytes));
        drop(io::copy(&mut stream, &mut io::sink()));
    }
    bytes
}
