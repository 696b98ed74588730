//! One timed run at a fixed rate, and the medians of several.

use crate::support::latency::{Taken, middle};
use crate::support::pacer::Pacer;
use crate::support::usage::{Usage, WakeUps};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;

pub(super) const RUNS: usize = 3;
pub(super) const RUN: Duration = Duration::from_secs(10);
/// The sender waits while so many requests are unanswered. The wait counts as latency.
const IN_FLIGHT_MAX: usize = 256;

#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub events_per_second: u32,
    pub events_per_request: u32,
}

impl Load {
    pub(super) fn period(self) -> Duration {
        Duration::from_secs(self.events_per_request.into()) / self.events_per_second
    }
}

/// p50 and p99 in milliseconds.
pub(super) type Latency = [f64; 2];

pub(super) fn latency(taken: &Taken) -> Latency {
    [0.5, 0.99].map(|share| taken.quantile_us(share) / 1e3)
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Run {
    pub append: Latency,
    pub stored: Latency,
    pub provisional: Latency,
    /// Processor time of all servers, by the duration of the run.
    pub cores: f64,
    /// Of all their threads.
    pub wake_ups_per_second: f64,
}

impl Run {
    /// The median of each figure.
    pub(super) fn median(runs: &[Self]) -> Self {
        let of = |figure: fn(&Self) -> Latency| {
            [0, 1].map(|at| middle(runs.iter().map(|run| figure(run)[at]).collect()))
        };
        Self {
            append: of(|run| run.append),
            stored: of(|run| run.stored),
            provisional: of(|run| run.provisional),
            cores: middle(runs.iter().map(|run| run.cores).collect()),
            wake_ups_per_second: middle(runs.iter().map(|run| run.wake_ups_per_second).collect()),
        }
    }
}

/// Sends a request each `period`, and times it from when it was due. `prepare` gets that moment ahead of time and
/// returns the request, or `None` at the end.
pub(super) async fn open_loop<F>(
    period: Duration,
    pids: &[u32],
    mut prepare: impl FnMut(Instant) -> Option<F>,
) -> anyhow::Result<Run>
where
    F: Future<Output = anyhow::Result<()>> + Send + 'static,
{
    let wake_ups = WakeUps::now(pids);
    let (pacer, before, begun) = (Pacer::new()?, Usage::now(pids)?, Instant::now());
    let (mut due, mut calls, mut took) = (begun + period, JoinSet::new(), Vec::new());
    while let Some(request) = prepare(due) {
        pacer.until(due).await?;
        calls.spawn(async move { request.await.map(|()| due.elapsed()) });
        if calls.len() >= IN_FLIGHT_MAX
            && let Some(done) = calls.join_next().await
        {
            took.push(done??);
        }
        // The request leaves before the next one is prepared.
        pacer.until(due + period * 3 / 4).await?;
        due += period;
    }
    for done in calls.join_all().await {
        took.push(done?);
    }
    let used_us: f64 = before.until(&Usage::now(pids)?).own_us[..pids.len()].iter().sum();
    let cores = used_us / begun.elapsed().as_micros() as f64;
    let elapsed = begun.elapsed();
    let wake_ups_per_second = wake_ups.until(&WakeUps::now(pids)) as f64 / elapsed.as_secs_f64();
    Ok(Run {
        append: latency(&Taken::new(took, elapsed)),
        cores,
        wake_ups_per_second,
        ..Run::default()
    })
}
