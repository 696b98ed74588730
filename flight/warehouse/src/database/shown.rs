//! The types that clients see, the same in a description as in the stream: those that data frames can
//! reckon with.

use std::{collections::HashMap, sync::Arc};

use arrow::{
    array::{Array, ArrayRef, AsArray, RecordBatch, RecordBatchOptions},
    compute::{CastOptions, cast_with_options},
    datatypes::{
        DataType, Decimal128Type, DurationMicrosecondType, Field, Int64Type,
        IntervalMonthDayNanoType, Schema, SchemaRef, TimeUnit, UInt64Type,
    },
};
use duckdb::{Statement, core::LogicalTypeId};

use super::lexer::tokens;
use crate::{Error, LOG_INDEX_KEY};

const DAY_US: i64 = 86_400_000_000;
/// Functions whose intervals have months, which are no fixed time.
const OF_MONTHS: [&str; 6] =
    ["age", "to_months", "to_years", "to_decades", "to_centuries", "to_millennia"];

/// The columns of a statement that was executed. Every field may be empty, and enums are text. A sum of
/// whole numbers, which DuckDB keeps in 128 bits, is a whole number. A difference of times is a duration.
pub(super) fn shown_schema(statement: &Statement<'_>, sql: &str) -> Schema {
    let schema = statement.schema();
    let field = |(at, field): (usize, &Arc<Field>)| {
        let is = |kind| statement.column_logical_type(at).id() == kind;
        let kind = match field.data_type() {
            DataType::Dictionary(_, value) => value.as_ref().clone(),
            DataType::Decimal128(_, 0) if is(LogicalTypeId::Hugeint) => DataType::Int64,
            DataType::Decimal128(_, 0) if is(LogicalTypeId::UHugeint) => DataType::UInt64,
            DataType::Interval(_) if !speaks_of_months(sql) => {
                DataType::Duration(TimeUnit::Microsecond)
            }
            other => other.clone(),
        };
        field.as_ref().clone().with_nullable(true).with_data_type(kind)
    };
    Schema::new(schema.fields().iter().enumerate().map(field).collect::<Vec<_>>())
}

/// The schema with these names, if there is one for each column.
pub(super) fn renamed(schema: Schema, names: &[String]) -> Schema {
    if names.len() != schema.fields().len() {
        return schema;
    }
    let fields = schema.fields().iter().zip(names);
    Schema::new(
        fields.map(|(field, name)| field.as_ref().clone().with_name(name)).collect::<Vec<_>>(),
    )
}

fn speaks_of_months(sql: &str) -> bool {
    let words = tokens(sql);
    words
        .windows(2)
        .any(|pair| pair[1].text == "(" && OF_MONTHS.iter().any(|function| pair[0].is(function)))
}

pub fn with_log_index(schema: &Schema, log_index: u64) -> SchemaRef {
    let metadata = HashMap::from([(LOG_INDEX_KEY.to_owned(), log_index.to_string())]);
    Arc::new(schema.clone().with_metadata(metadata))
}

/// Columns as a batch of the types that clients see.
pub(super) fn shown_batch(
    schema: &SchemaRef,
    columns: &[ArrayRef],
    rows: usize,
) -> Result<RecordBatch, Error> {
    let columns = columns.iter().zip(schema.fields());
    let columns = columns.map(|(column, field)| shown_column(column, field.data_type()));
    let options = RecordBatchOptions::new().with_row_count(Some(rows));
    Ok(RecordBatch::try_new_with_options(
        Arc::clone(schema),
        columns.collect::<Result<_, _>>()?,
        &options,
    )?)
}

