//! The one conversion of what clients send as temporary tables, parameters and loads: a value is kept exactly, or
//! refused.

use std::sync::Arc;

use arrow::array::{Array, ArrayRef, AsArray, RecordBatch, RecordBatchOptions, make_array};
use arrow::datatypes::{
    DECIMAL128_MAX_PRECISION, DataType, Field, FieldRef, Int64Type, IntervalMonthDayNanoType,
    IntervalUnit, Schema, TimeUnit,
};
use schema::Zone;
use schema::lake::SEALED_TABLE as EVENT_TABLE;
use schema::table::ColumnType;

use crate::cast::{TIME, at_place, convert, plain, read_column};
use crate::{Error, LOCAL_TIMES_KEY, LOG_INDEX_KEY};

const NANOSECONDS: DataType = DataType::Timestamp(TimeUnit::Nanosecond, None);
const DAY_MS: i64 = 86_400_000;
const TOO_FINE: &str = "a value has digits below a microsecond; round it to microseconds";

/// The type of a column's values, without dictionary or run-end encoding.
pub fn value_type(kind: &DataType) -> &DataType {
    match kind {
        DataType::Dictionary(_, value) => value_type(value),
        DataType::RunEndEncoded(_, value) => value_type(value.data_type()),
        other => other,
    }
}

/// Refuses an extension type whose storage is not its value: a pandas period, 2026-03, is stored as 674.
pub fn check_extension(field: &Field) -> Result<(), String> {
    const STORED_AS_THEY_ARE: [&str; 2] = ["arrow.json", "arrow.uuid"];
    match field.extension_type_name().filter(|name| !STORED_AS_THEY_ARE.contains(name)) {
        Some(name) => Err(format!("SQL has no type for {name:.64}; convert it to text")),
        None => list_item(field.data_type()).map_or(Ok(()), |item| check_extension(item)),
    }
}

/// The items' field, if this is any kind of list.
pub fn list_item(kind: &DataType) -> Option<&FieldRef> {
    match value_type(kind) {
        DataType::List(item)
        | DataType::LargeList(item)
        | DataType::ListView(item)
        | DataType::LargeListView(item)
        | DataType::FixedSizeList(item, _) => Some(item),
        _ => None,
    }
}

/// The type in which SQL holds such values. A time with a zone becomes one in UTC.
pub fn sql_type(kind: &DataType) -> Result<DataType, String> {
    Ok(match value_type(kind) {
        DataType::Null | DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View => {
            DataType::Utf8
        }
        DataType::Binary
        | DataType::LargeBinary
        | DataType::BinaryView
        | DataType::FixedSizeBinary(_) => DataType::Binary,
        same @ (DataType::Boolean | DataType::UInt64 | DataType::Float64) => same.clone(),
        DataType::Float16 | DataType::Float32 => DataType::Float32,
        &(DataType::Decimal32(width, scale)
        | DataType::Decimal64(width, scale)
        | DataType::Decimal128(width, scale)
        | DataType::Decimal256(width, scale)) => {
            // A negative scale stands for zeros before the point.
            let width =
                width.saturating_add(scale.min(0).unsigned_abs()).max(scale.max(1).unsigned_abs());
            if scale.max(0).unsigned_abs() > DECIMAL128_MAX_PRECISION {
                return Err(format!(
                    "SQL has {DECIMAL128_MAX_PRECISION} digits, fewer than {kind}"
                ));
            }
            DataType::Decimal128(width.min(DECIMAL128_MAX_PRECISION), scale.max(0))
        }
        DataType::Date32 | DataType::Date64 => DataType::Date32,
        DataType::Timestamp(TimeUnit::Nanosecond, _) => NANOSECONDS,
        DataType::Timestamp(..) => TIME,
        DataType::Time32(_) | DataType::Time64(_) => DataType::Time64(TimeUnit::Microsecond),
        DataType::Duration(_) | DataType::Interval(_) => {
            DataType::Interval(IntervalUnit::MonthDayNano)
        }
        whole if whole.is_integer() => DataType::Int64,
        other => return Err(format!("{other} is not a plain value")),
    })
}

