//! A leader stamps by the clocks of the others: where one is wrong from its start, and where they are silent.

use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use raft::Config;
use raft::sim::seeded;
use state::Command;
use turmoil::Sim;

use crate::cluster::{Cluster, build};
use crate::node::{Question, name};
use crate::plan::Plan;
use crate::replays;
use crate::seen::Seen;

const NODES: [u64; 3] = [1, 2, 3];
const HOUR_US: i64 = 3_600_000_000;
/// An entry is applied within this time of its stamp.
const NEAR_US: i64 = 1_000_000;
/// Enough for an election, and for every node to hear every clock.
const START_MS: u64 = 3_000;
const PROPOSE_EVERY_MS: u64 = 20;

pub(crate) struct Three {
    pub(crate) sim: Sim<'static>,
    pub(crate) cluster: Cluster,
}

impl Three {
    fn skew(&self, node: u64, skew_us: i64) {
        self.cluster.host(node).skew_us.store(skew_us, Ordering::Relaxed);
    }

    /// Nothing passes between these two any more, and neither is told so.
    pub(crate) fn silence(&self, a: u64, b: u64) {
        self.sim.hold(name(a), name(b));
    }

    /// The leader, and the two others.
    pub(crate) fn roles(&self) -> [u64; 3] {
        let leader = self.cluster.leader().unwrap();
        let mut nodes = NODES;
        nodes.sort_by_key(|node| *node != leader);
        nodes
    }

    pub(crate) fn idle(&mut self, ms: u64) {
        for _ in 0..ms {
            self.sim.step().unwrap();
        }
    }

    /// Proposes all the while. Gives how far each entry that was applied is ahead of the true time.
    pub(crate) fn work(&mut self, ms: u64) -> Vec<i64> {
        let tick = Bytes::from(Command::Tick.encode());
        let mut ahead_us = Vec::new();
        for at_ms in 0..ms {
            self.sim.step().unwrap();
            if at_ms.is_multiple_of(PROPOSE_EVERY_MS)
                && let Some(leader) = self.cluster.leader()
            {
                self.cluster.ask(leader, Question::Propose(tick.clone(), Duration::from_secs(1)));
            }
            let now_us = i64::try_from(self.sim.since_epoch().as_micros()).unwrap();
            for (_, seen) in self.cluster.journal.take() {
                if let Seen::Applied { time_us, .. } = seen {
                    ahead_us.push(time_us - now_us);
                }
            }
        }
        ahead_us
    }

    /// No entry is ahead, as that stays; and the newest is of now.
    fn keeps_time(&mut self, case: &str) {
        let ahead_us = self.work(START_MS);
        let (most_us, last_us) = (ahead_us.iter().max().expect(case), ahead_us.last().unwrap());
        assert!(*most_us <= NEAR_US, "{case}: an entry is {most_us} us ahead");
        assert!(*last_us >= -NEAR_US, "{case}: the log stays {} us behind", -last_us);
    }
}

pub(crate) fn simulate(seed: u64, adjust: fn(&mut Config), story: impl FnOnce(&mut Three)) {
    if replays() {
        return;
    }
    futures::executor::block_on(seeded(seed, async {
        let plan = Plan { founders: 3, joiners: 0, latency_max_ms: 5, ..Plan::of(seed) };
        let (sim, cluster) = build(&plan, adjust);
        story(&mut Three { sim, cluster });
    }));
}

/// Each node has the wrong clock in turn, so the one that is elected has it too.
fn with_each_node_wrong(story: impl Fn(&mut Three, u64, &str)) {
    for (seed, wrong) in (1..=2).flat_map(|seed| NODES.map(|wrong| (seed, wrong))) {
        simulate(seed, |_| {}, |three| story(three, wrong, &format!("seed {seed}, clock {wrong}")));
    }
}

fn founding(skew_us: i64) {
    with_each_node_wrong(|three, wrong, case| {
        three.skew(wrong, skew_us);
        three.keeps_time(case);
    });
}

/// All are down for ten seconds. The machine with the wrong clock is back first, and finds nobody.
fn power_cut(skew_us: i64) {
    with_each_node_wrong(|three, wrong, case| {
        three.keeps_time(case);
        for node in NODES {
            three.cluster.crash(node, &mut three.sim);
        }
        three.idle(10_000);
        three.skew(wrong, skew_us);
        three.cluster.start(wrong, &mut three.sim);
        three.idle(350);
        for node in NODES {
            three.cluster.start(node, &mut three.sim);
        }
        three.keeps_time(case);
    });
}

#[test]
fn a_founder_that_is_ahead_moves_no_time() {
    founding(HOUR_US);
}

#[test]
fn a_founder_that_is_behind_holds_no_time_back() {
    founding(-HOUR_US);
}

#[test]
fn a_clock_that_is_ahead_after_a_power_cut_moves_no_time() {
    power_cut(HOUR_US);
}

#[test]
fn a_clock_that_is_behind_after_a_power_cut_holds_no_time_back() {
    power_cut(-HOUR_US);
}

#[test]
fn one_silent_voter_keeps_no_leader_from_the_other_ones_clock() {
    let patient = |config: &mut Config| {
        (config.election_min_ms, config.election_max_ms) = (8_000, 9_000);
    };
    simulate(1, patient, |three| {
        three.keeps_time("before");
        let [leader, silent, _] = three.roles();
        three.silence(leader, silent);
        for second in 0..20 {
            assert!(!three.work(1_000).is_empty(), "nothing is written in second {second}");
        }
    });
}

#[test]
fn proposals_do_not_pile_up_for_want_of_a_clock() {
    // Fifty proposals a second are given up after a second each.
    let small = |config: &mut Config| config.propose_queue_max = 100;
    simulate(1, small, |three| {
        three.keeps_time("before");
        let [leader, a, b] = three.roles();
        // No entry is on its way at the cut or until the lease is over: those would hold up the queue.
        three.idle(1_000);
        for (a, b) in [(leader, a), (leader, b), (a, b)] {
            three.silence(a, b);
        }
        three.idle(1_000);
        drop(three.cluster.take_answers());
        let tick = Bytes::from(Command::Tick.encode());
        for _ in 0..500 {
            three.cluster.ask(leader, Question::Propose(tick.clone(), Duration::from_secs(1)));
            three.idle(PROPOSE_EVERY_MS);
        }
        let answers = three.cluster.take_answers();
        assert!(answers.len() > 400, "{}", answers.len());
        let full = Err(raft::Error::Overloaded { limit: 100 }.to_string());
        assert!(answers.iter().all(|(_, answer)| answer.is_err() && *answer != full));
    });
}
