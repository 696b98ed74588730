//! `hearth_sweep(features, moments, readings, cases)`: an entity's aggregates at many times, for `features_at`.
//!
//! `features` is a text such as `0:std:1d 0:exact_p90:7d 1:hour_share:7d:3:8 @0:last:`. Each word has the number of a
//! series, an aggregate, a window if any, and optionally an hour and the view's offset. A word with `@` asks for the
//! feature's event time. The other arguments are lists of [`MOMENT`], [`READING`] and [`CASE`]. The result has, for each
//! moment, its `ask`, the last `log_index` of its readings, its `times` and its `features`.

use std::{collections::BTreeMap, fmt, sync::Arc};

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
use features::aggregates::incidents::Case;
use features::aggregates::sweep::{Moment, RaisedCase, Received, Sweep, SweptFeature};
use features::{Aggregate, Reading};
use schema::Zone;

use super::callback::{Failure, register_scalar};
use super::zone::LocalTime;

/// Tells a percentile of the readings from one of their rounded values, which has the same name.
const EXACT: &str = "exact_";
/// A thousand times the largest reading, and as a time 30,000 years.
const MICROS_MAX: u64 = 1_000_000_000_000_000_000;
const MOMENT: [&str; 3] = ["ask", "at_us", "known_us"];
const READING: [&str; 7] = ["series", "us", "got_us", "gone_us", "micros", "device", "log_index"];
/// A time of 0 is none.
const CASE: [&str; 6] = ["ask", "series", "raised_us", "event_us", "dismissed_us", "of_rule"];

pub(super) fn register(connection: &Connection, local_time: &LocalTime) -> duckdb::Result<()> {
    register_scalar::<Sweeps>(connection, "hearth_sweep", local_time)
}

/// One word of the first argument.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct SweepOutput {
    pub(crate) series: usize,
    pub(crate) feature: SweptFeature,
    pub(crate) is_time: bool,
}

impl fmt::Display for SweepOutput {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let SweptFeature { aggregate, window, hour, utc_offset_h } = self.feature;
        let mark = if self.is_time { "@" } else { "" };
        let exact = if matches!(aggregate, Aggregate::Quantile(_)) { EXACT } else { "" };
        let window = window.map_or_default(|it| it.to_string());
        write!(out, "{mark}{}:{exact}{aggregate}:{window}:{hour}:{utc_offset_h}", self.series)
    }
}

fn parse(word: &str) -> Option<SweepOutput> {
    let mut terms = word.trim_start_matches('@').split(':');
    let (series, name, window) = (terms.next()?.parse().ok()?, terms.next()?, terms.next()?);
    let aggregate = match name.trim_start_matches(EXACT).parse().ok()? {
        Aggregate::Percentile(percent) if name.starts_with(EXACT) => Aggregate::Quantile(percent),
        aggregate => aggregate,
    };
    let feature = SweptFeature {
        aggregate,
        window: if window.is_empty() { None } else { Some(window.parse().ok()?) },
        hour: terms.next().unwrap_or("0").parse().ok()?,
        utc_offset_h: terms.next().unwrap_or("0").parse().ok()?,
    };
    Some(SweepOutput { series, feature, is_time: word.starts_with('@') })
}

/// The items of one row's list of `N` numbers each.
fn items<const N: usize>(column: &ArrayRef, row: usize) -> Option<Vec<[i64; N]>> {
    let items = column.as_list_opt::<i32>()?.value(row);
    let items = items.as_struct_opt().filter(|it| it.null_count() == 0)?;
    let numbers = |at: usize| {
        let column = items.columns().get(at)?.as_primitive_opt::<Int64Type>()?;
        (column.null_count() == 0).then(|| column.values())
    };
    let fields: Vec<_> = (0..N).map(numbers).collect::<Option<_>>()?;
    Some((0..items.len()).map(|at| std::array::from_fn(|field| fields[field][at])).collect())
}

fn list(items: ArrayRef, lengths: Vec<usize>) -> ArrayRef {
    let field = Arc::new(Field::new_list_field(items.data_type().clone(), true));
    Arc::new(ListArray::new(field, OffsetBuffer::from_lengths(lengths), items, None))
}

fn result_fields() -> Fields {
    let list_of = |name, kind| Field::new(name, DataType::new_list(kind, true), true);
    let number = |name| Field::new(name, DataType::Int64, true);
    let (times, features) =
        (list_of("times", DataType::Int64), list_of("features", DataType::Float64));
    vec![number("ask"), number("log_index"), times, features].into()
}

/// What the function is given for one entity.
struct Entity {
    moments: Vec<[i64; MOMENT.len()]>,
    readings: Vec<[i64; READING.len()]>,
    cases: Vec<[i64; CASE.len()]>,
}

