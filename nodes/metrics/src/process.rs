//! The memory and the file descriptors of this process, as Linux reports them.

use std::fs::read_to_string;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

/// What the warehouse's process takes, as its supervisor last measured. It shares the node's limit.
pub static WAREHOUSE_BYTES: AtomicU64 = AtomicU64::new(0);

/// What the running jobs take, as their supervisors last measured. They share the node's limit too.
static JOB_BYTES: AtomicU64 = AtomicU64::new(0);
/// What work that has been admitted in this process is expected to take.
static RESERVED_BYTES: AtomicU64 = AtomicU64::new(0);

/// Memory that is not spare for as long as this is held.
#[derive(Debug)]
pub struct Share {
    total: &'static AtomicU64,
    bytes: u64,
}

impl Share {
    pub fn of_job() -> Self {
        Self { total: &JOB_BYTES, bytes: 0 }
    }

    /// Returns the total of all shares of its kind.
    pub fn set(&mut self, bytes: u64) -> u64 {
        // The difference wraps around if it is negative, and so does the sum.
        let change = bytes.wrapping_sub(std::mem::replace(&mut self.bytes, bytes));
        self.total.fetch_add(change, Ordering::Relaxed).wrapping_add(change)
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.set(0);
    }
}

/// Why memory was not reserved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shortage {
    /// It is more than one call may take.
    OverBudget { budget_bytes: u64 },
    /// Other calls hold it now.
    Busy,
}

/// Reserves memory for a call. All calls together get half of what would be spare without them.
pub fn reserve(bytes: u64) -> Result<Share, Shortage> {
    let mut share = Share { total: &RESERVED_BYTES, bytes: 0 };
    if bytes <= UNRESERVED_BYTES {
        return Ok(share);
    }
    let budget_bytes = (unused_memory() / 2).max(SMALL_BYTES);
    if bytes > budget_bytes {
        return Err(Shortage::OverBudget { budget_bytes });
    }
    if share.set(bytes) > budget_bytes { Err(Shortage::Busy) } else { Ok(share) }
}

#[derive(Clone, Copy, Debug)]
pub struct Usage {
    pub used: u64,
    pub limit: u64,
}

/// The first number after a label.
fn number(text: &str, label: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(label))?.split_whitespace().next()?.parse().ok()
}

/// Resident bytes with those of all children, and what they can grow to: by what the machine has left, within the control
/// group's limit and those of `ulimit`.
pub fn memory() -> Option<Usage> {
    let (status, limits) =
        (read_to_string("/proc/self/status").ok()?, read_to_string("/proc/self/limits").ok()?);
    let children = WAREHOUSE_BYTES.load(Ordering::Relaxed) + JOB_BYTES.load(Ordering::Relaxed);
    let used = (number(&status, "VmRSS:")? << 10) + children;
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

/// A call that takes no more than this is not counted.
const UNRESERVED_BYTES: u64 = 16 << 20;

/// Leaves a tenth of the limit for the stream. Unlimited where it is unknown.
fn unused_memory() -> u64 {
    memory().map_or(u64::MAX, |Usage { used, limit }| (limit - limit / 10).saturating_sub(used))
}

/// What this process and its children may still take.
pub fn spare_memory() -> u64 {
    unused_memory().saturating_sub(RESERVED_BYTES.load(Ordering::Relaxed)).max(SMALL_BYTES)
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

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn jobs_count_as_used_and_calls_share_one_budget() {
        let (mut one, mut other) = (Share::of_job(), Share::of_job());
        assert_eq!(
            [one.set(5 << 40), other.set(2 << 40), one.set(1 << 40)],
            [5 << 40, 7 << 40, 3 << 40]
        );
        assert!(memory().unwrap().used > 3 << 40);
        drop((one, other));
        assert!(memory().unwrap().used < 1 << 40);

        let Err(Shortage::OverBudget { budget_bytes }) = reserve(1 << 50) else { panic!() };
        let most = budget_bytes / 4 * 3;
        let first = reserve(most).unwrap();
        assert_eq!(reserve(most).unwrap_err(), Shortage::Busy);
        assert!(reserve(1 << 20).is_ok());
        drop(first);
        assert!(reserve(most).is_ok());
    }
}
