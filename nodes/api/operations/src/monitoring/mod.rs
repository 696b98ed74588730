//! What a node measures about itself, and what it concludes: the source of metrics, findings and traces.

pub mod calls;
pub(crate) mod city;
mod clocks;
mod facts;
mod files;
mod findings;
mod forecast;
mod memory;
pub mod scoring;
pub mod traces;

use crate::OperationsApi;
use crate::cluster::service::status;
use calls::Calls;
use forecast::DiskHistory;
use parking_lot::Mutex;
use proto::hearth::{DiagnoseResponse, SupportFiles};
use raft::{LogFigures, Standing};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::{Duration, Instant};

pub(crate) use facts::Facts;

const LOOK_EVERY: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_mins(1);
/// Flush times are judged over so many minutes.
const FLUSH_MINUTES: usize = 10;
/// These describe groups of residents.
const PERSONAL_METRICS: &str = "hearth_model_group_";

#[derive(Debug, Default)]
pub struct Monitor {
    pub calls: Calls,
    late_models: Mutex<scoring::LateModels>,
    /// Bytes a day; `None` until there are enough samples.
    disk_growth: Mutex<Option<f64>>,
    /// The figures of the log at each of the last minutes.
    flushes: Mutex<VecDeque<LogFigures>>,
}

/// Logs each peer that does not answer, once a minute.
pub async fn report_peers(api: Arc<OperationsApi>) {
    let mut reported: BTreeMap<u64, Instant> = BTreeMap::new();
    loop {
        tokio::time::sleep(LOOK_EVERY).await;
        for member in api.replica.raft().status().members {
            let (node, address) = (member.id, member.member.raft);
            if member.standing != Standing::Down {
                if reported.remove(&node).is_some() {
                    tracing::info!(node, "a peer answers again");
                }
            } else if reported.get(&node).is_none_or(|at| at.elapsed() >= MINUTE) {
                reported.insert(node, Instant::now());
                tracing::warn!(node, address, behind = member.behind, "a peer does not answer");
            }
        }
    }
}

/// Samples flush times and the use of the disk.
pub async fn sample(api: Arc<OperationsApi>) {
    let history = DiskHistory::in_folder(&api.replica.settings().node.dir);
    loop {
        let status = api.replica.raft().status();
        {
            let mut flushes = api.monitor.flushes.lock();
            flushes.truncate(FLUSH_MINUTES - 1);
            flushes.push_front(status.log);
        }
        let Some(disk) = status.disk else {
            tokio::time::sleep(LOOK_EVERY).await;
            continue;
        };
        let (history, now_s) = (history.clone(), api.replica.raft().now_us() / 1_000_000);
        let growth = tokio::task::spawn_blocking(move || history.add(now_s, disk.size - disk.free));
        let growth = growth.await.ok().flatten();
        *api.monitor.disk_growth.lock() = growth;
        tokio::time::sleep(MINUTE).await;
    }
}

pub(crate) async fn diagnose(api: &OperationsApi, with_files: bool) -> DiagnoseResponse {
    let mut support = None;
    if with_files {
        let dir = api.replica.settings().node.dir.clone();
        let log = tokio::task::spawn_blocking(move || config::data_dir::support_log(&dir));
        let log = log.await.unwrap_or_default();
        let metrics = crate::scrape::text(api);
        let lines = metrics.split_inclusive('\n').filter(|it| !it.contains(PERSONAL_METRICS));
        let config = api.redacted.clone();
        support = Some(SupportFiles { metrics: lines.collect(), config, log });
    }
    let probes = tokio::join!(findings::unreachable_channels(api), files::check(api));
    let probes = probes.0.into_iter().chain(probes.1);
    let mut findings: Vec<_> = probes.map(|it| it.on_node(api.replica.id())).collect();
    findings.extend(findings::of_node(api, &Facts::gather(api, &api.replica.raft().status())));
    DiagnoseResponse {
        status: Some(status(api)),
        commit: api.built_from.to_owned(),
        clock_us: replica::clock::now_us(),
        findings,
        files: support,
    }
}
