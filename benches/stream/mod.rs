//! Scores on the stream: from an event to a subscriber, beside the append alone and beside a pipeline of NATS,
//! Redis and ONNX Runtime; and what live models cost.
//!
//! `make bench-stream`. `HEARTH_PEOPLE` is how many residents, and `ARGS` may name some of [`PARTS`].

mod district;
mod kills;
mod pipeline;
mod run;
mod traffic;
mod watches;

use crate::support::etcd::Etcd;
use crate::support::latency::middle;
use crate::support::load::System as _;
use crate::support::nats::Flush;
use crate::support::{nats, onnx, servers};
use district::{ACTIVATED, District};
use run::{Load, RUN, RUNS, Run, open_loop};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

const PARTS: [&str; 5] = ["latency", "singles", "bursts", "variants", "kills"];
const LOW: Load = Load { events_per_second: 5_000, events_per_request: 100 };
const HIGH: Load = Load { events_per_second: 20_000, ..LOW };
/// Large registers that no model reads. Loading them would double the benchmark's time.
const UNREAD_TABLES: [&str; 5] = ["relation", "tag", "payment_leg", "meal", "visit"];

#[tokio::main(flavor = "current_thread")]
pub(crate) async fn main() -> anyhow::Result<()> {
    let people = benches::asked("HEARTH_PEOPLE")?.unwrap_or(416_000);
    let named: Vec<_> = std::env::args().skip(1).filter(|it| it != "--bench").collect();
    anyhow::ensure!(named.iter().all(|it| PARTS.contains(&it.as_str())), "the parts are {PARTS:?}");
    let [latency, singles, bursts, variants, kills] =
        PARTS.map(|part| named.is_empty() || named.iter().any(|it| it == part));
    // Beside the program, so that the logs lie on the disk that is measured.
    let temporary =
        tempfile::tempdir_in(std::env::current_exe()?.parent().unwrap_or(Path::new(".")))?;
    let folder = temporary.path();
    if latency || singles || bursts {
        let files = simulate(folder, people)?;
        let mut live = District::load(&folder.join("live"), &[], &files).await?;
        let (scored, took) = live.activate(LOW).await?;
        anyhow::ensure!(scored > 0, "{ACTIVATED} scored nobody after its activation");
        let mut bare = District::load(&folder.join("bare"), &["--bare"], &files).await?;
        if latency {
            compare_latency(folder, &mut live, &mut bare).await?;
        }
        if singles {
            compare_singles(folder, &mut live, &mut bare).await?;
        }
        if bursts {
            compare_bursts(&mut live, &mut bare).await?;
        }
        let rate = LOW.events_per_second;
        println!(
            "After its activation at {rate} events/s, `{ACTIVATED}` had scored {scored} residents within {took:.1?}.\n"
        );
    }
    if variants {
        Box::pin(compare_variants(folder, &simulate(folder, people / 10)?)).await?;
    }
    if kills {
        let files = simulate(folder, people)?;
        let mut district = District::load(&folder.join("kills"), &["--supervise"], &files).await?;
        district.activate(LOW).await?;
        Box::pin(kills::measure(&mut district, LOW)).await?;
    }
    Ok(())
}

/// Writes a district's registers and gives their folder.
fn simulate(folder: &Path, people: u32) -> anyhow::Result<String> {
    let files = format!("{}/district-{people}", folder.display());
    if Path::new(&files).exists() {
        return Ok(files);
    }
    let mut command = Command::new(launcher::program());
    command.args(["simulate", "--days", "0", "--monitored", "0.5", "--out", &files]);
    let status = command.args(["--people", &people.to_string()]).stdout(Stdio::null()).status()?;
    anyhow::ensure!(status.success(), "hearth simulate ended with {status}");
    for table in UNREAD_TABLES {
        std::fs::remove_file(format!("{files}/tables/{table}.parquet"))?;
    }
    Ok(files)
}

/// One run on each cluster, neither of which leaves work behind for the next.
async fn in_turns(
    load: Load,
    districts: [&mut District; 2],
    runs: &mut [Vec<Run>],
) -> anyhow::Result<()> {
    for (district, runs) in districts.into_iter().zip(runs) {
        runs.push(district.run(load).await?);
        district.until_recorded().await?;
    }
    Ok(())
}

