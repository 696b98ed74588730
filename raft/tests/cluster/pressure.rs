//! Snapshots and purges while writers press.
//!
//! openraft #2116: the core unwraps the id of the first entry to apply (`raft_core.rs`,
//! `run_save_committed_and_apply`). When a follower takes a whole snapshot, the ids of all entries
//! it covers are forgotten at once, while the command that installs it may still wait behind
//! another one; if entries that were in the follower's log before become due for applying in this
//! moment, their ids are gone and the core panics. Building a snapshot at home cannot do it, for
//! only applied entries are purged.
//!
//! What keeps it away from us:
//! - A follower gets a whole snapshot only if it lacks more than `keep_entries` (20,000) entries.
//!   A leader proposes at most `entries_in_flight` (2) at a time, of up to 4096 commands each, so
//!   a follower is that far behind only when it was away.
//! - It takes in one snapshot at a time, and the next one only when the last is installed
//!   (`peer/incoming.rs`), so no purge of an earlier one is ever queued before an install.
//! - If the core dies all the same, `Raft::failed` says so and the process ends to be restarted; a
//!   restart applies nothing before it has loaded its snapshot.
//!
//! What it did find, with our own code at fault: a transfer that was cut between the last piece
//! and the end of its installation took the file away under the core, which died of it; and a
//! stream to a follower that outlived its place in the log skipped what was purged.
//!
//! The test takes the first guard away: hardly any log is kept, entries hold one small command, a
//! thousand are in flight, and the ways to the followers are shut again and again. In a
//! release build on two cores that is more than 16,000 entries/s, the rate the issue tells of.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use raft::{Config, Member};
use tokio::task::JoinSet;

use crate::machine::Machine;
use crate::nodes::{Group, LONG, eventually, settings, start};
use crate::proxy::Proxy;

const WRITERS: u64 = 1024;
/// Distinct commands of a writer: the state stays small however long the test runs.
const SERIALS: u64 = 20;

fn harsh(config: &mut Config) {
    config.batch_commands_max = 1;
    config.entries_in_flight = 1024;
    config.snapshot_entries = 500;
    config.keep_entries = 5;
    config.log_chunk_bytes = 1 << 20;
    // A busy machine must not make elections of it.
    config.election_min_ms = 3000;
    config.election_max_ms = 4000;
}

/// Three nodes; the followers 2 and 3 are reached through proxies.
async fn group() -> (Group, Vec<Proxy>) {
    let dir = tempfile::tempdir().unwrap();
    let mut nodes = std::collections::BTreeMap::new();
    for id in 1..=3 {
        let mut config = settings(&dir, id);
        harsh(&mut config);
        nodes.insert(id, start(config).await.unwrap());
    }
    let group = Group { dir, nodes, down: std::collections::BTreeMap::new() };
    let mut members = group.members();
    let mut proxies = Vec::new();
    for id in 2..=3 {
        let proxy = Proxy::to(group.raft(id).local_addr()).await;
        members.insert(id, Member::new(proxy.address.to_string()));
        proxies.push(proxy);
    }
    // Alone it stands for election at once, and nobody against it.
    group.raft(1).bootstrap(members).await.unwrap();
    assert_eq!(group.leader().await, 1);
    group.settle().await;
    (group, proxies)
}

