//! Parameters of a prepared statement, from a client's Arrow rows.

use arrow::{
    array::{Array, ArrayRef, AsArray, RecordBatch},
    compute::cast,
    datatypes::{
        DataType, Date32Type, Decimal128Type, Field, Float32Type, Float64Type, Int64Type,
        IntervalMonthDayNano, IntervalMonthDayNanoType, Time64MicrosecondType,
        TimestampMicrosecondType, UInt64Type,
    },
};
use schema::table::Cell;
use warehouse::{Error, Parameter, exact};

/// Each set of parameters is a run of the statement.
pub(super) const PARAMETER_ROWS_MAX: usize = 1024;
const NULL: Parameter = Parameter::Cell(Cell::Null);

/// The rows of a batch, one value for each parameter, by position.
pub(super) fn parameter_rows(batch: &RecordBatch) -> Result<Vec<Vec<Parameter>>, Error> {
    let read = |(at, (field, array)): (usize, (&Field, &ArrayRef))| {
        exact::check_extension(field)
            .and_then(|()| values(array))
            .map_err(|why| Error::Query(format!("parameter {} cannot be read: {why}", at + 1)))
    };
    let fields = batch.schema_ref().fields().iter().map(|field| &**field);
    let columns =
        fields.zip(batch.columns()).enumerate().map(read).collect::<Result<Vec<_>, _>>()?;
    Ok((0..batch.num_rows())
        .map(|row| columns.iter().map(|column| column[row].clone()).collect())
        .collect())
}

fn values(array: &ArrayRef) -> Result<Vec<Parameter>, String> {
    let sent = exact::value_type(array.data_type());
    if let Some(union) = array.as_union_opt() {
        // Some clients wrap every value in a union of all types.
        let value = |row| Ok(values(&union.value(row))?.pop().unwrap_or(NULL));
        return (0..union.len()).map(value).collect();
    }
    if let Some(item) = exact::list_item(sent) {
        let lists = cast(array, &DataType::LargeList(item.clone())).map_err(|it| it.to_string())?;
        let list =
            |it: Option<ArrayRef>| it.map_or(Ok(NULL), |it| values(&it).map(Parameter::List));
        return lists.as_list::<i64>().iter().map(list).collect();
    }
    let array = exact::in_microseconds(&exact::to_sql(array)?)?;
    Ok(match *array.data_type() {
        DataType::Boolean => each(array.as_boolean(), |it| Cell::Bool(it).into()),
        DataType::Int64 => each(array.as_primitive::<Int64Type>(), |it| Cell::Int(it).into()),
        DataType::UInt64 => each(array.as_primitive::<UInt64Type>(), |it| number(it.into(), 20, 0)),
        DataType::Decimal128(width, scale) => each(array.as_primitive::<Decimal128Type>(), |it| {
            number(it, width, scale.unsigned_abs())
        }),
        DataType::Float32 => {
            each(array.as_primitive::<Float32Type>(), |it| Cell::Real(it.into()).into())
        }
        DataType::Float64 => each(array.as_primitive::<Float64Type>(), |it| Cell::Real(it).into()),
        DataType::Binary => each(array.as_binary::<i32>(), |it| Parameter::Bytes(it.to_vec())),
        DataType::Date32 => each(array.as_primitive::<Date32Type>(), |it| Cell::Date(it).into()),
        DataType::Timestamp(..) => {
            let has_zone = matches!(sent, DataType::Timestamp(_, Some(_)));
            let time = |us| if has_zone { Parameter::Instant(us) } else { Cell::Time(us).into() };
            each(array.as_primitive::<TimestampMicrosecondType>(), time)
        }
        DataType::Time64(_) => {
            each(array.as_primitive::<Time64MicrosecondType>(), Parameter::TimeOfDay)
        }
        DataType::Interval(_) => each(array.as_primitive::<IntervalMonthDayNanoType>(), |it| {
            let IntervalMonthDayNano { months, days, nanoseconds } = it;
            Parameter::Interval { months, days, nanos: nanoseconds }
        }),
        _ => each(array.as_string::<i32>(), |it| Cell::text(it).into()),
    })
}

/// A whole number is a BIGINT where it fits one.
fn number(digits: i128, width: u8, scale: u8) -> Parameter {
    match i64::try_from(digits) {
        Ok(whole) if scale == 0 => Cell::Int(whole).into(),
        _ => Parameter::Decimal { digits, width, scale },
    }
}

fn each<T>(
    column: impl IntoIterator<Item = Option<T>>,
    value: impl Fn(T) -> Parameter,
) -> Vec<Parameter> {
    column.into_iter().map(|cell| cell.map_or(NULL, &value)).collect()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow::{
        array::{Int64Array, NullArray, StringArray, UInt64Array, UnionArray},
        datatypes::{Schema, UnionFields},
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
        let largest = Parameter::Decimal { digits: u64::MAX.into(), width: 20, scale: 0 };
        assert_eq!(rows[0], [Cell::text("x").into(), NULL, largest]);
        assert_eq!(rows[1], [Cell::Int(7), Cell::Null, Cell::Null].map(Parameter::from));
    }
}
