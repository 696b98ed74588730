//! What no query computes, as functions of SQL: `forecast`, `best_sites` and `round_trip`. Each takes lists, such as
//! `list(meals ORDER BY day)` makes them.

use std::{error::Error, sync::Arc};

use arrow::{
    array::{
        Array, ArrayRef, AsArray, Float64Array, Int64Array, ListArray, RecordBatch, StructArray,
    },
    buffer::OffsetBuffer,
    datatypes::{ArrowPrimitiveType, DataType, Field, Fields, Float64Type, Int64Type},
};
use duckdb::{
    Connection,
    vscalar::{ArrowFunctionSignature, VArrowScalar},
};
use planning::{Day, Distances};

type Answer<T> = Result<T, Box<dyn Error>>;

pub(super) fn register(connection: &Connection) -> duckdb::Result<()> {
    connection.register_scalar_function::<Forecast>("forecast")?;
    connection.register_scalar_function::<BestSites>("best_sites")?;
    connection.register_scalar_function::<RoundTrip>("round_trip")
}

/// `forecast(counts, days)`: the days to come.
struct Forecast;

fn day_fields() -> Fields {
    ["expected", "low", "high"]
        .map(|name| Field::new(name, DataType::Float64, true))
        .into_iter()
        .collect()
}

impl VArrowScalar for Forecast {
    type State = ();

    fn invoke((): &(), input: RecordBatch) -> Answer<ArrayRef> {
        let rows = each_row(&input, |row| {
            let (past, ahead) = (items::<Float64Type>(&input, 0, row)?, number(&input, 1, row)?);
            Ok(planning::forecast(&past, ahead as usize)?)
        })?;
        let column = |of: fn(&Day) -> f64| -> ArrayRef {
            Arc::new(Float64Array::from_iter_values(rows.iter().flatten().flatten().map(of)))
        };
        let columns =
            vec![column(|day| day.expected), column(|day| day.low), column(|day| day.high)];
        lists(&rows, Arc::new(StructArray::try_new(day_fields(), columns, None)?))
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        let takes = vec![list_of(DataType::Float64), DataType::Int64];
        vec![ArrowFunctionSignature::exact(takes, list_of(DataType::Struct(day_fields())))]
    }
}

/// `best_sites(distances, people, sites)` makes ways short; with a fourth number, it covers the most people within it.
struct BestSites;

fn choice_fields() -> Fields {
    let number = |name| Field::new(name, DataType::Int64, true);
    vec![Field::new("sites", list_of(DataType::Int64), true), number("cost"), number("least")]
        .into()
}

impl VArrowScalar for BestSites {
    type State = ();

    fn invoke((): &(), input: RecordBatch) -> Answer<ArrayRef> {
        let rows = each_row(&input, |row| {
            let counts = |at| -> Answer<Vec<u32>> {
                items::<Int64Type>(&input, at, row)?.into_iter().map(count).collect()
            };
            let (far, people, sites) = (counts(0)?, counts(1)?, number(&input, 2, row)? as usize);
            let far = Distances::new(far.len().checked_div(people.len()).unwrap_or(0), &far)?;
            Ok(match input.num_columns() {
                3 => far.shortest(&people, sites)?,
                _ => far.covering(&people, sites, number(&input, 3, row)?)?,
            })
        })?;
        let sites: Vec<_> =
            rows.iter().map(|row| row.as_ref().map(|it| it.places.clone())).collect();
        let column = |of: fn(&planning::Choice) -> u64| -> ArrayRef {
            let values = rows.iter().map(|row| row.as_ref().map(|choice| of(choice) as i64));
            Arc::new(values.collect::<Int64Array>())
        };
        let columns = vec![places(&sites)?, column(|it| it.cost), column(|it| it.least)];
        let known = rows.iter().map(Option::is_some).collect();
        Ok(Arc::new(StructArray::try_new(choice_fields(), columns, Some(known))?))
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        let (list, number) = (list_of(DataType::Int64), DataType::Int64);
        let takes = [list.clone(), list, number.clone(), number];
        let signature = |count: usize| {
            ArrowFunctionSignature::exact(
                takes[..count].to_vec(),
                DataType::Struct(choice_fields()),
            )
        };
        vec![signature(3), signature(4)]
    }
}

/// `round_trip(east, north)`: in which order to go to these points, beginning and ending at the first.
struct RoundTrip;

impl VArrowScalar for RoundTrip {
    type State = ();

    fn invoke((): &(), input: RecordBatch) -> Answer<ArrayRef> {
        places(&each_row(&input, |row| {
            let way = |at| items::<Float64Type>(&input, at, row);
            Ok(planning::round_trip(&way(0)?, &way(1)?)?)
        })?)
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        let takes = vec![list_of(DataType::Float64); 2];
        vec![ArrowFunctionSignature::exact(takes, list_of(DataType::Int64))]
    }
}

/// An answer a row; none where an argument is NULL.
fn each_row<T>(input: &RecordBatch, answer: impl Fn(usize) -> Answer<T>) -> Answer<Vec<Option<T>>> {
    let is_given = |row| input.columns().iter().all(|column| column.is_valid(row));
    (0..input.num_rows()).map(|row| is_given(row).then(|| answer(row)).transpose()).collect()
}

fn items<T: ArrowPrimitiveType>(
    input: &RecordBatch,
    at: usize,
    row: usize,
) -> Answer<Vec<T::Native>> {
    let list = input.column(at).as_list_opt::<i32>().ok_or("a list is wanted")?.value(row);
    let items: Option<_> =
        list.as_primitive_opt::<T>().ok_or("numbers are wanted")?.iter().collect();
    Ok(items.ok_or("a list has a NULL in it: put 0 for a day without any, or leave the row out")?)
}

fn number(input: &RecordBatch, at: usize, row: usize) -> Answer<u32> {
    count(input.column(at).as_primitive_opt::<Int64Type>().ok_or("a number is wanted")?.value(row))
}

fn count(value: i64) -> Answer<u32> {
    Ok(u32::try_from(value).map_err(|_| format!("counts and distances are 0 to {}", u32::MAX))?)
}

fn list_of(kind: DataType) -> DataType {
    DataType::new_list(kind, true)
}

/// Places in lists, as SQL counts them: from 1.
fn places(rows: &[Option<Vec<usize>>]) -> Answer<ArrayRef> {
    let all = rows.iter().flatten().flatten().map(|at| *at as i64 + 1);
    lists(rows, Arc::new(Int64Array::from_iter_values(all)))
}

/// Lists as long as these rows, of the items of all of them.
fn lists<T>(rows: &[Option<Vec<T>>], items: ArrayRef) -> Answer<ArrayRef> {
    let ends = OffsetBuffer::from_lengths(rows.iter().map(|row| row.as_ref().map_or(0, Vec::len)));
    let item = Arc::new(Field::new_list_field(items.data_type().clone(), true));
    let known = rows.iter().map(Option::is_some).collect();
    Ok(Arc::new(ListArray::try_new(item, ends, items, Some(known))?))
}
