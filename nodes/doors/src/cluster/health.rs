//! Whether a majority is there to commit what comes in.

use crate::doors::Doors;
use crate::events::service::EventsService;
use proto::sent_events::events_server::EventsServer;
use raft::{Standing, Status};
use std::sync::Weak;
use std::time::Duration;
use tonic_health::server::HealthReporter;

/// How often the gRPC health service hears whether events can be taken.
const TELL_EVERY: Duration = Duration::from_millis(250);

/// Has the gRPC health service say of `hearth.v1.Events` that it serves only while a majority is there.
pub(crate) async fn tell(doors: Weak<Doors>, reporter: HealthReporter) {
    let mut told = true;
    while let Some(serves) =
        doors.upgrade().map(|doors| doors.replica.raft().status().majority_lost_us == 0)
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

/// What `/metrics` says of the group.
pub(crate) fn gauges(status: &Status) -> [(&'static str, &'static str, u64); 5] {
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
