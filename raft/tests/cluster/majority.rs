//! Who is left without a majority says so within five seconds and takes it back as soon, and every node
//! says the same of every other.

use std::time::{Duration, Instant};

use bytes::Bytes;
use raft::{Role, Standing, Status};

use crate::nodes::{Group, eventually, settings, start};

const BOUND: Duration = Duration::from_secs(5);
/// An election on a busy machine; it is known as soon as it is over.
const BACK: Duration = Duration::from_secs(10);

/// No majority, no leader, and so many members that are down.
fn says_lost(status: &Status, down: usize) -> bool {
    let gone = status.members.iter().filter(|member| member.standing == Standing::Down);
    status.leader_id.is_none()
        && status.majority_lost_us > 0
        && status.role != Role::Leader
        && gone.count() == down
}

fn says_led(status: &Status) -> bool {
    status.leader_id.is_some() && status.majority_lost_us == 0
}

/// Waits until every node that runs says so, and gives how long that took.
async fn all_say(group: &Group, what: &str, says: impl Fn(&Status) -> bool) -> Duration {
    let begun = Instant::now();
    eventually(what, || group.nodes.values().all(|node| says(&node.raft.status()))).await;
    let took = begun.elapsed();
    println!("{what}: after {took:?}");
    took
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_and_a_follower_that_are_left_alone_both_say_so() {
    for keeps_leader in [true, false] {
        let mut group = Group::found(|_| {}).await;
        let leader = group.leader().await;
        let follower = group.follower().await;
        let kept = if keeps_leader { leader } else { follower };
        // The leader goes last, so that nobody else is elected before.
        let mut gone: Vec<u64> = group.nodes.keys().copied().filter(|id| *id != kept).collect();
        gone.sort_by_key(|id| *id == leader);
        for id in &gone {
            group.stop(*id).await;
        }
        let says = |status: &Status| says_lost(status, 2);
        let took = all_say(&group, "the one that is left says so", says).await;
        assert!(took < BOUND, "{took:?}");

        group.restart(gone[0]).await;
        let took = all_say(&group, "two of three go on", says_led).await;
        assert!(took < BACK, "{took:?}");
        group.shutdown().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_smaller_half_says_so_though_its_leader_answers() {
    let mut group = Group::found(|_| {}).await;
    let leader = group.leader().await;
    for id in [4, 5] {
        let node = start(settings(&group.dir, id)).await.unwrap();
        group.raft(leader).add_learner(id, node.member()).await.unwrap();
        group.raft(leader).promote(id).await.unwrap();
        group.nodes.insert(id, node);
    }
    group.settle().await;
    let leader = group.leader().await;
    let others: Vec<u64> = group.nodes.keys().copied().filter(|id| *id != leader).collect();
    for id in &others[..3] {
        group.stop(*id).await;
    }
    let took = all_say(&group, "two of five say so", |status| says_lost(status, 3)).await;
    assert!(took < BOUND, "{took:?}");
    group.restart(others[0]).await;
    let took = all_say(&group, "three of five go on", says_led).await;
    assert!(took < BACK, "{took:?}");
    group.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_election_is_no_lost_majority_and_one_node_alone_is_one() {
    let mut group = Group::found(|_| {}).await;
    let dir = tempfile::tempdir().unwrap();
    let alone = start(settings(&dir, 1)).await.unwrap();
    alone.raft.bootstrap([(1, alone.member())].into()).await.unwrap();
    eventually("it leads itself", || alone.raft.status().leader_id == Some(1)).await;

    let leader = group.leader().await;
    group.stop(leader).await;
    let begun = Instant::now();
    while begun.elapsed() < BOUND {
        for node in group.nodes.values() {
            assert_eq!(node.raft.status().majority_lost_us, 0, "after {:?}", begun.elapsed());
        }
        // Nobody writes to it, and it has nobody to ask.
        assert!(says_led(&alone.raft.status()), "{:?}", alone.raft.status());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert!(group.nodes.values().all(|node| says_led(&node.raft.status())));
    alone.raft.shutdown().await.unwrap();
    group.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_says_the_same_of_a_dead_one() {
    const MISSED: u64 = 40;
    let mut group = Group::found(|_| {}).await;
    group.settle().await;
    let (leader, dead) = (group.leader().await, group.follower().await);
    let asked_us = group.raft(leader).now_us();
    group.stop(dead).await;
    for serial in 0..MISSED {
        group.raft(leader).propose(Bytes::from(format!("a/{serial}"))).await.unwrap();
    }
    // One that was started since has never heard of it and is told.
    let third = *group.nodes.keys().find(|id| **id != leader).unwrap();
    group.stop(third).await;
    group.restart(third).await;
    let of = |status: &Status, id: u64| {
        status.members.iter().find(|member| member.id == id).cloned().unwrap()
    };
    all_say(&group, "it is down", |status| {
        let member = of(status, dead);
        let since = member.heard_us - asked_us;
        member.standing == Standing::Down
            && (MISSED..MISSED + 20).contains(&member.behind)
            && (-2_000_000..2_000_000).contains(&since)
    })
    .await;
    group.restart(dead).await;
    let last = group.raft(leader).status().committed;
    all_say(&group, "it is back, and everybody has everything", |status| {
        status.members.iter().all(|member| {
            member.standing == Standing::Up
                && member.behind == 0
                && member.matched_index.is_some_and(|index| index >= last)
        })
    })
    .await;
    group.shutdown().await;
}
