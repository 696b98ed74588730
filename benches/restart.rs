//! A node that has just written a snapshot is killed and started again, beside reading that snapshot's bytes.

use crate::support::cluster::{Cluster, http_get};
use crate::support::leaks::gas_reading;
use crate::support::trio::{ASK_EVERY, newest_snapshot};
use anyhow::Context as _;
use client::{Client, events_client};
use config::Config;
use proto::hearth::AppendRequest;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

const GOAL: u8 = 4;
const BACK_WITHIN: Duration = Duration::from_mins(3);

/// One paragraph. The cluster has one node.
pub(crate) fn measure(cluster: Cluster) -> anyhow::Result<String> {
    let sql = "SELECT min(device_id) FROM device WHERE kind = 'gas'";
    let devices = cluster.run(&["sql", "--format", "raw-csv", sql])?;
    let device = devices.lines().last().context("no gas sensor")?;
    cluster.run(&["cluster", "snapshot"])?;
    let (home, pid) = (cluster.data.join("node1"), cluster.pids[0]);
    let loaded_mb = benches::resident_mb(pid).context("the node has ended")?;
    Command::new("kill").args(["-9", &pid.to_string()]).status()?;
    drop(cluster);

    let begun = Instant::now();
    let mut bytes = 0;
    raft::StateFile::open(&newest_snapshot(&home)?)?.read(|from| {
        bytes = std::io::copy(from, &mut std::io::sink())?;
        Ok(())
    })?;
    let read_s = begun.elapsed().as_secs_f64();

    let file = home.join("node.toml");
    let config: Config = toml::from_str(&std::fs::read_to_string(&file)?)?;
    let runtime = tokio::runtime::Runtime::new()?;
    let mut serve = Command::new(launcher::program());
    let mut node = serve.args(["serve", "--config"]).arg(&file).stderr(Stdio::null()).spawn()?;
    let back = runtime.block_on(until_back(&config, device));
    let restarted_mb = benches::resident_mb(node.id());
    node.kill()?;
    node.wait()?;
    let (alarm_s, ready_s) = back?;
    Ok(format!(
        "After a snapshot and `kill -9`, the node takes a gas alarm after {alarm_s:.1} s and is ready, with its models, \
         after {ready_s:.1} s. That is {:.1} times the {read_s:.1} s that checking and unpacking the \
         snapshot's {} MB take; the goal is {GOAL}. It held {loaded_mb} MB after the load, and {} MB after the restart.",
        ready_s / read_s,
        bytes / 1_000_000,
        restarted_mb.context("the node has ended")?
    ))
}

/// The seconds until an alarm is acknowledged, and until the node is ready.
async fn until_back(config: &Config, device: &str) -> anyhow::Result<(f64, f64)> {
    let begun = Instant::now();
    let pause = async || {
        anyhow::ensure!(begun.elapsed() < BACK_WITHIN, "the node did not come back");
        tokio::time::sleep(ASK_EVERY).await;
        Ok(())
    };
    let alarm = async || {
        let events =
            vec![gas_reading("restart".to_owned(), device.to_owned(), replica::clock::now_us())];
        let request = AppendRequest { events, request_id: String::new() };
        let client = Client::new(&config.listen.grpc.to_string())?;
        client.call_once(|channel| async { events_client(channel).append(request).await }).await
    };
    let answer = loop {
        match alarm().await {
            Ok(answer) => break answer.into_inner(),
            Err(_) => pause().await?,
        }
    };
    anyhow::ensure!(answer.accepted == 1, "the alarm was not accepted: {answer:?}");
    let alarm_s = begun.elapsed().as_secs_f64();
    while http_get(&config.listen.http.to_string(), "/readyz")?.split(' ').nth(1) != Some("200") {
        pause().await?;
    }
    Ok((alarm_s, begun.elapsed().as_secs_f64()))
}
