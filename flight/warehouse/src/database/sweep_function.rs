//! `hearth_sweep(features, moments, readings, cases)`: the aggregates of some entities at many times, for `features_at`.
//!
//! `features` is a text such as `0:std:1d 0:exact_p90:7d 1:hour_share:7d:3:8 @0:last:`. Each word has the number of a
//! series, an aggregate, a window if any, and optionally an hour and the view's offset. A word with `@` asks for the
//! feature's event time. The other arguments are lists of blocks from `hearth_pack`, whose key is a number for the entity:
//!
//! - a moment is `key, ask, at_us, known_us`;
//! - a reading is `key, series, us, got_us, gone_us, micros, device, log_index`;
//! - a case is `key, series, ask, raised_us, event_us, dismissed_us, of_rule`, where a time of 0 is none.
//!
//! The result has, for each moment of an entity with readings or cases, its `ask`, the last `log_index` of its readings,
//! its `times` and its `features`.

use std::{collections::BTreeMap, fmt, iter::repeat_n, sync::Arc};

use arrow::{
    array::{ArrayRef, AsArray, Float64Builder, Int64Builder, RecordBatch, StructArray},
    datatypes::{DataType, Field, Fields},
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
use super::pack_function::{self, list, unpack};
use super::zone::LocalTime;

/// Tells a percentile of the readings from one of their rounded values, which has the same name.
const EXACT: &str = "exact_";
/// A thousand times the largest reading, and as a time 30,000 years.
const MICROS_MAX: u64 = 1_000_000_000_000_000_000;
/// About what a reading takes while it is swept.
const READING_BYTES: u64 = 128;
/// Begins the error of a call with too many readings.
pub(super) const TOO_MANY: &str = "too many readings of one entity";

/// The readings of one call may take as much memory as DuckDB has.
pub(super) fn register(
    connection: &Connection,
    local_time: &LocalTime,
    memory_bytes_max: u64,
) -> duckdb::Result<()> {
    pack_function::register(connection)?;
    let settings = SweepSettings {
        local_time: local_time.clone(),
        readings_max: memory_bytes_max / READING_BYTES,
    };
    register_scalar::<Sweeps>(connection, "hearth_sweep", &settings)
}

#[derive(Clone, Default)]
struct SweepSettings {
    local_time: LocalTime,
    readings_max: u64,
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

fn result_fields() -> Fields {
    let list_of = |name, kind| Field::new(name, DataType::new_list(kind, true), true);
    let number = |name| Field::new(name, DataType::Int64, true);
    let (times, features) =
        (list_of("times", DataType::Int64), list_of("features", DataType::Float64));
    vec![number("ask"), number("log_index"), times, features].into()
}

fn checked_time(us: i64) -> Result<i64, Failure> {
    if us.unsigned_abs() > MICROS_MAX { Err("a time is too far from 1970".into()) } else { Ok(us) }
}

#[derive(Default)]
struct Series {
    readings: Vec<Received>,
    cases: Vec<RaisedCase>,
}

/// What the function is given for one entity.
#[derive(Default)]
struct Entity {
    /// The number of each moment.
    asks: Vec<i64>,
    moments: Vec<Moment>,
    series: BTreeMap<i64, Series>,
}

/// The entities of one row of the arguments, by their keys.
fn entities(
    input: &RecordBatch,
    row: usize,
    readings_max: u64,
) -> Result<BTreeMap<i64, Entity>, Failure> {
    let mut moments: Vec<[i64; 4]> = Vec::new();
    unpack(input.column(1), row, |moment| {
        moments.push(moment);
        Ok(())
    })?;
    moments.sort_unstable();
    let mut entities = BTreeMap::<i64, Entity>::new();
    for [key, ask, at_us, known_us] in moments {
        let entity = entities.entry(key).or_default();
        entity.asks.push(ask);
        entity.moments.push(Moment { at_us: checked_time(at_us)?, known_us });
    }
    let mut count = 0;
    unpack(input.column(2), row, |numbers: [i64; 8]| {
        let [key, series, at_us, received_us, withdrawn_us, value, device, log_index] = numbers;
        count += 1;
        if count > readings_max {
            return Err(format!(
                "{TOO_MANY}: its windows may hold {readings_max} in one call of features_at; \
                 ask for a shorter span of time, or raise limits.warehouse_mib"
            )
            .into());
        }
        if value.unsigned_abs() > MICROS_MAX {
            return Err("a reading is too large".into());
        }
        let reading = Reading { at_us: checked_time(at_us)?, value };
        let received = Received { reading, received_us, withdrawn_us, log_index, device };
        entities.entry(key).or_default().series.entry(series).or_default().readings.push(received);
        Ok(())
    })?;
    unpack(input.column(3), row, |numbers: [i64; 7]| {
        let [key, series, ask, raised_us, event_us, dismissed_us, of_rule] = numbers;
        let entity = entities.entry(key).or_default();
        if let Ok(moment) = entity.asks.binary_search(&ask) {
            let dismissed_us = (dismissed_us > 0).then_some(dismissed_us);
            let case = Case { event_us, dismissed_us, is_of_rule: of_rule != 0 };
            let raised = RaisedCase { moment, raised_us, case: (event_us > 0).then_some(case) };
            entity.series.entry(series).or_default().cases.push(raised);
        }
        Ok(())
    })?;
    entities.retain(|_, entity| !entity.series.is_empty());
    Ok(entities)
}

/// The result so far, with an item for each moment.
#[derive(Default)]
struct Swept {
    asks: Int64Builder,
    log_indexes: Int64Builder,
    times: Int64Builder,
    time_counts: Vec<usize>,
    values: Float64Builder,
    value_counts: Vec<usize>,
}

impl Swept {
    fn add(&mut self, entity: Entity, outputs: &[SweepOutput], zone: &Zone) -> Result<(), Failure> {
        let Entity { asks, moments, series: mut given } = entity;
        let (mut sweeps, mut times, mut values) = (BTreeMap::new(), Vec::new(), Vec::new());
        for &SweepOutput { series, feature, is_time } in outputs {
            let sweep = sweeps.entry(series).or_insert_with(|| {
                let Series { readings, cases } = given.remove(&(series as i64)).unwrap_or_default();
                Sweep::new(readings, &moments, cases)
            });
            if is_time {
                times.push(sweep.event_times(feature, zone));
            } else {
                let found = sweep.values(feature, zone);
                values.push(found.ok_or("an aggregate is not computed over such a window")?);
            }
        }
        let log_indexes: Vec<_> = sweeps.into_values().map(|it| it.log_indexes()).collect();
        for at in 0..asks.len() {
            self.log_indexes.append_option(log_indexes.iter().filter_map(|it| it[at]).max());
            for column in &times {
                self.times.append_option(column[at]);
            }
            for column in &values {
                self.values.append_option(column[at]);
            }
        }
        self.asks.append_slice(&asks);
        self.time_counts.extend(repeat_n(times.len(), asks.len()));
        self.value_counts.extend(repeat_n(values.len(), asks.len()));
        Ok(())
    }
}

struct Sweeps;

impl VArrowScalar for Sweeps {
    type State = SweepSettings;

    fn invoke(settings: &SweepSettings, input: RecordBatch) -> Result<ArrayRef, Failure> {
        let zone = settings.local_time.zone();
        let texts = input.column(0).as_string_opt::<i32>().ok_or("features are a text")?;
        let (mut swept, mut outputs, mut lengths) = (Swept::default(), Vec::new(), Vec::new());
        for row in 0..input.num_rows() {
            if row == 0 || texts.value(row) != texts.value(row - 1) {
                let words: Option<Vec<_>> = texts.value(row).split(' ').map(parse).collect();
                outputs = words.ok_or("features are written as 0:std:1d")?;
            }
            let entities = entities(&input, row, settings.readings_max)?;
            lengths.push(entities.values().map(|it| it.asks.len()).sum::<usize>());
            for entity in entities.into_values() {
                swept.add(entity, &outputs, &zone)?;
            }
        }
        let columns: Vec<ArrayRef> = vec![
            Arc::new(swept.asks.finish()),
            Arc::new(swept.log_indexes.finish()),
            list(Arc::new(swept.times.finish()), swept.time_counts),
            list(Arc::new(swept.values.finish()), swept.value_counts),
        ];
        Ok(list(Arc::new(StructArray::try_new(result_fields(), columns, None)?), lengths))
    }

    fn signatures() -> Vec<ArrowFunctionSignature> {
        let blocks = || DataType::new_list(DataType::Binary, true);
        let takes = vec![DataType::Utf8, blocks(), blocks(), blocks()];
        let gives = DataType::new_list(DataType::Struct(result_fields()), true);
        vec![ArrowFunctionSignature::exact(takes, gives)]
    }
}
