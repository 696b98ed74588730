//! The memory and the file descriptors of this process, as Linux reports them.

use std::fs::read_to_string;
use std::path::Path;

#[derive(Clone, Copy, Debug)]
pub(super) struct Usage {
    pub(super) used: u64,
    pub(super) limit: u64,
}

/// The first number after a label.
fn number(text: &str, label: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(label))?.split_whitespace().next()?.parse().ok()
}

/// Resident bytes, and what they can grow to: by what the machine has left, and within the control group's limit.
pub(super) fn memory() -> Option<Usage> {
    let used = number(&read_to_string("/proc/self/status").ok()?, "VmRSS:")? << 10;
    let available = number(&read_to_string("/proc/meminfo").ok()?, "MemAvailable:")? << 10;
    Some(Usage { used, limit: (used + available).min(cgroup_limit().unwrap_or(u64::MAX)) })
}

fn cgroup_limit() -> Option<u64> {
    let groups = read_to_string("/proc/self/cgroup").ok()?;
    let own = groups.lines().find_map(|line| line.strip_prefix("0::/")).unwrap_or_default();
    let root = Path::new("/sys/fs/cgroup");
    let version_2 = Path::new(own).ancestors().map(|group| root.join(group).join("memory.max"));
    let files = version_2.chain([root.join("memory/memory.limit_in_bytes")]);
    files.filter_map(|file| number(&read_to_string(file).ok()?, "")).min()
}

pub(super) fn descriptors() -> Option<Usage> {
    let limit = number(&read_to_string("/proc/self/limits").ok()?, "Max open files")?;
    Some(Usage { used: std::fs::read_dir("/proc/self/fd").ok()?.count() as u64, limit })
}
