//! Whoever is left without a majority says so at every door within five seconds, and nobody else does.

use crate::support::local::{Cluster, Process, Shape, hearth, time_limit, within};
use serde_json::Value;
use std::time::{Duration, Instant};

const BOUND: Duration = Duration::from_secs(5);
/// A node's start, its log and an election.
const BACK_WITHIN: Duration = Duration::from_secs(40);

/// Exit status, first line and all of what `hearth status` says.
async fn status(addresses: &str) -> (Option<i32>, String, String) {
    let output = hearth(&["status"], addresses).await;
    let said = String::from_utf8(output.stdout).unwrap();
    (output.status.code(), said.lines().next().unwrap_or_default().to_owned(), said)
}

async fn json_status(node: &Process) -> Value {
    let (code, body) = node.get("/v1/status").await;
    assert_eq!(code, 200, "{body}");
    serde_json::from_str(&body).unwrap()
}

/// Everything that a node without a majority has to say, from the moment at which the last one went.
async fn says_so(cluster: &Cluster, at: usize, gone: &[usize]) {
    let lost = Instant::now();
    let lost_us = replica::clock::now_us();
    let node = &cluster.nodes[at];
    let said = within(time_limit(BOUND), "it is not ready", async || {
        let (code, said) = node.get("/readyz").await;
        let knows_who = node.metric("hearth_peers_down").await == 2;
        (code == 503 && knows_who).then_some(said)
    })
    .await;
    println!("known after {:?}: {said}", lost.elapsed());
    assert!(said.starts_with("no majority since "), "{said}");
    assert_eq!(node.get("/livez").await.0, 200);
    for (name, value) in [
        ("hearth_has_leader", 0),
        ("hearth_is_leader", 0),
        ("hearth_has_majority", 0),
        ("hearth_peers_up", 0),
        ("hearth_peers_down", 2),
    ] {
        assert_eq!(node.metric(name).await, value, "{name}");
    }
    let known = json_status(node).await;
    let since_us = known["majority_lost_us"].as_i64().unwrap();
    assert!((since_us - lost_us).abs() < 2_000_000, "{since_us} against {lost_us}");
    assert_eq!(known["leader_id"], 0);
    assert!(lost.elapsed() < time_limit(BOUND), "{:?}", lost.elapsed());

    // By its own address, and by those of all, of whom only this one answers.
    for addresses in [node.member.grpc.clone(), cluster.addresses()] {
        let (code, first, all) = status(&addresses).await;
        assert_eq!(code, Some(4), "{all}");
        assert!(first.starts_with("NO MAJORITY since "), "{first}");
        for gone in gone {
            let name = format!("node {} is down since ", cluster.nodes[*gone].id);
            assert!(first.contains(&name), "{first}");
        }
    }
    let output = hearth(&["status", "--format", "json"], &node.member.grpc).await;
    assert_eq!(output.status.code(), Some(4));
    assert!(serde_json::from_slice::<Value>(&output.stdout).unwrap()["members"].is_array());
}

async fn ready(cluster: &Cluster, at: usize) {
    let begun = Instant::now();
    within(BACK_WITHIN, "it is ready again", async || {
        let node = &cluster.nodes[at];
        let knows = node.status().await.is_some_and(|status| status.majority_lost_us == 0);
        (knows && node.get("/readyz").await.0 == 200).then_some(())
    })
    .await;
    println!("ready again after {:?}", begun.elapsed());
}

/// A node that has just come back is told by the other what it has missed.
async fn names_the_missing(node: &Process, missing: u64) {
    let name = format!("alerts come in, but not all is well: node {missing} is down since ");
    within(time_limit(BOUND), "the missing node is named", async || {
        let (code, first, all) = status(&node.member.grpc).await;
        assert_eq!(code, Some(0), "{all}");
        (first.starts_with(&name) && first.ends_with("entries behind")).then_some(())
    })
    .await;
    let known = json_status(node).await;
    let committed = known["committed_index"].as_u64().unwrap();
    for member in known["members"].as_array().unwrap() {
        let is_missing = member["id"] == missing;
        assert_eq!(member["state"], if is_missing { "down" } else { "up" }, "{known}");
        assert!(member["last_heard_us"].as_i64().unwrap() > 0, "{known}");
        let lacks = committed.saturating_sub(member["matched_index"].as_u64().unwrap());
        let behind = member["behind"].as_u64().unwrap();
        assert!(behind.abs_diff(lacks) < 10 && (is_missing || lacks < 10), "{known}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_majority_says_so_everywhere() {
    let mut cluster = Cluster::start().await;
    for keeps_leader in [true, false] {
        // Since when a node is away is known by whoever has heard of it.
        for node in &cluster.nodes {
            let well =
                async || status(&node.member.grpc).await.1.starts_with("3 of 3 nodes are up");
            within(BACK_WITHIN, "all are up", async || well().await.then_some(())).await;
        }
        let leader = cluster.leader().await;
        let kept = if keeps_leader { leader } else { cluster.follower().await };
        let mut gone: Vec<usize> = (0..3).filter(|at| *at != kept).collect();
        gone.sort_by_key(|at| *at == leader);
        for at in &gone {
            cluster.nodes[*at].kill();
        }
        says_so(&cluster, kept, &gone).await;

        // With one of them back there is a majority again, and both name the one that is missing.
        cluster.nodes[gone[0]].start();
        ready(&cluster, kept).await;
        ready(&cluster, gone[0]).await;
        let missing = cluster.nodes[gone[1]].id;
        for at in [kept, gone[0]] {
            names_the_missing(&cluster.nodes[at], missing).await;
        }
        cluster.nodes[gone[1]].start();
        ready(&cluster, gone[1]).await;
        let well = async || status(&cluster.addresses()).await.1.starts_with("3 of 3 nodes are up");
        within(BACK_WITHIN, "all are up", async || well().await.then_some(())).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_node_that_keeps_running_is_not_ready() {
    let cluster = Cluster::shaped(Shape::default()).await;
    let removed = &cluster.nodes[2];
    for step in ["demote", "remove"] {
        let done = hearth(&["cluster", step, &removed.id.to_string()], &cluster.addresses()).await;
        assert!(done.status.success(), "{done:?}");
    }
    let is_refused = async || (removed.get("/readyz").await.0 == 503).then_some(());
    within(BACK_WITHIN, "it is not ready", is_refused).await;
    assert_eq!(cluster.nodes[0].get("/readyz").await.0, 200);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_node_by_itself_is_its_own_majority() {
    let cluster = Cluster::shaped(Shape { nodes: 1, ..Shape::default() }).await;
    let begun = Instant::now();
    while begun.elapsed() < BOUND {
        assert_eq!(cluster.nodes[0].get("/readyz").await.0, 200, "after {:?}", begun.elapsed());
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(cluster.nodes[0].metric("hearth_has_majority").await, 1);
    let (code, first, _) = status(&cluster.addresses()).await;
    assert_eq!(code, Some(0));
    assert!(first.starts_with("the only node is up, node 1 leads; but "), "{first}");
}
