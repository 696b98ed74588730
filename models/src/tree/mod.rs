//! Ensembles of decision trees: one flat form for every file format, the walk over it, and a
//! vectorised path for batches.

mod flat;
mod grow;
mod ranks;
#[cfg(test)]
mod tests;
mod vector;

pub use flat::Forest;
pub(crate) use flat::{Branches, Kind};
pub use grow::{Tree, TreeNode, round_down};
