//! The leader's machine comes back with an empty disk and founds a group of the same name.

use std::time::Duration;

use bytes::Bytes;
use raft::sim::{Mutation, mutate, seeded};
use state::Command;
use turmoil::Sim;

use crate::cluster::{Cluster, build};
use crate::node::Question;
use crate::plan::Plan;
use crate::replays;

fn idle(sim: &mut Sim<'_>, ms: u64) {
    for _ in 0..ms {
        sim.step().unwrap();
    }
}

/// The index at which a write through this node is acknowledged.
fn write(node: u64, sim: &mut Sim<'_>, cluster: &mut Cluster) -> u64 {
    let tick = Bytes::from(Command::Tick.encode());
    assert_ne!(cluster.ask(node, Question::Propose(tick, Duration::from_secs(10))), 0);
    loop {
        sim.step().unwrap();
        if let Some((_, answer)) = cluster.take_answers().pop() {
            return answer.unwrap().0;
        }
    }
}

/// Whether a write that a follower forwards to the second group ends up in the first one's log.
fn forwarded_write_is_kept(mutation: Option<Mutation>) -> bool {
    mutate(mutation);
    let is_kept = futures::executor::block_on(seeded(1, async {
        let plan = Plan { founders: 3, joiners: 0, latency_max_ms: 5, ..Plan::of(1) };
        let (mut sim, mut cluster) = build(&plan, |_| {});
        idle(&mut sim, 3_000);
        let leader = cluster.leader().unwrap();
        let before = (0..10).map(|_| write(leader, &mut sim, &mut cluster)).max().unwrap();
        assert!(cluster.found_second_group(leader, &mut sim));
        idle(&mut sim, 100);
        write(leader % 3 + 1, &mut sim, &mut cluster) > before
    }));
    mutate(None);
    is_kept
}

#[test]
fn a_second_group_acknowledges_no_forwarded_write() {
    if replays() {
        return;
    }
    assert!(forwarded_write_is_kept(None));
    assert!(!forwarded_write_is_kept(Some(Mutation::IgnoreIdentity)), "the fault had no effect");
}
