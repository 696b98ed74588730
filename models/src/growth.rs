//! How the memory of a run grows with the length of an input that the file leaves open, such as a time axis.
//! Attention takes four times as much for twice the length, so a small request can ask for gigabytes.

use crate::validation::made_up;
use crate::{Model, Tensor, TensorSpec};
use metrics::process::MemoryGauge;
use serde::{Deserialize, Serialize};
use std::time::{Duration, Instant};

/// Lengths are doubled until a run takes this much memory or time.
const ENOUGH_BYTES: u64 = 16 << 20;
const ENOUGH_TIME: Duration = Duration::from_secs(1);
/// A smaller departure from a straight line is the allocator's.
const NOISE_BYTES: u64 = 1 << 20;

/// The memory of one row: a part in proportion to its length, and one that grows by a power of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Growth {
    /// The length at which the parts have these sizes.
    length: u64,
    linear_bytes: u64,
    excess_bytes: u64,
    power: i32,
}

fn open_axes(spec: &TensorSpec) -> impl Iterator<Item = usize> {
    (1..spec.shape.len()).filter(|at| spec.shape[*at] < 0)
}

impl Growth {
    /// Whether a caller can choose more of an input's shape than its rows.
    pub fn applies_to(specs: &[TensorSpec]) -> bool {
        specs.iter().any(|spec| open_axes(spec).next().is_some())
    }

    /// The longest open axis of a request.
    pub fn length_of(specs: &[TensorSpec], inputs: &[Tensor]) -> u64 {
        let longest = |input: &Tensor| {
            let spec = specs.iter().find(|spec| spec.name == input.name)?;
            open_axes(spec).filter_map(|at| input.shape.get(at).copied()).max()
        };
        inputs.iter().filter_map(longest).max().map_or(1, |length| length.max(1).unsigned_abs())
    }

    /// For a model that could not be measured. One of sequences is taken for attention with four heads. One of
    /// tables that refuses made-up widths has a fixed one.
    pub fn assumed(specs: &[TensorSpec]) -> Option<Self> {
        let has_sequences = specs.iter().any(|spec| spec.shape.len() > 2);
        has_sequences.then_some(Self { length: 1, linear_bytes: 0, excess_bytes: 16, power: 2 })
    }

    /// Runs single rows of growing length. Call it in a process of its own.
    pub fn measure(model: &dyn Model) -> Option<Self> {
        let (gauge, mut peaks) = (MemoryGauge::start(), Vec::new());
        for length in (4..).map(|bits| 1_u64 << bits) {
            let Some(inputs) = made_up(model.inputs(), [1, length as usize], (1.0, 0.0)) else {
                break;
            };
            let begun = Instant::now();
            if model.infer(&inputs, &[]).is_err() {
                // A convolution needs a least length, and a table of positions has a greatest.
                if peaks.is_empty() {
                    continue;
                }
                break;
            }
            peaks.push((length, gauge.peak_bytes()));
            if peaks.len() > 1
                && (gauge.peak_bytes() > ENOUGH_BYTES || begun.elapsed() > ENOUGH_TIME)
            {
                break;
            }
        }
        let [.., (_, half_bytes), (length, bytes)] = peaks[..] else { return None };
        Some(Self::through(length, half_bytes, bytes))
    }

    /// From the peaks at half a length and at that length.
    fn through(length: u64, half_bytes: u64, bytes: u64) -> Self {
        let bend = bytes.saturating_sub(2 * half_bytes);
        let excess_bytes = if bend < NOISE_BYTES { 0 } else { bytes.min(2 * bend) };
        let power = if bytes > 6 * half_bytes.max(NOISE_BYTES) { 3 } else { 2 };
        Self { length, linear_bytes: bytes - excess_bytes, excess_bytes, power }
    }

    pub fn row_bytes(&self, length: u64) -> u64 {
        let times = length as f64 / self.length as f64;
        (self.linear_bytes as f64 * times + self.excess_bytes as f64 * times.powi(self.power))
            as u64
    }

    /// The greatest length up to `length` at which a row takes no more than `bytes`.
    pub fn longest_within(&self, bytes: u64, length: u64) -> u64 {
        let (mut fits, mut too_long) = (1, length + 1);
        while too_long - fits > 1 {
            let middle = fits.midpoint(too_long);
            *(if self.row_bytes(middle) <= bytes { &mut fits } else { &mut too_long }) = middle;
        }
        fits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_peaks_tell_a_line_from_a_square_and_a_cube() {
        for (half_mib, mib, tenfold_mib) in
            [(10, 20, 200), (5, 20, 2_000), (8, 20, 920), (3, 24, 24_000)]
        {
            let growth = Growth::through(1_000, half_mib << 20, mib << 20);
            assert_eq!(growth.row_bytes(10_000) >> 20, tenfold_mib);
            assert_eq!(growth.longest_within(tenfold_mib << 20, 50_000), 10_000);
        }
    }
}
