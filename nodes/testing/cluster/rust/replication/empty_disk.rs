//! A node with an empty disk under an id or an address that the cluster knows.

use crate::support::gather::motions;
use crate::support::local::{Cluster, Process, Shape, eventually, hearth, lay_out, refused_start};
use crate::support::tables::event_counts;
use crate::support::turn::Turn;
use std::time::{Duration, Instant};

const EVENTS: u64 = 200;
/// Longer than an election.
const A_WHILE: Duration = Duration::from_secs(3);

fn empty(node: &mut Process) {
    node.kill();
    std::fs::remove_dir_all(node.home.join("data")).unwrap();
}

async fn wait_for_voters(node: &Process, want: &[u64]) {
    eventually("the voters are who they should be", async || {
        let status = node.status().await?;
        let voters = status.members.iter().filter(|member| member.role != "learner");
        (voters.map(|member| member.id).collect::<Vec<_>>() == want
            && status.members.len() == want.len())
        .then_some(())
    })
    .await;
}

/// The node with the lowest id is the one that would found a cluster.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_empty_disk_is_refused_and_begins_anew_when_told_to() {
    let mut cluster = Cluster::start().await;
    let first = cluster.client().append(motions("before", 0..EVENTS)).await.unwrap();
    if cluster.leader().await == 0 {
        let moved = cluster.run(&["cluster", "transfer-leader", "2"]).await;
        assert!(moved.status.success(), "{moved:?}");
    }
    let leader = cluster.leader().await;
    let term = cluster.nodes[leader].status().await.unwrap().term;
    for (want, left) in [(4, "node 1 as a voter"), (5, "node 1 as one that has left")] {
        empty(&mut cluster.nodes[0]);
        let (code, said) = refused_start(&cluster.nodes[0].config).await;
        assert_eq!(code, Some(5), "{said}");
        assert!(
            said.contains(left) && said.contains("hearth serve --config FILE --rebuild"),
            "{said}"
        );
        cluster.nodes[0].start_with(&["--rebuild"]);
        wait_for_voters(&cluster.nodes[0], &[2, 3, want]).await;
        assert_eq!(cluster.nodes[0].status().await.unwrap().node_id, want);
        assert!(cluster.nodes[leader].ended().is_none(), "{}", cluster.nodes[leader].log());
        let status = cluster.nodes[leader].status().await.unwrap();
        assert_eq!((status.leader_id, status.term), (cluster.nodes[leader].id, term));
    }
    cluster.nodes[0].wait_recorded(first.log_index).await;
    let counts = event_counts(&cluster.nodes[0], first.log_index, "before").await;
    assert_eq!(counts.len() as u64, EVENTS);
}

/// What is left of a cluster is its last disk, and nobody may found another one beside it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn empty_disks_found_nothing_while_a_member_is_silent() {
    let mut cluster = Cluster::start().await;
    let written = cluster.client().append(motions("before", 0..EVENTS)).await.unwrap();
    // The other two are a majority without it, so it need not have any entry yet.
    cluster.nodes[2].wait_recorded(written.log_index).await;
    cluster.nodes[2].kill();
    for node in &mut cluster.nodes[..2] {
        empty(node);
    }
    for node in &mut cluster.nodes[..2] {
        node.start();
    }
    let mut seen = Vec::new();
    let begun = Instant::now();
    while begun.elapsed() < A_WHILE || seen.len() < 2 {
        seen.clear();
        for node in &cluster.nodes[..2] {
            seen.extend(node.status().await);
        }
        assert!(begun.elapsed() < 40 * A_WHILE, "the two nodes did not start");
        assert!(seen.iter().all(|status| status.standing == "new" && status.members.is_empty()));
    }
    cluster.nodes[2].start();
    for node in &mut cluster.nodes[..2] {
        let code = eventually("the one with the data is heard", async || node.ended()).await;
        assert_eq!(code, 5, "{}", node.log());
        assert!(node.log().contains("as a voter"), "{}", node.log());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_is_added_may_be_started_before_or_after() {
    let _turn = tokio::task::spawn_blocking(Turn::take).await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let mut nodes = lay_out(dir.path(), &Shape { nodes: 5, ..Shape::default() });
    // The founders know nothing of the last two.
    for node in &nodes[..3] {
        let mut config = config::Config::read(&node.config).unwrap();
        config.cluster.members.truncate(3);
        std::fs::write(&node.config, toml::to_string(&config).unwrap()).unwrap();
    }
    for node in &mut nodes[..3] {
        node.start();
    }
    for node in &mut nodes[..3] {
        node.wait_up().await;
    }
    let founder = nodes[0].member.grpc.clone();
    for (at, is_early) in [(3, true), (4, false)] {
        if is_early {
            nodes[at].start();
            eventually("it answers", async || nodes[at].status().await).await;
        }
        let of = nodes[at].member.clone();
        let id = of.id.to_string();
        let command = ["cluster", "add", &id, "--grpc", &of.grpc, "--flight", &of.flight];
        let command = [&command[..], &["--raft", &of.raft, "--http", &of.http]].concat();
        let added = hearth(&command, &founder).await;
        assert!(added.status.success(), "{added:?}");
        if !is_early {
            nodes[at].start();
        }
        assert_eq!(nodes[at].wait_up().await.node_id, of.id);
    }
}
