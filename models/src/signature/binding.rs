//! Assembles a model's inputs from one tensor for each named column.

use super::{ColumnType, Signature, invalid};
use crate::{Data, Datatype, Error, Tensor, TensorSpec};
use std::borrow::Cow;

/// Each input, with the positions of the signature's columns that fill it.
#[derive(Clone, Debug, Default)]
pub struct Binding(pub Vec<(TensorSpec, Vec<usize>)>);

impl Binding {
    /// A column goes to the input of its name. The others fill the remaining inputs of their type in turn.
    pub(crate) fn new(signature: &Signature, inputs: &[TensorSpec]) -> Result<Self, Error> {
        let columns = &signature.columns;
        if columns.is_empty() {
            return Ok(Self::default());
        }
        let is_shared = inputs.len() == 1 && columns.len() > 1;
        let named = |spec: &TensorSpec| {
            let mut names = columns.iter().map(|it| it.input.as_ref().unwrap_or(&it.name));
            names.position(|name| *name == spec.name).filter(|_| !is_shared)
        };
        let taken: Vec<_> = inputs.iter().map(named).collect();
        let mut left: Vec<_> =
            (0..columns.len()).filter(|at| !taken.contains(&Some(*at))).collect();
        let mut binding = Vec::new();
        for (spec, named) in inputs.iter().zip(taken) {
            let has_numbers = left.iter().any(|at| columns[*at].kind == ColumnType::Number);
            let has_sequence = left.iter().any(|at| columns[*at].kind == ColumnType::Sequence);
            let (kind, width) = match spec.datatype {
                Datatype::Bytes => (ColumnType::Text, crate::feed::columns(spec)),
                _ if has_sequence && (spec.shape.len() > 2 || !has_numbers) => {
                    (ColumnType::Sequence, Some(1))
                }
                _ => (ColumnType::Number, crate::feed::columns(spec)),
            };
            let next = left.extract_if(.., |at| columns[*at].kind == kind);
            let own: Vec<_> = named
                .map_or_else(|| next.take(width.unwrap_or(usize::MAX)).collect(), |at| vec![at]);
            if named.is_none() && own.len() < width.unwrap_or(1) {
                return Err(invalid(format!("it has too few columns for input {spec}")));
            }
            binding.push((spec.clone(), own));
        }
        match left.first() {
            Some(at) => {
                Err(invalid(format!("no input takes column {} `{}`", at + 1, columns[*at].name)))
            }
            None => Ok(Self(binding)),
        }
    }

    /// Tensors that are the inputs already, or that name no column, are returned as they are.
    pub fn assemble<'a>(
        &self,
        signature: &Signature,
        given: &'a [Tensor],
    ) -> Result<Cow<'a, [Tensor]>, Error> {
        let is_column = |it: &Tensor| signature.columns.iter().any(|column| column.name == it.name);
        let is_input = |it: &Tensor| {
            let fits = |spec: &TensorSpec| signature.is_inferred || spec.check(it).is_ok();
            self.0.iter().any(|(spec, _)| spec.name == it.name && fits(spec))
        };
        if given.iter().all(is_input) || !signature.has_names() || !given.iter().any(is_column) {
            return Ok(Cow::Borrowed(given));
        }
        let wrong = |what: String| {
            Error::Tensor(format!("{what}; the model takes {}", signature.names().join(", ")))
        };
        if let Some(extra) = given.iter().find(|it| !is_column(it)) {
            return Err(wrong(format!("the model has no input `{}`", extra.name)));
        }
        let find = |at: &usize| {
            let name = &signature.columns[*at].name;
            let mut found = given.iter().filter(|it| it.name == *name);
            let only = found.next().filter(|_| found.next().is_none());
            only.ok_or_else(|| wrong(format!("input `{name}` must be given exactly once")))
        };
        let input = |(spec, columns): &(TensorSpec, Vec<usize>)| match columns[..] {
            [at] if signature.columns[at].kind == ColumnType::Sequence => {
                Ok(Tensor { name: spec.name.clone(), ..find(&at)?.clone() })
            }
            _ => interleave(
                spec,
                &columns.iter().map(find).collect::<Result<Vec<_>, _>>()?,
                given[0].rows(),
            ),
        };
        self.0.iter().map(input).collect()
    }
}

fn interleave(spec: &TensorSpec, columns: &[&Tensor], rows: usize) -> Result<Tensor, Error> {
    let is_text = spec.datatype == Datatype::Bytes;
    let (mut texts, mut numbers) = (Vec::new(), Vec::new());
    for column in columns {
        let fits = column.data.len() == rows && column.rows() == rows;
        match (&column.data, column.data.to_f64()) {
            (Data::Bytes(all), _) if fits && is_text => texts.push(all),
            (_, Some(all)) if fits && !is_text => numbers.push(all),
            _ => {
                return Err(Error::Tensor(format!(
                    "input `{}` must be {} [{rows}] or [{rows}, 1], got {} {:?}",
                    column.name,
                    if is_text { "BYTES" } else { "numbers" },
                    column.datatype,
                    column.shape
                )));
            }
        }
    }
    let data = if is_text {
        Data::Bytes(
            (0..rows).flat_map(|row| texts.iter().map(move |all| all[row].clone())).collect(),
        )
    } else {
        let values = (0..rows).flat_map(|row| numbers.iter().map(move |all| all[row]));
        Data::from_f64(spec.datatype, values.collect())
            .ok_or_else(|| Error::Tensor(format!("input {spec} takes whole numbers")))?
    };
    spec.filled(rows, data)
}
