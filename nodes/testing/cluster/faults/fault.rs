//! The faults: how each is done to the cluster. [`Cluster::heal`] undoes them all.

use crate::cluster::Cluster;
use crate::damage;
use crate::process::Process;
use crate::proxy::Wire;
use crate::shim::{Control, Scope};
use rand::RngExt as _;
use rand_chacha::ChaCha8Rng;
use rustix::process::Signal;
use std::time::{Duration, Instant};

/// Less than a leader keeps free, and enough to go on for a while.
const NEARLY_FULL_BYTES: u64 = 64 << 20;
/// A node looks at its disk every second.
const DISK_IS_SEEN_WITHIN: Duration = Duration::from_millis(1_500);
const CRASHING: &str =
    "SELECT (repeat('[', 600000) || repeat(']', 600000))::JSON::VARIANT::VARCHAR";
const MINUTE_US: i64 = 60_000_000;
const HOUR_US: i64 = 60 * MINUTE_US;

schema::words! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub(crate) enum Fault: name {
        KillLeader "leader killed",
        KillFollower "follower killed",
        KillAll "all killed at once",
        KillOnSlowDisks "leader killed while every fsync takes 450 ms",
        PauseLeader "leader paused",
        PauseFollower "follower paused",
        IsolateLeader "leader cut off",
        Bridge "two nodes cut from each other",
        LeaderHearsNothing "leader sends, hears nothing",
        LeaderSaysNothing "leader hears, sends nothing",
        Flapping "leader's links flap",
        Delay "every link slow",
        Reset "leader's connections reset",
        ByteFlip "bits flipped on the way",
        Cable "leader's cable pulled",
        HungSyncLeader "leader's fsync hangs",
        HungSyncFollower "follower's fsync hangs",
        SyncFailsLeader "leader's log fsync fails, later its machine restarts",
        SyncFailsWarehouse "leader's warehouse fsync fails once",
        FullLeader "leader's log: ENOSPC",
        FullFollower "follower: ENOSPC",
        ShortLeader "leader's disk nearly full",
        FilledLeader "leader's disk filled up",
        ClockAhead "leader's clock an hour ahead",
        ClockBehind "leader's clock an hour behind",
        PowerCut "leader's power cut, unsynced bytes lost",
        BitRot "a bit of a follower's log flipped",
        LostDisk "a follower's disk exchanged for an empty one",
        FounderLost "the founder's disk exchanged for an empty one",
        KillSqlProcesses "every SQL process killed",
        FreezeSqlProcesses "every SQL process frozen",
        CrashingStatement "an analyst's statement crashes DuckDB on every node",
    }
}

impl Fault {
    /// Whether it must end no node.
    pub(crate) fn is_contained(self) -> bool {
        matches!(
            self,
            Self::KillSqlProcesses
                | Self::FreezeSqlProcesses
                | Self::CrashingStatement
                | Self::SyncFailsWarehouse
        )
    }

