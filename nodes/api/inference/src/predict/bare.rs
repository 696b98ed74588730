//! Rows for a model without a view: the table holds all of its input.

use super::cells::{flattened, number, position};
use super::{Row, fill_scores};
use models::{Data, Datatype, Tensor, TensorSpec};
use serving::{Loaded, ServingError};
use warehouse::Prediction;

const SCORE: &str = "score";

pub(super) enum Mapping {
    /// A column for each input of the model's file.
    Inputs(Vec<(TensorSpec, usize)>),
    /// A named column for each number of a row.
    Features(Vec<(String, usize)>),
}

fn is_identifier(column: &str) -> bool {
    let last_word = column.rsplit('_').next().unwrap_or_default();
    ["id", "key", "entity"].iter().any(|word| last_word.eq_ignore_ascii_case(word))
}

impl Mapping {
    pub(super) fn new(loaded: &Loaded, columns: &[String]) -> Result<Self, String> {
        let (model, name) = (loaded.model(), loaded.name());
        let has_output = model.outputs().iter().any(|output| output.name == SCORE);
        if !has_output && !model.has_score() {
            return Err(format!(
                "model {name} has no single score: name output and class in its manifest"
            ));
        }
        let find = |wanted: &str| {
            position(columns, wanted).ok_or_else(|| format!("model {name} needs a column {wanted}"))
        };
        let inputs = model.inputs().iter().map(|spec| Ok((spec.clone(), find(&spec.name)?)));
        let inputs: Result<Vec<_>, String> = inputs.collect();
        if has_output && inputs.is_ok() {
            return inputs.map(Self::Inputs);
        }
        let names = &loaded.manifest().features;
        let has_text = model.inputs().iter().any(|spec| spec.datatype == Datatype::Bytes);
        if !names.is_empty() && !has_text {
            let features = names.iter().map(|name| Ok((name.clone(), find(name)?)));
            return features.collect::<Result<_, _>>().map(Self::Features);
        }
        let [input] = model.inputs() else { return inputs.map(Self::Inputs) };
        let given: Vec<_> =
            columns.iter().cloned().zip(0..).filter(|(it, _)| !is_identifier(it)).collect();
        match given[..] {
            [(_, only)] if has_output => Ok(Self::Inputs(vec![(input.clone(), only)])),
            _ if has_text => inputs.map(Self::Inputs),
            _ if [0, given.len()].contains(&model.features()) => Ok(Self::Features(given)),
            _ => Err(format!(
                "model {name} names no features, so it takes exactly {} columns in its order, beside identifiers \
                 (id, *_id, *_key); the table has {}",
                model.features(),
                given.len()
            )),
        }
    }

    /// The columns that the model reads, and whether each holds a single number.
    pub(super) fn used(&self) -> Vec<(usize, bool)> {
        let is_number = |spec: &TensorSpec| {
            spec.datatype != Datatype::Bytes && spec.shape.iter().skip(1).all(|size| *size == 1)
        };
        match self {
            Self::Inputs(all) => all.iter().map(|(spec, at)| (*at, is_number(spec))).collect(),
            Self::Features(all) => all.iter().map(|(_, at)| (*at, true)).collect(),
        }
    }

    pub(super) fn score(
        &self,
        loaded: &Loaded,
        rows: &[Row],
    ) -> Result<Vec<Prediction>, ServingError> {
        let blank = Prediction { version: loaded.version().to_owned(), ..Prediction::default() };
        let mut predictions = vec![blank; rows.len()];
        let mut all: Vec<_> = predictions.iter_mut().collect();
        fill_scores(&mut all, 0..rows.len(), &|part| self.run(loaded, &rows[part]))?;
        for prediction in &mut predictions {
            let Some(score) = prediction.score else { continue };
            prediction.band = loaded.grade(score, &[], &[]).band.into();
        }
        Ok(predictions)
    }