/// A column in the type that clients see.
pub(super) fn shown_column(column: &ArrayRef, wanted: &DataType) -> Result<ArrayRef, Error> {
    match (column.data_type(), wanted) {
        (kind, wanted) if kind == wanted => Ok(Arc::clone(column)),
        (DataType::Decimal128(_, 0), DataType::Int64) => {
            let whole = |value: i128| i64::try_from(value).map_err(|_| too_large(value));
            let numbers = column.as_primitive::<Decimal128Type>();
            Ok(Arc::new(numbers.try_unary::<_, Int64Type, Error>(whole)?))
        }
        // DuckDB hands over the 128 bits as they are, so the largest numbers look negative.
        (DataType::Decimal128(_, 0), DataType::UInt64) => {
            let whole = |it: i128| u64::try_from(it).map_err(|_| too_large(it.cast_unsigned()));
            let numbers = column.as_primitive::<Decimal128Type>();
            Ok(Arc::new(numbers.try_unary::<_, UInt64Type, Error>(whole)?))
        }
        (DataType::Interval(_), DataType::Duration(_)) => {
            let times = column.as_primitive_opt::<IntervalMonthDayNanoType>();
            let times = times.ok_or_else(of_months)?;
            let micros = times.try_unary::<_, DurationMicrosecondType, Error>(|time| {
                let days = i64::from(time.days).checked_mul(DAY_US);
                let whole = days.and_then(|days| days.checked_add(time.nanoseconds / 1000));
                whole.filter(|_| time.months == 0).ok_or_else(of_months)
            })?;
            Ok(Arc::new(micros))
        }
        (kind, wanted) => {
            let options = CastOptions { safe: false, ..CastOptions::default() };
            cast_with_options(column, wanted, &options).map_err(|_| {
                Error::Query(format!("a column is {wanted} at first and then {kind}; cast it"))
            })
        }
    }
}

fn too_large(value: impl std::fmt::Display) -> Error {
    Error::Query(format!(
        "{value} is beyond whole numbers of 64 bits; cast it to DOUBLE, or to DECIMAL(38, 0)"
    ))
}

fn of_months() -> Error {
    Error::Query(
        "an interval of months is no fixed time; cast it to VARCHAR, or ask date_diff('day', ...)"
            .to_owned(),
    )
}

#[cfg(test)]
mod tests {
    use arrow::{
        array::{Decimal128Array, IntervalMonthDayNanoArray, StringArray},
        datatypes::IntervalMonthDayNano,
    };

    use super::*;

    #[test]
    fn sums_and_differences_are_plain_and_exact() {
        let sums = Decimal128Array::from(vec![Some(-7), None]).with_precision_and_scale(38, 0);
        let sums: ArrayRef = Arc::new(sums.unwrap());
        let shown = shown_column(&sums, &DataType::Int64).unwrap();
        assert_eq!(shown.as_primitive::<Int64Type>().iter().collect::<Vec<_>>(), [Some(-7), None]);
        let large = Decimal128Array::from(vec![i128::from(i64::MAX) + 1]);
        let large: ArrayRef = Arc::new(large.with_precision_and_scale(38, 0).unwrap());
        let said = shown_column(&large, &DataType::Int64).unwrap_err().to_string();
        assert!(said.contains("9223372036854775808") && said.contains("DOUBLE"), "{said}");
        let said = shown_column(&sums, &DataType::UInt64).unwrap_err().to_string();
        assert!(said.contains(&(u128::MAX - 6).to_string()), "{said}");

        let duration = DataType::Duration(TimeUnit::Microsecond);
        let time = |months, days, nanos| {
            let time = IntervalMonthDayNano::new(months, days, nanos);
            Arc::new(IntervalMonthDayNanoArray::from(vec![time])) as ArrayRef
        };
        let shown = shown_column(&time(0, 2, 5_000), &duration).unwrap();
        assert_eq!(shown.as_primitive::<DurationMicrosecondType>().value(0), 2 * DAY_US + 5);
        let said = shown_column(&time(1, 0, 0), &duration).unwrap_err().to_string();
        assert!(said.contains("months"), "{said}");
    }

    #[test]
    fn what_does_not_fit_is_no_gap() {
        let words: ArrayRef = Arc::new(StringArray::from(vec!["x"]));
        assert!(shown_column(&words, &DataType::Int32).is_err());
        assert!(speaks_of_months("select AGE (ts) from t"));
        assert!(!speaks_of_months("select now() - ts as age from t"));
    }
}
