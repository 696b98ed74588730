//! Watches that replay real wrists, beside the other sensors.

use super::district::{District, append};
use super::run::{Load, Run, open_loop};
use crate::support::cluster::http_get;
use anyhow::Context as _;
use arrow::array::AsArray as _;
use arrow::datatypes::{DataType, Float32Type};
use proto::hearth::Event;
use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::time::Instant;

/// One person's day and night, in tenths of m/s².
const RECORDING: &str = "life/sleeppy_wrist.parquet";
const RATE_HZ: usize = 20;
const WATCHES_PER_REQUEST: usize = 100;
/// Until the windows of `fall_detect` are full.
const WARM_UP: Duration = Duration::from_secs(32);
/// A device's first ten minutes are recorded in full, which is not how it runs afterwards.
const NEW_DEVICE: Duration = Duration::from_mins(10);
const SECOND_US: i64 = 1_000_000;

pub(super) fn recording() -> Option<PathBuf> {
    Some(benches::asked_path("HEARTH_DATA")?.join(RECORDING)).filter(|file| file.exists())
}

/// `[time, axis]` in m/s².
fn read_samples(file: &Path) -> anyhow::Result<Vec<f32>> {
    let (mut batches, mut samples) = (Vec::new(), Vec::new());
    warehouse::read_parquet_batches(file, |batch| {
        batches.push(batch);
        Ok(())
    })?;
    for batch in batches {
        let axis = |name| {
            anyhow::Ok(arrow::compute::cast(
                batch.column_by_name(name).context(name)?,
                &DataType::Float32,
            )?)
        };
        let axes = [axis("x")?, axis("y")?, axis("z")?];
        for row in 0..batch.num_rows() {
            samples
                .extend(axes.iter().map(|it| it.as_primitive::<Float32Type>().value(row) / 10.0));
        }
    }
    Ok(samples)
}

pub(super) struct Watches {
    devices: Vec<String>,
    samples: Vec<f32>,
    new_until: Instant,
}

impl Watches {
    /// Registers the watches and sends a first packet of each.
    pub(super) async fn install(
        district: &mut District,
        count: usize,
        file: &Path,
    ) -> anyhow::Result<Self> {
        let (samples, devices) = (read_samples(file)?, district.traffic.more_watches(count));
        district.register(&devices).await?;
        let mut watches = Self { devices, samples, new_until: Instant::now() };
        district.append_all(watches.packets().take(count).collect()).await?;
        watches.new_until = Instant::now() + NEW_DEVICE;
        Ok(watches)
    }

    /// A packet a second from each watch, from its own place in the recording.
    fn packets(&self) -> impl Iterator<Item = Event> {
        let (seconds, _) = self.samples.as_chunks::<{ 3 * RATE_HZ }>();
        let (begun_us, count) = (replica::clock::now_us() - SECOND_US, self.devices.len());
        (0..).map(move |number: usize| Event {
            event_id: number.to_string(),
            source: format!("wrists-{begun_us}"),
            device_id: self.devices[number % count].clone(),
            kind: "acceleration".to_owned(),
            unit: "m/s2".to_owned(),
            event_time_us: begun_us + number as i64 * SECOND_US / count as i64,
            interval_us: SECOND_US / RATE_HZ as i64,
            values: seconds[(number % count * 7_919 + number / count) % seconds.len()].to_vec(),
            ..Event::default()
        })
    }
}

/// The windows that `fall_detect` has scored, and how often a watch's windows were dropped unscored.
fn count_windows(district: &District) -> anyhow::Result<[u64; 2]> {
    let metrics = http_get(&district.cluster.http, "/metrics")?;
    let counter = |name: &str| {
        let series = format!("hearth_scorer_{name}_total{{group=\"main\",model=\"fall_detect\"}} ");
        let value = metrics.lines().find_map(|line| line.strip_prefix(&series));
        anyhow::Ok(value.with_context(|| format!("the leader has no {series}"))?.parse()?)
    };
    Ok([counter("rows_scored")?, counter("window_gaps")?])
}

/// Gives the figures of the other sensors' load, and a sentence about the watches' scores.
pub(super) async fn measure(
    district: &mut District,
    load: Load,
    watches: &Watches,
) -> anyhow::Result<(Run, String)> {
    eprintln!("stream: waiting until the watches are no longer new");
    tokio::time::sleep_until(watches.new_until).await;
    district.report_once().await?;
    let (count, sent, [before, _]) =
        (watches.devices.len(), Cell::new(0), count_windows(district)?);
    let mut packets = watches.packets().inspect(|_| sent.set(sent.get() + 1));
    let (client, is_over) = (district.cluster.client(&district.cluster.login)?, Cell::new(false));
    let period = Duration::from_secs(WATCHES_PER_REQUEST as u64) / count as u32;
    let sending = open_loop(period, &[], |_| {
        (!is_over.get())
            .then(|| append(client.clone(), packets.by_ref().take(WATCHES_PER_REQUEST).collect()))
    });
    let lag = async {
        let mut longest_ms = 0;
        while !is_over.get() {
            let lags = client.status().await?.scoring_lags.into_iter();
            longest_ms = lags
                .filter(|it| it.model == "fall_detect")
                .map(|it| it.lag_ms)
                .fold(longest_ms, u64::max);
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
        Ok(longest_ms as f64 / 1e3)
    };
    let others = async {
        tokio::time::sleep(WARM_UP).await;
        let run = district.median_of_runs(load).await;
        is_over.set(true);
        run
    };
    let (_, run, lag_s) = tokio::try_join!(sending, others, lag)?;
    district.settle().await?;
    let ([scored, missed], sent) = (count_windows(district)?, sent.get());
    let summary = format!(
        "The watches sent {sent} packets. The model ran on {} windows, since it skips those of a wrist at rest. A \
         watch's windows were missed {missed} times. Its scores lagged by up to {lag_s:.1} s.",
        scored - before
    );
    Ok((run, summary))
}
