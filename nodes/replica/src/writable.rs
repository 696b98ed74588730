//! Whether a write would be taken now. Status, readiness, gRPC health and metrics all ask here.

use raft::{DiskState, Standing, Status};
use state::Command;
use std::time::Duration;

/// The leader writes at least twice a second. A log that stands for as long as a proposal waits takes nothing.
const STALLED_AFTER: Duration = Duration::from_secs(10);

/// Which writes are taken through a node, and why not all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Writable {
    All,
    /// Hazards, and what people need to deal with them.
    Hazards(String),
    Nothing(String),
}

impl Writable {
    pub fn of(status: &Status, quarantined: Option<&str>) -> Self {
        if let Some(why) = quarantined {
            return Self::Nothing(out_of_service(why));
        }
        if status.majority_lost_us > 0 {
            let since = schema::utc::text(status.majority_lost_us);
            return Self::Nothing(format!(
                "no majority since {since}: no event and no alert can come in"
            ));
        }
        if status.members.len() == 1 && !status.foreign_ids.is_empty() {
            let why = "another cluster of this name counts this node as its member";
            return Self::Nothing(why.to_owned());
        }
        let Some(leader) = status.leader_id else {
            return Self::Nothing("no leader is known".to_owned());
        };
        let member = |id: u64| status.members.iter().find(|member| member.id == id);
        if status.idle > STALLED_AFTER
            && !status.members.is_empty()
            && member(status.node_id).is_none()
        {
            return Self::Nothing(format!(
                "node {} is not a member of the cluster, and its data is stale: stop it, or let it join again",
                status.node_id
            ));
        }
        let disks = [member(leader).and_then(|leader| leader.disk), status.majority_disk];
        // A follower that installs a snapshot applies nothing, and still forwards writes.
        let catches_up = leader != status.node_id
            && member(status.node_id).is_none_or(|own| own.standing == Standing::CatchingUp);
        match disks.iter().flatten().map(raft::Disk::state).max() {
            Some(DiskState::Full) => Self::Nothing("disk full: every write is refused".to_owned()),
            _ if status.idle > STALLED_AFTER && !catches_up => Self::Nothing(format!(
                "node {} has applied no entry for {} s: look at the disks, the network and the nodes' logs",
                status.node_id,
                status.idle.as_secs()
            )),
            Some(DiskState::Reserve) => Self::Hazards(
                "disk full: hazards use the reserve, other writes are refused".to_owned(),
            ),
            _ => Self::All,
        }
    }

    pub fn as_str(&self) -> &'static str {
        match self {
            Self::All => "all",
            Self::Hazards(_) => "hazards",
            Self::Nothing(_) => "none",
        }
    }

    /// Why an ordinary write would be refused.
    pub fn refusal(&self) -> Option<&str> {
        match self {
            Self::All => None,
            Self::Hazards(why) | Self::Nothing(why) => Some(why),
        }
    }
}

/// What a node that has stopped itself says.
pub fn out_of_service(why: &str) -> String {
    format!("this node is out of service, ask another: {why}")
}

/// Small commands without which a hazard reaches nobody (timers, notices, signing in, reading a case,
/// acting on it), or by which an operator gets out of a full disk (a backup, sealing a month, and the captured rows
/// that a snapshot waits for).
pub(crate) fn may_use_reserve(command: &Command) -> bool {
    if let Command::RecordServed(scores) = command {
        return scores.iter().all(|score| score.capture().is_some());
    }
    matches!(
        command,
        Command::Tick
            | Command::RecordDeliveries(_)
            | Command::RouteNotices(_)
            | Command::StepAccess(_)
            | Command::NoteSeen(_)
            | Command::StepCase(_)
            | Command::StepCheckIn(_)
            | Command::SetRoster { .. }
            | Command::BeginSilence(_)
            | Command::EndSilence { .. }
            | Command::AgreeOn(_)
            | Command::Found(_)
            | Command::CheckState { .. }
            | Command::ReportState { .. }
            | Command::SealMonth(_)
            | Command::ReleaseCaptures(_)
    )
}
