//! Parameters of a prepared statement, from a client's Arrow rows.

use arrow::{
    array::{Array, ArrayRef, AsArray, RecordBatch},
    compute::{CastOptions, cast, cast_with_options},
    datatypes::{
        DataType, Decimal128Type, IntervalMonthDayNano, IntervalMonthDayNanoType, IntervalUnit,
        Time64MicrosecondType, TimeUnit, UInt64Type,
    },
};
use schema::table::{Cell, ColumnType};
use warehouse::{Error, Parameter, read_column};

/// Each set of parameters is a run of the statement.
pub(super) const PARAMETER_ROWS_MAX: usize = 1024;
const NULL: Parameter = Parameter::Cell(Cell::Null);

/// The rows of a batch, one value for each parameter, by position.
pub(super) fn parameter_rows(batch: &RecordBatch) -> Result<Vec<Vec<Parameter>>, Error> {
    let columns = batch.columns().iter().map(values).collect::<Result<Vec<_>, _>>()?;
    Ok((0..batch.num_rows())
        .map(|row| columns.iter().map(|column| column[row].clone()).collect())
        .collect())
}

fn values(array: &ArrayRef) -> Result<Vec<Parameter>, Error> {
    let unreadable = |why: String| Error::Query(format!("a parameter cannot be read: {why}"));
    let exactly = |kind: DataType| {
        let options = CastOptions { safe: false, ..CastOptions::default() };
        cast_with_options(array, &kind, &options).map_err(|error| unreadable(error.to_string()))
    };
    let kind = match array.data_type() {
        DataType::Union(..) => return union_values(array),
        DataType::Dictionary(_, value) => return values(&cast(array, value)?),
        DataType::UInt64 => {
            let number =
                |it: u64| i64::try_from(it).map_or(Cell::Real(it as f64), Cell::Int).into();
            return Ok(each(array.as_primitive::<UInt64Type>(), number));
        }
        DataType::Binary
        | DataType::LargeBinary
        | DataType::BinaryView
        | DataType::FixedSizeBinary(_) => {
            let bytes = exactly(DataType::Binary)?;
            return Ok(each(bytes.as_binary::<i32>(), |bytes| Parameter::Bytes(bytes.to_vec())));
        }
        DataType::Time32(_) | DataType::Time64(_) => {
            let times = exactly(DataType::Time64(TimeUnit::Microsecond))?;
            return Ok(each(times.as_primitive::<Time64MicrosecondType>(), Parameter::TimeOfDay));
        }
        DataType::Duration(_) | DataType::Interval(_) => {
            let spans = exactly(DataType::Interval(IntervalUnit::MonthDayNano))?;
            let span = |IntervalMonthDayNano { months, days, nanoseconds }| Parameter::Interval {
                months,
                days,
                nanos: nanoseconds,
            };
            return Ok(each(spans.as_primitive::<IntervalMonthDayNanoType>(), span));
        }
        DataType::Timestamp(_, Some(_)) => {
            let times = read_column(ColumnType::Time, array).map_err(unreadable)?.into_iter();
            let instant = |it| if let Cell::Time(us) = it { Parameter::Instant(us) } else { NULL };
            return Ok(times.map(instant).collect());
        }
        &(DataType::Decimal32(width, scale @ 1..)
        | DataType::Decimal64(width, scale @ 1..)
        | DataType::Decimal128(width, scale @ 1..)) => {
            let numbers = exactly(DataType::Decimal128(width, scale))?;
            let number = |digits| Parameter::Decimal { digits, width, scale: scale.unsigned_abs() };
            return Ok(each(numbers.as_primitive::<Decimal128Type>(), number));
        }
        DataType::List(item) | DataType::LargeList(item) | DataType::FixedSizeList(item, _) => {
            let lists = exactly(DataType::List(item.clone()))?;
            let list =
                |it: Option<ArrayRef>| it.map_or(Ok(NULL), |it| values(&it).map(Parameter::List));
            return lists.as_list::<i32>().iter().map(list).collect();
        }
        DataType::Null | DataType::Utf8 | DataType::LargeUtf8 | DataType::Utf8View => {
            ColumnType::Text
        }
        DataType::Boolean => ColumnType::Bool,
        DataType::Date32 | DataType::Date64 => ColumnType::Date,
        DataType::Timestamp(..) => ColumnType::Time,
        DataType::Decimal128(_, 0) => ColumnType::Int,
        kind if kind.is_integer() => ColumnType::Int,
        kind if kind.is_numeric() => ColumnType::Real,
        other => {
            return Err(Error::Query(format!("a parameter cannot be {other}; send a plain value")));
        }
    };
    Ok(read_column(kind, array).map_err(unreadable)?.into_iter().map(Parameter::from).collect())
}

fn each<T>(
    column: impl IntoIterator<Item = Option<T>>,
    value: impl Fn(T) -> Parameter,
) -> Vec<Parameter> {
    column.into_iter().map(|cell| cell.map_or(NULL, &value)).collect()
}

/// Some clients wrap every value in a union of all types.
fn union_values(array: &ArrayRef) -> Result<Vec<Parameter>, Error> {
    let union = array.as_union();
    (0..union.len()).map(|row| Ok(values(&union.value(row))?.pop().unwrap_or(NULL))).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::{
        array::{Int64Array, NullArray, StringArray, UInt64Array, UnionArray},
        datatypes::{Field, Schema, UnionFields},
    };

    use super::*;

    #[test]
    fn unions_are_unwrapped() {
        let fields = UnionFields::from_fields(vec![
            Field::new("int", DataType::Int64, true),
            Field::new("string", DataType::Utf8, true),
        ]);
        let children: Vec<ArrayRef> =
            vec![Arc::new(Int64Array::from(vec![7])), Arc::new(StringArray::from(vec!["x"]))];
        let union =
            UnionArray::try_new(fields, vec![1, 0].into(), Some(vec![0, 0].into()), children)
                .unwrap();
        let columns: Vec<ArrayRef> = vec![
            Arc::new(union),
            Arc::new(NullArray::new(2)),
            Arc::new(UInt64Array::from(vec![Some(u64::MAX), None])),
        ];
        let fields: Vec<Field> = columns
            .iter()
            .map(|column| Field::new("p", column.data_type().clone(), true))
            .collect();
        let batch = RecordBatch::try_new(Arc::new(Schema::new(fields)), columns).unwrap();
        let rows = parameter_rows(&batch).unwrap();
        assert_eq!(
            rows[0],
            [Cell::text("x"), Cell::Null, Cell::Real(u64::MAX as f64)].map(Parameter::from)
        );
        assert_eq!(rows[1], [Cell::Int(7), Cell::Null, Cell::Null].map(Parameter::from));
    }
}
