//! Which process used how much of the processors, by the kernel's books.

use anyhow::Context as _;
use std::collections::HashMap;
use std::path::PathBuf;
use std::time::Instant;

/// The kernel counts in hundredths of a second where user programs read it.
const TICK_US: f64 = 10_000.0;
/// Where user and system time stand in `stat`, counted from behind the name.
const OWN_FIELD: usize = 11;
const CHILDREN_FIELD: usize = 13;

/// The books at one moment.
#[derive(Debug)]
pub(crate) struct Usage {
    taken: Instant,
    /// Of each process, this one last, in microseconds.
    own_us: Vec<f64>,
    machine_us: f64,
}

/// What was used between two moments.
#[derive(Debug)]
pub(crate) struct Used {
    /// Of each process, this one last, in microseconds.
    pub(crate) own_us: Vec<f64>,
    /// The share of all processors that somebody else had.
    pub(crate) others: f64,
}

impl Usage {
    /// Of these processes and of this one.
    pub(crate) fn now(pids: &[u32]) -> anyhow::Result<Self> {
        let own = std::process::id();
        let own_us: anyhow::Result<_> =
            pids.iter().chain([&own]).map(|pid| with_children_us(*pid, own)).collect();
        Ok(Self { taken: Instant::now(), own_us: own_us?, machine_us: machine_us()? })
    }

    pub(crate) fn until(&self, later: &Self) -> Used {
        let own_us: Vec<f64> =
            later.own_us.iter().zip(&self.own_us).map(|(later, sooner)| later - sooner).collect();
        let cores = std::thread::available_parallelism().map_or(1.0, |cores| cores.get() as f64);
        let wall_us = later.taken.duration_since(self.taken).as_secs_f64() * 1e6 * cores;
        let all_us = later.machine_us - self.machine_us;
        Used { others: ((all_us - own_us.iter().sum::<f64>()) / wall_us).max(0.0), own_us }
    }
}

/// How often each thread of some processes and of their children has gone to sleep, and so had to be woken.
#[derive(Debug)]
pub(crate) struct WakeUps(HashMap<PathBuf, u64>);

impl WakeUps {
    pub(crate) fn now(pids: &[u32]) -> Self {
        let all = pids.iter().flat_map(|pid| launcher::children(*pid).into_iter().chain([*pid]));
        let folders = all.filter_map(|pid| std::fs::read_dir(format!("/proc/{pid}/task")).ok());
        let counts = folders.flatten().filter_map(|thread| {
            let file = thread.ok()?.path().join("status");
            let text = std::fs::read_to_string(&file).ok()?;
            let count = text.lines().find_map(|it| it.strip_prefix("voluntary_ctxt_switches:"))?;
            Some((file, count.trim().parse().ok()?))
        });
        Self(counts.collect())
    }

    /// Threads that have ended in between are missing.
    pub(crate) fn until(&self, later: &Self) -> u64 {
        let before = |thread: &PathBuf| self.0.get(thread).copied().unwrap_or(0);
        later.0.iter().map(|(thread, count)| count.saturating_sub(before(thread))).sum()
    }
}

/// The children of this process, `own`, are the systems under test, and are counted apart.
fn with_children_us(pid: u32, own: u32) -> anyhow::Result<f64> {
    Ok(stat_us(&format!("/proc/{pid}"))? + if pid == own { 0.0 } else { children_us(pid) })
}

/// Of the children that run now, such as a node's SQL process, and of those that have ended.
pub(crate) fn children_us(pid: u32) -> f64 {
    let running = launcher::children(pid).into_iter().map(|it| stat_us(&format!("/proc/{it}")));
    running.chain([times_us(&format!("/proc/{pid}"), CHILDREN_FIELD)]).flatten().sum()
}

/// User and system time of a thread, or of a process with all its threads, also those that have ended; by its
/// folder in `/proc`.
pub(crate) fn stat_us(folder: &str) -> anyhow::Result<f64> {
    times_us(folder, OWN_FIELD)
}

fn times_us(folder: &str, field: usize) -> anyhow::Result<f64> {
    let text = std::fs::read_to_string(format!("{folder}/stat"))?;
    // The name, in parentheses, may hold anything.
    let (_, rest) = text.rsplit_once(')').context("no name in stat")?;
    let ticks = rest.split_whitespace().skip(field).take(2).map(str::parse::<f64>);
    Ok(ticks.sum::<Result<f64, _>>()? * TICK_US)
}

/// What all processors did but idle and wait; the last two columns are counted in the first already.
fn machine_us() -> anyhow::Result<f64> {
    let text = std::fs::read_to_string("/proc/stat")?;
    let line = text.lines().next().context("an empty stat")?;
    let ticks = line.split_whitespace().skip(1).take(8).map(str::parse::<f64>);
    let ticks = ticks.collect::<Result<Vec<f64>, _>>()?;
    let idle: f64 = ticks.iter().skip(3).take(2).sum();
    Ok((ticks.iter().sum::<f64>() - idle) * TICK_US)
}
