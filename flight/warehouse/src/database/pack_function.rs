//! `hearth_pack(key, number, …)`: rows of whole numbers as compact blocks, which `hearth_sweep` reads.
//!
//! DuckDB takes hundreds of bytes for each struct that it gathers into a list, and blocks take about twenty a reading.
//! Rows are packed as DuckDB hands them over, some thousands at a time. The first row's result lists a `block` for each
//! `bucket` of keys among them, and the other results are empty, so the function is only of use inside `unnest`.

use std::sync::Arc;

use arrow::{
    array::{ArrayRef, AsArray as _, BinaryArray, Int64Array, ListArray, RecordBatch, StructArray},
    buffer::OffsetBuffer,
    datatypes::{DataType, Field, Fields, Int64Type},
};
use duckdb::{
    Connection,
    vscalar::{ArrowFunctionSignature, VArrowScalar},
};
use schema::varint;

use super::callback::{Failure, register_scalar};

/// A key's bucket is its remainder by this.
pub(crate) const BUCKETS: usize = 256;
const NOT_PACKED: &str = "expected a list of blocks from hearth_pack";

pub(super) fn register(connection: &Connection) -> duckdb::Result<()> {
    register_scalar::<Pack>(connection, "hearth_pack", &())
}

/// Hands on the rows of one list of blocks. Each has `N` numbers, the key first.
pub(super) fn unpack<const N: usize>(
    lists: &ArrayRef,
    row: usize,
    mut take: impl FnMut([i64; N]) -> Result<(), Failure>,
) -> Result<(), Failure> {
    let blocks = lists.as_list_opt::<i32>().ok_or(NOT_PACKED)?.value(row);
    for block in blocks.as_binary_opt::<i32>().ok_or(NOT_PACKED)? {
        let (bytes, mut at, mut numbers) = (block.ok_or(NOT_PACKED)?, 0, [0_i64; N]);
        while at < bytes.len() {
            for number in &mut numbers {
                let difference = varint::take_signed(bytes, &mut at).ok_or(NOT_PACKED)?;
                *number = number.wrapping_add(difference);
            }
            take(numbers)?;
        }
    }
    Ok(())
}

/// A list for each of these lengths.
pub(super) fn list(items: ArrayRef, lengths: impl IntoIterator<Item = usize>) -> ArrayRef {
    let field = Arc::new(Field::new_list_field(items.data_type().clone(), true));
    Arc::new(ListArray::new(field, OffsetBuffer::from_lengths(lengths), items, None))
}

/// Each number is written as its difference from the one in the row before.
#[derive(Clone, Default)]
struct Block {
    bytes: Vec<u8>,
    last_row: Option<usize>,
}

impl Block {
    fn add(&mut self, columns: &[&[i64]], row: usize) {
        for column in columns {
            let before = self.last_row.map_or(0, |last| column[last]);
            varint::put_signed(&mut self.bytes, column[row].wrapping_sub(before));
        }
        self.last_row = Some(row);
    }
}

fn result_fields() -> Fields {
    let bucket = Field::new("bucket", DataType::Int64, true);
    vec![bucket, Field::new("block", DataType::Binary, true)].into()
}

struct Pack;

impl VArrowScalar for Pack {
    type State = ();

    fn invoke((): &(), input: RecordBatch) -> Result<ArrayRef, Failure> {
        let mut columns: Vec<&[i64]> = Vec::new();
        for column in input.columns() {
            let numbers = column.as_primitive_opt::<Int64Type>().ok_or("a number is a BIGINT")?;
            columns.push(numbers.values());
        }
        let keys = *columns.first().ok_or("a row begins with its key")?;
        let mut blocks = vec![Block::default(); BUCKETS];
        for (row, key) in keys.iter().enumerate() {
            blocks[*key as usize % BUCKETS].add(&columns, row);
        }
        let filled = blocks.into_iter().zip(0_i64..).filter(|(block, _)| !block.bytes.is_empty());
        let (bytes, buckets): (Vec<_>, Vec<_>) =
            filled.map(|(block, bucket)| (block.bytes, bucket)).unzip();
        let count = buckets.len();
        let fields: Vec<ArrayRef> = vec![
            Arc::new(Int64Array::from(buckets)),
            Arc::new(BinaryArray::from_iter_values(bytes)),
        ];
        let lengths = (0..keys.len()).map(|row| if row == 0 { count } else { 0 });
        Ok(list(Arc::new(StructArray::try_new(result_fields(), fields, None)?), lengths))
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        let blocks = DataType::new_list(DataType::Struct(result_fields()), true);
        vec![ArrowFunctionSignature::variadic(DataType::Int64, blocks)]
    }

    /// Otherwise DuckDB might use one row's result for all equal rows.
    fn volatile() -> bool {
        true
    }
}