    /// Why this machine or this program cannot have it.
    pub(crate) fn missing(self, cluster: &Cluster) -> Option<&'static str> {
        let needs_shim = matches!(
            self,
            Self::HungSyncLeader
                | Self::KillOnSlowDisks
                | Self::HungSyncFollower
                | Self::SyncFailsLeader
                | Self::SyncFailsWarehouse
                | Self::FullLeader
                | Self::FullFollower
                | Self::ClockAhead
                | Self::ClockBehind
                | Self::PowerCut
        );
        match self {
            Self::Cable if !cluster.ground.cable(1, true) => {
                Some("there are no cables on loopback")
            }
            Self::BitRot | Self::LostDisk | Self::FounderLost if !damage::can_rebuild() => {
                Some("serve has no --rebuild")
            }
            Self::ShortLeader | Self::FilledLeader if cluster.nodes[0].volume.is_none() => {
                Some("no file systems of their own")
            }
            _ if needs_shim && cluster.nodes[0].control.is_none() => {
                Some("no shim: run `make faults`")
            }
            _ => None,
        }
    }

    /// How long the fault lasts.
    pub(crate) fn hold(self, dice: &mut ChaCha8Rng, is_long: bool) -> Duration {
        let between = |dice: &mut ChaCha8Rng, least: u64, most: u64| {
            Duration::from_millis(dice.random_range(least..=most))
        };
        match self {
            Self::KillLeader | Self::KillFollower => between(dice, 100, 1_500),
            Self::KillAll
            | Self::PowerCut
            | Self::BitRot
            | Self::LostDisk
            | Self::FounderLost
            | Self::SyncFailsLeader => between(dice, 0, 300),
            // From a hiccup to long after everybody else has gone on; short pauses more often.
            Self::PauseLeader | Self::PauseFollower => {
                let most: f64 = if is_long { 30_000.0 } else { 8_000.0 };
                let power = dice.random_range(100_f64.ln()..most.ln());
                Duration::from_millis(power.exp() as u64)
            }
            Self::HungSyncLeader | Self::FreezeSqlProcesses => {
                between(dice, 3_000, if is_long { 15_000 } else { 5_000 })
            }
            _ => between(dice, 1_500, if is_long { 8_000 } else { 3_000 }),
        }
    }
}

/// What was done, to be asked afterwards whether it showed any effect.
#[derive(Debug)]
pub(crate) struct Done {
    pub(crate) begun: Instant,
    pub(crate) node: u64,
    flipped_before: u64,
    hits_before: i64,
    sql_restarts_before: usize,
}

/// Does a fault; it goes on when this returns, for all but flapping, which takes its time.
pub(crate) async fn inject(
    fault: Fault,
    cluster: &Cluster,
    dice: &mut ChaCha8Rng,
    hold: Duration,
) -> Done {
    let leader = cluster.leader().await;
    let others = cluster.others(leader);
    let follower = others[dice.random_range(0..others.len())];
    let node = match fault {
        Fault::KillFollower
        | Fault::PauseFollower
        | Fault::HungSyncFollower
        | Fault::FullFollower
        | Fault::BitRot
        | Fault::LostDisk => follower,
        Fault::FounderLost => 1,
        _ => leader,
    };
    let hits_before = cluster.node(node).control.as_ref().map_or(0, Control::hits);
    let (flipped_before, sql_restarts_before) = (cluster.net.flipped(), sql_restarts(cluster));
    match fault {
        Fault::KillLeader | Fault::KillFollower => cluster.node(node).kill(),
        Fault::KillOnSlowDisks => {
            for process in cluster.nodes.iter() {
                process.control.as_ref().unwrap().slow_down(450);
            }
            cluster.node(node).kill();
        }
        Fault::KillAll => cluster.nodes.iter().for_each(Process::kill),
        Fault::PauseLeader | Fault::PauseFollower => cluster.node(node).pause(true),
        Fault::IsolateLeader => between(cluster, leader, &others, Wire::Stall),
        Fault::Bridge => {
            let (a, b) = (follower, cluster.others(follower)[dice.random_range(0..others.len())]);
            cluster.net.set_both(a, b, Wire::Stall);
        }
        Fault::LeaderHearsNothing => {
            for other in &others {
                cluster.net.set(*other, leader, Wire::Stall);
            }
        }
        Fault::LeaderSaysNothing => {
            for other in &others {
                cluster.net.set(leader, *other, Wire::Stall);
            }
        }
        Fault::Flapping => flap(cluster, leader, &others, dice, hold).await,
        Fault::Delay => {
            let late = Wire::Delay(Duration::from_millis(20), Duration::from_millis(60));
            for id in cluster.ids() {
                between(cluster, id, &cluster.others(id), late);
            }
        }
        Fault::Reset => others.iter().for_each(|other| cluster.net.reset(leader, *other, true)),
        Fault::ByteFlip => between(cluster, leader, &others, Wire::Flip(0.05)),
        Fault::Cable => drop(cluster.ground.cable(leader, false)),
        Fault::ShortLeader => {
            squeeze(cluster, node, NEARLY_FULL_BYTES);
            tokio::time::sleep(DISK_IS_SEEN_WITHIN).await;
        }
        Fault::FilledLeader => squeeze(cluster, node, 0),
        Fault::PowerCut => damage::cut_power(cluster.node(node)).await,
        Fault::BitRot => damage::rot(cluster.node(node), dice).await,
        Fault::LostDisk | Fault::FounderLost => damage::lose_disk(cluster, node).await,
        Fault::SyncFailsLeader => damage::fail_flush(cluster.node(node)).await,
        Fault::KillSqlProcesses => signal_children(cluster, Signal::KILL),
        Fault::FreezeSqlProcesses => signal_children(cluster, Signal::STOP),
        Fault::CrashingStatement => {
            for process in cluster.nodes.iter() {
                process.flight().query(CRASHING).await.unwrap_err();
            }
        }
        _ => steer(fault, node, cluster.node(node).control.as_ref().unwrap()),
    }
    Done { begun: Instant::now(), node, flipped_before, hits_before, sql_restarts_before }
}

