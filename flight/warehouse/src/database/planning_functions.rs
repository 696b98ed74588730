//! The crate `planning` as SQL functions. They take lists, such as `list(meals ORDER BY day)` makes them.

use std::{error::Error, sync::Arc};

use arrow::{
    array::{
        Array, ArrayRef, AsArray, Float64Array, Int64Array, ListArray, RecordBatch, StringArray,
        StructArray,
    },
    buffer::OffsetBuffer,
    datatypes::{ArrowPrimitiveType, DataType, Date32Type, Field, Fields, Float64Type, Int64Type},
};
use duckdb::{
    Connection,
    vscalar::{ArrowFunctionSignature, VArrowScalar},
};
use planning::{DayKind, Distances, Population, Quantity, Site};
use schema::calendar::Day;

use super::{callback::register_scalar, host};

type Answer<T> = Result<T, Box<dyn Error>>;

pub(super) fn register(connection: &Connection, live: u64) -> duckdb::Result<()> {
    register_scalar::<KindOfDay>(connection, "day_kind", &live)?;
    register_scalar::<ProjectPopulation>(connection, "project_population", &())?;
    register_scalar::<PlanSites>(connection, "plan_sites", &())?;
    register_scalar::<Forecast>(connection, "forecast", &())?;
    register_scalar::<BestSites>(connection, "best_sites", &())?;
    register_scalar::<RoundTrip>(connection, "round_trip", &())
}

/// `day_kind(day)`: what the district's calendar says, in the words that `forecast` takes.
struct KindOfDay;

impl VArrowScalar for KindOfDay {
    type State = u64;

    fn invoke(live: &u64, input: RecordBatch) -> Answer<ArrayRef> {
        let special = host::special_days(*live).unwrap_or_default();
        let kind = |day: i32| match special.get(&day) {
            None => "ordinary",
            Some(true) => "working",
            Some(false) => {
                // The calendar has no names, but only one holiday can fall in each of these spans.
                let day = Day::of_days(day.into());
                match (day.month(), day.of_month()) {
                    (1, 15..) | (2, _) => "spring_festival",
                    (10, _) => "national_day",
                    _ => "holiday",
                }
            }
        };
        let days = input.column(0).as_primitive_opt::<Date32Type>().ok_or("a date is wanted")?;
        Ok(Arc::new(days.iter().map(|day| day.map(kind)).collect::<StringArray>()))
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        vec![ArrowFunctionSignature::exact(vec![DataType::Date32], DataType::Utf8)]
    }
}

/// `forecast(counts, days [, calendar])`: the days to come.
struct Forecast;

const DAY: [&str; 3] = ["expected", "low", "high"];

impl VArrowScalar for Forecast {
    type State = ();

    fn invoke((): &(), input: RecordBatch) -> Answer<ArrayRef> {
        let rows = each_row(&input, |row| {
            let (past, ahead) = (nullable::<Float64Type>(&input, 0, row)?, number(&input, 1, row)?);
            let names = (input.num_columns() > 2).then(|| list(&input, 2, row)).transpose()?;
            let kinds = names.as_ref().map(day_kinds).transpose()?;
            let days = planning::forecast_with(&past, ahead as usize, kinds.as_deref())?;
            Ok(days.iter().map(|day| [day.expected, day.low, day.high]).collect())
        })?;
        series(&rows, DAY)
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        let takes = [list_of(DataType::Float64), DataType::Int64, list_of(DataType::Utf8)];
        let gives = list_of(DataType::Struct(reals(DAY)));
        [2, 3]
            .map(|count| ArrowFunctionSignature::exact(takes[..count].to_vec(), gives.clone()))
            .into()
    }
}

fn day_kinds(names: &ArrayRef) -> Answer<Vec<DayKind<'_>>> {
    let kind = |name| match name {
        None | Some("" | "ordinary") => DayKind::Ordinary,
        Some("closed") => DayKind::Closed,
        Some("working") => DayKind::Working,
        Some(name) => DayKind::Holiday(name),
    };
    Ok(names.as_string_opt::<i32>().ok_or("texts are wanted")?.iter().map(kind).collect())
}

