//! The prepared district in turns with the pipeline: latency and processor time, and the highest rate.

use super::district::District;
use super::run::{Load, RUNS, Run};
use super::{HIGH, LOW, office, pipeline};
use crate::support::nats::{self, Flush};
use crate::support::servers;
use std::path::Path;

/// A rate is sustained while the p99 from an event to its stored score is below this.
const SUSTAINED_P99_MS: f64 = 50.0;
/// The rates that are tried, in thousands of events a second: three to each doubling.
const RATES: [u32; 19] =
    [5, 6, 8, 10, 13, 16, 20, 25, 32, 40, 50, 64, 80, 100, 128, 160, 200, 250, 320];

pub(super) async fn run_pipeline(
    folder: &Path,
    district: &District,
    (flush, load): (Flush, Load),
) -> anyhow::Result<Run> {
    pipeline::measure(folder, (flush, load), district.traffic.for_new_system()).await
}

pub(super) async fn compare_latency(folder: &Path, district: &mut District) -> anyhow::Result<()> {
    let (version, flushes) =
        (servers::version(nats::PROGRAM)?, [Flush::strictest(folder)?, Flush::Later]);
    for load in [LOW, HIGH] {
        let mut runs: [Vec<Run>; 3] = Default::default();
        for _ in 0..RUNS {
            runs[0].push(district.run(load).await?);
            district.until_recorded().await?;
            for (flush, runs) in flushes.into_iter().zip(&mut runs[1..]) {
                runs.push(run_pipeline(folder, district, (flush, load)).await?);
            }
        }
        let [ours, flushed, unflushed] = runs.map(|runs| Run::median(&runs));
        let [flushed_name, unflushed_name] =
            flushes.map(|it| format!("the pipeline; {}", it.words(&version)));
        let rate = load.events_per_second;
        println!(
            "| {rate} events/s | p50, ms | p99, ms | by the append | by the flushed pipeline |\n|---|--:|--:|--:|--:|"
        );
        for (name, [p50, p99]) in [
            ("**event to subscriber, stored**", ours.stored),
            ("**event to subscriber, provisional**", ours.provisional),
            ("the append in the same run", ours.append),
            (&flushed_name, flushed.stored),
            (&unflushed_name, unflushed.stored),
        ] {
            let [floor, peer] = [ours.append, flushed.stored]
                .map(|it| format!("{:.2}; {:.2}", p50 / it[0], p99 / it[1]));
            println!("| {name} | {p50:.1} | {p99:.1} | {floor} | {peer} |");
        }
        let (cores, each_us) = (ours.cores, ours.cores * 1e6 / f64::from(rate));
        println!(
            "\nAll processes of the three nodes use {cores:.2} cores, or {each_us:.0} us an event.\n"
        );
    }
    Ok(())
}

pub(super) async fn compare_office(folder: &Path, district: &mut District) -> anyhow::Result<()> {
    let alone = district.median_of_runs(LOW).await?;
    let (beside, [reports, imports]) = office::measure(district, LOW, folder).await?;
    let rate = LOW.events_per_second;
    println!(
        "| stored scores at {rate} events/s | p50, ms | p99, ms | p99 by that alone |\n|---|--:|--:|--:|"
    );
    let busy = format!("beside {reports} reports and {imports} imports");
    for (name, [p50, p99]) in [("alone", alone.stored), (&busy, beside.stored)] {
        println!("| {name} | {p50:.1} | {p99:.1} | {:.2} |", p99 / alone.stored[1]);
    }
    println!();
    Ok(())
}

pub(super) async fn compare_rates(folder: &Path, district: &mut District) -> anyhow::Result<()> {
    let flush = Flush::strictest(folder)?;
    let peer = highest_rate(async |load| run_pipeline(folder, district, (flush, load)).await).await;
    anyhow::ensure!(peer > 0, "the pipeline sustained no rate: repeat it on a quiet machine");
    let ours = highest_rate_of(district).await;
    println!(
        "The highest rate with a p99 under {SUSTAINED_P99_MS} ms is {ours} events/s. That is {:.2} times the flushed \
         pipeline's {peer}.\n",
        f64::from(ours) / f64::from(peer)
    );
    Ok(())
}

pub(super) async fn highest_rate_of(district: &mut District) -> u32 {
    highest_rate(async |load| {
        let run = district.run(load).await;
        district.until_recorded().await.and(run)
    })
    .await
}

/// Raises the rate until two in a row are not sustained. A run that fails, as under overload, is not sustained.
async fn highest_rate(mut run: impl AsyncFnMut(Load) -> anyhow::Result<Run>) -> u32 {
    let (mut highest, mut misses) = (0, 0);
    for events_per_second in RATES.map(|it| it * 1_000) {
        match run(Load { events_per_second, ..LOW }).await {
            Ok(run) if run.stored[1] < SUSTAINED_P99_MS => {
                (highest, misses) = (events_per_second, 0);
            }
            Ok(_) => misses += 1,
            Err(error) => {
                eprintln!("stream: at {events_per_second} events/s: {error:#}");
                misses += 1;
            }
        }
        if misses == 2 {
            break;
        }
    }
    highest
}
