//! Takes many rows through each tree at once, with the SIMD instructions that the processor has.
//!
//! A row is one byte lane, which holds the number of the leftmost leaf that the row can still reach.
//! Every branch of a tree is visited, parents first and left before right. The rows that stand at a
//! branch are then those that hold its leftmost leaf, and those that go right get the leftmost leaf of
//! its right child. No lane needs a memory access of its own until the leaves' values are added, which
//! happens in the order of the trees, as for a single row.
#![expect(clippy::inline_always, reason = "only inlined code gets the caller's instruction set")]

use std::ops::Range;

use fearless_simd::{Level, dispatch, i8x64, prelude::*};

use super::ranks::{self, Column, Condition, LANES};
use super::{Branches, Forest, Kind};

/// A leaf's number must fit into a byte. A walk is also faster than visiting every branch of a larger tree.
const LEAVES_MAX: usize = 256;
/// Vectors of rows that share the cost of reading a branch.
const VECTORS: usize = 4;
/// What a branch costs for one vector of rows, in steps of one row's walk.
const BRANCH_COST: usize = 3;
/// Fewer rows are faster one by one, however small the trees are.
const ROWS_MIN: usize = 8;

#[derive(Clone, Copy, Debug, Default)]
struct Split {
    column: u32,
    position: i8,
    /// The leftmost leaf of the branch, and that of its right child.
    from: i8,
    to: i8,
}

#[derive(Clone, Debug)]
struct Span {
    splits: Range<usize>,
    first_leaf: usize,
}

/// A forest in the form that the vectorised path reads.
#[derive(Clone, Debug)]
pub(super) struct VectorForest {
    columns: Vec<Column>,
    splits: Vec<Split>,
    trees: Vec<Span>,
    /// By output and leaf. Padded, so that any byte is a valid index from a tree's first leaf.
    values: Vec<Vec<f32>>,
    width: usize,
    /// Fewer rows than these are faster one by one.
    rows_min: usize,
}

impl VectorForest {
    /// `None` if a tree has more than [`LEAVES_MAX`] leaves.
    pub(super) fn of(forest: &Forest) -> Option<Self> {
        let mut built = Self {
            columns: Vec::new(),
            splits: Vec::new(),
            trees: Vec::with_capacity(forest.trees()),
            values: vec![Vec::new(); forest.outputs()],
            width: forest.width(),
            rows_min: ROWS_MIN,
        };
        let mut conditions = Vec::new();
        for tree in (0..forest.trees()).map(|at| forest.tree(at)) {
            if tree.len() / 2 > LEAVES_MAX {
                return None;
            }
            let (start, first_leaf) = (built.splits.len(), built.values[0].len());
            built.add(tree, Branches::ROOT, first_leaf, &mut conditions);
            built.trees.push(Span { splits: start..built.splits.len(), first_leaf });
        }
        let cost = BRANCH_COST * built.splits.len() / forest.steps().max(1);
        built.rows_min = cost.clamp(ROWS_MIN, LANES);
        let (columns, places) = ranks::columns(&conditions);
        built.columns = columns;
        for (split, place) in built.splits.iter_mut().zip(places) {
            (split.column, split.position) = place;
        }
        for values in &mut built.values {
            values.extend([0.0; LEAVES_MAX]);
        }
        Some(built)
    }

    fn add(&mut self, tree: Branches<'_>, at: usize, first_leaf: usize, all: &mut Vec<Condition>) {
        let Kind::Branch { feature, left } = tree.kind(at) else {
            for (values, value) in self.values.iter_mut().zip(tree.values(at)) {
                values.push(*value);
            }
            return;
        };
        let next_leaf = |built: &Self| (built.values[0].len() - first_leaf) as i8;
        let (split, nan_left) = (self.splits.len(), tree.left(at, f32::NAN));
        all.push(Condition { feature, threshold: tree.threshold(at), nan_left });
        self.splits.push(Split { from: next_leaf(self), ..Split::default() });
        self.add(tree, left, first_leaf, all);
        self.splits[split].to = next_leaf(self);
        self.add(tree, left + 1, first_leaf, all);
    }

    /// As [`Forest::fold_rows`], and returns how many rows it took. Fewer than a vector may be left.
    pub(super) fn fold_rows(
        &self,
        level: Level,
        rows: &[f32],
        sums: &mut [f32],
        add: impl Fn(&mut f32, f32),
    ) -> usize {
        let (width, outputs) = (self.width, self.values.len());
        let (count, mut done) = (rows.len() / width, 0);
        while count - done >= self.rows_min {
            let is_wide = count - done > (VECTORS - 1) * LANES;
            let end = count.min(done + if is_wide { VECTORS * LANES } else { LANES });
            let sums = &mut sums[done * outputs..end * outputs];
            self.find_leaves(level, &rows[done * width..end * width], &mut |first_leaf, leaves| {
                for (output, values) in self.values.iter().enumerate() {
                    let values = &values[first_leaf..][..LEAVES_MAX];
                    if outputs == 1 {
                        for (sum, leaf) in sums.iter_mut().zip(leaves) {
                            add(sum, values[usize::from(*leaf as u8)]);
                        }
                    } else {
                        for (sums, leaf) in sums.chunks_exact_mut(outputs).zip(leaves) {
                            add(&mut sums[output], values[usize::from(*leaf as u8)]);
                        }
                    }
                }
            });
            done = end;
        }
        done
    }

    /// Calls `take` for each tree, with its first leaf and the leaf that each row reaches in it.
    fn find_leaves(&self, level: Level, rows: &[f32], take: &mut dyn FnMut(usize, &[i8])) {
        if rows.len() > LANES * self.width {
            dispatch!(level, simd => self.descend::<_, VECTORS>(simd, rows, take));
        } else {
            dispatch!(level, simd => self.descend::<_, 1>(simd, rows, take));
        }
    }

    #[inline(always)]
    fn descend<S: Simd, const N: usize>(
        &self,
        simd: S,
        rows: &[f32],
        take: &mut dyn FnMut(usize, &[i8]),
    ) {
        let ranks = ranks::of_rows::<S, N>(simd, &self.columns, rows, self.width);
        let mut reached = [[0; LANES]; N];
        for tree in &self.trees {
            let mut leaves = [i8x64::splat(simd, 0); N];
            for split in &self.splits[tree.splits.clone()] {
                let (ranks, to) = (&ranks[split.column as usize], i8x64::splat(simd, split.to));
                for (leaves, ranks) in leaves.iter_mut().zip(ranks) {
                    let go_right = leaves.simd_eq(split.from) & ranks.simd_gt(split.position);
                    *leaves = go_right.select(to, *leaves);
                }
            }
            for (leaves, reached) in leaves.iter().zip(&mut reached) {
                leaves.store_array(reached);
            }
            take(tree.first_leaf, reached.as_flattened());
        }
    }
}
