//! Clears the bytes behind NULL values before a batch leaves the node or goes into a backup.
//!
//! Arrow leaves them undefined, and DuckDB exports whatever its memory held there: a masked value, or data of
//! another caller's query.

use arrow::array::{ArrayData, ArrayRef, RecordBatch, RecordBatchOptions, make_array};
use arrow::buffer::{MutableBuffer, NullBuffer};
use arrow::datatypes::DataType;
use arrow::error::ArrowError;
use std::sync::Arc;

pub fn clear_null_slots(batch: &RecordBatch) -> Result<RecordBatch, ArrowError> {
    let column = |column: &ArrayRef| {
        Ok(clear(&column.to_data(), None)?.map_or_else(|| Arc::clone(column), make_array))
    };
    let columns = batch.columns().iter().map(column).collect::<Result<_, ArrowError>>()?;
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    RecordBatch::try_new_with_options(batch.schema(), columns, &options)
}

/// `None` if there is nothing to clear. DuckDB exports a NULL text or list as empty, and a NULL boolean as true.
fn clear(
    data: &ArrayData,
    of_parent: Option<&NullBuffer>,
) -> Result<Option<ArrayData>, ArrowError> {
    let nulls = NullBuffer::union(data.nulls(), of_parent).filter(|it| it.null_count() > 0);
    let (width, of_children) = match data.data_type() {
        DataType::FixedSizeBinary(width) => (Some(*width as usize), None),
        DataType::FixedSizeList(_, len) => {
            (None, nulls.as_ref().map(|it| it.expand(*len as usize)))
        }
        DataType::Struct(_) => (None, nulls.clone()),
        other => (other.primitive_width(), None),
    };
    let builder = || data.clone().into_builder();
    if let (Some(width), Some(nulls), [values]) = (width, &nulls, data.buffers()) {
        let values = &values[data.offset() * width..];
        let mut copy = MutableBuffer::from_len_zeroed(data.len() * width);
        for valid in nulls.valid_slices().map(|(from, to)| from * width..to * width) {
            copy.as_slice_mut()[valid.clone()].copy_from_slice(&values[valid]);
        }
        return builder().offset(0).buffers(vec![copy.into()]).build().map(Some);
    }
    let mut children = None;
    for (at, child) in data.child_data().iter().enumerate() {
        if let Some(child) = clear(child, of_children.as_ref())? {
            children.get_or_insert_with(|| data.child_data().to_vec())[at] = child;
        }
    }
    children.map(|children| builder().child_data(children).build()).transpose()
}
