//! Collects the response to `/metrics` from all parts of a node.

use crate::cluster::service::diverged_members;
use crate::doors::Doors;
use crate::monitoring::Facts;
use metrics::Scrape;
use raft::{Standing, Status};
use replica::Writable;

pub(crate) fn text(doors: &Doors) -> String {
    let mut scrape = Scrape::default();
    let status = doors.replica.raft().status();
    node_metrics(doors, &status, &mut scrape);
    state_metrics(doors, &status, &mut scrape);
    scrape.integer("hearth_build_info", &[env!("CARGO_PKG_VERSION"), doors.config.commit], 1);
    Facts::gather(doors, &status).expose(&mut scrape);
    crate::monitoring::city::expose(doors, &mut scrape);
    doors.monitor.calls.expose(&mut scrape);
    doors.replica.machine().pipeline().expose(&mut scrape);
    doors.replica.metrics().expose(&mut scrape);
    doors.replica.machine().freshness().expose(&mut scrape);
    serving::expose(&doors.serving, &mut scrape);
    let caller = inference::caller::current();
    let sees_scores =
        caller.class == schema::Class::Sensitive && caller.area == access::Area::Whole;
    let smallest_group = if sees_scores { 0 } else { reports::SMALLEST_GROUP.into() };
    serving::watch::expose(&doors.serving, &mut scrape, smallest_group);
    notify::expose(&doors.notifier, &mut scrape);
    crate::feeds::expose(doors, &mut scrape);
    doors.limits.ports.expose(&mut scrape);
    for source in &doors.sources {
        source.expose(&doors.replica, &mut scrape);
    }
    for broker in &doors.mqtt {
        broker.expose(&mut scrape);
    }
    scrape.into_text(doors.replica.group())
}

fn node_metrics(doors: &Doors, status: &Status, scrape: &mut Scrape) {
    let mut put = |name, value: u64| scrape.integer(name, &[], value);
    let writable = Writable::of(status, doors.replica.quarantined());
    let others = status.members.iter().filter(|member| member.id != status.node_id);
    let (down, up): (Vec<_>, Vec<_>) = others.partition(|member| member.standing == Standing::Down);
    put("hearth_has_leader", status.leader_id.is_some().into());
    put("hearth_is_leader", (status.leader_id == Some(status.node_id)).into());
    put("hearth_has_majority", (status.majority_lost_us == 0).into());
    put("hearth_peers_up", up.len() as u64);
    put("hearth_peers_down", down.len() as u64);
    put("hearth_takes_writes", (writable == Writable::All).into());
    put("hearth_takes_hazards", (!matches!(writable, Writable::Nothing(_))).into());
    put("hearth_quarantined", doors.replica.quarantined().is_some().into());
    put("hearth_term", status.term);
    put("hearth_last_log_index", status.last_log_index);
    put("hearth_committed_index", status.committed);
    put("hearth_applied_index", status.applied);
    put("hearth_snapshot_index", status.snapshot_index);
    put("hearth_purged_index", status.purged);
    put("hearth_recorded_index", doors.replica.machine().recorded_index());
    put("hearth_backlog_bytes", doors.replica.machine().backlog_bytes());
    put("hearth_reading_bytes", doors.limits.reading_bytes());
    put("hearth_intake_bytes", doors.limits.intake.taken_bytes() as u64);
    put("hearth_inferences_waiting", doors.serving.admission.waiting() as u64);
    put("hearth_inferences_in_flight", doors.serving.admission.in_flight() as u64);
    put("hearth_lake_troubles", doors.lake.troubles() as u64);
}

fn state_metrics(doors: &Doors, status: &Status, scrape: &mut Scrape) {
    let mut put = |name, value: u64| scrape.integer(name, &[], value);
    let state = doors.replica.machine().read();
    let diverged = diverged_members(status, state.checks().diverged()).count();
    let (entries, reviews, outcomes) = state.ledger().counts();
    put("hearth_checked_index", state.checks().agreed().map_or(0, |(index, _)| index));
    put("hearth_diverged_nodes", diverged as u64);
    put("hearth_ledger_entries", entries);
    put("hearth_ledger_reviews", reviews);
    put("hearth_ledger_outcomes", outcomes);
    put("hearth_events", state.events_total());
    put("hearth_events_total", state.events_total());
    put("hearth_alerts_open", state.cases().alerts.open_count() as u64);
    put("hearth_alerts_closed", state.cases().alerts.closed_count() as u64);
    put("hearth_silences", state.cases().casework.silences.len() as u64);
    put("hearth_residents", state.rows().count("resident") as u64);
    put("hearth_feature_bytes", state.features().memory_bytes() as u64);
    put("hearth_lake_files", state.seals().files());
}
