//! Converts a report's parameters for its SQL query, and the Arrow result for rendering.

use crate::{Answer, Kind, Value};
use arrow::array::{Array, ArrayRef, AsArray as _, RecordBatch};
use arrow::compute::cast;
use arrow::datatypes::{DataType, Float64Type, Int32Type, Int64Type, TimestampMicrosecondType};
use arrow::util::display::{ArrayFormatter, FormatOptions};
use schema::table::Cell;

/// A rendered report.
#[derive(Debug)]
pub struct File {
    pub name: String,
    pub content_type: &'static str,
    pub bytes: Vec<u8>,
    /// Rows after those in the file.
    pub left_out: u64,
    /// The warnings that its format has no place for, as values of a response header.
    pub warnings: Vec<String>,
}

const WARNINGS_MAX: usize = 10;
const WARNING_BYTES_MAX: usize = 400;

/// Warnings in printable ASCII, few and short enough for headers.
pub fn header_values(warnings: &[String]) -> Vec<String> {
    let escaped = |text: &String| {
        let mut value = String::new();
        for letter in text.chars() {
            if (' '..='~').contains(&letter) {
                value.push(letter);
            } else {
                value.extend(letter.escape_unicode());
            }
        }
        value.truncate(WARNING_BYTES_MAX);
        value
    };
    let more = warnings.len().saturating_sub(WARNINGS_MAX);
    let rest = (more > 0).then(|| format!("{more} more warnings are in the other formats"));
    warnings.iter().take(WARNINGS_MAX).map(escaped).chain(rest).collect()
}

/// What the page says of the moment as of which it is.
pub fn known_at(at_us: Option<i64>, zone: &schema::Zone) -> Option<(String, String)> {
    at_us.map(|at_us| {
        (crate::KNOWN_AT.to_owned(), crate::calendar::show_seconds(zone.local_us(at_us)))
    })
}

/// A report's parameter for the warehouse.
pub fn to_cell(value: &Value) -> Cell {
    match value {
        Value::Null | Value::List(_) => Cell::Null,
        Value::Bool(value) => Cell::Bool(*value),
        Value::Int(value) => Cell::Int(*value),
        Value::Real(value) => Cell::Real(*value),
        Value::Text(value) => Cell::text(value),
        Value::Time(value) => Cell::Time(*value),
        Value::Date(value) => Cell::Date(*value),
    }
}

/// Arrow's rows in the reports' words.
pub fn to_answer(
    schema: &arrow::datatypes::Schema,
    batches: &[RecordBatch],
    log_index: u64,
    asked_us: i64,
) -> Result<Answer, arrow::error::ArrowError> {
    let columns = schema
        .fields()
        .iter()
        .map(|field| (field.name().clone(), kind_of(field.data_type())))
        .collect();
    let mut rows = Vec::new();
    for batch in batches {
        let values: Vec<Vec<Value>> =
            batch.columns().iter().map(values_of).collect::<Result<_, _>>()?;
        rows.extend(
            (0..batch.num_rows())
                .map(|row| values.iter().map(|column| column[row].clone()).collect()),
        );
    }
    Ok(Answer { columns, rows, facts: Vec::new(), log_index, asked_us })
}

fn kind_of(data_type: &DataType) -> Kind {
    match data_type {
        DataType::Boolean => Kind::Bool,
        DataType::Date32 => Kind::Date,
        DataType::Timestamp(..) => Kind::Time,
        DataType::List(_) | DataType::LargeList(_) => Kind::List,
        DataType::Decimal128(_, 0) => Kind::Int,
        data_type if data_type.is_integer() => Kind::Int,
        data_type if data_type.is_numeric() => Kind::Real,
        _ => Kind::Text,
    }
}

fn values_of(column: &ArrayRef) -> Result<Vec<Value>, arrow::error::ArrowError> {
    let data_type = column.data_type();
    let values: Vec<Option<Value>> = match kind_of(data_type) {
        Kind::Bool => column.as_boolean().iter().map(|each| each.map(Value::Bool)).collect(),
        Kind::Int => {
            let column = cast(column, &DataType::Int64)?;
            column.as_primitive::<Int64Type>().iter().map(|each| each.map(Value::Int)).collect()
        }
        Kind::Real => {
            let column = cast(column, &DataType::Float64)?;
            column.as_primitive::<Float64Type>().iter().map(|each| each.map(Value::Real)).collect()
        }
        Kind::Date => {
            let column = cast(&cast(column, &DataType::Date32)?, &DataType::Int32)?;
            column.as_primitive::<Int32Type>().iter().map(|each| each.map(Value::Date)).collect()
        }
        Kind::Time => {
            let micros = DataType::Timestamp(arrow::datatypes::TimeUnit::Microsecond, None);
            let column = cast(column, &micros)?;
            column
                .as_primitive::<TimestampMicrosecondType>()
                .iter()
                .map(|each| each.map(Value::Time))
                .collect()
        }
        Kind::List => lists_of(column)?,
        Kind::Text => {
            let formatter = ArrayFormatter::try_new(column, &FormatOptions::default())?;
            let text =
                |row| (!column.is_null(row)).then(|| Value::Text(formatter.value(row).to_string()));
            (0..column.len()).map(text).collect()
        }
    };
    Ok(values.into_iter().map(|value| value.unwrap_or(Value::Null)).collect())
}

fn lists_of(column: &ArrayRef) -> Result<Vec<Option<Value>>, arrow::error::ArrowError> {
    let Some(lists) = column.as_list_opt::<i32>() else {
        return Ok(vec![None; column.len()]);
    };
    lists
        .iter()
        .map(|list| list.map(|list| values_of(&list).map(Value::List)).transpose())
        .collect()
}
