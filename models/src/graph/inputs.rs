//! What can be said of a file's inputs without loading it into the runtime.

#[allow(clippy::wildcard_imports, reason = "field numbers, as the format names them")]
use super::numbers::*;
use crate::wire::{Field, Value, each_field};

/// Whether an input is a tensor of which only the element type is said.
pub(super) fn lacks_shape(input: &Field<'_>) -> bool {
    inside(input, &[VALUE_TYPE, TYPE_TENSOR]).is_some() && shape(input).is_none()
}

/// The size of each dimension that has a fixed one.
fn shape(input: &Field<'_>) -> Option<Vec<Option<u64>>> {
    let size = |dimension: Field<'_>| match each_field(dimension.bytes()?).next()??.value {
        Value::Varint(size) => Some(size),
        _ => None,
    };
    let shape = inside(input, &[VALUE_TYPE, TYPE_TENSOR, TYPE_SHAPE])?;
    Some(each_field(shape).flatten().map(size).collect())
}

fn inside<'a>(field: &Field<'a>, path: &[u64]) -> Option<&'a [u8]> {
    path.iter().try_fold(field.bytes()?, |bytes, number| {
        each_field(bytes).flatten().find(|part| part.number == *number)?.bytes()
    })
}
