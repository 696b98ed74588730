//! How soon a cluster reacts to a failure, with the default timeouts and in simulated time.

use std::ops::Range;

use raft::sim::Speed;
use raft::{Config, Role};

use crate::clocks::{Three, simulate};

const STEP_MS: u64 = 100;

fn default_timeouts(config: &mut Config) {
    let Config { node_id, dir, listen, disk_reserve_bytes, sim, .. } = config.clone();
    *config = Config { node_id, dir, listen, disk_reserve_bytes, sim, ..Config::default() };
}

/// Runs a scenario with several seeds, on three nodes that have a leader and are idle.
fn scenario(steps: impl Fn(&mut Three)) {
    for seed in 1..=3 {
        simulate(seed, default_timeouts, |three| {
            expect(three, 0..10_000, "the first write", writes);
            three.idle(1_000);
            three.cluster.journal.take();
            steps(three);
        });
    }
}

/// Proposes until a condition holds. It is given the number of entries that the last step applied.
fn expect(three: &mut Three, ms: Range<u64>, what: &str, holds: impl Fn(&Three, usize) -> bool) {
    let took = (1..ms.end / STEP_MS).map(|step| step * STEP_MS).find(|_| {
        let applied = three.work(STEP_MS).len();
        holds(three, applied)
    });
    assert!(took.is_some_and(|took| ms.contains(&took)), "{what} took {took:?}, not {ms:?} ms");
}

fn writes(_: &Three, applied: usize) -> bool {
    applied > 0
}

#[test]
fn writes_resume_within_four_seconds_of_the_leaders_crash() {
    scenario(|three| {
        three.cluster.crash(three.roles()[0], &mut three.sim);
        expect(three, 2 * STEP_MS..4_000, "the next write", writes);
    });
}

#[test]
fn a_silent_follower_delays_no_write() {
    scenario(|three| {
        three.silence(three.roles()[0], three.roles()[1]);
        for _ in 0..60 {
            expect(three, 0..300, "a write", writes);
        }
    });
}

#[test]
fn a_lost_majority_is_reported_within_five_seconds_and_so_is_its_return() {
    for survivor in [0, 1] {
        scenario(|three| {
            let mut nodes = three.roles();
            nodes.swap(0, survivor);
            let [kept, lost @ ..] = nodes;
            for node in lost {
                three.cluster.crash(node, &mut three.sim);
            }
            expect(three, 0..5_000, "reporting the loss", |three, _| {
                let status = three.cluster.status(kept);
                status.majority_lost_us > 0
                    && status.leader_id.is_none()
                    && status.role != Role::Leader
            });
            three.cluster.start(lost[0], &mut three.sim);
            expect(three, 0..5_000, "reporting the return", |three, _| {
                let status = three.cluster.status(kept);
                status.majority_lost_us == 0 && status.leader_id.is_some()
            });
        });
    }
}

#[test]
fn a_leader_hands_over_within_three_seconds_of_its_flush_limit() {
    let limit_ms = Config::default().flush_stall_ms;
    scenario(|three| {
        let old = three.roles()[0];
        let hanging = Speed { least_ms: 60_000, most_ms: 60_000, ..Speed::default() };
        three.cluster.disk(old).set_speed(hanging);
        expect(three, limit_ms..limit_ms + 3_000, "the handover", |three, _| {
            three.cluster.leader().is_some_and(|leader| leader != old)
        });
    });
}