fn signal_children(cluster: &Cluster, signal: Signal) {
    cluster.nodes.iter().for_each(|node| node.signal_children(signal));
}

fn sql_restarts(cluster: &Cluster) -> usize {
    cluster
        .nodes
        .iter()
        .map(|node| node.log().matches("the SQL process is restarted").count())
        .sum()
}

fn steer(fault: Fault, node: u64, control: &Control) {
    // What a clock said counts for some seconds after it is put right, and two that are wrong alike win.
    let off_us = HOUR_US + node as i64 * MINUTE_US;
    match fault {
        Fault::HungSyncLeader | Fault::HungSyncFollower => control.hang(Scope::Everything),
        Fault::SyncFailsWarehouse => control.fail_one_sync(Scope::Others),
        Fault::FullLeader => control.fill(Scope::Raft),
        Fault::FullFollower => control.fill(Scope::Everything),
        Fault::ClockAhead => control.shift_clock(off_us),
        Fault::ClockBehind => control.shift_clock(-off_us),
        other => unreachable!("{other:?} is not the shim's"),
    }
}

fn squeeze(cluster: &Cluster, node: u64, leave_bytes: u64) {
    cluster.node(node).volume.as_ref().unwrap().squeeze(leave_bytes);
}

fn between(cluster: &Cluster, node: u64, others: &[u64], wire: Wire) {
    for other in others {
        cluster.net.set_both(node, *other, wire);
    }
}

/// Cuts and mends the leader's links by turns, each way by itself.
async fn flap(
    cluster: &Cluster,
    leader: u64,
    others: &[u64],
    dice: &mut ChaCha8Rng,
    hold: Duration,
) {
    let begun = Instant::now();
    while begun.elapsed() < hold {
        for other in others {
            for (from, to) in [(leader, *other), (*other, leader)] {
                let wire = if dice.random_bool(0.6) { Wire::Stall } else { Wire::Pass };
                cluster.net.set(from, to, wire);
            }
        }
        tokio::time::sleep(Duration::from_millis(dice.random_range(50..700))).await;
    }
}

impl Done {
    /// True where the fault left a trace, or needs none to be sure that it was there.
    pub(crate) fn has_shown(&self, fault: Fault, cluster: &Cluster) -> bool {
        match fault {
            Fault::ByteFlip => cluster.net.flipped() > self.flipped_before,
            Fault::HungSyncLeader
            | Fault::HungSyncFollower
            | Fault::SyncFailsLeader
            | Fault::SyncFailsWarehouse
            | Fault::FullLeader
            | Fault::FullFollower
            | Fault::PowerCut => {
                let hits = cluster.node(self.node).control.as_ref().map_or(0, Control::hits);
                hits > self.hits_before
            }
            Fault::KillSqlProcesses | Fault::FreezeSqlProcesses | Fault::CrashingStatement => {
                sql_restarts(cluster) > self.sql_restarts_before
            }
            _ => true,
        }
    }
}
