//! Scores on the stream: from an event to a subscriber, beside the append alone and beside a pipeline of NATS,
//! Redis and ONNX Runtime; and what live models cost in events a second and in memory.
//!
//! `make bench-stream`; `HEARTH_PEOPLE` is how many residents.

mod district;
mod pipeline;
mod traffic;

use crate::support::cluster::Cluster;
use crate::support::latency::{Taken, middle};
use crate::support::nats::Flush;
use crate::support::{nats, onnx, servers};
use anyhow::Context as _;
use district::District;
use std::path::Path;
use std::time::Duration;

const NODES: usize = 3;
const RUNS: usize = 3;
const RUN: Duration = Duration::from_secs(10);
/// Between two requests: 20,000 events a second, and 5,000 for a machine that those saturate.
const PERIODS: [Duration; 2] = [benches::PERIOD, benches::PERIOD.saturating_mul(4)];
/// The model whose activation is timed.
const ACTIVATED: &str = "fall_risk";

#[tokio::main(flavor = "current_thread")]
pub(crate) async fn main() -> anyhow::Result<()> {
    let people = benches::asked("HEARTH_PEOPLE")?.unwrap_or(416_000);
    // Beside the program, so that the logs lie on the disk that is measured.
    let temporary =
        tempfile::tempdir_in(std::env::current_exe()?.parent().unwrap_or(Path::new(".")))?;
    let folder = temporary.path();
    let files = folder.join("district");
    let files = files.to_str().context("the folder's name is no text")?;

    eprintln!("stream: {people} residents, all models live");
    let cluster = Cluster::start(NODES, folder)?;
    cluster.run(&[
        "simulate",
        "--people",
        &people.to_string(),
        "--days",
        "0",
        "--monitored",
        "0.5",
        "--out",
        files,
    ])?;
    cluster.run(&["model", "kill", ACTIVATED])?;
    let mut live = District::load(cluster, files).await?;
    let traffic = live.traffic.clone();
    live.settle().await?;
    let (scored, took) = live.activate(ACTIVATED).await?;
    println!(
        "{ACTIVATED} scored {scored} residents within {took:.1?} of its activation; goal 10 s"
    );
    live.settle().await?;
    let mut latencies = Vec::new();
    for period in PERIODS {
        let (appends, scores) = live.latencies(period, true).await?;
        let floor = report("append, models live", &appends);
        let own = report("event to subscriber", &scores);
        println!(
            "  by the append: p50 {:.2}, p99 {:.2}; goal 2.5",
            own[0] / floor[0],
            own[1] / floor[1]
        );
        latencies.push((period, own));
    }
    let (rates, memory_mb) = (live.bursts().await?, live.memory_mb());
    println!("with models: {rates:.0?} durable events/s, {memory_mb} MB on three nodes");
    let data = live.cluster.data.clone();
    drop(live);
    std::fs::remove_dir_all(data)?;

    eprintln!("stream: the same without models and their views");
    let mut bare =
        District::load(Cluster::start_as(NODES, &folder.join("bare"), &["--bare"])?, files).await?;
    bare.settle().await?;
    for period in PERIODS {
        report("append, no models", &bare.latencies(period, false).await?.0);
    }
    let (bare_rates, bare_mb) = (bare.bursts().await?, bare.memory_mb());
    println!("without: {bare_rates:.0?} durable events/s, {bare_mb} MB on three nodes");
    let (rate, memory) = (middle(rates) / middle(bare_rates), memory_mb as f64 / bare_mb as f64);
    println!("  with by without: events/s {rate:.2}, goal 0.7; memory {memory:.2}, goal 1.1");
    drop(bare);

    compare(folder, &traffic, &latencies).await
}

/// Measures the pipeline at each rate, and prints hearth's p50 and p99 as multiples of its.
async fn compare(
    folder: &Path,
    traffic: &traffic::Traffic,
    latencies: &[(Duration, [f64; 2])],
) -> anyhow::Result<()> {
    let (version, flushes) =
        (servers::version(nats::PROGRAM)?, [Flush::strictest(folder)?, Flush::Later]);
    let cases: Vec<_> =
        latencies.iter().flat_map(|each| flushes.map(|flush| (flush, *each))).collect();
    let runners = onnx::runners(Path::new(pipeline::MODEL), &onnx::library()?, cases.len())?;
    for ((flush, (period, own)), runner) in cases.into_iter().zip(runners) {
        println!("{} events each {period:?}:", benches::EVENTS);
        let runs = pipeline::measure(folder, (flush, period), runner, traffic.clone()).await?;
        let peer =
            report(&format!("NATS, Redis, ONNX Runtime, NATS; {}", flush.words(&version)), &runs);
        println!(
            "  hearth by it: p50 {:.2}, p99 {:.2}; goal below 1",
            own[0] / peer[0],
            own[1] / peer[1]
        );
    }
    Ok(())
}

/// Prints p50 and p99 of each run, and gives the middle ones in milliseconds.
fn report(what: &str, runs: &[Taken]) -> [f64; 2] {
    let [p50, p99]: [Vec<f64>; 2] =
        [0.5, 0.99].map(|share| runs.iter().map(|run| run.quantile_us(share) / 1e3).collect());
    println!("{what}: p50 {p50:.2?} ms, p99 {p99:.1?} ms");
    [p50, p99].map(middle)
}
