//! The batch path against the row path, bit for bit, with every instruction set of this processor.

use fearless_simd::Level;

use super::vector::VectorForest;
use super::{Forest, Tree, TreeNode};
use crate::explain::SplitMix;

const SPECIAL: [f32; 10] = [
    f32::NAN,
    -f32::NAN,
    f32::INFINITY,
    f32::NEG_INFINITY,
    0.0,
    -0.0,
    f32::MAX,
    f32::MIN,
    1e-45,
    -1e-45,
];
/// A sum, a minimum, and a fold that shows any change in the order of the trees.
const FOLDS: [fn(&mut f32, f32); 3] = [
    |sum, value| *sum += value,
    |sum, value| *sum = if value < *sum { value } else { *sum },
    |sum, value| *sum = *sum * 0.99 + value,
];

struct Draw {
    random: SplitMix,
    /// Thresholds and values lie on a grid of this many points, so that they often meet.
    grid: usize,
    width: usize,
    outputs: usize,
}

impl Draw {
    fn below(&mut self, count: usize) -> usize {
        (self.random.next() % count as u64) as usize
    }

    fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }

    fn number(&mut self) -> f32 {
        let point = self.below(self.grid) as f32 / self.grid as f32 - 0.5;
        match self.below(16) {
            0 => self.pick(&SPECIAL),
            1 => point.next_up(),
            2 => point.next_down(),
            _ => point,
        }
    }

    /// Balanced, a chain to the left or to the right, or of any shape.
    fn tree(&mut self, leaves: usize) -> Tree {
        let (shape, mut tree) = (self.below(4), Tree::default());
        let mut sizes = vec![leaves];
        while let Some(&size) = sizes.get(tree.nodes.len()) {
            if size == 1 {
                tree.nodes.push(TreeNode::Leaf { slot: tree.values.len() / self.outputs });
                for _ in 0..self.outputs {
                    tree.values.push((self.below(20_001) as f32 - 10_000.0) / -7.0);
                }
                continue;
            }
            tree.nodes.push(TreeNode::Branch {
                feature: self.below(self.width),
                threshold: self.number(),
                nan_left: self.below(3) == 0,
                left: sizes.len(),
                right: sizes.len() + 1,
            });
            let left = [size / 2, 1, size - 1, 1 + self.below(size - 1)][shape];
            sizes.extend([left, size - left]);
        }
        tree
    }
}

fn levels() -> Vec<Level> {
    let best = Level::new();
    #[cfg(target_arch = "x86_64")]
    let older = [
        best.as_sse4_2().map(fearless_simd::Simd::level),
        best.as_avx2().map(fearless_simd::Simd::level),
    ];
    #[cfg(not(target_arch = "x86_64"))]
    let older = [None];
    older.into_iter().flatten().chain([Level::baseline(), best]).collect()
}

fn bits(sums: &[f32]) -> Vec<u32> {
    sums.iter().map(|sum| sum.to_bits()).collect()
}

#[test]
fn a_batch_has_the_bits_of_its_rows_alone() {
    for seed in 0..200 {
        let mut draw = Draw { random: SplitMix::new(seed), grid: 1, width: 1, outputs: 1 };
        let (width, outputs) = (draw.pick(&[1, 2, 7, 40]), draw.pick(&[1, 1, 2, 5]));
        (draw.grid, draw.width, draw.outputs) = (draw.pick(&[2, 30, 300, 5_000]), width, outputs);
        let largest = draw.pick(&[1, 2, 8, 64, 64, 255, 256, 257]);
        let mut trees = vec![draw.tree(largest)];
        for _ in 0..draw.below(20) {
            let leaves = 1 + draw.below(largest);
            trees.push(draw.tree(leaves));
        }
        let forest = Forest::new(&trees, outputs, width).unwrap();
        let count = draw.pick(&[0, 1, 7, 8, 30, 63, 64, 65, 100, 192, 193, 256, 257, 300, 530]);
        let rows: Vec<f32> = (0..count * width).map(|_| draw.number()).collect();
        let add = draw.pick(&FOLDS);

        let mut alone = vec![0.0; count * outputs];
        for (row, sums) in rows.chunks(width).zip(alone.chunks_mut(outputs)) {
            forest.fold_row(row, sums, add);
        }
        let mut together = vec![0.0; count * outputs];
        forest.fold_rows(&rows, &mut together, add);
        assert_eq!(bits(&together), bits(&alone), "seed {seed}");

        let vector = VectorForest::of(&forest);
        assert_eq!(vector.is_some(), largest <= 256, "seed {seed}");
        let Some(vector) = vector else { continue };
        for level in levels() {
            together.fill(0.0);
            let done = vector.fold_rows(level, &rows, &mut together, add);
            assert!(count - done < 64, "seed {seed}");
            let end = done * outputs;
            assert_eq!(bits(&together[..end]), bits(&alone[..end]), "seed {seed}, {level:?}");
        }
    }
}
