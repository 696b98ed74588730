//! Counts durations in fixed buckets, without a lock.

use crate::Scrape;
use std::sync::atomic::{AtomicU64, Ordering};

const BOUNDS_US: [u64; 14] = [
    1_000,
    2_500,
    5_000,
    10_000,
    25_000,
    50_000,
    100_000,
    250_000,
    500_000,
    1_000_000,
    2_500_000,
    10_000_000,
    60_000_000,
    600_000_000,
];

#[derive(Debug, Default)]
pub struct Histogram {
    counts: [AtomicU64; BOUNDS_US.len() + 1],
    sum_us: AtomicU64,
}

impl Histogram {
    pub fn observe(&self, duration_us: u64) {
        let bucket = BOUNDS_US.partition_point(|bound| *bound < duration_us);
        self.counts[bucket].fetch_add(1, Ordering::Relaxed);
        self.sum_us.fetch_add(duration_us, Ordering::Relaxed);
    }

    pub fn expose(&self, scrape: &mut Scrape, name: &'static str, labels: &[&str]) {
        let counts = self.counts.each_ref().map(|count| count.load(Ordering::Relaxed));
        scrape.durations(name, labels, &BOUNDS_US, &counts, self.sum_us.load(Ordering::Relaxed));
    }
}
