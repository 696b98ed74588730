//! The leader dies while flushes take longer than an election timeout.

use raft::sim::Speed;

use crate::clocks::simulate;

#[test]
fn a_leader_is_elected_on_any_disks_that_take_appends() {
    // Here an election times out after 200 to 400 ms, and an append after 1,000.
    let flushes = [[5, 5], [250, 250], [450, 450], [900, 900], [5, 900], [900, 5], [300, 800]];
    for (seed, flush_ms) in (1..).zip(flushes) {
        simulate(
            seed,
            |_| {},
            |three| {
                three.idle(3_000);
                let [leader, followers @ ..] = three.roles();
                for (node, ms) in followers.into_iter().zip(flush_ms) {
                    let speed = Speed { least_ms: ms, most_ms: ms, ..Speed::default() };
                    three.cluster.disk(node).set_speed(speed);
                }
                three.cluster.crash(leader, &mut three.sim);
                three.work(1);
                let within_ms = 1_500 + 10 * flush_ms[0].max(flush_ms[1]);
                let writes = (0..within_ms / 100).any(|_| !three.work(100).is_empty());
                assert!(writes, "no write within {within_ms} ms with flushes of {flush_ms:?} ms");
            },
        );
    }
}