async fn compare_latency(
    folder: &Path,
    live: &mut District,
    bare: &mut District,
) -> anyhow::Result<()> {
    let (version, flushes) =
        (servers::version(nats::PROGRAM)?, [Flush::strictest(folder)?, Flush::Later]);
    let (loads, traffic) = ([LOW, HIGH], bare.traffic.clone());
    let count = loads.len() * flushes.len() * RUNS;
    let mut runners =
        onnx::runners(Path::new(pipeline::MODEL), &onnx::library()?, count)?.into_iter();
    for load in loads {
        let mut runs: [Vec<Run>; 4] = Default::default();
        for _ in 0..RUNS {
            in_turns(load, [live, bare], &mut runs).await?;
            for ((flush, runs), runner) in flushes.into_iter().zip(&mut runs[2..]).zip(&mut runners)
            {
                runs.push(pipeline::measure(folder, (flush, load), runner, traffic.clone()).await?);
            }
        }
        let [with, without, flushed, unflushed] = runs.map(|runs| Run::median(&runs));
        let [flushed_name, unflushed_name] =
            flushes.map(|it| format!("the pipeline; {}", it.words(&version)));
        let rate = load.events_per_second;
        println!(
            "| {rate} events/s | p50, ms | p99, ms | by the append without models | by the flushed pipeline |\n|---|--:|--:|--:|--:|"
        );
        for (name, [p50, p99]) in [
            ("**event to subscriber, stored**", with.stored),
            ("**event to subscriber, provisional**", with.provisional),
            ("the append in the same run", with.append),
            ("the append without models", without.append),
            (&flushed_name, flushed.stored),
            (&unflushed_name, unflushed.stored),
        ] {
            let [floor, peer] = [without.append, flushed.stored]
                .map(|it| format!("{:.2}; {:.2}", p50 / it[0], p99 / it[1]));
            println!("| {name} | {p50:.1} | {p99:.1} | {floor} | {peer} |");
        }
        let (with, without) = (with.cores, without.cores);
        println!(
            "\nThe nodes use {with:.2} cores with models and {without:.2} without: {:.2} times as much.\n",
            with / without
        );
    }
    Ok(())
}

async fn compare_singles(
    folder: &Path,
    live: &mut District,
    bare: &mut District,
) -> anyhow::Result<()> {
    let folder = tempfile::tempdir_in(folder)?;
    let (etcd, mut traffic) = (Etcd::start(folder.path()).await?, bare.traffic.clone());
    println!(
        "| single events a second | system | processor ms an event | write p50, ms | p99, ms |\n|--:|---|--:|--:|--:|"
    );
    for rate in [150, 1_000] {
        let load = Load { events_per_second: rate, events_per_request: 1 };
        let mut runs: [Vec<Run>; 3] = Default::default();
        for _ in 0..RUNS {
            in_turns(load, [live, bare], &mut runs).await?;
            let until = Instant::now() + RUN;
            let put = |due| (due < until).then(|| etcd.put(&traffic.ordinary(1)[0]));
            runs[2].push(open_loop(load.period(), etcd.pids(), put).await?);
        }
        for (name, runs) in
            ["hearth with models", "hearth without", "etcd, one put"].into_iter().zip(runs)
        {
            let Run { cores, append: [p50, p99], .. } = Run::median(&runs);
            println!(
                "| {rate} | {name} | {:.2} | {p50:.1} | {p99:.1} |",
                cores * 1e3 / f64::from(rate)
            );
        }
    }
    println!();
    Ok(())
}

async fn compare_bursts(live: &mut District, bare: &mut District) -> anyhow::Result<()> {
    println!("| | with models | without | ratio |\n|---|--:|--:|--:|");
    for (name, with, without) in [
        ("durable events/s in bursts", middle(live.bursts().await?), middle(bare.bursts().await?)),
        ("resident memory of three nodes, MB", live.memory_mb() as f64, bare.memory_mb() as f64),
    ] {
        println!("| {name} | {with:.0} | {without:.0} | {:.2} |", with / without);
    }
    println!();
    Ok(())
}

async fn compare_variants(folder: &Path, files: &str) -> anyhow::Result<()> {
    let rate = LOW.events_per_second;
    println!(
        "| a tenth of the district, {rate} events/s | stored p50; p99, ms | provisional p50; p99, ms | cores |\n|---|--:|--:|--:|"
    );
    let print = |name: &str, run: Run| {
        let [stored, provisional] =
            [run.stored, run.provisional].map(|[p50, p99]| format!("{p50:.1}; {p99:.1}"));
        println!("| {name} | {stored} | {provisional} | {:.2} |", run.cores);
    };
    let mut secure = District::load(&folder.join("secure"), &["--secure"], files).await?;
    secure.activate(LOW).await?;
    print("with TLS, tokens and encryption", secure.median_of_runs(LOW).await?);
    drop(secure);
    let mut open = District::load(&folder.join("open"), &[], files).await?;
    open.activate(LOW).await?;
    print("without them", open.median_of_runs(LOW).await?);
    if let Some(file) = watches::recording() {
        let count = benches::asked("HEARTH_WATCHES")?.unwrap_or(10_000);
        let (run, lag_s) =
            Box::pin(watches::measure(&mut open, LOW, count as usize, &file)).await?;
        print(&format!("beside {count} watches, whose scores lag by up to {lag_s:.1} s"), run);
    } else {
        println!("\nThe watches are left out: HEARTH_DATA does not hold their recording.");
    }
    println!();
    Ok(())
}
