//! The events of the benchmark, and the probes among them whose scores are timed.

use crate::support::latency::Taken;
use benches::rng;
use parking_lot::Mutex;
use proto::hearth::Event;
use rand::RngExt as _;
use rand_chacha::ChaCha8Rng;
use replica::clock::now_us;
use std::collections::HashMap;
use std::time::{Duration, Instant};

/// A home whose gas reading alternates between these values gets a new score each time, and no rule fires.
const PROBE_VALUES: [f64; 2] = [2.9, 0.2];
/// One home in so many receives probes and no other events.
const PROBED_EVERY: usize = 10;
/// Watches that each send one second of samples a second, at 20,000 events a second.
const WATCHES: usize = 200;
const SAMPLES: i64 = 25;
const SECOND_US: i64 = 1_000_000;
/// The sensors of a home: the suffix of the device, the kind of its readings, and an ordinary value.
pub(super) const SENSORS: [(&str, &str, f64); 5] = [
    ("resp", "respiration", 16.0),
    ("motion", "motion", 1.0),
    ("gateway", "heartbeat", 1.0),
    ("gas", "gas", 0.0),
    ("door", "door", 1.0),
];

/// The same seeded events for every system.
#[derive(Clone)]
pub(super) struct Traffic {
    /// The numbers of the homes with sensors: dwelling `w<N>` has the devices `d<N>-<kind>`.
    quiet: Vec<String>,
    probed: Vec<String>,
    watches: Vec<String>,
    rng: ChaCha8Rng,
    sent: u64,
    probes: usize,
    /// Of single events, one in so many is a probe.
    pub singles_per_probe: u64,
}

impl Traffic {
    pub(super) fn new(dwellings: &[String]) -> Self {
        let mut quiet: Vec<String> = dwellings.iter().map(|key| key[1..].to_owned()).collect();
        let probed = quiet.split_off(quiet.len() - quiet.len() / PROBED_EVERY);
        let watches = quiet.iter().take(WATCHES).map(|home| format!("d{home}-watch")).collect();
        // A district that is kept knows the ids of earlier runs.
        let (sent, singles_per_probe) = (now_us() as u64, PROBED_EVERY as u64);
        Self { quiet, probed, watches, rng: rng(40), sent, probes: 0, singles_per_probe }
    }

    /// For a system that has seen no probe. Only a high value changes its first score of a home.
    pub(super) fn for_new_system(&self) -> Self {
        Self { probes: 0, ..self.clone() }
    }

    pub(super) fn watches(&self) -> &[String] {
        &self.watches
    }

    fn event(&mut self, device_id: String, kind: &str, value: f64) -> Event {
        self.sent += 1;
        let (event_id, source) = (self.sent.to_string(), "stream".to_owned());
        Event {
            event_id,
            source,
            device_id,
            kind: kind.to_owned(),
            event_time_us: now_us(),
            value: Some(value),
            ..Event::default()
        }
    }

    pub(super) fn homes(&self) -> impl Iterator<Item = &String> {
        self.quiet.iter().chain(&self.probed)
    }

    /// One ordinary reading of a sensor in every home, except those that `is_skipped`.
    pub(super) fn round(
        &mut self,
        (device, kind, value): (&str, &str, f64),
        event_time_us: i64,
        mut is_skipped: impl FnMut() -> bool,
    ) -> Vec<Event> {
        let homes = self.homes().filter(|_| !is_skipped());
        let devices: Vec<_> = homes.map(|home| format!("d{home}-{device}")).collect();
        let event = |device| Event { event_time_us, ..self.event(device, kind, value) };
        devices.into_iter().map(event).collect()
    }

    /// Ordinary readings of homes drawn at random.
    pub(super) fn ordinary(&mut self, count: usize) -> Vec<Event> {
        let one = |_| {
            let (device, kind, value) = match self.rng.random_range(0..100) {
                0..50 => ("resp", "respiration", self.rng.random_range(12.0..20.0_f64).round()),
                50..75 => ("motion", "motion", 1.0),
                75..85 => ("gateway", "heartbeat", 1.0),
                85..95 => ("gas", "gas", self.rng.random_range(0.0..5.0_f64).round() / 10.0),
                _ => ("door", "door", 1.0),
            };
            let home = &self.quiet[self.rng.random_range(0..self.quiet.len())];
            self.event(format!("d{home}-{device}"), kind, value)
        };
        (0..count).map(one).collect()
    }

    /// A request and the dwelling of its probe.
    pub(super) fn request(&mut self, count: u32) -> (Vec<Event>, Option<String>) {
        let mut events = match count {
            2.. => self.with_samples(count as usize - 1),
            _ if self.sent.is_multiple_of(self.singles_per_probe) => Vec::new(),
            _ => return (self.ordinary(1), None),
        };
        let (round, at) = (self.probes / self.probed.len(), self.probes % self.probed.len());
        self.probes += 1;
        let device = format!("d{}-gas", self.probed[at]);
        let dwelling = dwelling_of(&device);
        events.push(self.event(device, "gas", PROBE_VALUES[round % 2]));
        (events, Some(dwelling))
    }

    /// So many further watches, spread over the homes.
    pub(super) fn more_watches(&self, count: usize) -> Vec<String> {
        (0..count)
            .zip(self.quiet.iter().cycle())
            .map(|(at, home)| format!("d{home}-wrist{at}"))
            .collect()
    }

    /// Ordinary readings and one watch's samples.
    fn with_samples(&mut self, count: usize) -> Vec<Event> {
        let mut events = self.ordinary(count - 1);
        let mut samples =
            self.event(self.watches[self.probes % self.watches.len()].clone(), "acceleration", 0.0);
        samples.event_time_us -= SECOND_US;
        samples.interval_us = SECOND_US / SAMPLES;
        "m/s2".clone_into(&mut samples.unit);
        samples.values = (0..SAMPLES * 3).map(|_| self.rng.random_range(5.0..6.3)).collect();
        events.push(samples);
        events
    }
}

pub(super) fn dwelling_of(device: &str) -> String {
    format!("w{}", device[1..].split('-').next().unwrap_or_default())
}

/// The probes whose scores have not come yet, and how long the others took.
#[derive(Default)]
pub(super) struct Stopwatch(Mutex<(HashMap<String, Instant>, Vec<Duration>)>);

impl Stopwatch {
    pub(super) fn start(&self, dwelling: String, due: Instant) {
        self.0.lock().0.insert(dwelling, due);
    }

    pub(super) fn stop(&self, dwelling: &str) {
        let (waiting, took) = &mut *self.0.lock();
        took.extend(waiting.remove(dwelling).map(|sent| sent.elapsed()));
    }

    /// Waits for the last scores. A probe without a score fails the run.
    pub(super) async fn finish(&self) -> anyhow::Result<Taken> {
        let begun = Instant::now();
        while let lost @ 1.. = { self.0.lock().0.len() } {
            anyhow::ensure!(begun.elapsed() < Duration::from_mins(1), "{lost} probes got no score");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
        Ok(Taken::new(std::mem::take(&mut self.0.lock().1), begun.elapsed()))
    }
}
