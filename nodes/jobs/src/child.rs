//! The child's side: it limits itself before it reads the first byte of a file.

use crate::{Header, Job, Limits, frames};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::io::{self, BufWriter, Write as _};

pub(crate) const NICE: i32 = 10;
const OPEN_FILES_MAX: u64 = 64;

/// Runs the job on standard input, and writes its result to standard output.
pub fn serve<J: Job>() -> io::Result<()> {
    let input = &mut io::stdin().lock();
    let header: Header = frames::receive(input)?;
    limit(header.limits)?;
    if !header.keeps_priority {
        priority::lower_to(NICE);
    }
    let job: J = frames::receive(input)?;
    let files = (0..header.files).map(|_| frames::read(input)).collect::<Result<_, _>>()?;
    let mut output = BufWriter::new(io::stdout());
    schema::stream::write(&mut output, &job.run(files))?;
    output.flush()
}

/// The process ends with its node, is the OOM killer's first choice, and leaves no core file.
pub(crate) fn become_expendable() -> io::Result<()> {
    #[cfg(target_os = "linux")]
    {
        // The signal comes when the supervising thread ends, which otherwise outlives the child.
        rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?;
        // Some sandboxes forbid this. The supervisor's limit still holds.
        drop(std::fs::write("/proc/self/oom_score_adj", "1000"));
    }
    Ok(setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) })?)
}

fn limit(limits: Limits) -> io::Result<()> {
    become_expendable()?;
    for (resource, value) in [
        (Resource::As, limits.address_space_mib << 20),
        (Resource::Cpu, limits.seconds),
        (Resource::Fsize, 0),
        (Resource::Nofile, OPEN_FILES_MAX),
    ] {
        // The soft limit of processor time sends SIGXCPU, and the hard one SIGKILL.
        let hard = value + u64::from(resource == Resource::Cpu);
        let hard = hard.min(getrlimit(resource).maximum.unwrap_or(u64::MAX));
        setrlimit(resource, Rlimit { current: Some(value.min(hard)), maximum: Some(hard) })?;
    }
    Ok(())
}
