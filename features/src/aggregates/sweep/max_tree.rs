//! A segment tree that finds the largest number in a range of positions.

use std::ops::Range;

/// Stands for an empty position.
const NONE: i64 = i64::MIN;

/// The second half holds the positions, and node `n` the larger of nodes `2n` and `2n + 1`.
pub(super) struct MaxTree(Vec<i64>);

impl MaxTree {
    pub(super) fn new(positions: usize) -> Self {
        Self(vec![NONE; 2 * positions])
    }

    pub(super) fn set(&mut self, position: usize, number: Option<i64>) {
        let (mut node, mut largest) = (self.0.len() / 2 + position, number.unwrap_or(NONE));
        while node > 0 && self.0[node] != largest {
            self.0[node] = largest;
            largest = largest.max(self.0[node ^ 1]);
            node /= 2;
        }
    }

    pub(super) fn largest(&self, positions: Range<usize>) -> Option<i64> {
        let leaves = self.0.len() / 2;
        let (mut from, mut to) = (leaves + positions.start, leaves + positions.end);
        let mut largest = NONE;
        while from < to {
            // A node that its parent covers too does no harm.
            largest = largest.max(self.0[from]).max(self.0[to - 1]);
            (from, to) = (from.div_ceil(2), to / 2);
        }
        (largest != NONE).then_some(largest)
    }
}
