//! How rows of features become the inputs of a model, and back.

mod plan;
#[cfg(test)]
mod tests;

use features::{FeatureRows, Payload, ValueType};
pub(crate) use plan::{columns, types_of_inputs};

use crate::{Batch, Data, Datatype, Error, Tensor, TensorSpec, score};

/// How a row of features enters a model.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Feed {
    /// One matrix `[rows, width]`; the width may be left open by the file.
    Matrix { datatype: Datatype, width: Option<usize> },
    /// One block an input, out of rows of `width` features.
    Blocks { blocks: Vec<Block>, width: usize },
}

/// What one input takes. Features are named by their position in the row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Block {
    Numbers(Vec<usize>),
    Texts(Vec<usize>),
    Sequence(Sequence),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sequence {
    feature: usize,
    steps: usize,
    channels: usize,
    channels_first: bool,
    /// The input's shape without the batch.
    shape: Vec<i64>,
}

impl Feed {
    /// How many features a row has, where the file says.
    pub(crate) fn width(&self) -> Option<usize> {
        match self {
            Self::Matrix { width, .. } => *width,
            Self::Blocks { width, .. } => Some(*width),
        }
    }

    /// Which of so many features fill each input.
    pub(crate) fn binding(&self, inputs: &[TensorSpec], width: usize) -> crate::Binding {
        let features = |input: usize| match self {
            Self::Matrix { .. } => (0..width).collect(),
            Self::Blocks { blocks, .. } => blocks[input].features().to_vec(),
        };
        crate::Binding(inputs.iter().cloned().zip((0..).map(features)).collect())
    }

    /// The rows as tensors, in the order of the inputs.
    pub(crate) fn tensors(
        &self,
        inputs: &[TensorSpec],
        batch: Batch<'_>,
    ) -> Result<Vec<Tensor>, Error> {
        let width = score::check_rows(batch.values().len(), batch.count(), self.width())?;
        match (self, inputs) {
            (Self::Matrix { datatype, .. }, [spec, ..]) => {
                let data = score::convert(&spec.name, *datatype, batch.values().iter().copied())?;
                Ok(vec![Tensor::new(&spec.name, [batch.count() as i64, width as i64], data)?])
            }
            (Self::Matrix { .. }, []) => Ok(Vec::new()),
            (Self::Blocks { blocks, .. }, _) => {
                inputs.iter().zip(blocks).map(|(spec, block)| block.tensor(spec, batch)).collect()
            }
        }
    }

    /// The rows that inputs in the order of the file's hold; the inverse of [`Self::tensors`]. `None` where
    /// they are no such rows. Numbers that FP32 lacks are rounded; a feature that no input takes is `NaN`.
    pub(crate) fn rows(&self, inputs: &[&Tensor]) -> Option<FeatureRows> {
        let first = inputs.first()?;
        let Self::Blocks { blocks, width } = self else {
            return Some(FeatureRows { values: singles(&first.data)?, ..FeatureRows::default() });
        };
        let size = first.rows().checked_mul(*width)?;
        if size > crate::TENSOR_ELEMENTS_MAX {
            return None;
        }
        let mut rows = FeatureRows { values: vec![f32::NAN; size], ..FeatureRows::default() };
        for (block, input) in blocks.iter().zip(inputs) {
            let (features, cells) = (block.features(), block.cells(input)?);
            if cells.len() != first.rows() * features.len() {
                return None;
            }
            for (at, (value, payload)) in cells.into_iter().enumerate() {
                let slot = at / features.len() * width + features[at % features.len()];
                rows.values[slot] = value;
                rows.payloads.extend(payload.map(|payload| (slot, payload)));
            }
        }
        Some(rows)
    }
}

impl Block {
    fn features(&self) -> &[usize] {
        match self {
            Self::Numbers(features) | Self::Texts(features) => features,
            Self::Sequence(sequence) => std::slice::from_ref(&sequence.feature),
        }
    }

