//! How soon after the leader's kill a gas leak has its case and its score.

use super::district::{District, append};
use super::run::{Load, open_loop};
use super::traffic::dwelling_of;
use crate::support::latency::Taken;
use crate::support::leaks::{gas_reading, watch_all};
use anyhow::Context as _;
use std::cell::Cell;
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, watch};

const KILLS: usize = 10;
/// For the restarted node to load its models.
const BETWEEN: Duration = Duration::from_secs(3);

/// The district has to be supervised.
pub(super) async fn measure(district: &mut District, load: Load) -> anyhow::Result<()> {
    // Otherwise every restart would replay the earlier runs.
    district.snapshot()?;
    // A kept district has the cases of earlier runs, which a subscriber gets at once.
    let sql = ["sql", "--format", "raw-csv", "SELECT DISTINCT dwelling_id FROM alert"];
    let with_cases = district.cluster.command_line()(&sql)?;
    let detectors: Vec<_> = std::iter::from_fn(|| district.traffic.take_detector())
        .filter(|detector| with_cases.lines().all(|home| home != dwelling_of(detector)))
        .take(KILLS)
        .collect();
    let (mut traffic, is_over) = (district.traffic.clone(), Cell::new(false));
    let steady = open_loop(load.period(), &[], |_| {
        let events = traffic.request(load.events_per_request).0;
        (!is_over.get()).then(|| append(district.client.clone(), events))
    });
    let kills = async {
        let mut took = (Vec::new(), Vec::new());
        for detector in &detectors {
            took.extend([
                tokio::time::timeout(Duration::from_mins(2), kill(district, detector)).await??
            ]);
        }
        is_over.set(true);
        Ok(took)
    };
    let (_, (cases, scores)) = tokio::try_join!(steady, kills)?;
    let rate = load.events_per_second;
    println!(
        "| after {KILLS} kills of the leader at {rate} events/s | median, s | longest, s |\n|---|--:|--:|"
    );
    for (name, took) in [("first alarm", cases), ("first stored score", scores)] {
        let taken = Taken::new(took, Duration::ZERO);
        let [median, longest] = [0.5, 1.0].map(|share| taken.quantile_us(share) / 1e6);
        println!("| {name} | {median:.2} | {longest:.2} |");
    }
    println!();
    Ok(())
}

async fn kill(district: &District, detector: &str) -> anyhow::Result<(Duration, Duration)> {
    district.until_recorded().await?;
    let (client, home) = (&district.client, dwelling_of(detector));
    let (seen, mut cases) = mpsc::unbounded_channel();
    let watching = tokio::spawn(watch_all(watch::channel(client.clone()).1, seen));
    tokio::time::sleep(BETWEEN).await;
    let mut scores = district.subscribe("home_hazard", false).await?;
    let (leader, begun, now_us) =
        (client.status().await?.leader_id, Instant::now(), replica::clock::now_us());
    district.cluster.kill(leader)?;
    let reading = |ago_s: i64| {
        gas_reading(format!("{detector}-{ago_s}"), detector.to_owned(), now_us - ago_s * 1_000_000)
    };
    let case = async {
        while cases.recv().await.context("the watch of cases has ended")?.0 != home {}
        Ok(begun.elapsed())
    };
    let score = async {
        while scores.next().await?.entity != home {}
        Ok(begun.elapsed())
    };
    let ((), case, score) =
        tokio::try_join!(append(client.clone(), [2, 1, 0].map(reading).into()), case, score)?;
    watching.abort();
    eprintln!("stream: node {leader} killed; case after {case:.2?}, score after {score:.2?}");
    Ok((case, score))
}
