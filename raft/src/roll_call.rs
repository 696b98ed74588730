//! Asks every other member how far it is, and whom else it has heard.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use openraft::async_runtime::WatchReceiver;
use prost::Message as _;
use tokio::time::Instant;
use tonic::Code;

use crate::change::Changes;
use crate::member::Member;
use crate::peer::proto::RollReply;
use crate::peer::{Kind, Lane, Peers, open, pack};
use crate::roll::{Roll, committed};
use crate::space::{Disk, Space, of_majority};
use crate::types::Core;

/// What a follower knows of a majority is so old when its leader dies, and an election has to come on top.
const EVERY: Duration = Duration::from_millis(500);
/// Without a majority it is asked for more often, so that its return is known at once.
const EVERY_ALONE: Duration = Duration::from_millis(200);
const ANSWER_WITHIN: Duration = Duration::from_secs(1);
/// A member that has not answered for so long is also called by former ids, the lowest ones.
const SILENT_US: i64 = 1_000_000;
const FORMER_IDS_MAX: usize = 16;

/// A machine that was rebuilt before and loses its disk again starts under its configured id, and takes
/// calls for that id only. These calls tell it that its group exists; their answers count for nothing.
pub(crate) async fn call_former_ids(
    core: Core,
    peers: Arc<Peers>,
    roll: Arc<Roll>,
    changes: Changes,
) {
    let Ok(frame) = pack(Kind::RollCall, &()) else { return };
    loop {
        tokio::time::sleep(ANSWER_WITHIN).await;
        let mut calls = Vec::new();
        for (id, member) in others(&core, peers.node_id()).0 {
            if roll.member(id, 0).0.is_some_and(|(_, ago_us)| ago_us < SILENT_US) {
                continue;
            }
            for former in changes.left_ids().into_iter().take(FORMER_IDS_MAX) {
                if let Ok(mut client) = peers.client(former, &member.raft, Lane::Pulse) {
                    let frame = frame.clone();
                    calls.push(async move { client.roll_call(frame).await.is_ok() });
                }
            }
        }
        drop(tokio::time::timeout(ANSWER_WITHIN, join_all(calls)).await);
    }
}

/// Never ends by itself.
pub(crate) async fn run(core: Core, peers: Arc<Peers>, roll: Arc<Roll>, space: Arc<Space>) {
    loop {
        let begun = Instant::now();
        let (others, committed) = others(&core, peers.node_id());
        roll.retain(|node| others.iter().any(|(id, _)| *id == node));
        join_all(others.iter().map(|(id, member)| ask(&peers, &roll, (*id, member), committed)))
            .await;
        let disk = majority_disk(&core, &roll, space.disk());
        *space.majority.lock() = disk;
        let every = if roll.has_majority() { EVERY } else { EVERY_ALONE };
        tokio::time::sleep_until(begun + every).await;
    }
}

fn majority_disk(core: &Core, roll: &Roll, own: Option<Disk>) -> Option<Disk> {
    let metrics = core.metrics();
    let now = metrics.borrow_watched();
    let membership = now.membership_config.membership();
    let answering = membership.voter_ids().filter(|id| *id == now.id || roll.is_up(*id));
    let disks = answering.map(|id| if id == now.id { own } else { roll.disk(id) }).collect();
    of_majority(disks, membership.voter_ids().count())
}

/// All members but this node, and what is committed.
fn others(core: &Core, own: u64) -> (Vec<(u64, Member)>, u64) {
    let metrics = core.metrics();
    let now = metrics.borrow_watched();
    let members = now.membership_config.membership().nodes();
    let others = members.filter(|(id, _)| **id != own).map(|(id, member)| (*id, member.clone()));
    (others.collect(), committed(&now).unwrap_or(0))
}

async fn ask(peers: &Peers, roll: &Roll, (node, member): (u64, &Member), committed: u64) {
    let (Ok(mut client), Ok(frame)) =
        (peers.client(node, &member.raft, Lane::Pulse), pack(Kind::RollCall, &()))
    else {
        return;
    };
    let asked_us = roll.now_us();
    match tokio::time::timeout(ANSWER_WITHIN, client.roll_call(frame)).await {
        Ok(Ok(answer)) => {
            let body = open(Kind::RollReply, answer.into_inner());
            if let Some(reply) = body.ok().and_then(|body| RollReply::decode(body).ok()) {
                roll.answered(node, asked_us, committed, &reply);
            }
        }
        // An earlier program, which has no such call.
        Ok(Err(status)) if status.code() == Code::Unimplemented => roll.greeted(node, asked_us),
        Ok(Err(_)) | Err(_) => {}
    }
}
