//! Three processes of the built program with the shipped models active; they stop with this.

use anyhow::Context as _;
use benches::registers;
use client::Client;
use config::{Config, Limits, Member};
use launcher::Running;
use proto::hearth::Visible;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

pub(crate) const NODES: usize = 3;
const MODELS: [&str; 7] = [
    "activity",
    "fall_detect",
    "fall_risk",
    "home_hazard",
    "satisfaction",
    "subsidy_approval",
    "subsidy_triage",
];
const ROWS_PER_INGEST: usize = 5_000;
const HOMES_AT_ONCE: u32 = 30_000;
const READY_WITHIN: Duration = Duration::from_mins(1);
pub(crate) const ASK_EVERY: Duration = Duration::from_millis(20);

#[derive(Debug)]
pub(crate) struct Trio {
    pub(crate) members: Vec<Member>,
    configs: Vec<PathBuf>,
    pub(crate) children: Vec<Running>,
}

impl Trio {
    pub(crate) async fn start(folder: &Path) -> anyhow::Result<Self> {
        let members = launcher::members(NODES as u64);
        let mut nodes = Self { members, configs: Vec::new(), children: Vec::new() };
        for node in 0..NODES {
            let file = write_config(folder, &nodes.members, node)?;
            nodes.configs.push(file);
            let child = nodes.child(node);
            nodes.children.push(child);
        }
        let begun = Instant::now();
        while nodes.leader().await.is_err() {
            anyhow::ensure!(begun.elapsed() < READY_WITHIN, "the nodes found no leader");
            tokio::time::sleep(ASK_EVERY).await;
        }
        let mut take = Command::new(launcher::program());
        take.args(["cluster", "take-shipped"])
            .args(MODELS)
            .env("HEARTH_ADDR", &nodes.members[0].grpc);
        // It is refused until the new nodes have agreed on their level.
        while let Some(refused) = Some(take.output()?).filter(|it| !it.status.success()) {
            let said = String::from_utf8_lossy(&refused.stderr);
            anyhow::ensure!(begun.elapsed() < READY_WITHIN, "{said}");
            tokio::time::sleep(ASK_EVERY).await;
        }
        Ok(nodes)
    }

    fn child(&self, node: usize) -> Running {
        let config = &self.configs[node];
        Running::spawn(&mut launcher::serve(config), &config.with_extension("log"))
    }

    pub(crate) fn spawn(&mut self, node: usize) {
        self.children[node] = self.child(node);
    }

    pub(crate) fn kill(&mut self, node: usize) {
        self.children[node].kill();
    }

    pub(crate) async fn leader(&self) -> anyhow::Result<usize> {
        let all: Vec<&str> = self.members.iter().map(|member| member.grpc.as_str()).collect();
        let status = Client::new(&all.join(","))?.status().await?;
        let found = self.members.iter().position(|member| member.id == status.leader_id);
        found.context("no leader")
    }

    /// The registers of so many homes.
    pub(crate) async fn fill(&self, homes: u32) -> anyhow::Result<()> {
        let leader = &self.members[self.leader().await?];
        let mut flight =
            flight_client::Client::connect(&format!("http://{}", leader.flight)).await?;
        for from in (0..homes).step_by(HOMES_AT_ONCE as usize) {
            for (table, rows) in registers(from..homes.min(from + HOMES_AT_ONCE)) {
                for part in rows.chunks(ROWS_PER_INGEST) {
                    flight.ingest_rows(table.name, part).await?;
                }
            }
        }
        Ok(())
    }

    /// How soon events could be read at each node in the last minute, by its own counting.
    pub(crate) async fn visible(&self) -> anyhow::Result<Vec<(u64, Visible)>> {
        let mut told = Vec::new();
        for member in &self.members {
            let status = Client::new(&member.grpc)?.status().await?;
            let counted = status.visible.into_iter().filter(|each| each.events > 0);
            told.extend(counted.map(|each| (member.id, each)));
        }
        Ok(told)
    }
}

fn write_config(folder: &Path, members: &[Member], node: usize) -> anyhow::Result<PathBuf> {
    let member = &members[node];
    let home = folder.join(format!("node{}", member.id));
    let config = Config {
        limits: Limits { warehouse_mib: 512, warehouse_threads: 1, ..Limits::default() },
        ..Config::founding(member, members, "bench", home.clone())?
    };
    let file = launcher::write_config(&home, &config);
    Ok(file)
}

/// The snapshot that a node keeps in its folder.
pub(crate) fn newest_snapshot(home: &Path) -> anyhow::Result<PathBuf> {
    let files = std::fs::read_dir(home.join("raft/snapshots"))?.flatten().map(|entry| entry.path());
    let kept = files.filter(|file| file.extension().is_some_and(|it| it == "snapshot"));
    kept.max().context("there is no snapshot")
}
