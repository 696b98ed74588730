//! `hearth_sweep(features, moments, readings)`: aggregates of one series at many times, for `features_at`.
//!
//! `features` is a text such as `std:1d exact_p90:7d`. `moments` is a list of (ask, at_us, known_us), and `readings`
//! one of (us, got_us, micros). The result has, for each moment, its `ask` and the list of its `features`.

use std::sync::Arc;

use arrow::{
    array::{
        Array, ArrayRef, AsArray, Float64Array, Int64Array, ListArray, RecordBatch, StructArray,
    },
    buffer::OffsetBuffer,
    datatypes::{DataType, Field, Fields, Int64Type},
};
use duckdb::{
    Connection,
    vscalar::{ArrowFunctionSignature, VArrowScalar},
};
use features::aggregates::sweep::{Moment, Received, Sweep};
use features::{Aggregate, Reading, Window};

use super::callback::{Failure, register_scalar};

/// Tells a percentile of the readings from one of their rounded values, which has the same name.
const EXACT: &str = "exact_";
/// A thousand times the largest reading.
const MICROS_MAX: u64 = 1_000_000_000_000_000_000;

pub(super) fn register(connection: &Connection) -> duckdb::Result<()> {
    register_scalar::<Sweeps>(connection, "hearth_sweep", &())
}

/// One word of the first argument.
pub(crate) fn feature_word(aggregate: Aggregate, window: Window) -> String {
    let exact = if matches!(aggregate, Aggregate::Quantile(_)) { EXACT } else { "" };
    format!("{exact}{aggregate}:{window}")
}

fn parse(word: &str) -> Option<(Aggregate, Window)> {
    let (name, window) = word.split_once(':')?;
    let aggregate = match name.trim_start_matches(EXACT).parse().ok()? {
        Aggregate::Percentile(percent) if name.starts_with(EXACT) => Aggregate::Quantile(percent),
        aggregate => aggregate,
    };
    Sweep::computes(aggregate).then_some(aggregate).zip(window.parse().ok())
}

/// The items of one row's list of three numbers each.
fn triples(column: &ArrayRef, row: usize) -> Option<Vec<[i64; 3]>> {
    let items = column.as_list_opt::<i32>()?.value(row);
    let items = items.as_struct_opt().filter(|it| it.null_count() == 0)?;
    let numbers = |at: usize| {
        let column = items.columns().get(at)?.as_primitive_opt::<Int64Type>()?;
        (column.null_count() == 0).then(|| column.values())
    };
    let (first, second, third) = (numbers(0)?, numbers(1)?, numbers(2)?);
    Some((0..items.len()).map(|at| [first[at], second[at], third[at]]).collect())
}

fn list(items: ArrayRef, lengths: Vec<usize>) -> ArrayRef {
    let field = Arc::new(Field::new_list_field(items.data_type().clone(), true));
    Arc::new(ListArray::new(field, OffsetBuffer::from_lengths(lengths), items, None))
}

fn result_fields() -> Fields {
    let features = Field::new("features", DataType::new_list(DataType::Float64, true), true);
    vec![Field::new("ask", DataType::Int64, true), features].into()
}

struct Sweeps;

impl VArrowScalar for Sweeps {
    type State = ();

    fn invoke((): &(), input: RecordBatch) -> Result<ArrayRef, Failure> {
        let texts = input.column(0).as_string_opt::<i32>().ok_or("features are a text")?;
        let (mut asks, mut values, mut widths, mut lengths) = (vec![], vec![], vec![], vec![]);
        for row in 0..input.num_rows() {
            let features: Option<Vec<_>> = texts.value(row).split(' ').map(parse).collect();
            let features = features.ok_or("features are written as std:1d")?;
            let lists = triples(input.column(1), row).zip(triples(input.column(2), row));
            let (asked, readings) = lists.ok_or("no moment and no reading may have a NULL")?;
            if readings.iter().any(|it| it[2].unsigned_abs() > MICROS_MAX) {
                return Err("a reading is too large".into());
            }
            let moments: Vec<Moment> =
                asked.iter().map(|&[_, at_us, known_us]| Moment { at_us, known_us }).collect();
            let readings = readings.into_iter().map(|[at_us, received_us, value]| Received {
                reading: Reading { at_us, value },
                received_us,
            });
            let sweep = Sweep::new(readings.collect(), &moments);
            let columns: Vec<_> = features.iter().map(|it| sweep.values(it.0, it.1)).collect();
            for (at, [ask, ..]) in asked.iter().enumerate() {
                asks.push(*ask);
                values.extend(columns.iter().map(|column| column[at]));
                widths.push(columns.len());
            }
            lengths.push(asked.len());
        }
        let asks: ArrayRef = Arc::new(Int64Array::from(asks));
        let values = list(Arc::new(Float64Array::from(values)), widths);
        Ok(list(
            Arc::new(StructArray::try_new(result_fields(), vec![asks, values], None)?),
            lengths,
        ))
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        let list_of = |fields: Fields| DataType::new_list(DataType::Struct(fields), true);
        let numbers = |names: [&str; 3]| {
            list_of(names.into_iter().map(|name| Field::new(name, DataType::Int64, true)).collect())
        };
        let (moments, readings) = (["ask", "at_us", "known_us"], ["us", "got_us", "micros"]);
        let takes = vec![DataType::Utf8, numbers(moments), numbers(readings)];
        vec![ArrowFunctionSignature::exact(takes, list_of(result_fields()))]
    }
}
