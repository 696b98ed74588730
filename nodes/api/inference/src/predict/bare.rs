//! Rows for a model without a view: the table holds all of its input.

use super::Row;
use super::cells::{flattened, number, position};
use crate::scoring::{FEATURES, SCORE, is_own_input};
use models::{Batch, Data, Datatype, Tensor, TensorSpec};
use serving::{Loaded, ServingError};

pub(super) enum Mapping {
    /// The named columns that fill each input of the model's file.
    Inputs(Vec<(TensorSpec, Vec<(String, usize)>)>),
    /// A named column for each number of a row.
    Features(Vec<(String, usize)>),
}

fn is_identifier(column: &str) -> bool {
    let last_word = column.rsplit('_').next().unwrap_or_default();
    ["id", "key", "entity"].iter().any(|word| last_word.eq_ignore_ascii_case(word))
}

/// Whether SQL or a library gave a column this name for want of one: `80`, `col0`, `x3`, `(age + 1)`.
fn is_placeholder(column: &str) -> bool {
    let stem = column.trim_end_matches(|it: char| it.is_ascii_digit() || "_.-".contains(it));
    let is_numbered = stem.len() < column.len()
        && ["", "c", "col", "column", "f", "x"].iter().any(|it| stem.eq_ignore_ascii_case(it));
    is_numbered || column.is_empty() || column.starts_with(['(', '[', '\''])
}

/// The table's column for each one of the signature; `None` if position counts, because one side has no names.
fn match_names(
    loaded: &Loaded,
    columns: &[String],
    given: &[(String, usize)],
) -> Result<Option<Vec<(String, usize)>>, String> {
    let (signature, names) = (loaded.signature(), loaded.signature().names());
    let found: Vec<_> = names.iter().map(|name| position(columns, name)).collect();
    let Some(lacking) = found.iter().position(Option::is_none) else {
        return Ok(signature
            .has_names()
            .then(|| names.into_iter().zip(found.into_iter().flatten()).collect()));
    };
    let is_in_order =
        found.iter().zip(given).all(|(found, (_, at))| found.is_none_or(|it| it == *at));
    // Packages without a signature have always been read by position, which stays unless a name contradicts it.
    if (is_in_order
        && (signature.is_inferred || given.iter().all(|(name, _)| is_placeholder(name))))
        || (signature.is_inferred && names.iter().all(|name| is_placeholder(name)))
    {
        return Ok(None);
    }
    Err(format!(
        "model {} needs a column {}; it takes {}",
        loaded.name(),
        names[lacking],
        names.join(", ")
    ))
}

impl Mapping {
    pub(super) fn new(loaded: &Loaded, columns: &[String]) -> Result<Self, String> {
        let (model, name) = (loaded.model(), loaded.name());
        let has_output = loaded.manifest().gives_vector()
            || model.outputs().iter().any(|output| output.name == SCORE);
        if !has_output && !model.has_score() {
            return Err(format!(
                "model {name} has no single score: name output and class in its manifest"
            ));
        }
        let find = |wanted: &str| {
            position(columns, wanted).ok_or_else(|| format!("model {name} needs a column {wanted}"))
        };
        let inputs = model
            .inputs()
            .iter()
            .map(|spec| Ok((spec.clone(), vec![(spec.name.clone(), find(&spec.name)?)])));
        let inputs: Result<Vec<_>, String> = inputs.collect();
        let signature = loaded.signature();
        let has_all_columns =
            signature.has_names() && signature.columns.iter().all(|it| find(&it.name).is_ok());
        if has_output && inputs.is_ok() && (signature.is_inferred || !has_all_columns) {
            return inputs.map(Self::Inputs);
        }
        let given: Vec<_> =
            columns.iter().cloned().zip(0..).filter(|(it, _)| !is_identifier(it)).collect();
        if let Some(named) = match_names(loaded, columns, &given)? {
            let input = |(spec, own): &(TensorSpec, Vec<usize>)| {
                (spec.clone(), own.iter().map(|at| named[*at].clone()).collect())
            };
            return Ok(Self::Inputs(loaded.binding().0.iter().map(input).collect()));
        }
        let has_text = model.inputs().iter().any(|spec| spec.datatype == Datatype::Bytes);
        let [input] = model.inputs() else { return inputs.map(Self::Inputs) };
        match given[..] {
            [_] if has_output => Ok(Self::Inputs(vec![(input.clone(), given)])),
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
        let is_number = |spec: &TensorSpec, columns: usize| {
            spec.datatype != Datatype::Bytes
                && (columns > 1 || spec.shape.iter().skip(1).all(|size| *size == 1))
        };
        match self {
            Self::Inputs(all) => (all.iter())
                .flat_map(|(spec, own)| {
                    own.iter().map(move |(_, at)| (*at, is_number(spec, own.len())))
                })
                .collect(),
            Self::Features(all) => all.iter().map(|(_, at)| (*at, true)).collect(),
        }
    }

    /// The rows as the tensors that `ModelInfer` would get.
    pub(super) fn tensors(
        &self,
        loaded: &Loaded,
        rows: &[Row],
    ) -> Result<Vec<Tensor>, ServingError> {
        match self {
            Self::Features(columns) => {
                let cells = rows
                    .iter()
                    .flat_map(|row| columns.iter().map(|(name, at)| number(name, &row[*at])));
                let values: Result<Vec<f32>, _> =
                    cells.map(|value| value.map(|it| it as f32)).collect();
                let values = values.map_err(ServingError::Invalid)?;
                if is_own_input(loaded, FEATURES) {
                    return Ok(loaded.inputs_of(Batch::numbers(&values, rows.len()))?);
                }
                let shape = [rows.len() as i64, columns.len() as i64];
                Ok(vec![Tensor::new(FEATURES, shape, Data::Fp32(values))?])
            }
            Self::Inputs(columns) => {
                let inputs = columns.iter().map(|(spec, own)| tensor(spec, rows, own));
                inputs.collect::<Result<_, _>>().map_err(ServingError::Invalid)
            }
        }
    }
}

/// Some columns as one input. The cell of a single column may hold all numbers of its row.
fn tensor(spec: &TensorSpec, rows: &[Row], columns: &[(String, usize)]) -> Result<Tensor, String> {
    let cells = rows.iter().flat_map(|row| columns.iter().map(|(name, at)| (name, &row[*at])));
    let data = if spec.datatype == Datatype::Bytes {
        Data::Bytes(cells.map(|(_, cell)| cell.clone().into_bytes()).collect())
    } else {
        let (mut values, mut length) = (Vec::new(), None);
        for (name, cell) in cells {
            let before = values.len();
            if columns.len() > 1 || cell.trim().is_empty() {
                values.push(number(name, cell)?);
            } else {
                for word in flattened(cell.trim()).split_whitespace() {
                    values.push(number(name, word)?);
                }
            }
            if *length.get_or_insert(values.len() - before) != values.len() - before {
                return Err(format!("{name}: the rows differ in length"));
            }
        }
        Data::from_f64(spec.datatype, values)
            .ok_or_else(|| format!("{}: it takes {}", spec.name, spec.datatype))?
    };
    spec.filled(rows.len(), data).map_err(|error| error.to_string())
}
