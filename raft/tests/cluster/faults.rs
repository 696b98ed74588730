//! A network that swallows or damages, and a state that fails.

use std::time::{Duration, Instant};

use bytes::Bytes;
use raft::{Config, Error, Member, Standing};

use crate::nodes::{Group, LONG, eventually, settings, start};
use crate::proxy::Proxy;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_that_swallows_everything_holds_nobody_up() {
    let mut group = Group::found(|_| {}).await;
    // A fourth voter behind a way that can be blocked.
    let fourth = start(settings(&group.dir, 4)).await.unwrap();
    let proxy = Proxy::to(fourth.raft.local_addr()).await;
    let leader = group.leader().await;
    let raft = group.raft(leader).clone();
    raft.add_learner(4, Member::new(proxy.address.to_string())).await.unwrap();
    raft.promote(4).await.unwrap();
    group.nodes.insert(4, fourth);
    group.settle().await;

    proxy.block(true);
    let blocked = Instant::now();
    let mut serial = 0;
    while blocked.elapsed() < Duration::from_secs(6) {
        raft.propose_within(Bytes::from(format!("a/{serial}")), LONG).await.unwrap();
        serial += 1;
    }
    assert!(group.nodes[&4].machine.sum("a") < serial, "the block does block");

    proxy.block(false);
    group.settle().await;
    assert_eq!(group.nodes[&4].machine.sum("a"), serial);
    group.shutdown().await;
}

/// HTTP/2 sends a header once on a connection and names it by a number from then on, so that one flipped bit would
/// stand in every later call.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_header_that_was_damaged_once_keeps_no_follower_behind() {
    // As the Huffman code of RFC 7541 has them: `aaaaaaaa`, and `grpc-status` with the value 0. They become
    // `aaaaaaa2` and 1.
    const CLUSTER_ID: &[u8] = &[0x18, 0xc6, 0x31, 0x8c, 0x63];
    const STATUS_OK: &[u8] = &[0x9a, 0xca, 0xc8, 0xb2, 0x12, 0x34, 0xda, 0x8f, 0x81, 0x07];
    let dir = tempfile::tempdir().unwrap();
    let config = |id| Config { cluster_id: "aaaaaaaa".into(), ..settings(&dir, id) };
    let (leader, follower) = (start(config(1)).await.unwrap(), start(config(2)).await.unwrap());
    let proxy = Proxy::to(follower.raft.local_addr()).await;
    leader.raft.bootstrap([(1, leader.member())].into()).await.unwrap();
    leader.raft.propose_within(Bytes::from_static(b"a/0"), LONG).await.unwrap();
    leader.raft.add_learner(2, Member::new(proxy.address.to_string())).await.unwrap();
    for (serial, (header, bit)) in (1..).zip([(CLUSTER_ID, 1), (STATUS_OK, 8)]) {
        let before = proxy.spoilt();
        proxy.spoil(header, bit);
        proxy.cut();
        leader.raft.propose(Bytes::from(format!("a/{serial}"))).await.unwrap();
        let is_unheard = || leader.raft.status().members[1].standing == Standing::Down;
        eventually("calls are damaged", || proxy.spoilt() > before && is_unheard()).await;
        proxy.spoil(&[], 0);
        eventually("the follower is heard again", || !is_unheard()).await;
        eventually("it catches up", || follower.machine.sum("a") == leader.machine.sum("a")).await;
    }
    for node in [leader, follower] {
        node.raft.shutdown().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_state_machine_is_reported_and_stops_the_node() {
    let dir = tempfile::tempdir().unwrap();
    let node = start(settings(&dir, 1)).await.unwrap();
    node.raft.bootstrap([(1, node.member())].into()).await.unwrap();
    node.raft.propose(Bytes::from_static(b"a/1")).await.unwrap();
    let asked = Instant::now();
    let refused = node.raft.propose(Bytes::from_static(b"panic")).await.unwrap_err();
    assert!(matches!(refused, Error::Fatal(_)), "{refused}");
    assert!(!refused.is_retryable());
    assert!(asked.elapsed() < Duration::from_secs(5), "it is known at once");
    let why = tokio::time::timeout(LONG, node.raft.failed()).await.unwrap();
    assert!(why.contains("state machine"), "{why}");
    let after = node.raft.propose(Bytes::from_static(b"a/2")).await.unwrap_err();
    assert!(matches!(after, Error::Fatal(_)), "{after}");
}