impl Entity {
    fn of(input: &RecordBatch, row: usize) -> Result<Self, Failure> {
        let read = || {
            Some(Self {
                moments: items(input.column(1), row)?,
                readings: items(input.column(2), row)?,
                cases: items(input.column(3), row)?,
            })
        };
        let mut entity = read().ok_or("no moment, reading or case may have a NULL")?;
        if entity.readings.iter().any(|it| it[4].unsigned_abs() > MICROS_MAX) {
            return Err("a reading is too large".into());
        }
        let times = entity.moments.iter().map(|it| it[1]);
        let times = times.chain(entity.readings.iter().map(|it| it[1]));
        if times.map(i64::unsigned_abs).max() > Some(MICROS_MAX) {
            return Err("a time is too far from 1970".into());
        }
        entity.moments.sort_unstable();
        entity.readings.sort_unstable_by_key(|it| it[0]);
        Ok(entity)
    }

    fn sweep(&self, series: usize) -> Sweep {
        let series = i64::try_from(series).unwrap_or(i64::MAX);
        let moments = self.moments.iter().map(|&[_, at_us, known_us]| Moment { at_us, known_us });
        let first = self.readings.partition_point(|it| it[0] < series);
        let readings = self.readings[first..].iter().take_while(|it| it[0] == series);
        let readings =
            readings.map(|&[_, at_us, received_us, withdrawn_us, value, device, log_index]| {
                let reading = Reading { at_us, value };
                Received { reading, received_us, withdrawn_us, log_index, device }
            });
        let cases = self.cases.iter().filter(|it| it[1] == series);
        let cases = cases.filter_map(|&[ask, _, raised_us, event_us, dismissed_us, of_rule]| {
            let moment = self.moments.binary_search_by_key(&ask, |it| it[0]).ok()?;
            let dismissed_us = (dismissed_us > 0).then_some(dismissed_us);
            let case = Case { event_us, dismissed_us, is_of_rule: of_rule != 0 };
            Some(RaisedCase { moment, raised_us, case: (event_us > 0).then_some(case) })
        });
        Sweep::new(readings.collect(), &moments.collect::<Vec<_>>(), cases.collect())
    }
}

/// The result so far, with an item for each moment.
#[derive(Default)]
struct Swept {
    asks: Vec<i64>,
    log_indexes: Vec<Option<i64>>,
    times: Vec<Option<i64>>,
    time_counts: Vec<usize>,
    values: Vec<Option<f64>>,
    value_counts: Vec<usize>,
}

impl Swept {
    fn add(
        &mut self,
        entity: &Entity,
        outputs: &[SweepOutput],
        zone: &Zone,
    ) -> Result<(), Failure> {
        let (mut sweeps, mut times, mut values) = (BTreeMap::new(), Vec::new(), Vec::new());
        for &SweepOutput { series, feature, is_time } in outputs {
            let sweep = sweeps.entry(series).or_insert_with(|| entity.sweep(series));
            if is_time {
                times.push(sweep.event_times(feature, zone));
            } else {
                let found = sweep.values(feature, zone);
                values.push(found.ok_or("an aggregate is not computed over such a window")?);
            }
        }
        for (at, [ask, ..]) in entity.moments.iter().enumerate() {
            self.asks.push(*ask);
            self.log_indexes.push(sweeps.values().filter_map(|it| it.log_index(at)).max());
            self.times.extend(times.iter().map(|column| column[at]));
            self.time_counts.push(times.len());
            self.values.extend(values.iter().map(|column| column[at]));
            self.value_counts.push(values.len());
        }
        Ok(())
    }
}

struct Sweeps;

impl VArrowScalar for Sweeps {
    type State = LocalTime;

    fn invoke(local_time: &LocalTime, input: RecordBatch) -> Result<ArrayRef, Failure> {
        let zone = local_time.zone();
        let texts = input.column(0).as_string_opt::<i32>().ok_or("features are a text")?;
        let (mut swept, mut outputs, mut lengths) = (Swept::default(), Vec::new(), Vec::new());
        for row in 0..input.num_rows() {
            if row == 0 || texts.value(row) != texts.value(row - 1) {
                let words: Option<Vec<_>> = texts.value(row).split(' ').map(parse).collect();
                outputs = words.ok_or("features are written as 0:std:1d")?;
            }
            let entity = Entity::of(&input, row)?;
            swept.add(&entity, &outputs, &zone)?;
            lengths.push(entity.moments.len());
        }
        let columns: Vec<ArrayRef> = vec![
            Arc::new(Int64Array::from(swept.asks)),
            Arc::new(Int64Array::from(swept.log_indexes)),
            list(Arc::new(Int64Array::from(swept.times)), swept.time_counts),
            list(Arc::new(Float64Array::from(swept.values)), swept.value_counts),
        ];
        Ok(list(Arc::new(StructArray::try_new(result_fields(), columns, None)?), lengths))
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        let list_of = |fields: Fields| DataType::new_list(DataType::Struct(fields), true);
        let numbers = |names: &[&str]| {
            list_of(names.iter().map(|name| Field::new(*name, DataType::Int64, true)).collect())
        };
        let takes = vec![DataType::Utf8, numbers(&MOMENT), numbers(&READING), numbers(&CASE)];
        vec![ArrowFunctionSignature::exact(takes, list_of(result_fields()))]
    }
}
