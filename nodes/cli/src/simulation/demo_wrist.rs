//! The wrist recording of a fall that the demo streams in.

use anyhow::Context as _;
use flate2::read::MultiGzDecoder;
use proto::hearth::Event;
use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::path::Path;

const GOLDEN: &str = include_str!("../../../../models/zoo/fall_detect_4/golden.csv");
/// The rate of the model's windows, and about that of UMAFall.
const RATE_HZ: usize = 20;
const INTERVAL_US: i64 = 1_000_000 / RATE_HZ as i64;
const CHANNELS: usize = 3;
/// A recording ends before the model has seen enough of what follows the fall.
const REST_S: usize = 20;

pub(crate) struct Recording {
    pub origin: String,
    unit: &'static str,
    /// x, y and z of each sample.
    values: Vec<f32>,
}

impl Recording {
    /// The first fall of UMAFall if `data` has it, else the golden window with the highest score.
    pub(crate) fn of_a_fall(data: &Path) -> anyhow::Result<Self> {
        let path = data.join("umafall/wrist.csv.gz");
        match File::open(&path) {
            Ok(file) => Self::of_umafall(file).with_context(|| path.display().to_string()),
            Err(_) => Self::golden().context("fall_detect has no golden window"),
        }
    }

    fn of_umafall(file: File) -> anyhow::Result<Self> {
        let (mut first, mut values) = (None, Vec::new());
        for line in BufReader::new(MultiGzDecoder::new(file)).lines() {
            let line = line?;
            let [recording, _, _, _, "1", _, x, y, z] = line.split(',').collect::<Vec<_>>()[..]
            else {
                continue;
            };
            if first.get_or_insert_with(|| recording.to_owned()) != recording {
                break;
            }
            values.extend([x.parse::<f32>()?, y.parse()?, z.parse()?]);
        }
        let rest = values[values.len().saturating_sub(CHANNELS)..].repeat(REST_S * RATE_HZ);
        values.extend(rest);
        let origin = format!(
            "acted fall {} of UMAFall, Casilari et al. 2017, then synthetic rest",
            first.context("it has no fall")?
        );
        Ok(Self { origin, unit: "g", values })
    }

    fn golden() -> Option<Self> {
        let scored = GOLDEN.lines().filter_map(|line| {
            Some((line.rsplit(',').next()?.trim_matches('"').parse::<f64>().ok()?, line))
        });
        let (_, row) = scored.max_by(|a, b| a.0.total_cmp(&b.0))?;
        let window = row.split(',').max_by_key(|cell| cell.len())?.trim_matches('"');
        let values = window.split(' ').map(|value| value.parse().ok()).collect::<Option<_>>()?;
        Some(Self {
            origin: "a fall from the model's golden windows".to_owned(),
            unit: "m/s2",
            values,
        })
    }

    /// One event for each second, the last ending at `end_us`.
    pub(crate) fn events(&self, device: &str, end_us: i64) -> Vec<Event> {
        let begin_us = end_us - (self.values.len() / CHANNELS) as i64 * INTERVAL_US;
        let event = |(second, values): (i64, &[f32])| Event {
            event_id: second.to_string(),
            source: device.to_owned(),
            device_id: device.to_owned(),
            kind: "acceleration".to_owned(),
            event_time_us: begin_us + second * 1_000_000,
            interval_us: INTERVAL_US,
            unit: self.unit.to_owned(),
            values: values.to_vec(),
            ..Event::default()
        };
        (0..).zip(self.values.chunks(RATE_HZ * CHANNELS)).map(event).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_recordings_a_whole_golden_window_is_streamed() {
        assert_eq!(Recording::golden().unwrap().events("watch", 0).len(), 32);
    }
}
