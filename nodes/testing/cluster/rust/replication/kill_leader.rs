//! The leader is killed, again and again, while events stream in.

use crate::support::consistency::every_event_once;
use crate::support::local::{Cluster, time_limit, within};
use crate::support::stream::{Told, append, bidirectional};
use std::sync::Arc;
use std::time::{Duration, Instant};

const KILLS: usize = 3;
/// The first acknowledged write after a kill comes within this time.
const GOES_ON_WITHIN: Duration = Duration::from_secs(5);
/// Events between one kill and the next.
const EVENTS_BETWEEN: u64 = 400;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_stream_goes_on_and_every_event_counts_once() {
    let seed: u64 =
        std::env::var("HEARTH_SEED").map_or_else(|_| rand::random(), |text| text.parse().unwrap());
    println!("HEARTH_SEED={seed}");
    let mut cluster = Cluster::start().await;
    let told = Arc::new(Told::default());
    let addresses = cluster.addresses();
    let senders =
        [append(&addresses, "unary", seed, &told), bidirectional(&addresses, "stream", &told)];
    let mut gaps = Vec::new();
    for _ in 0..KILLS {
        let until = told.sent() + EVENTS_BETWEEN;
        within(Duration::from_secs(30), "events between kills", async || {
            (told.sent() >= until).then_some(())
        })
        .await;
        let leader = cluster.leader().await;
        cluster.nodes[leader].kill();
        let killed = Instant::now();
        let limit = time_limit(GOES_ON_WITHIN);
        let gap = within(limit, "an acknowledged write after the kill", async || {
            told.first_after(killed)
        })
        .await;
        println!("killed node {}: first write after {gap:?}", cluster.nodes[leader].id);
        assert!(gap < limit, "{gap:?}");
        gaps.push(gap);
        cluster.nodes[leader].start();
        cluster.nodes[leader].wait_up().await;
    }
    told.stop();
    for sender in senders {
        sender.await.unwrap();
    }
    println!(
        "{} events told, {} of them twice; gaps {gaps:?}",
        told.ids().len(),
        told.duplicates()
    );
    assert!(told.duplicates() > 0, "nothing was sent twice: the test shows nothing");
    every_event_once(&cluster, &told).await;
    cluster.same_state().await;
}