/// The column in its [`sql_type`].
pub fn to_sql(array: &ArrayRef) -> Result<ArrayRef, String> {
    let array = plain(array)?;
    let converted = convert(&array, &sql_type(array.data_type())?)?;
    match array.data_type() {
        DataType::Date64 => {
            check_multiples(&array, DAY_MS, "a date has a time of day; send it as a timestamp")?;
        }
        DataType::Time64(TimeUnit::Nanosecond) => check_multiples(&array, 1_000, TOO_FINE)?,
        DataType::Duration(_) | DataType::Interval(_) => {
            let mut spans = converted.as_primitive::<IntervalMonthDayNanoType>().iter().flatten();
            if spans.any(|span| span.nanoseconds % 1_000 != 0) {
                return Err(TOO_FINE.to_owned());
            }
        }
        _ => {}
    }
    Ok(converted)
}

/// A column of [`to_sql`] with timestamps in microseconds. Any other column stays as it is.
pub fn in_microseconds(array: &ArrayRef) -> Result<ArrayRef, String> {
    if array.data_type() != &NANOSECONDS {
        return Ok(Arc::clone(array));
    }
    check_multiples(array, 1_000, TOO_FINE)?;
    convert(array, &TIME)
}

fn check_multiples(array: &ArrayRef, step: i64, problem: &str) -> Result<(), String> {
    let numbers = convert(array, &DataType::Int64)?;
    let is_whole = numbers.as_primitive::<Int64Type>().iter().flatten().all(|it| it % step == 0);
    if is_whole { Ok(()) } else { Err(problem.to_owned()) }
}

/// Refuses the rows of a load if a table would store something else than their sender meant.
pub fn check_load(
    table: &str,
    batch: &RecordBatch,
    kind_of: impl Fn(&str) -> Option<ColumnType>,
) -> Result<(), Error> {
    let metadata = batch.schema_ref().metadata();
    let is_own_result =
        metadata.contains_key(LOG_INDEX_KEY) && !metadata.contains_key(LOCAL_TIMES_KEY);
    let check = |field: &Field, array: &ArrayRef| -> Result<(), String> {
        check_extension(field)?;
        if kind_of(field.name()) != Some(ColumnType::Time) {
            return Ok(());
        }
        // An event's time is a reading of a clock, whose last digits mean nothing.
        if table != EVENT_TABLE && array.data_type().is_temporal() {
            in_microseconds(&to_sql(array)?)?;
        }
        if is_own_result || has_zones(array)? {
            return Ok(());
        }
        Err("a time without a zone may be local time or UTC; give the column its zone, or a text its offset"
            .to_owned())
    };
    batch.schema_ref().fields().iter().zip(batch.columns()).try_for_each(|(field, array)| {
        check(field, array)
            .map_err(|why| Error::Invalid(format!("column {table}.{}: {why}", field.name())))
    })
}

/// Whether every time of a column is the same instant wherever it is read.
fn has_zones(array: &ArrayRef) -> Result<bool, String> {
    if matches!(array.data_type(), DataType::Timestamp(_, Some(_))) {
        return Ok(true);
    }
    let in_utc = read_column(ColumnType::Time, array)?;
    let elsewhere = at_place(ColumnType::Time, array, &Zone::DEFAULT)?;
    Ok(in_utc == read_column(ColumnType::Time, &elsewhere)?)
}

/// Labels the cluster's own timestamps, which have no zone, as UTC.
pub fn labelled_as_utc(batch: &RecordBatch) -> Result<RecordBatch, Error> {
    let (mut fields, mut columns) = (Vec::new(), Vec::new());
    for (field, column) in batch.schema_ref().fields().iter().zip(batch.columns()) {
        let column = match field.data_type() {
            DataType::Timestamp(unit, None) => {
                let utc = DataType::Timestamp(*unit, Some("+00:00".into()));
                make_array(column.to_data().into_builder().data_type(utc).build()?)
            }
            _ => Arc::clone(column),
        };
        fields.push(field.as_ref().clone().with_data_type(column.data_type().clone()));
        columns.push(column);
    }
    let options = RecordBatchOptions::new().with_row_count(Some(batch.num_rows()));
    Ok(RecordBatch::try_new_with_options(Arc::new(Schema::new(fields)), columns, &options)?)
}
