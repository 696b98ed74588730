//! Stands in for a model that could not be loaded, and answers every call with the cause.

use crate::{Error, Model, Tensor, TensorSpec};

#[derive(Debug)]
pub(crate) struct Unavailable(pub(crate) Error);

impl Model for Unavailable {
    fn inputs(&self) -> &[TensorSpec] {
        &[]
    }

    fn outputs(&self) -> &[TensorSpec] {
        &[]
    }

    fn infer(&self, _inputs: &[Tensor], _wanted: &[String]) -> Result<Vec<Tensor>, Error> {
        Err(self.0.clone())
    }

    fn score(&self, _rows: &[f32], _n: usize) -> Result<Vec<f32>, Error> {
        Err(self.0.clone())
    }

    fn has_score(&self) -> bool {
        false
    }

    fn features(&self) -> usize {
        0
    }

    fn engine(&self) -> &'static str {
        "none"
    }
}