    fn run(&self, loaded: &Loaded, rows: &[Row]) -> Result<Vec<f32>, ServingError> {
        match self {
            Self::Features(columns) => {
                let cells = rows
                    .iter()
                    .flat_map(|row| columns.iter().map(|(name, at)| number(name, &row[*at])));
                let values: Result<Vec<f32>, _> =
                    cells.map(|value| value.map(|it| it as f32)).collect();
                let values = values.map_err(ServingError::Invalid)?;
                let shape = [rows.len() as i64, columns.len() as i64];
                loaded.check_gaps(&[Tensor::new(
                    "features",
                    shape,
                    Data::Fp32(values.clone()),
                )?])?;
                loaded
                    .score_rows(&features::FeatureRows { values, ..Default::default() }, rows.len())
            }
            Self::Inputs(columns) => {
                let inputs = columns.iter().map(|(spec, at)| tensor(spec, rows, *at));
                let inputs =
                    inputs.collect::<Result<Vec<_>, _>>().map_err(ServingError::Invalid)?;
                loaded.check_gaps(&inputs)?;
                match loaded.infer(&inputs, &[SCORE.to_owned()])?.pop().map(|output| output.data) {
                    Some(Data::Fp32(all)) if all.len() == rows.len() => Ok(all),
                    Some(Data::Fp64(all)) if all.len() == rows.len() => {
                        Ok(all.into_iter().map(|score| score as f32).collect())
                    }
                    _ => Err(ServingError::Failed(
                        "output `score` is not one number a row".to_owned(),
                    )),
                }
            }
        }
    }
}

/// One column as one input. A cell holds a text, a number, or all numbers of its row.
fn tensor(spec: &TensorSpec, rows: &[Row], column: usize) -> Result<Tensor, String> {
    let name = &spec.name;
    let data = if spec.datatype == Datatype::Bytes {
        Data::Bytes(rows.iter().map(|row| row[column].clone().into_bytes()).collect())
    } else {
        let numbers = |row: &Row| match row[column].trim() {
            "" => Ok(vec![f64::NAN]),
            cell => flattened(cell).split_whitespace().map(|word| number(name, word)).collect(),
        };
        let cells = rows.iter().map(numbers).collect::<Result<Vec<_>, String>>()?;
        if cells.iter().any(|cell| cell.len() != cells[0].len()) {
            return Err(format!("{name}: the rows differ in length"));
        }
        typed(spec.datatype, cells.concat())
            .ok_or_else(|| format!("{name}: it takes {}", spec.datatype))?
    };
    let fixed: i64 = spec.shape.iter().skip(1).filter(|size| **size > 0).product();
    let free = (data.len() / rows.len()) as i64 / fixed;
    let rest = spec.shape.iter().skip(1).map(|size| if *size > 0 { *size } else { free });
    let shape: Vec<i64> = std::iter::once(rows.len() as i64).chain(rest).collect();
    Tensor::new(name, shape, data).map_err(|error| error.to_string())
}

/// Nothing where a value does not fit the type.
fn typed(datatype: Datatype, values: Vec<f64>) -> Option<Data> {
    fn whole<T: TryFrom<i64>>(values: &[f64]) -> Option<Vec<T>> {
        values.iter().map(|it| T::try_from(*it as i64).ok().filter(|_| it.fract() == 0.0)).collect()
    }
    Some(match datatype {
        Datatype::Fp64 => Data::Fp64(values),
        Datatype::Fp32 => Data::Fp32(values.into_iter().map(|value| value as f32).collect()),
        Datatype::Bool => Data::Bool(whole::<u8>(&values)?.into_iter().map(|it| it != 0).collect()),
        Datatype::Int8 => Data::Int8(whole(&values)?),
        Datatype::Int16 => Data::Int16(whole(&values)?),
        Datatype::Int32 => Data::Int32(whole(&values)?),
        Datatype::Int64 => Data::Int64(whole(&values)?),
        Datatype::Uint8 => Data::Uint8(whole(&values)?),
        Datatype::Uint16 => Data::Uint16(whole(&values)?),
        Datatype::Uint32 => Data::Uint32(whole(&values)?),
        Datatype::Uint64 => Data::Uint64(whole(&values)?),
        Datatype::Bytes => return None,
    })
}