/// `project_population(people, mortality, fertility, migration, weights, margins, improvement, years, quantity)`.
struct ProjectPopulation;

const ESTIMATE: [&str; 3] = ["expected", "chance", "rates"];

impl VArrowScalar for ProjectPopulation {
    type State = ();

    fn invoke((): &(), input: RecordBatch) -> Answer<ArrayRef> {
        let rows = each_row(&input, |row| {
            let values = |at| items::<Float64Type>(&input, at, row);
            let population = Population {
                people: values(0)?,
                mortality: values(1)?,
                fertility: values(2)?,
                migration: values(3)?,
                margins: values(5)?
                    .try_into()
                    .map_err(|_| "pass three margins: mortality, fertility, migration")?,
                improvement: scalar::<Float64Type>(&input, 6, row)?,
            };
            let quantity = match input.column(8).as_string_opt::<i32>().map(|it| it.value(row)) {
                Some("living") => Quantity::Living,
                Some("deaths") => Quantity::Deaths,
                Some("births") => Quantity::Births,
                _ => return Err("the quantity is living, deaths or births".into()),
            };
            let years =
                population.project(quantity, &values(4)?, number(&input, 7, row)? as usize)?;
            Ok(years.iter().map(|year| [year.expected, year.chance, year.rates]).collect())
        })?;
        series(&rows, ESTIMATE)
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        let mut takes = vec![list_of(DataType::Float64); 6];
        takes.extend([DataType::Float64, DataType::Int64, DataType::Utf8]);
        vec![ArrowFunctionSignature::exact(takes, list_of(DataType::Struct(reals(ESTIMATE))))]
    }
}

/// `plan_sites(demand, capacities, costs, pair_homes, pair_sites, sites, budget)`.
struct PlanSites;

fn plan_fields() -> Fields {
    vec![
        Field::new("served", list_of(DataType::Int64), true),
        Field::new("most", DataType::Int64, true),
    ]
    .into()
}

impl VArrowScalar for PlanSites {
    type State = ();

    fn invoke((): &(), input: RecordBatch) -> Answer<ArrayRef> {
        let rows = each_row(&input, |row| {
            let counts = |at| counts(&input, at, row);
            let (capacities, costs) = (counts(1)?, nullable::<Int64Type>(&input, 2, row)?);
            let (homes, reached) = (counts(3)?, counts(4)?);
            if capacities.len() != costs.len() || homes.len() != reached.len() {
                return Err(
                    "pass a cost for each capacity, and a site for each home of the pairs".into()
                );
            }
            let site = |(capacity, cost): (u32, Option<i64>)| {
                Ok(Site { capacity, cost: cost.map(count).transpose()? })
            };
            let sites = capacities.into_iter().zip(costs).map(site).collect::<Answer<Vec<_>>>()?;
            let index = |number: u32| (number as usize).wrapping_sub(1);
            let pairs: Vec<_> =
                homes.into_iter().map(index).zip(reached.into_iter().map(index)).collect();
            let budget = u64::try_from(scalar::<Int64Type>(&input, 6, row)?)
                .map_err(|_| "the budget is 0 or more")?;
            Ok(planning::plan_sites(
                &counts(0)?,
                &sites,
                &pairs,
                number(&input, 5, row)? as usize,
                budget,
            )?)
        })?;
        let most: Int64Array = rows.iter().map(|row| row.most as i64).collect();
        let served: Vec<_> = rows.into_iter().map(|row| row.served).collect();
        let loads: Int64Array = served.iter().flatten().map(|load| Some((*load)? as i64)).collect();
        let columns = vec![lists(&served, Arc::new(loads))?, Arc::new(most)];
        Ok(Arc::new(StructArray::try_new(plan_fields(), columns, None)?))
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        let mut takes = vec![list_of(DataType::Int64); 5];
        takes.extend([DataType::Int64, DataType::Int64]);
        vec![ArrowFunctionSignature::exact(takes, DataType::Struct(plan_fields()))]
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
            let counts = |at| counts(&input, at, row);
            let (far, people, sites) = (counts(0)?, counts(1)?, number(&input, 2, row)? as usize);
            let far = Distances::new(far.len().checked_div(people.len()).unwrap_or(0), &far)?;
            Ok(match input.num_columns() {
                3 => far.shortest(&people, sites)?,
                _ => far.covering(&people, sites, number(&input, 3, row)?)?,
            })
        })?;
        let sites: Vec<_> = rows.iter().map(|row| row.places.clone()).collect();
        let column = |of: fn(&planning::Choice) -> u64| -> ArrayRef {
            let values = rows.iter().map(|choice| of(choice) as i64);
            Arc::new(values.collect::<Int64Array>())
        };
        let columns = vec![places(&sites)?, column(|it| it.cost), column(|it| it.least)];
        Ok(Arc::new(StructArray::try_new(choice_fields(), columns, None)?))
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

