//! What a node knows about itself and its group.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use openraft::ServerState;
use openraft::async_runtime::WatchReceiver;

use crate::handle::Parts;
use crate::member::{Member, MemberStatus, Role, Status};
use crate::roll::{self, Metrics};

pub(crate) fn of(parts: &Parts) -> Status {
    // Not while the metrics are borrowed: to borrow them twice blocks the core for ever.
    let next_id = parts.changes.next_id();
    let left_ids = parts.changes.left_ids();
    let metrics = parts.core.metrics();
    let now = metrics.borrow_watched();
    parts.roll.look(&now);
    let clock = parts.progress.clock.now();
    let entry_us = parts.progress.time_us.load(Ordering::Relaxed);
    let leader_id = now.current_leader.filter(|_| parts.roll.has_majority());
    let idle_us = parts.roll.idle_us().min(clock.0 - entry_us);
    let majority_disk = *parts.space.majority.lock();
    let own = match now.state {
        ServerState::Leader if leader_id.is_some() => Role::Leader,
        // A leader that nobody follows seeks a majority like any other candidate.
        ServerState::Leader | ServerState::Candidate => Role::Candidate,
        ServerState::Follower => Role::Follower,
        ServerState::Learner | ServerState::Shutdown => Role::Learner,
    };
    let membership = now.membership_config.membership();
    let voters: BTreeSet<u64> = membership.voter_ids().collect();
    let role = |id: u64| {
        if id == now.id {
            own
        } else if leader_id == Some(id) {
            Role::Leader
        } else if voters.contains(&id) {
            Role::Follower
        } else {
            Role::Learner
        }
    };
    let members = membership.nodes().map(|(id, member)| MemberStatus {
        role: role(*id),
        ..member_status(parts, &now, clock.0, (*id, member))
    });
    Status {
        node_id: now.id,
        role: own,
        leader_id,
        majority_lost_us: parts.roll.lost_us(clock.0, entry_us),
        term: now.current_term,
        last_log_index: now.last_log_index.unwrap_or(0),
        committed: now.local_committed.map_or(0, |id| id.index),
        applied: *parts.progress.applied.borrow(),
        snapshot_index: now.snapshot.map_or(0, |id| id.index),
        purged: now.purged.map_or(0, |id| id.index),
        applied_time_us: entry_us,
        clock_off_us: clock.1,
        log: parts.hold.figures(),
        disk: parts.space.disk(),
        majority_disk,
        idle: std::time::Duration::from_micros(u64::try_from(idle_us).unwrap_or(0)),
        snapshot_failures: parts.progress.snapshot_failures.load(Ordering::Relaxed),
        next_id,
        left_ids,
        identity: parts.progress.lineage.identity(),
        foreign_ids: parts.progress.lineage.foreign_ids(),
        members: members.collect(),
    }
}

/// How a member stands; its role is a follower's.
fn member_status(
    parts: &Parts,
    now: &Metrics,
    clock_us: i64,
    (id, member): (u64, &Member),
) -> MemberStatus {
    let committed = roll::committed(now).unwrap_or(0);
    let (last, standing, heard_us, behind) = if id == now.id {
        let last = now.last_log_index.unwrap_or(0);
        let behind = roll::behind(committed, last, now.last_applied.map_or(0, |id| id.index));
        (Some(last), roll::standing(behind), clock_us, behind)
    } else {
        let (heard, standing, behind) = parts.roll.member(id, committed);
        let heard_us = heard.map_or(0, |(_, ago_us)| clock_us - ago_us);
        (heard.map(|(heard, _)| heard.last), standing, heard_us, behind)
    };
    // A leader that was elected after the member had gone knows nothing of it.
    let acknowledged = now.replication.as_ref().and_then(|all| all.get(&id).copied().flatten());
    MemberStatus {
        id,
        role: Role::Follower,
        member: member.clone(),
        matched_index: acknowledged.map(|id| id.index).or(last),
        standing,
        heard_us,
        behind,
        disk: if id == now.id { parts.space.disk() } else { parts.roll.disk(id) },
    }
}
