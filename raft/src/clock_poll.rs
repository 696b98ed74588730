//! Asks the other voters for their clocks, and whether their disks have room.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use tokio::sync::watch;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::Instant;

use crate::clock::LogClock;
use crate::member::Member;
use crate::peer::{Kind, Lane, Peers, pack, unpack};
use crate::types::Core;

const EVERY: Duration = Duration::from_secs(1);
/// Without a witness it is asked more often, because a leader writes nothing then.
const EVERY_ALONE: Duration = Duration::from_millis(100);
/// Or as long as a vote may take, so that a network which elects a leader lets it hear a clock.
const ANSWER_WITHIN: Duration = Duration::from_millis(500);

pub(crate) async fn run(
    core: Core,
    peers: Arc<Peers>,
    clock: Arc<LogClock>,
    vote_within: Duration,
    mut stop: watch::Receiver<bool>,
) {
    let within = ANSWER_WITHIN.max(vote_within);
    let mut office = core.server_metrics();
    // Each voter by itself, so that a silent one holds up no question to the others.
    let mut questions = JoinSet::new();
    let mut open: BTreeMap<u64, AbortHandle> = BTreeMap::new();
    loop {
        while questions.try_join_next().is_some() {}
        open.retain(|_, question| !question.is_finished());
        let voters = other_voters(&core, peers.node_id());
        clock.retain(|node| voters.iter().any(|(id, _)| *id == node));
        let every = if voters.is_empty() || clock.has_witness() { EVERY } else { EVERY_ALONE };
        for (node, member) in voters {
            open.entry(node).or_insert_with(|| {
                questions.spawn(ask(peers.clone(), clock.clone(), (node, member), within))
            });
        }
        tokio::select! {
            _ = stop.wait_for(|stop| *stop) => return,
            // An election, or other members: this node may have to stamp in a moment.
            Ok(()) = office.changed() => {}
            () = tokio::time::sleep(every) => {}
        }
    }
}

/// Of a membership that is at least as new as what anybody knows of the leader: the core tells it first.
pub(crate) fn other_voters(core: &Core, own: u64) -> Vec<(u64, Member)> {
    let metrics = core.server_metrics();
    let metrics = metrics.borrow_watched();
    let membership = metrics.membership_config.membership();
    let others = membership.voter_ids().filter(|id| *id != own);
    others.filter_map(|id| Some((id, membership.get_node(&id)?.clone()))).collect()
}

/// A peer that does not answer is no witness; what it said before grows old.
async fn ask(
    peers: Arc<Peers>,
    clock: Arc<LogClock>,
    (node, member): (u64, Member),
    within: Duration,
) {
    let (Ok(mut client), Ok(frame)) =
        (peers.client(node, &member.raft, Lane::Pulse), pack(Kind::Clock, &()))
    else {
        return;
    };
    let begun = Instant::now();
    let answer = tokio::time::timeout(within, client.clock(frame)).await;
    let Ok(Ok(answer)) = answer else { return };
    let Ok((theirs_us, is_full)) = unpack::<(i64, bool)>(Kind::ClockReply, answer.into_inner())
    else {
        return;
    };
    let took = begun.elapsed();
    if took > within {
        // This process stood still, and cannot tell how old the answer is.
        return;
    }
    // It looked at its clock about half the way ago.
    let halfway_us = took.as_micros() as i64 / 2;
    clock.peer(node, theirs_us.saturating_add(halfway_us));
    clock.disk(node, is_full);
}
