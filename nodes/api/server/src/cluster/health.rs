//! Whether writes are taken, for gRPC health, `/readyz` and `/metrics`.

use crate::doors::Doors;
use crate::events::service::EventsService;
use proto::sent_events::events_server::EventsServer;
use raft::{DiskState, Standing, Status};
use replica::Writable;
use std::sync::Weak;
use std::time::Duration;
use tonic_health::server::HealthReporter;

/// How often the gRPC health service hears whether events can be taken.
const TELL_EVERY: Duration = Duration::from_millis(250);

/// Has the gRPC health service say of `hearth.v1.Events` that it serves only while events are taken.
pub(crate) async fn tell(doors: Weak<Doors>, reporter: HealthReporter) {
    let mut told = true;
    while let Some(serves) = doors.upgrade().map(|doors| doors.replica.writable() == Writable::All)
    {
        if serves != told {
            told = serves;
            if serves {
                reporter.set_serving::<EventsServer<EventsService>>().await;
            } else {
                reporter.set_not_serving::<EventsServer<EventsService>>().await;
            }
        }
        tokio::time::sleep(TELL_EVERY).await;
    }
}

/// A line for `/readyz` where this node's disk is filling up.
pub(crate) fn disk_warning(doors: &Doors) -> &'static str {
    let disk = doors.replica.raft().status().disk;
    if disk.is_some_and(|disk| disk.state() > DiskState::Ok) {
        "warning: this node is low on disk space; see hearth status\n"
    } else {
        ""
    }
}

/// Name, help and value.
type Gauge = (&'static str, &'static str, u64);

/// What `/metrics` says of the group, of writes and of this node's disk.
pub(crate) fn gauges(doors: &Doors, status: &Status) -> Vec<Gauge> {
    let writable = Writable::of(status, doors.replica.quarantined());
    let all = writable == Writable::All;
    let hazards = !matches!(writable, Writable::Nothing(_));
    let mut gauges = group_gauges(status).to_vec();
    gauges.push(("hearth_takes_writes", "0 where an ordinary write is refused.", all.into()));
    gauges.push(("hearth_takes_hazards", "0 where even an SOS is refused.", hazards.into()));
    if let Some(disk) = status.disk {
        gauges.extend([
            ("hearth_disk_free_bytes", "Free space under node.dir.", disk.free),
            ("hearth_disk_size_bytes", "Used and free space under node.dir.", disk.size),
            ("hearth_disk_reserve_bytes", "Space that is kept for hazards.", disk.reserve),
        ]);
    }
    gauges
}

fn group_gauges(status: &Status) -> [Gauge; 5] {
    let others = status.members.iter().filter(|member| member.id != status.node_id);
    let (down, up): (Vec<_>, Vec<_>) = others.partition(|member| member.standing == Standing::Down);
    let leader = status.leader_id;
    [
        (
            "hearth_has_leader",
            "1 where a leader with a majority is known.",
            leader.is_some().into(),
        ),
        ("hearth_is_leader", "1 on the leader.", (leader == Some(status.node_id)).into()),
        (
            "hearth_has_majority",
            "0 where no majority answers: no event and no alert can come in.",
            (status.majority_lost_us == 0).into(),
        ),
        ("hearth_peers_up", "Other members that answer.", up.len() as u64),
        (
            "hearth_peers_down",
            "Other members that nobody has heard for seconds.",
            down.len() as u64,
        ),
    ]
}