fn each_row<T>(input: &RecordBatch, answer: impl Fn(usize) -> Answer<T>) -> Answer<Vec<T>> {
    (0..input.num_rows()).map(answer).collect()
}

fn items<T: ArrowPrimitiveType>(
    input: &RecordBatch,
    at: usize,
    row: usize,
) -> Answer<Vec<T::Native>> {
    let items: Option<_> = nullable::<T>(input, at, row)?.into_iter().collect();
    Ok(items.ok_or("a list has a NULL in it: put a number, or leave the row out")?)
}

fn nullable<T: ArrowPrimitiveType>(
    input: &RecordBatch,
    at: usize,
    row: usize,
) -> Answer<Vec<Option<T::Native>>> {
    Ok(list(input, at, row)?.as_primitive_opt::<T>().ok_or("numbers are wanted")?.iter().collect())
}

fn list(input: &RecordBatch, at: usize, row: usize) -> Answer<ArrayRef> {
    Ok(input.column(at).as_list_opt::<i32>().ok_or("a list is wanted")?.value(row))
}

fn counts(input: &RecordBatch, at: usize, row: usize) -> Answer<Vec<u32>> {
    items::<Int64Type>(input, at, row)?.into_iter().map(count).collect()
}

fn scalar<T: ArrowPrimitiveType>(input: &RecordBatch, at: usize, row: usize) -> Answer<T::Native> {
    Ok(input.column(at).as_primitive_opt::<T>().ok_or("a number is wanted")?.value(row))
}

fn number(input: &RecordBatch, at: usize, row: usize) -> Answer<u32> {
    count(scalar::<Int64Type>(input, at, row)?)
}

fn reals(names: [&str; 3]) -> Fields {
    names.into_iter().map(|name| Field::new(name, DataType::Float64, true)).collect()
}

/// Lists of structs with three named numbers.
fn series(rows: &[Vec<[f64; 3]>], names: [&str; 3]) -> Answer<ArrayRef> {
    let column = |at: usize| -> ArrayRef {
        Arc::new(Float64Array::from_iter_values(rows.iter().flatten().map(|it| it[at])))
    };
    lists(rows, Arc::new(StructArray::try_new(reals(names), (0..3).map(column).collect(), None)?))
}

fn count(value: i64) -> Answer<u32> {
    Ok(u32::try_from(value).map_err(|_| format!("counts and distances are 0 to {}", u32::MAX))?)
}

fn list_of(kind: DataType) -> DataType {
    DataType::new_list(kind, true)
}

/// Places in lists, as SQL counts them: from 1.
fn places(rows: &[Vec<usize>]) -> Answer<ArrayRef> {
    let all = rows.iter().flatten().map(|at| *at as i64 + 1);
    lists(rows, Arc::new(Int64Array::from_iter_values(all)))
}

/// Lists as long as these rows, of the items of all of them.
fn lists<T>(rows: &[Vec<T>], items: ArrayRef) -> Answer<ArrayRef> {
    let ends = OffsetBuffer::from_lengths(rows.iter().map(Vec::len));
    let item = Arc::new(Field::new_list_field(items.data_type().clone(), true));
    Ok(Arc::new(ListArray::try_new(item, ends, items, None)?))
}