    /// The shape of its input for so many rows.
    pub(crate) fn shape(&self, spec: &TensorSpec, rows: i64) -> Vec<i64> {
        match self {
            Self::Sequence(sequence) => [&[rows], sequence.shape.as_slice()].concat(),
            _ if spec.shape.len() == 2 => vec![rows, self.features().len() as i64],
            _ => [&[rows], &spec.shape[1..]].concat(),
        }
    }

    fn tensor(&self, spec: &TensorSpec, batch: Batch<'_>) -> Result<Tensor, Error> {
        let (values, width) = (batch.values(), batch.width());
        let slots = (0..batch.count())
            .flat_map(|row| self.features().iter().map(move |at| row * width + at));
        let wrong = |kind| Error::Tensor(format!("input `{}` takes {kind}", spec.name));
        let data = match self {
            Self::Numbers(_) => {
                score::convert(&spec.name, spec.datatype, slots.map(|slot| values[slot]))?
            }
            Self::Texts(_) => {
                let text = |slot| match batch.payload(slot) {
                    // ONNX Runtime takes no zero byte, and one row must not fail its batch.
                    Some(Payload::Text(text)) => Ok(text.replace('\0', " ").into_bytes()),
                    None if values[slot] == 0.0 => Ok(Vec::new()),
                    _ => Err(wrong(ValueType::Text)),
                };
                Data::Bytes(slots.map(text).collect::<Result<_, _>>()?)
            }
            &Self::Sequence(Sequence { steps, channels, channels_first, .. }) => {
                let mut all = Vec::with_capacity(batch.count() * steps * channels);
                for slot in slots {
                    match batch.payload(slot) {
                        Some(Payload::Sequence(samples)) if samples.len() == steps * channels => {
                            if channels_first {
                                all.extend(transposed(samples, channels));
                            } else {
                                all.extend_from_slice(samples);
                            }
                        }
                        None if values[slot] == 0.0 => {
                            all.resize(all.len() + steps * channels, 0.0);
                        }
                        _ => return Err(wrong(ValueType::Sequence { steps, channels })),
                    }
                }
                score::convert(&spec.name, spec.datatype, all.into_iter())?
            }
        };
        Tensor::new(&spec.name, self.shape(spec, batch.count() as i64), data)
    }

    /// The slot and payload of each of its features, row by row.
    fn cells(&self, input: &Tensor) -> Option<Vec<(f32, Option<Payload>)>> {
        match (self, &input.data) {
            (Self::Numbers(_), data) => {
                Some(singles(data)?.into_iter().map(|value| (value, None)).collect())
            }
            (Self::Texts(_), Data::Bytes(texts)) => (texts.iter())
                .map(|text| ValueType::Text.parse_cell(std::str::from_utf8(text).ok()?))
                .collect(),
            (Self::Sequence(sequence), data) if input.shape.get(1..)? == sequence.shape => {
                let Sequence { steps, channels, channels_first, .. } = *sequence;
                let columns = if channels_first { steps } else { 1 };
                let cell = |samples: &[f32]| {
                    (steps as f32, Some(Payload::Sequence(transposed(samples, columns).collect())))
                };
                Some(singles(data)?.chunks_exact(steps * channels).map(cell).collect())
            }
            _ => None,
        }
    }
}

/// A row-major matrix, column by column.
fn transposed(matrix: &[f32], columns: usize) -> impl Iterator<Item = f32> {
    (0..columns).flat_map(move |column| matrix.iter().skip(column).step_by(columns).copied())
}

fn singles(data: &Data) -> Option<Vec<f32>> {
    Some(match data {
        Data::Fp32(all) => all.clone(),
        Data::Fp64(all) => all.iter().map(|each| *each as f32).collect(),
        Data::Int64(all) => all.iter().map(|each| *each as f32).collect(),
        Data::Int32(all) => all.iter().map(|each| *each as f32).collect(),
        Data::Bool(all) => all.iter().map(|each| f32::from(u8::from(*each))).collect(),
        _ => return None,
    })
}
