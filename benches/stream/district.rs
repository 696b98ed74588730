//! hearth's side: three nodes with a whole simulated district, and the loads that they are measured under.

use super::traffic::{Stopwatch, Traffic, dwelling_of};
use super::{RUN, RUNS};
use crate::support::cluster::Cluster;
use crate::support::latency::{Taken, closed_loop};
use anyhow::Context as _;
use benches::resident_mb;
use benches::{EVENTS, PERIOD};
use client::Client;
use client::subscriber::Subscriber;
use parking_lot::Mutex;
use proto::hearth::{Event, WatchScoresRequest};
use schema::table::Cell;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// One burst: so many clients each send so many requests of so many events, one after the other.
const BURST: (usize, usize, usize) = (8, 100, 500);
/// A steady sender waits when so many requests are unanswered, and so falls below its rate.
const IN_FLIGHT_MAX: usize = 64;
/// The scorer has nothing left when no score has come for so long.
const QUIET: Duration = Duration::from_secs(5);

pub(super) struct District {
    pub cluster: Cluster,
    pub traffic: Traffic,
    client: Client,
}

impl District {
    pub(super) async fn load(cluster: Cluster, files: &str) -> anyhow::Result<Self> {
        eprint!("stream: {}", cluster.run(&["load", files])?);
        let homes = cluster.run(&[
            "sql",
            "SELECT dwelling_id FROM device WHERE kind = 'gas' ORDER BY 1",
            "--format",
            "csv",
        ])?;
        let mut traffic =
            Traffic::new(&homes.lines().skip(1).map(str::to_owned).collect::<Vec<_>>());
        let width = schema::civil::table("device").context("no table device")?.columns.len();
        let row = |watch: &String| {
            let mut row =
                vec![Cell::text(watch), Cell::text(dwelling_of(watch)), Cell::text("wear")];
            row.resize(width, Cell::Null);
            row
        };
        cluster
            .analyst()
            .await?
            .ingest_rows("device", &traffic.watches().iter().map(row).collect::<Vec<_>>())
            .await?;
        let client = Client::new(&cluster.grpc)?;
        // The first event of a device costs several times as much as a later one.
        for events in traffic.one_of_each_device().chunks(2 * BURST.2) {
            append(client.clone(), events.to_vec()).await?;
        }
        Ok(Self { cluster, traffic, client })
    }

    async fn subscribe(&self, model: &str) -> anyhow::Result<Subscriber> {
        let request =
            WatchScoresRequest { model: model.to_owned(), ..WatchScoresRequest::default() };
        Ok(Subscriber::open(&self.client, request).await?)
    }

    /// Waits until the scorer is quiet and the warehouse has caught up.
    pub(super) async fn settle(&self) -> anyhow::Result<()> {
        let (mut scores, begun) = (self.subscribe("").await?, Instant::now());
        while let Ok(score) = timeout(QUIET, scores.next()).await {
            score?;
        }
        let applied = self.client.applied_index().await?;
        while self.client.status().await?.recorded_index < applied {
            tokio::time::sleep(PERIOD * 20).await;
        }
        eprintln!("stream: idle after {:.0?}, {} MB", begun.elapsed(), self.memory_mb());
        Ok(())
    }

    /// Durable events a second in each of some bursts.
    pub(super) async fn bursts(&mut self) -> anyhow::Result<Vec<f64>> {
        let ((lanes, calls, events), mut rates) = (BURST, Vec::new());
        for _ in 0..RUNS {
            let traffic = Mutex::new(&mut self.traffic);
            let send = |_| append(self.client.clone(), traffic.lock().ordinary(events));
            rates.push(closed_loop(lanes, calls, send).await?.per_second() * events as f64);
            self.settle().await?;
        }
        Ok(rates)
    }

    /// Sends a request each `period` until `is_over`, and gives the times of the appends.
    async fn steady(
        &mut self,
        period: Duration,
        stopwatch: &Stopwatch,
        is_over: impl Fn(Duration) -> bool,
    ) -> anyhow::Result<Taken> {
        let (begun, mut every, mut calls) =
            (Instant::now(), tokio::time::interval(period), JoinSet::new());
        let places = Arc::new(Semaphore::new(IN_FLIGHT_MAX));
        while !is_over(begun.elapsed()) {
            every.tick().await;
            let place = Arc::clone(&places).acquire_owned().await?;
            let (events, probe) = self.traffic.with_probe(EVENTS);
            stopwatch.start(probe);
            let (sent, appended) = (Instant::now(), append(self.client.clone(), events));
            calls.spawn(async move {
                let _held = place;
                appended.await.map(|()| sent.elapsed())
            });
        }
        Ok(Taken::new(
            calls.join_all().await.into_iter().collect::<Result<_, _>>()?,
            begun.elapsed(),
        ))
    }

    /// For each run the times of the appends and, where models are live, of the probes' scores.
    pub(super) async fn latencies(
        &mut self,
        period: Duration,
        has_models: bool,
    ) -> anyhow::Result<(Vec<Taken>, Vec<Taken>)> {
        let (stopwatch, mut reading) = (Arc::new(Stopwatch::default()), JoinSet::new());
        if has_models {
            let (mut scores, timed) =
                (self.subscribe("home_hazard").await?, Arc::clone(&stopwatch));
            reading.spawn(async move {
                while let Ok(score) = scores.next().await {
                    timed.stop(&score.entity);
                }
            });
        }
        let (mut appends, mut scores) = (Vec::new(), Vec::new());
        for _ in 0..RUNS {
            appends.push(self.steady(period, &stopwatch, |elapsed| elapsed >= RUN).await?);
            if has_models {
                scores.push(stopwatch.finish().await?);
            }
        }
        drop(reading);
        self.settle().await?;
        Ok((appends, scores))
    }

    /// Switches a model on that has scored nobody yet, under the steady load. Gives how many entities a
    /// subscriber received, and when it had the last.
    pub(super) async fn activate(&mut self, model: &str) -> anyhow::Result<(usize, Duration)> {
        let mut scores = self.subscribe(model).await?;
        let begun = Instant::now();
        self.cluster.run(&["model", "revive", model])?;
        let counting = tokio::spawn(async move {
            let (mut seen, mut last) = (HashSet::new(), Instant::now());
            while last.elapsed() < QUIET
                && let Ok(score) = timeout(QUIET, scores.next()).await
            {
                if seen.insert(score?.entity) {
                    last = Instant::now();
                }
            }
            Ok((seen.len(), last - begun))
        });
        self.steady(PERIOD, &Stopwatch::default(), |_| counting.is_finished()).await?;
        counting.await?
    }

    /// The resident memory of the three nodes together, in MB.
    pub(super) fn memory_mb(&self) -> u64 {
        self.cluster.pids.iter().copied().filter_map(resident_mb).sum()
    }
}

async fn append(client: Client, events: Vec<Event>) -> anyhow::Result<()> {
    let rejected = client.append(events).await?.rejected;
    anyhow::ensure!(rejected.is_empty(), "{rejected:?}");
    Ok(())
}
