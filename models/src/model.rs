//! What every model can do, whatever made it.

use std::fmt::Debug;

use crate::{Batch, Datatype, Error, Structure, Tensor};

/// The name, type and shape of an input or output; `-1` is a free dimension.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("`{}` {} {:?}", self.name, self.datatype, self.shape)]
pub struct TensorSpec {
    pub name: String,
    pub datatype: Datatype,
    pub shape: Vec<i64>,
}

impl TensorSpec {
    pub fn new(name: impl Into<String>, datatype: Datatype, shape: impl Into<Vec<i64>>) -> Self {
        Self { name: name.into(), datatype, shape: shape.into() }
    }

    /// This input with so many rows of data. A free dimension takes what the fixed ones leave.
    pub fn filled(&self, rows: usize, data: crate::Data) -> Result<Tensor, Error> {
        let fixed: i64 = self.shape.iter().skip(1).filter(|size| **size > 0).product();
        let free = (data.len() / rows.max(1)) as i64 / fixed;
        let rest = self.shape.iter().skip(1).map(|size| if *size > 0 { *size } else { free });
        Tensor::new(&self.name, std::iter::once(rows as i64).chain(rest).collect::<Vec<_>>(), data)
    }

    /// Refuses a tensor of another type or shape, naming all three.
    pub fn check(&self, tensor: &Tensor) -> Result<(), Error> {
        let fits = self.datatype == tensor.datatype
            && self.shape.len() == tensor.shape.len()
            && self.shape.iter().zip(&tensor.shape).all(|(want, got)| *want < 0 || want == got);
        if fits {
            return Ok(());
        }
        let (want, got) = (&self.shape, &tensor.shape);
        Err(Error::Tensor(format!(
            "input `{}` must be {} {want:?} (-1 is free), got {} {got:?}",
            self.name, self.datatype, tensor.datatype
        )))
    }
}

/// A model that is in memory and ready to answer, from several threads at once.
///
/// The same rows give the same bits on every node of one architecture: one thread per run, a fixed
/// order of sums, and no row depends on its neighbours in a batch.
pub trait Model: Send + Sync + Debug {
    fn inputs(&self) -> &[TensorSpec];
    fn outputs(&self) -> &[TensorSpec];

    /// Runs the model. An empty `wanted` means every output; else the answer is in the order asked.
    fn infer(&self, inputs: &[Tensor], wanted: &[String]) -> Result<Vec<Tensor>, Error>;

    /// `n` rows of [`features`](Self::features) values, row by row, to `n` scores: the probability
    /// of the second class, or a regressor's value. `Error::NoScore` where [`has_score`](Self::has_score)
    /// is false.
    fn score(&self, rows: &[f32], n: usize) -> Result<Vec<f32>, Error>;

    /// As [`score`](Self::score), for rows that may have texts and sequences.
    fn score_batch(&self, batch: Batch<'_>) -> Result<Vec<f32>, Error> {
        self.score(batch.values(), batch.count())
    }

    /// Whether one number of this model has one meaning, and rows of numbers can be its input.
    fn has_score(&self) -> bool;

    /// Why an output that looks like a score is not offered as one.
    fn why_no_score(&self) -> Option<&str> {
        None
    }

    /// How many values a row has; 0 where the file leaves that open.
    fn features(&self) -> usize;

    /// The names of the classes, in the order of the probabilities; empty where none are known.
    fn classes(&self) -> &[String] {
        &[]
    }

    /// As [`score`](Self::score), into memory that is used again.
    fn score_into(&self, rows: &[f32], n: usize, scores: &mut Vec<f32>) -> Result<(), Error> {
        *scores = self.score(rows, n)?;
        Ok(())
    }

    /// Whether a row's score rests on the other rows of its batch, so that it has no answer of its own.
    fn needs_batch(&self) -> bool {
        false
    }

    /// Whether the model itself says what becomes of a missing value. One that does not still takes it, as
    /// it did when an old decision was made: callers are refused before.
    fn says_gaps(&self) -> bool {
        true
    }

    /// What computes the score: `onnxruntime`, `hearth` (our own evaluator) or `linfa`.
    fn engine(&self) -> &'static str;

    /// What can be said of the model's inside, for exact explanations.
    fn structure(&self) -> Structure<'_> {
        Structure::Opaque
    }

    /// The feature of a row that each column of the structure is; empty if both have the same order.
    fn structure_order(&self) -> &[usize] {
        &[]
    }

    /// Whether the score is the same for every finite value of a feature. False where the inside is unknown.
    fn ignores(&self, feature: usize) -> bool {
        let is_unused = |column: usize| match self.structure() {
            Structure::Linear { weights, .. } => weights.get(column).is_some_and(|it| *it == 0.0),
            Structure::Trees { forest, .. } => !forest.splits_on(column),
            Structure::Opaque => false,
        };
        match self.structure_order() {
            [] => is_unused(feature),
            order => order.iter().enumerate().all(|(at, of)| *of != feature || is_unused(at)),
        }
    }

    /// Brings a row into the space that [`structure`](Self::structure) speaks of: what the model does
    /// to each feature alone before its sums or trees.
    fn prepare(&self, _row: &mut [f32]) {}
}
