//! How many readings had each value, rounded to three significant digits: what percentiles are read from.
//!
//! Unlike a sketch that adapts to its input, this gives the same bytes in any order of arrival.

use super::{TilePart, put_start, take_start};
use crate::aggregates::summary::Reading;
use crate::windows::window::Window;
use schema::varint;

/// The values from 100 to 999.
const PER_DECADE: i64 = 900;
/// Beyond the bucket of the largest reading.
const BUCKET_MAX: i64 = 15 * PER_DECADE;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Histogram {
    start_min: i64,
    /// Buckets in rising order, each with its count.
    counts: Vec<(i64, u64)>,
}

fn bucket_of(micros: i64) -> i64 {
    let decade = micros.abs().checked_ilog10().unwrap_or(0).saturating_sub(2);
    let unit = 10_i64.pow(decade);
    micros.signum() * (i64::from(decade) * PER_DECADE + (micros.abs() + unit / 2) / unit)
}

fn micros_of(bucket: i64) -> i64 {
    let decade = (bucket.abs() - 100).max(0) / PER_DECADE;
    bucket.signum() * (bucket.abs() - decade * PER_DECADE) * 10_i64.pow(decade as u32)
}

/// A value as a histogram has it.
pub(crate) fn rounded(micros: i64) -> i64 {
    micros_of(bucket_of(micros))
}

/// Interpolates linearly between the nearest ranks, as NumPy does. Each value is in millionths and has a count.
pub(crate) fn percentile(mut values: Vec<(i64, u64)>, percent: u8) -> Option<f64> {
    values.sort_unstable();
    let position =
        values.iter().map(|(_, count)| count).sum::<u64>().checked_sub(1)? * u64::from(percent);
    let at = |rank: u64| {
        let mut seen = 0;
        values.iter().find_map(|(value, count)| {
            seen += count;
            (seen > rank).then_some(i128::from(*value))
        })
    };
    let above = i128::from(position % 100);
    Some(
        (at(position / 100)? * (100 - above) + at(position.div_ceil(100))? * above) as f64
            / 1e6
            / 100.0,
    )
}

impl Histogram {
    pub(crate) fn values(self) -> impl Iterator<Item = (i64, u64)> {
        self.counts.into_iter().map(|(bucket, count)| (micros_of(bucket), count))
    }
}

impl TilePart for Histogram {
    type Newer = i64;

    fn newer(&self) -> i64 {
        self.start_min
    }

    fn of_one(start_min: i64, _: Window, reading: Reading) -> Self {
        Self { start_min, counts: vec![(bucket_of(reading.value), 1)] }
    }

    fn start_min(&self) -> i64 {
        self.start_min
    }

    fn settle(&mut self, start_min: i64, _: Window) {
        self.start_min = start_min;
    }

    fn merge(&mut self, other: &Self) {
        for &(bucket, count) in &other.counts {
            match self.counts.binary_search_by_key(&bucket, |it| it.0) {
                Ok(at) => self.counts[at].1 = (self.counts[at].1 + count).min(u32::MAX.into()),
                Err(at) => self.counts.insert(at, (bucket, count)),
            }
        }
    }

    fn put(&self, out: &mut Vec<u8>, newer: Option<i64>) {
        put_start(out, newer, self.start_min);
        varint::put_u64(out, self.counts.len() as u64);
        let mut previous = -BUCKET_MAX;
        for (bucket, count) in &self.counts {
            varint::put_u64(out, (bucket - previous) as u64);
            varint::put_u64(out, *count);
            previous = *bucket;
        }
    }

    fn take(bytes: &[u8], at: &mut usize, newer: Option<i64>) -> Option<Self> {
        let (start_min, mut bucket) = (take_start(bytes, at, newer)?, -BUCKET_MAX);
        let mut next = || varint::take_u32(bytes, at).filter(|it| *it > 0);
        let counts = (0..next()?).map(|_| {
            bucket += i64::from(next()?);
            (bucket < BUCKET_MAX).then_some((bucket, next()?.into()))
        });
        Some(Self { start_min, counts: counts.collect::<Option<_>>()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn a_bucket_is_within_half_a_percent(value in -1_000_000_000_000_000_i64..=1_000_000_000_000_000, shift in 0..50) {
            let micros: i64 = value >> shift;
            let bucket = bucket_of(micros);
            assert!((micros_of(bucket) - micros).abs() * 200 <= micros.abs());
            assert!(bucket.abs() < BUCKET_MAX && bucket <= bucket_of(micros + 1));
        }
    }
}
