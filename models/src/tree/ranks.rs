//! Replaces feature values by their ranks among a forest's thresholds, so that a comparison takes one byte.
//!
//! The rank of a value is the number of thresholds at which it goes right. It therefore goes right at
//! the threshold in position `p` exactly if its rank is greater than `p`.
#![expect(clippy::inline_always, reason = "only inlined code gets the caller's instruction set")]

use fearless_simd::{f32x16, i8x64, i32x16, prelude::*};

/// Rows in one vector of ranks.
pub(super) const LANES: usize = 64;
/// Floats in one vector.
const GROUP: usize = 16;
/// A rank must fit into a byte. A feature with more thresholds gets several columns.
const THRESHOLDS_MAX: usize = u8::MAX as usize;
/// Up to this many thresholds, comparing with each is faster than finding the group first.
const SCAN_MAX: usize = 96;
/// Ranks and positions are stored with this offset, because AVX2 compares only signed bytes.
const OFFSET: i8 = i8::MIN;

/// The condition of a branch.
#[derive(Clone, Copy, Debug)]
pub(super) struct Condition {
    pub(super) feature: usize,
    pub(super) threshold: f32,
    pub(super) nan_left: bool,
}

/// Thresholds of one feature that all send a missing value the same way.
#[derive(Clone, Debug)]
pub(super) struct Column {
    feature: usize,
    nan_left: bool,
    len: usize,
    /// In ascending order, padded with infinity. A NaN comes first, since every number goes right there.
    groups: Vec<[f32; GROUP]>,
    /// The last threshold of each group but the last.
    pivots: Vec<f32>,
}

/// The columns for these conditions, and for each condition its column and its position there.
pub(super) fn columns(conditions: &[Condition]) -> (Vec<Column>, Vec<(u32, i8)>) {
    let threshold = |at: usize| match conditions[at].threshold {
        value if value.is_nan() => f32::NAN.copysign(-1.0),
        value => value,
    };
    let key = |at: usize| (conditions[at].feature, conditions[at].nan_left);
    let compare = |a: &usize, b: &usize| {
        key(*a).cmp(&key(*b)).then_with(|| threshold(*a).total_cmp(&threshold(*b)))
    };
    let mut order: Vec<usize> = (0..conditions.len()).collect();
    order.sort_unstable_by(compare);
    let (mut columns, mut places) = (Vec::new(), vec![(0, 0); conditions.len()]);
    for same_key in order.chunk_by(|a, b| key(*a) == key(*b)) {
        let (feature, nan_left) = key(same_key[0]);
        let distinct: Vec<&[usize]> = same_key.chunk_by(|a, b| compare(a, b).is_eq()).collect();
        for part in distinct.chunks(THRESHOLDS_MAX) {
            let mut groups = vec![[f32::INFINITY; GROUP]; part.len() / GROUP + 1];
            for (position, equal) in part.iter().enumerate() {
                groups.as_flattened_mut()[position] = threshold(equal[0]);
                for at in *equal {
                    places[*at] = (columns.len() as u32, position as i8 ^ OFFSET);
                }
            }
            let pivots = groups[..groups.len() - 1].iter().map(|it| it[GROUP - 1]).collect();
            columns.push(Column { feature, nan_left, len: part.len(), groups, pivots });
        }
    }
    (columns, places)
}

/// The ranks of at most `N` times [`LANES`] rows, by column. Lanes past the last row mean nothing.
#[inline(always)]
pub(super) fn of_rows<S: Simd, const N: usize>(
    simd: S,
    columns: &[Column],
    rows: &[f32],
    width: usize,
) -> Vec<[i8x64<S>; N]> {
    let mut ranks = Vec::with_capacity(columns.len());
    let mut values = [[0.0; LANES]; N];
    for same_feature in columns.chunk_by(|a, b| a.feature == b.feature) {
        let feature = same_feature[0].feature;
        for (value, row) in values.as_flattened_mut().iter_mut().zip(rows.chunks_exact(width)) {
            *value = row[feature];
        }
        for column in same_feature {
            let mut vectors = [i8x64::splat(simd, 0); N];
            for (vector, values) in vectors.iter_mut().zip(&values) {
                *vector = column.rank(simd, values);
            }
            ranks.push(vectors);
        }
    }
    ranks
}

impl Column {
    #[inline(always)]
    fn rank<S: Simd>(&self, simd: S, values: &[f32; LANES]) -> i8x64<S> {
        let mut floats = [f32x16::splat(simd, 0.0); LANES / GROUP];
        for (vector, values) in floats.iter_mut().zip(values.as_chunks::<GROUP>().0) {
            *vector = f32x16::load_array_ref(simd, values);
        }
        let ranks = if self.len <= SCAN_MAX {
            scan(simd, &floats, &self.groups.as_flattened()[..self.len])
        } else {
            let mut ranks = scan(simd, &floats, &self.pivots).to_array();
            for (rank, value) in ranks.iter_mut().zip(values) {
                let group = *rank as usize;
                let thresholds = f32x16::load_array_ref(simd, &self.groups[group]);
                let left = f32x16::splat(simd, *value).simd_le(thresholds).to_bitmask();
                *rank = (group * GROUP + left.trailing_zeros() as usize) as i8;
            }
            i8x64::load_array(simd, ranks)
        };
        let [a, b, c, d] = floats;
        let missing = a.is_nan().narrow(b.is_nan()).narrow(c.is_nan().narrow(d.is_nan()));
        let of_missing = i8x64::splat(simd, if self.nan_left { 0 } else { self.len as i8 });
        missing.select(of_missing, ranks) ^ OFFSET
    }
}

/// At how many of at most 127 thresholds each value goes right.
#[inline(always)]
fn scan<S: Simd>(simd: S, values: &[f32x16<S>; LANES / GROUP], thresholds: &[f32]) -> i8x64<S> {
    let mut counts = [i32x16::splat(simd, thresholds.len() as i32); LANES / GROUP];
    for threshold in thresholds {
        for (counts, values) in counts.iter_mut().zip(values) {
            // A true lane is -1.
            *counts += values.simd_le(*threshold).to_vector();
        }
    }
    let [a, b, c, d] = counts;
    a.saturating_narrow(b).saturating_narrow(c.saturating_narrow(d))
}
