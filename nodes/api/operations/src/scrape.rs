//! Collects the response to `/metrics` from all parts of a node.

use crate::OperationsApi;
use crate::cluster::service::diverged_members;
use crate::monitoring::Facts;
use metrics::Scrape;
use raft::{Standing, Status};
use replica::Writable;

pub fn text(api: &OperationsApi) -> String {
    let mut scrape = Scrape::default();
    let status = api.replica.raft().status();
    node_metrics(api, &status, &mut scrape);
    state_metrics(api, &status, &mut scrape);
    scrape.integer("hearth_build_info", &[env!("CARGO_PKG_VERSION"), api.built_from], 1);
    Facts::gather(api, &status).expose(&mut scrape);
    crate::monitoring::city::expose(api, &mut scrape);
    api.monitor.calls.expose(&mut scrape);
    api.replica.machine().pipeline().expose(&mut scrape);
    api.replica.metrics().expose(&mut scrape);
    api.replica.machine().freshness().expose(&mut scrape);
    serving::expose(&api.inference.serving, &mut scrape);
    api.inference.served.expose(&mut scrape);
    let caller = authorization::caller::current();
    let sees_scores =
        caller.class == schema::Class::Sensitive && caller.area == access::Area::Whole;
    let smallest_group = if sees_scores { 0 } else { reports::SMALLEST_GROUP.into() };
    serving::watch::expose(&api.inference.serving, &mut scrape, smallest_group);
    notify::expose(&api.notifier, &mut scrape);
    ingest_api::feeds::expose(&api.ingest, &mut scrape);
    api.capacity.ports.expose(&mut scrape);
    ingest_api::senders::status::expose(&api.ingest, &mut scrape);
    scrape.into_text(api.replica.group())
}

fn node_metrics(api: &OperationsApi, status: &Status, scrape: &mut Scrape) {
    let mut put = |name, value: u64| scrape.integer(name, &[], value);
    let writable = Writable::of(status, api.replica.quarantined());
    let others = status.members.iter().filter(|member| member.id != status.node_id);
    let (down, up): (Vec<_>, Vec<_>) = others.partition(|member| member.standing == Standing::Down);
    put("hearth_has_leader", status.leader_id.is_some().into());
    put("hearth_is_leader", (status.leader_id == Some(status.node_id)).into());
    put("hearth_has_majority", (status.majority_lost_us == 0).into());
    put("hearth_peers_up", up.len() as u64);
    put("hearth_peers_down", down.len() as u64);
    put("hearth_takes_writes", (writable == Writable::All).into());
    put("hearth_takes_hazards", (!matches!(writable, Writable::Nothing(_))).into());
    put("hearth_quarantined", api.replica.quarantined().is_some().into());
    put("hearth_term", status.term);
    put("hearth_last_log_index", status.last_log_index);
    put("hearth_committed_index", status.committed);
    put("hearth_applied_index", status.applied);
    put("hearth_snapshot_index", status.snapshot_index);
    put("hearth_purged_index", status.purged);
    put("hearth_recorded_index", api.replica.machine().recorded_index());
    put("hearth_backlog_bytes", api.replica.machine().backlog_bytes());
    put("hearth_reading_bytes", api.capacity.reading_bytes());
    put("hearth_intake_bytes", api.capacity.intake.taken_bytes() as u64);
    put("hearth_inferences_waiting", api.inference.serving.admission.waiting() as u64);
    put("hearth_inferences_in_flight", api.inference.serving.admission.in_flight() as u64);
    put("hearth_lake_troubles", api.lake.troubles() as u64);
}

fn state_metrics(api: &OperationsApi, status: &Status, scrape: &mut Scrape) {
    let mut put = |name, value: u64| scrape.integer(name, &[], value);
    let state = api.replica.machine().read();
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