async fn press(length: Duration) {
    let (group, proxies) = group().await;
    let over = Arc::new(AtomicBool::new(false));
    let total = Arc::new(AtomicU64::new(0));
    let before = group.raft(1).status().last_log_index;
    let began = Instant::now();
    let mut writers = JoinSet::new();
    for writer in 0..WRITERS {
        let (raft, over, total) = (group.raft(1).clone(), over.clone(), total.clone());
        writers.spawn(async move {
            let mut serial = 0;
            while !over.load(Ordering::Relaxed) {
                let command = format!("w/{writer}-{}-{:0200}", serial % SERIALS, 0);
                raft.propose_within(command.into(), LONG).await.unwrap();
                serial += 1;
                total.fetch_add(1, Ordering::Relaxed);
            }
            serial
        });
    }
    let mut installs = 0;
    while began.elapsed() < length {
        for (proxy, id) in proxies.iter().zip(2..) {
            let restored = || group.nodes[&id].machine.state.lock().restored;
            proxy.shut(true);
            // openraft postpones a purge while a stream may need the entries, so no fixed pause is enough.
            eventually("the leader purges entries that the follower lacks", || {
                group.raft(1).status().purged > group.raft(id).status().last_log_index + WRITERS
            })
            .await;
            let earlier = restored();
            proxy.shut(false);
            eventually("the follower installs a snapshot", || restored() > earlier).await;
            installs += 1;
        }
        for node in group.nodes.values() {
            let failed = tokio::time::timeout(Duration::ZERO, node.raft.failed()).await;
            assert!(failed.is_err(), "node {:?}: {failed:?}", node.raft);
        }
    }
    over.store(true, Ordering::Relaxed);
    let mut distinct = 0;
    while let Some(done) = writers.join_next().await {
        distinct += done.unwrap().min(SERIALS);
    }
    let took = began.elapsed().as_secs_f64();
    group.settle().await;
    let leader = group.leader().await;
    let machine: &Machine = &group.nodes[&leader].machine;
    assert_eq!(machine.sum("w"), distinct);
    let status = group.raft(leader).status();
    let entries = status.last_log_index - before;
    let rate = entries as f64 / took;
    let total = total.load(Ordering::Relaxed);
    println!("{total} commands, {entries} entries, {rate:.0} entries/s in {took:.0} s");
    println!("{installs} snapshots installed; {status:?}");
    assert!(status.purged > 100, "the log was purged meanwhile");
    assert!(installs > 0, "a follower took a snapshot meanwhile");
    group.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn snapshots_and_purges_under_load_stop_no_node() {
    press(length()).await;
}

/// Five seconds, or `HEARTH_PRESSURE_S` for rare interleavings.
#[expect(
    clippy::disallowed_methods,
    reason = "how long a test runs is not a setting of the product"
)]
fn length() -> Duration {
    let asked = std::env::var("HEARTH_PRESSURE_S").ok().and_then(|seconds| seconds.parse().ok());
    Duration::from_secs(asked.unwrap_or(5))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_queue_refuses_and_recovers() {
    let group = Group::found(|config| {
        config.propose_queue_max = 4;
        config.entries_in_flight = 1;
        config.batch_commands_max = 1;
    })
    .await;
    let leader = group.leader().await;
    let mut calls = JoinSet::new();
    for serial in 0..200 {
        let raft = group.raft(leader).clone();
        calls.spawn(async move { raft.propose(Bytes::from(format!("q/{serial}"))).await });
    }
    let (mut done, mut refused) = (0, 0);
    while let Some(outcome) = calls.join_next().await {
        match outcome.unwrap() {
            Ok(_) => done += 1,
            Err(raft::Error::Overloaded { limit: 4 }) => refused += 1,
            Err(other) => panic!("{other}"),
        }
    }
    assert!(done > 0 && refused > 0, "{done} done, {refused} refused");
    group.raft(leader).propose(Bytes::from_static(b"q/last")).await.unwrap();
    assert_eq!(group.nodes[&leader].machine.sum("q"), done + 1);
    group.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_short_of_disk_refuses_and_stays_in_office() {
    let group = Group::found(|config| config.disk_reserve_bytes = u64::MAX).await;
    let leader = group.leader().await;
    let refused = group.raft(leader).propose(Bytes::from_static(b"d/1")).await.unwrap_err();
    assert!(matches!(refused, raft::Error::DiskFull { .. }), "{refused}");
    let follower = group.follower().await;
    let forwarded = group.raft(follower).propose(Bytes::from_static(b"d/1")).await.unwrap_err();
    assert!(matches!(forwarded, raft::Error::DiskFull { .. }), "{forwarded}");
    assert!(forwarded.is_retryable());
    for node in [leader, follower] {
        group.raft(node).propose_urgent(Bytes::from(format!("u/{node}"))).await.unwrap();
    }
    let blob = group.raft(leader).put_blob(Bytes::from_static(b"model")).await;
    assert!(matches!(blob, Err(raft::Error::DiskFull { .. })), "{blob:?}");
    group.raft(follower).linearize().await.unwrap();
    group.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_short_of_disk_hands_over_to_one_with_room() {
    let full = |config: &mut Config| {
        if config.node_id != 2 {
            config.disk_reserve_bytes = u64::MAX;
        }
    };
    let group = Group::found(full).await;
    // Whoever was elected first, it ends with the only node that can take commands, and stays.
    eventually("the node with room leads", || group.raft(2).is_leader()).await;
    for _ in 0..20 {
        group.raft(1).propose(Bytes::from_static(b"d/1")).await.unwrap();
    }
    assert!(group.raft(2).is_leader());
    group.shutdown().await;
}
