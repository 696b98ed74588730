//! What the threads of a node use of the processors, by what they do.

use super::usage::{children_us, stat_us};
use std::fmt::Write as _;

/// Tokio gives one name to the threads that serve sockets, which it starts first, and to those that may block.
const TOKIO: &str = "tokio-rt-worker";
const STAGES: [&str; 5] = ["API and log", "flush", "apply", "record", "other"];
const DOOR_AND_LOG: usize = 0;
const FLUSH: usize = 1;
const APPLY: usize = 2;
const RECORD: usize = 3;
const OTHER: usize = 4;

/// Microseconds by stage since a node began.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stages([f64; STAGES.len()]);

impl Stages {
    pub(crate) fn of(pid: u32) -> anyhow::Result<Self> {
        let tasks = std::fs::read_dir(format!("/proc/{pid}/task"))?.flatten();
        let mut ids: Vec<u32> =
            tasks.filter_map(|task| task.file_name().to_str()?.parse().ok()).collect();
        // Ids wrap around, and a process is older than its threads.
        ids.sort_by_key(|id| id.wrapping_sub(pid));
        let mut workers = 0..std::thread::available_parallelism()?.get();
        let mut used = [0.0; STAGES.len()];
        for id in ids {
            let task = format!("/proc/{pid}/task/{id}");
            let (Ok(name), Ok(us)) =
                (std::fs::read_to_string(format!("{task}/comm")), stat_us(&task))
            else {
                continue;
            };
            let stage = match name.trim() {
                TOKIO if workers.next().is_some() => DOOR_AND_LOG,
                TOKIO | "raft-blocking" => continue,
                "raft" => DOOR_AND_LOG,
                "chunked_wal_flu" => FLUSH,
                "recorder" => RECORD,
                _ => OTHER,
            };
            used[stage] += us;
        }
        // Threads that apply come and go, so theirs is the rest.
        used[APPLY] = stat_us(&format!("/proc/{pid}"))? - used.iter().sum::<f64>();
        used[RECORD] += children_us(pid);
        Ok(Self(used))
    }
}

/// Markdown: what each of so many things has cost between two moments; the first node leads.
pub(crate) fn table(before: &[Stages], after: &[Stages], (count, one): (usize, &str)) -> String {
    let mut text = format!(
        "| processor us {one} | {} | all |\n|---|{}\n",
        STAGES.join(" | "),
        "--:|".repeat(STAGES.len() + 1)
    );
    for (at, (before, after)) in before.iter().zip(after).enumerate() {
        let each = after.0.iter().zip(before.0).map(|(to, from)| (to - from) / count as f64);
        let cells: Vec<_> = each.clone().chain([each.sum()]).map(|us| format!("{us:.2}")).collect();
        let role = if at == 0 { "leader" } else { "follower" };
        // Writing into a string cannot fail.
        let _ = writeln!(text, "| {role} | {} |", cells.join(" | "));
    }
    text
}
