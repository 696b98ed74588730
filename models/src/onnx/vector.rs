//! The output `vector`: one output of the file, pooled over its tokens or steps if it has any.

use schema::site::vector::LENGTH_MAX;

use super::file::list;
use super::tokenizer::MASK;
use crate::{Data, Datatype, Error, Layout, Pooling, Tensor, TensorSpec};

/// The only output of a model that gives a vector.
pub const VECTOR: &str = "vector";

#[derive(Clone, Copy, Debug)]
pub(super) struct VectorOutput {
    /// Its position among the file's outputs.
    output: usize,
    pooling: Pooling,
    normalize: bool,
}

impl VectorOutput {
    /// If the manifest names a vector, replaces the file's outputs by it.
    pub(super) fn choose(
        layout: &Layout,
        outputs: &mut Vec<TensorSpec>,
    ) -> Result<Option<Self>, Error> {
        let Some(name) = &layout.vector else { return Ok(None) };
        let fits = |spec: &TensorSpec| {
            spec.name == *name
                && spec.datatype == Datatype::Fp32
                && (spec.shape.len() == 3 || (spec.shape.len() == 2 && layout.pooling.is_none()))
        };
        let output = outputs.iter().position(fits).ok_or_else(|| {
            Error::Model(format!(
                "[output] vector names `{name}`, which must be FP32 [batch, tokens, length], or without pooling \
                 [batch, length]; the file has {}",
                list(outputs)
            ))
        })?;
        let length = outputs[output].shape.last().copied().unwrap_or(-1);
        *outputs = vec![TensorSpec::new(VECTOR, Datatype::Fp32, [-1, length])];
        let pooling = layout.pooling.unwrap_or(Pooling::Mean);
        Ok(Some(Self { output, pooling, normalize: layout.normalize }))
    }

    /// Refuses a length that is still open after the trial runs, or that no column could hold.
    pub(super) fn check_length(served: &[TensorSpec]) -> Result<(), Error> {
        let length = served.first().and_then(|spec| spec.shape.get(1));
        if length.is_some_and(|it| (1..=i64::from(LENGTH_MAX)).contains(it)) {
            return Ok(());
        }
        let served = list(served);
        Err(Error::Model(format!(
            "a vector has a fixed length of up to {LENGTH_MAX}, unlike {served}"
        )))
    }

    /// The vectors of one run, from the inputs and outputs of the file itself.
    pub(super) fn of(self, inputs: &[&Tensor], outputs: &[Tensor]) -> Result<Tensor, Error> {
        let wrong = || Error::Run("the model's output holds no vector for each row".into());
        let output = outputs.get(self.output).ok_or_else(wrong)?;
        let (Data::Fp32(values), &[_, .., length]) = (&output.data, output.shape.as_slice()) else {
            return Err(wrong());
        };
        let (rows, width) = (output.rows(), length as usize);
        let tokens =
            values.len().checked_div(rows * width).filter(|it| *it > 0).ok_or_else(wrong)?;
        let mask = inputs.iter().find(|it| it.name == MASK).and_then(|it| it.data.to_f64());
        let mask = mask.filter(|it| it.len() == rows * tokens);
        let mut vectors = Vec::with_capacity(rows * width);
        for (row, values) in values.chunks_exact(tokens * width).enumerate() {
            let is_token = |at: usize| mask.as_ref().is_none_or(|it| it[row * tokens + at] != 0.0);
            let kept = values.chunks_exact(width).enumerate().filter(|(at, _)| is_token(*at));
            vectors.extend(self.pool(&kept.map(|(_, token)| token).collect::<Vec<_>>(), width));
        }
        Tensor::new(VECTOR, [rows as i64, length], Data::Fp32(vectors))
    }

    /// Zeros stay zeros.
    fn pool(self, tokens: &[&[f32]], width: usize) -> Vec<f32> {
        let tokens = match self.pooling {
            Pooling::Mean => tokens,
            Pooling::First => &tokens[..tokens.len().min(1)],
            Pooling::Last => &tokens[tokens.len().saturating_sub(1)..],
        };
        let sum = |at: usize| tokens.iter().map(|token| f64::from(token[at])).sum::<f64>();
        let sums: Vec<f64> = (0..width).map(sum).collect();
        let divisor = if self.normalize {
            sums.iter().map(|it| it * it).sum::<f64>().sqrt()
        } else {
            tokens.len() as f64
        };
        sums.iter().map(|sum| (sum / divisor.max(f64::MIN_POSITIVE)) as f32).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pooling_leaves_the_padding_out() {
        let mask = Tensor::new(MASK, [1, 3], Data::Int64(vec![1, 1, 0])).unwrap();
        let tokens = Data::Fp32(vec![2.0, 0.0, 4.0, 8.0, 99.0, 99.0]);
        let outputs = [Tensor::new("hidden", [1, 3, 2], tokens).unwrap()];
        for (pooling, normalize, wanted) in [
            (Pooling::Mean, false, [3.0, 4.0]),
            (Pooling::Mean, true, [0.6, 0.8]),
            (Pooling::First, false, [2.0, 0.0]),
            (Pooling::Last, false, [4.0, 8.0]),
        ] {
            let vector =
                VectorOutput { output: 0, pooling, normalize }.of(&[&mask], &outputs).unwrap();
            assert_eq!((vector.shape, vector.data), (vec![1, 2], Data::Fp32(wanted.to_vec())));
        }
    }
}
