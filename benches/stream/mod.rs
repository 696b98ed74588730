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
use benches::EVENTS;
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
/// Large registers that no model reads. Loading them would double the benchmark's time.
const UNREAD_TABLES: [&str; 5] = ["relation", "tag", "payment_leg", "meal", "visit"];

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
    for table in UNREAD_TABLES {
        std::fs::remove_file(format!("{files}/tables/{table}.parquet"))?;
    }
    cluster.run(&["model", "kill", ACTIVATED])?;
    let mut live = District::load(cluster, files).await?;
    let traffic = live.traffic.clone();
    live.settle().await?;
    let (scored, took) = live.activate(ACTIVATED).await?;
    anyhow::ensure!(scored > 0, "{ACTIVATED} scored nobody after its activation");
    eprintln!("stream: {scored} residents scored within {took:.1?} of the activation");
    live.settle().await?;
    let mut rates = Vec::new();
    for period in PERIODS {
        let (appends, scores) = live.latencies(period, true).await?;
        let taken = middle(appends.iter().map(|run| run.per_second() * EVENTS as f64).collect());
        let baselines = vec![("the append in the same run".to_owned(), quantiles_ms(&appends))];
        rates.push(Rate { period, taken, to_subscriber: quantiles_ms(&scores), baselines });
    }
    let (live_rate, live_mb) = (middle(live.bursts().await?), live.memory_mb());
    let data = live.cluster.data.clone();
    drop(live);
    std::fs::remove_dir_all(data)?;

    eprintln!("stream: the same without models and their views");
    let mut bare =
        District::load(Cluster::start_as(NODES, &folder.join("bare"), &["--bare"])?, files).await?;
    bare.settle().await?;
    for rate in &mut rates {
        let appends = bare.latencies(rate.period, false).await?.0;
        rate.baselines.push(("the append without models".to_owned(), quantiles_ms(&appends)));
    }
    let (bare_rate, bare_mb) = (middle(bare.bursts().await?), bare.memory_mb());
    drop(bare);

    eprintln!("stream: the pipeline of NATS, Redis and ONNX Runtime");
    add_pipeline(folder, &traffic, &mut rates).await?;
    rates.iter().for_each(Rate::print);
    println!(
        "The goal is at most 2.5 times the append in the same run, and less than the pipeline.\n"
    );
    println!("| | with models | without | ratio | goal |\n|---|--:|--:|--:|--:|");
    let (speed, memory) = (live_rate / bare_rate, live_mb as f64 / bare_mb as f64);
    println!(
        "| durable events/s in bursts | {live_rate:.0} | {bare_rate:.0} | {speed:.2} | at least 0.7 |"
    );
    println!(
        "| resident memory of three nodes, MB | {live_mb} | {bare_mb} | {memory:.2} | at most 1.1 |\n"
    );
    println!(
        "After its activation under the higher load, `{ACTIVATED}` had scored {scored} residents within {took:.1?}. \
         The goal is 10 s."
    );
    Ok(())
}

/// The latencies at one event rate, each as p50 and p99 in milliseconds.
struct Rate {
    period: Duration,
    /// The events a second that hearth accepted with its models live.
    taken: f64,
    to_subscriber: [f64; 2],
    baselines: Vec<(String, [f64; 2])>,
}

impl Rate {
    fn print(&self) {
        let (offered, taken) = (EVENTS as f64 / self.period.as_secs_f64(), self.taken);
        let [own_p50, own_p99] = self.to_subscriber;
        println!("At {offered:.0} events/s offered, of which hearth accepted {taken:.0}:\n");
        println!(
            "| | p50, ms | p99, ms | event to subscriber by this: p50 | p99 |\n|---|--:|--:|--:|--:|"
        );
        println!("| **event to subscriber** | {own_p50:.1} | {own_p99:.1} | | |");
        for (name, [p50, p99]) in &self.baselines {
            println!(
                "| {name} | {p50:.1} | {p99:.1} | {:.2} | {:.2} |",
                own_p50 / p50,
                own_p99 / p99
            );
        }
        println!();
    }
}

/// Measures the pipeline at each rate, with and without flushes, as further baselines.
async fn add_pipeline(
    folder: &Path,
    traffic: &traffic::Traffic,
    rates: &mut [Rate],
) -> anyhow::Result<()> {
    let (version, flushes) =
        (servers::version(nats::PROGRAM)?, [Flush::strictest(folder)?, Flush::Later]);
    let count = rates.len() * flushes.len();
    let mut runners =
        onnx::runners(Path::new(pipeline::MODEL), &onnx::library()?, count)?.into_iter();
    for rate in rates {
        for (flush, runner) in flushes.into_iter().zip(&mut runners) {
            let runs =
                pipeline::measure(folder, (flush, rate.period), runner, traffic.clone()).await?;
            rate.baselines
                .push((format!("the pipeline; {}", flush.words(&version)), quantiles_ms(&runs)));
        }
    }
    Ok(())
}

/// The median over the runs of p50 and of p99. Every run's figures go to standard error.
fn quantiles_ms(runs: &[Taken]) -> [f64; 2] {
    let [p50, p99]: [Vec<f64>; 2] =
        [0.5, 0.99].map(|share| runs.iter().map(|run| run.quantile_us(share) / 1e3).collect());
    eprintln!("stream: p50 {p50:.2?} ms, p99 {p99:.1?} ms");
    [p50, p99].map(middle)
}
