//! Watches that replay real wrists, beside the other sensors.

use super::district::{District, append};
use super::run::{Load, Run, open_loop};
use anyhow::Context as _;
use arrow::array::AsArray as _;
use arrow::datatypes::{DataType, Float32Type};
use proto::hearth::Event;
use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// One person's day and night, in tenths of m/s².
const RECORDING: &str = "life/sleeppy_wrist.parquet";
const RATE_HZ: usize = 20;
const WATCHES_PER_REQUEST: usize = 100;
/// Until the windows of `fall_detect` are full.
const WARM_UP: Duration = Duration::from_secs(32);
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

/// Each watch sends a packet a second, from its own place in the recording. Gives the figures of the other
/// sensors' load, and the longest lag of `fall_detect` in seconds.
pub(super) async fn measure(
    district: &mut District,
    load: Load,
    count: usize,
    file: &Path,
) -> anyhow::Result<(Run, f64)> {
    let (samples, watches) = (read_samples(file)?, district.traffic.more_watches(count));
    district.register(&watches).await?;
    district.report_once().await?;
    let seconds: Vec<&[f32]> = samples.chunks_exact(3 * RATE_HZ).collect();
    let begun_us = replica::clock::now_us() - SECOND_US;
    let mut packets = (0..).map(|number: usize| Event {
        event_id: number.to_string(),
        source: format!("wrists-{count}"),
        device_id: watches[number % count].clone(),
        kind: "acceleration".to_owned(),
        unit: "m/s2".to_owned(),
        event_time_us: begun_us + number as i64 * SECOND_US / count as i64,
        interval_us: SECOND_US / RATE_HZ as i64,
        values: seconds[(number % count * 7_919 + number / count) % seconds.len()].to_vec(),
        ..Event::default()
    });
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
    Ok((run, lag_s))
}
