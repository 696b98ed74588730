//! The memory and the file descriptors of this process, as Linux reports them.

use std::fs::read_to_string;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

/// What the warehouse's process takes, as its supervisor last measured. It shares the node's limit.
pub static WAREHOUSE_BYTES: AtomicU64 = AtomicU64::new(0);

#[derive(Clone, Copy, Debug)]
pub struct Usage {
    pub used: u64,
    pub limit: u64,
}

/// The first number after a label.
fn number(text: &str, label: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(label))?.split_whitespace().next()?.parse().ok()
}

/// Resident bytes with the warehouse's, and what they can grow to: by what the machine has left, within the control
/// group's limit and those of `ulimit`.
pub fn memory() -> Option<Usage> {
    let (status, limits) =
        (read_to_string("/proc/self/status").ok()?, read_to_string("/proc/self/limits").ok()?);
    let used = (number(&status, "VmRSS:")? << 10) + WAREHOUSE_BYTES.load(Ordering::Relaxed);
    let size = |label| number(&status, label).map(|kib| kib << 10);
    let left = [
        ("Max resident set", Some(used)),
        ("Max data size", size("VmData:")),
        ("Max address space", size("VmSize:")),
    ]
    .map(|(limit, size)| Some(number(&limits, limit)?.saturating_sub(size?)));
    let available = number(&read_to_string("/proc/meminfo").ok()?, "MemAvailable:")? << 10;
    let available = left.into_iter().flatten().fold(available, u64::min);
    Some(Usage { used, limit: (used + available).min(cgroup_limit().unwrap_or(u64::MAX)) })
}

/// Work that takes no more than this is never refused, so that a full node still loads a model or takes a correction.
pub const SMALL_BYTES: u64 = 64 << 20;

/// What this process may still take, leaving a tenth of its limit for the stream. Unlimited where it is unknown.
pub fn spare_memory() -> u64 {
    let spare = |Usage { used, limit }| (limit - limit / 10).saturating_sub(used);
    memory().map_or(u64::MAX, spare).max(SMALL_BYTES)
}

/// What a child, a view or a call may take: half of the spare memory, since others run beside it.
pub fn memory_budget() -> u64 {
    (spare_memory() / 2).max(SMALL_BYTES)
}

#[derive(Clone, Copy, Debug)]
pub struct ChildUsage {
    /// Resident, without the pages of programs and libraries.
    pub anonymous_bytes: u64,
    pub processor_ticks: u64,
}

pub fn of_child(id: u32) -> Option<ChildUsage> {
    let read = |file| read_to_string(format!("/proc/{id}/{file}")).ok();
    let (status, stat) = (read("status")?, read("stat")?);
    // The user and system times are the 12th and 13th field behind the program's name.
    let times = stat.rsplit_once(") ")?.1.split(' ').skip(11).take(2);
    Some(ChildUsage {
        anonymous_bytes: number(&status, "RssAnon:")? << 10,
        processor_ticks: times.filter_map(|it| it.parse::<u64>().ok()).sum(),
    })
}

/// Measures how much anonymous memory this process takes from a moment on. Zero where it is unknown.
#[derive(Clone, Copy, Debug)]
pub struct MemoryGauge {
    start_bytes: u64,
}

impl MemoryGauge {
    /// Resets the process's peak, so only the newest gauge has a true one.
    pub fn start() -> Self {
        drop(std::fs::write("/proc/self/clear_refs", "5"));
        Self { start_bytes: status_bytes("RssAnon:") }
    }

    pub fn bytes(self) -> u64 {
        status_bytes("RssAnon:").saturating_sub(self.start_bytes)
    }

    pub fn peak_bytes(self) -> u64 {
        status_bytes("VmHWM:").saturating_sub(status_bytes("RssFile:") + self.start_bytes)
    }
}

fn status_bytes(label: &str) -> u64 {
    let status = read_to_string("/proc/self/status").unwrap_or_default();
    number(&status, label).unwrap_or(0) << 10
}

fn cgroup_limit() -> Option<u64> {
    let groups = read_to_string("/proc/self/cgroup").ok()?;
    let own = groups.lines().find_map(|line| line.strip_prefix("0::/")).unwrap_or_default();
    let root = Path::new("/sys/fs/cgroup");
    let version_2 = Path::new(own).ancestors().map(|group| root.join(group).join("memory.max"));
    let own = groups.lines().find_map(|line| line.split_once(":memory:/")).unwrap_or_default().1;
    let version_1 = Path::new(own)
        .ancestors()
        .map(|group| root.join("memory").join(group).join("memory.limit_in_bytes"));
    let files = version_2.chain(version_1);
    files.filter_map(|file| number(&read_to_string(file).ok()?, "")).min()
}

pub fn descriptors() -> Option<Usage> {
    let limit = number(&read_to_string("/proc/self/limits").ok()?, "Max open files")?;
    Some(Usage { used: std::fs::read_dir("/proc/self/fd").ok()?.count() as u64, limit })
}
