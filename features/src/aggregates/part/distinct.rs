//! How many different values: a sample of the smallest hashes.
//!
//! Exact as long as there are fewer than 64; then an estimate from how densely the 64 smallest of the
//! 32-bit hashes lie, with a standard error of 13 % (1 / sqrt(62)). The hash is fixed, so the sample is
//! a function of the set of values: order and repeats leave no trace.

use super::{TilePart, put_start, take_start};
use crate::aggregates::summary::Reading;
use crate::windows::window::Window;
use schema::varint;

const KEPT: usize = 64;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Distinct {
    start_min: i64,
    /// In rising order.
    hashes: Vec<u32>,
}

impl Distinct {
    /// Of different hashes in rising order.
    pub(crate) fn of_sorted(hashes: impl Iterator<Item = u32>) -> Self {
        Self { start_min: 0, hashes: hashes.take(KEPT).collect() }
    }

    pub(crate) fn count(&self) -> f64 {
        match self.hashes.last() {
            Some(largest) if self.hashes.len() >= KEPT => {
                (KEPT - 1) as f64 * 2_f64.powi(32) / (f64::from(*largest) + 1.0)
            }
            _ => self.hashes.len() as f64,
        }
    }
}

/// The finalizer of SplitMix64, its upper half.
pub(crate) fn hash(value: i64) -> u32 {
    let mut bits = (value as u64).wrapping_add(0x9e37_79b9_7f4a_7c15);
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    ((bits ^ (bits >> 31)) >> 32) as u32
}

impl TilePart for Distinct {
    type Newer = i64;

    fn newer(&self) -> i64 {
        self.start_min
    }

    fn of_one(start_min: i64, _: Window, reading: Reading) -> Self {
        Self { start_min, hashes: vec![hash(reading.value)] }
    }

    fn start_min(&self) -> i64 {
        self.start_min
    }

    fn settle(&mut self, start_min: i64, _: Window) {
        self.start_min = start_min;
    }

    fn merge(&mut self, other: &Self) {
        for hash in &other.hashes {
            if let Err(at) = self.hashes.binary_search(hash)
                && at < KEPT
            {
                self.hashes.insert(at, *hash);
                self.hashes.truncate(KEPT);
            }
        }
    }

    fn put(&self, out: &mut Vec<u8>, newer: Option<i64>) {
        put_start(out, newer, self.start_min);
        varint::put_u64(out, self.hashes.len() as u64);
        let mut before = 0;
        for hash in &self.hashes {
            varint::put_u64(out, u64::from(hash - before));
            before = *hash;
        }
    }

    fn take(bytes: &[u8], at: &mut usize, newer: Option<i64>) -> Option<Self> {
        let start_min = take_start(bytes, at, newer)?;
        let length =
            varint::take_u64(bytes, at).filter(|length| (1..=KEPT as u64).contains(length))?;
        let mut hashes: Vec<u32> = Vec::with_capacity(length as usize);
        for _ in 0..length {
            let more = varint::take_u32(bytes, at)?;
            let hash = match hashes.last() {
                Some(before) if more > 0 => before.checked_add(more)?,
                Some(_) => return None,
                None => more,
            };
            hashes.push(hash);
        }
        Some(Self { start_min, hashes })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(values: impl Iterator<Item = i64>) -> Distinct {
        let mut all = Distinct::default();
        for value in values {
            all.merge(&Distinct::of_one(0, Window::M5, Reading { at_us: 0, value }));
        }
        all
    }

    #[test]
    fn few_are_exact_and_many_are_near() {
        for few in [0, 1, 2, 63] {
            assert_eq!(Some(of((0..few).chain(0..few)).count()), Some(few as f64));
        }
        for many in [100, 1_000, 50_000] {
            let said = of(0..many).count();
            assert!((said / many as f64 - 1.0).abs() < 0.4, "{said} of {many}");
        }
    }

    #[test]
    fn order_leaves_no_trace() {
        assert_eq!(of(0..500), of((0..500).rev().chain(3..40)));
    }
}
