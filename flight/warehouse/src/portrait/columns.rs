//! A portrait as one Arrow row: the register's columns, then what hangs on them as
//! structs and lists of structs.

use std::{
    collections::{BTreeMap, HashMap},
    sync::{Arc, LazyLock},
};

use arrow::{
    array::RecordBatch,
    datatypes::{DataType, Field, Fields, Schema, SchemaRef, TimeUnit},
    ipc::{
        reader::read_record_batch,
        root_as_message,
        writer::{DictionaryTracker, EncodedData, IpcDataGenerator, IpcWriteOptions},
    },
};
use parking_lot::Mutex;
use schema::table::Cell;
use schema::{Class, civil};

use super::ipc::{Value, encode_rows};
use super::{Indicator, LastEvent, NextAction, Portrait, Reason, SiteValues, hidden_columns};
use crate::{
    Error, HIDDEN_COLUMNS_KEY, LOG_INDEX_KEY,
    rows::{list_of, table_fields},
    with_log_index,
};

static INDICATOR: LazyLock<Fields> = LazyLock::new(|| {
    let text = |name| Field::new(name, DataType::Utf8, true);
    let value = Field::new("value", DataType::Float64, true);
    let time = |name| Field::new(name, DataType::Timestamp(TimeUnit::Microsecond, None), true);
    Fields::from(vec![
        text("name"),
        value,
        text("band"),
        text("model"),
        text("version"),
        time("event_time"),
        time("known_at"),
        text("status"),
        Field::new("log_index", DataType::Int64, true),
        Field::new("reasons", list_of(DataType::Struct(REASON.clone())), true),
        Field::new("coverage", DataType::Float64, true),
    ])
});

static REASON: LazyLock<Fields> = LazyLock::new(|| {
    Fields::from(vec![
        Field::new("feature", DataType::Utf8, true),
        Field::new("value", DataType::Float64, true),
        Field::new("contribution", DataType::Float64, true),
        Field::new("zh", DataType::Utf8, true),
        Field::new("en", DataType::Utf8, true),
    ])
});

static ACTION: LazyLock<Fields> = LazyLock::new(|| {
    Fields::from(vec![
        Field::new("action", DataType::Utf8, true),
        Field::new("due", DataType::Timestamp(TimeUnit::Microsecond, None), true),
        Field::new("what", DataType::Utf8, true),
        Field::new("id", DataType::Utf8, true),
    ])
});

static EVENT: LazyLock<Fields> = LazyLock::new(|| {
    Fields::from(vec![
        Field::new("kind", DataType::Utf8, true),
        Field::new("ts", DataType::Timestamp(TimeUnit::Microsecond, None), true),
        Field::new("value", DataType::Float64, true),
    ])
});

static DEVICE_STATE: LazyLock<Fields> = LazyLock::new(|| {
    Fields::from(vec![
        Field::new("device_id", DataType::Utf8, true),
        Field::new("state", DataType::Utf8, true),
        Field::new("battery", DataType::Float64, true),
    ])
});

static LEFT_OUT: LazyLock<Fields> = LazyLock::new(|| {
    Fields::from(vec![
        Field::new("section", DataType::Utf8, true),
        Field::new("count", DataType::Int64, true),
    ])
});

static SITE: LazyLock<Fields> = LazyLock::new(|| {
    ["field", "title", "value"]
        .into_iter()
        .map(|name| Field::new(name, DataType::Utf8, true))
        .collect()
});

static SCHEMA: LazyLock<SchemaRef> = LazyLock::new(|| {
    let columns = |table| civil::table(table).map_or_default(table_fields);
    let row_of = |table| DataType::Struct(columns(table));
    let rows_of = |table| list_of(row_of(table));
    let mut fields = columns("resident").to_vec();
    let more = [
        ("age", DataType::Int64),
        ("region", DataType::Utf8),
        ("household", row_of("household")),
        ("dwelling", row_of("dwelling")),
        ("tags", rows_of("tag")),
        ("devices", rows_of("device")),
        ("indicators", list_of(DataType::Struct(INDICATOR.clone()))),
        ("alerts", rows_of("alert")),
        ("events", list_of(DataType::Struct(EVENT.clone()))),
        ("relations", rows_of("relation")),
        ("subsidies", rows_of("subsidy")),
        ("building", row_of("building")),
        ("grid", row_of("grid")),
        ("health", row_of("health_summary")),
        ("assessments", rows_of("assessment")),
        ("visits", rows_of("visit")),
        ("services", rows_of("service_record")),
        ("meals", rows_of("meal")),
        ("actions", list_of(DataType::Struct(ACTION.clone()))),
        ("left_out", list_of(DataType::Struct(LEFT_OUT.clone()))),
        ("site", list_of(DataType::Struct(SITE.clone()))),
        ("absences", rows_of("absence")),
        ("past_subsidies", rows_of("subsidy")),
        ("device_states", list_of(DataType::Struct(DEVICE_STATE.clone()))),
    ];
    fields.extend(more.into_iter().map(|(name, kind)| Arc::new(Field::new(name, kind, true))));
    Arc::new(Schema::new(fields))
});

/// The columns of a portrait.
pub fn portrait_schema() -> SchemaRef {
    Arc::clone(&SCHEMA)
}

/// So many portraits make a message of about 2 MiB. Clients in Go refuse more than 16 MiB.
pub(crate) const BATCH_PORTRAITS: usize = 256;

/// A row for each portrait, and one of NULLs for each that is missing.
pub(crate) fn portraits_batch<'a>(
    portraits: impl Iterator<Item = Option<&'a Portrait>>,
    log_index: u64,
) -> Result<RecordBatch, Error> {
    let schema = with_log_index(&SCHEMA, log_index);
    let rows: Vec<Value<'_>> = portraits.map(|it| it.map(row).into()).collect();
    let EncodedData { ipc_message, arrow_data } = encode_rows(SCHEMA.fields(), &rows)?;
    let message = root_as_message(&ipc_message).ok();
    let (batch, version) = message
        .and_then(|it| Some((it.header_as_record_batch()?, it.version())))
        .ok_or_else(|| Error::Internal("a portrait cannot be read back".to_owned()))?;
    Ok(read_record_batch(&arrow_data.into(), batch, schema, &HashMap::new(), None, &version)?)
}

/// Portraits as messages of Arrow's IPC format: the schema, and batches of rows if there are any.
pub fn portrait_messages(
    portraits: &[Portrait],
    log_index: u64,
) -> Result<Vec<EncodedData>, Error> {
    let hidden_above = portraits.iter().filter_map(|it| it.hidden_above).min();
    let ipc_message = schema_message(log_index, hidden_above);
    let mut messages = vec![EncodedData { ipc_message, arrow_data: Vec::new() }];
    for batch in portraits.chunks(BATCH_PORTRAITS) {
        messages.push(encode_rows(SCHEMA.fields(), &batch.iter().map(row).collect::<Vec<_>>())?);
    }
    Ok(messages)
}

/// The schema is encoded once for each class and length of the log index, whose digits are then written into a copy.
fn schema_message(log_index: u64, hidden_above: Option<Class>) -> Vec<u8> {
    /// The message, and where the digits belong.
    type Template = (Vec<u8>, usize);
    static TEMPLATES: Mutex<BTreeMap<(Option<Class>, usize), Template>> =
        Mutex::new(BTreeMap::new());
    let encode = |digits: String| {
        let mut metadata = HashMap::from([(LOG_INDEX_KEY.to_owned(), digits)]);
        metadata.extend(
            hidden_above.map(|most| (HIDDEN_COLUMNS_KEY.to_owned(), hidden_columns(most).names())),
        );
        let schema = Schema::new_with_metadata(SCHEMA.fields().clone(), metadata);
        let (mut dictionaries, options) =
            (DictionaryTracker::new(false), IpcWriteOptions::default());
        IpcDataGenerator::default()
            .schema_to_bytes_with_dictionary_tracker(&schema, &mut dictionaries, &options)
            .ipc_message
    };
    let digits = log_index.to_string();
    let template = || {
        let [zeros, ones] = ["0", "1"].map(|digit| encode(digit.repeat(digits.len())));
        let at = zeros.iter().zip(&ones).take_while(|(zero, one)| zero == one).count();
        (zeros, at)
    };
    let (mut message, at) =
        TEMPLATES.lock().entry((hidden_above, digits.len())).or_insert_with(template).clone();
    message[at..at + digits.len()].copy_from_slice(digits.as_bytes());
    message
}

/// In the order of [`SCHEMA`].
fn row(portrait: &Portrait) -> Value<'_> {
    fn rows(rows: &[Vec<Cell>]) -> Value<'_> {
        Value::many(rows.iter().map(Value::many))
    }
    fn one(row: Option<&Vec<Cell>>) -> Value<'_> {
        row.map(Value::many).into()
    }
    let left_out = portrait.left_out.iter().map(|(section, count)| {
        Value::Many(vec![Value::Text((*section).into()), (*count as i64).into()])
    });
    let more = [
        portrait.age.into(),
        portrait.region.as_ref().into(),
        one(portrait.household.as_ref()),
        one(portrait.dwelling.as_ref()),
        rows(&portrait.tags),
        rows(&portrait.devices),
        Value::many(portrait.indicators.iter().map(indicator)),
        rows(&portrait.alerts),
        Value::many(portrait.events.iter().map(event)),
        rows(&portrait.relations),
        rows(&portrait.subsidies),
        one(portrait.building.as_ref()),
        one(portrait.grid.as_ref()),
        one(portrait.health.as_ref()),
        rows(&portrait.assessments),
        rows(&portrait.visits),
        rows(&portrait.services),
        rows(&portrait.meals),
        Value::many(portrait.actions.iter().map(action)),
        Value::many(left_out),
        Value::many(portrait.site_values().map(site)),
        rows(&portrait.absences),
        rows(&portrait.past_subsidies),
        Value::many(portrait.device_states.iter().map(|it| {
            Value::Many(vec![(&it.device_id).into(), (&it.state).into(), it.battery.into()])
        })),
    ];
    Value::many(portrait.resident.iter().map(Value::from).chain(more))
}

/// A hidden column is listed with the value NULL.
fn site(site: &SiteValues) -> Value<'_> {
    let values = (!site.is_hidden).then(|| Value::Text(site.values.join("; ").into()));
    Value::Many(vec![(&site.field).into(), (&site.title).into(), values.into()])
}

fn indicator(indicator: &Indicator) -> Value<'_> {
    Value::Many(vec![
        (&indicator.name).into(),
        indicator.value.into(),
        indicator.band.as_ref().into(),
        indicator.model.as_ref().into(),
        indicator.version.as_ref().into(),
        indicator.event_time_us.into(),
        indicator.known_us.into(),
        (&indicator.status).into(),
        indicator.log_index.map(|index| index as i64).into(),
        Value::many(indicator.reasons.iter().map(reason)),
        indicator.coverage.into(),
    ])
}

fn reason(reason: &Reason) -> Value<'_> {
    let Reason { feature, value, contribution, zh, en, .. } = reason;
    Value::Many(vec![feature.into(), (*value).into(), (*contribution).into(), zh.into(), en.into()])
}

fn action(NextAction { action, due_us, what, id }: &NextAction) -> Value<'_> {
    Value::Many(vec![action.into(), (*due_us).into(), what.as_ref().into(), id.into()])
}

fn event(LastEvent { kind, ts_us, value }: &LastEvent) -> Value<'_> {
    Value::Many(vec![kind.into(), (*ts_us).into(), (*value).into()])
}

#[cfg(test)]
mod tests {
    use arrow::array::{Array, AsArray, StructArray};
    use arrow::ipc::convert::fb_to_schema;
    use schema::table::ColumnType;

    use super::*;
    use crate::rows_to_batch;

    fn portrait_batch(portrait: Option<&Portrait>, log_index: u64) -> Result<RecordBatch, Error> {
        portraits_batch(portrait.into_iter().map(Some), log_index)
    }

    fn blank(table: &str, key: &str) -> Vec<Cell> {
        let mut row = vec![Cell::Null; civil::table(table).unwrap().columns.len()];
        row[0] = Cell::text(key);
        row
    }

    fn cell(kind: ColumnType, number: usize) -> Cell {
        let text = "居".repeat(number % 4);
        match kind {
            _ if number.is_multiple_of(5) => Cell::Null,
            ColumnType::Bool => Cell::Bool(number.is_multiple_of(3)),
            ColumnType::Int => Cell::Int(-(number as i64)),
            ColumnType::Real => Cell::Real(number as f64 / 7.0),
            ColumnType::Text | ColumnType::Vector => Cell::Text(text),
            ColumnType::Time => Cell::Time(number as i64),
            ColumnType::Date => Cell::Date(number as i32),
            ColumnType::Texts => Cell::Texts(vec![text; number % 3]),
            ColumnType::Ints => Cell::Ints(vec![number as i64; number % 3]),
            ColumnType::Reasons => Cell::Reasons(vec![(text, 1.0, -2.0); number % 3]),
        }
    }

    #[test]
    fn lists_of_any_length_equal_what_arrows_builders_make() {
        for count in [0, 1, 7, 8, 9, 50] {
            let rows = |table| -> Vec<Vec<Cell>> {
                let columns = civil::table(table).unwrap().columns.iter().enumerate();
                let row = |row| columns.clone().map(|(at, it)| cell(it.kind, row + at)).collect();
                (0..count).map(row).collect()
            };
            let portrait = Portrait {
                resident: blank("resident", "r1"),
                alerts: rows("alert"),
                relations: rows("relation"),
                assessments: rows("assessment"),
                meals: rows("meal"),
                ..Portrait::default()
            };
            let batch = portrait_batch(Some(&portrait), 7).unwrap();
            for table in ["alert", "relation", "assessment", "meal"] {
                let want = rows_to_batch(civil::table(table).unwrap(), &rows(table)).unwrap();
                let got = batch[format!("{table}s").as_str()].as_list::<i32>().value(0);
                assert_eq!(got.as_struct(), &StructArray::from(want), "{count} of {table}");
            }
        }
        let short = Portrait { resident: vec![Cell::text("r1")], ..Portrait::default() };
        assert!(portrait_batch(Some(&short), 7).is_err());
    }

    #[test]
    fn each_schema_message_has_its_own_log_index() {
        for index in [0, 7, 10, 99, 3, 1_234_567, u64::MAX] {
            let messages = portrait_messages(&[], index).unwrap();
            let [only] = messages.as_slice() else { panic!("nobody has no row") };
            let schema = root_as_message(&only.ipc_message).unwrap().header_as_schema().unwrap();
            assert_eq!(fb_to_schema(schema), *with_log_index(&SCHEMA, index));
        }
    }

    #[test]
    fn a_portrait_is_one_row_and_nobody_is_none() {
        let portrait = Portrait {
            resident: blank("resident", "r1"),
            age: Some(81),
            household: Some(blank("household", "h1")),
            devices: vec![blank("device", "d1"), blank("device", "d2")],
            indicators: vec![Indicator {
                name: "fall".into(),
                value: Some(0.5),
                reasons: vec![Reason { feature: "age".into(), ..Reason::default() }],
                ..Indicator::default()
            }],
            visits: vec![blank("visit", "v1")],
            actions: vec![NextAction { action: "visit".into(), ..NextAction::default() }],
            events: vec![LastEvent { kind: "door".into(), ts_us: 5, value: None }],
            ..Portrait::default()
        };
        let batch = portrait_batch(Some(&portrait), 7).unwrap();
        assert_eq!(batch.num_rows(), 1);
        assert_eq!(batch.schema().metadata()[LOG_INDEX_KEY], "7");
        assert_eq!(batch.schema().fields(), portrait_schema().fields());
        let devices = batch.column_by_name("devices").unwrap().as_list::<i32>().value(0);
        assert_eq!(devices.len(), 2);
        assert!(batch.column_by_name("dwelling").unwrap().is_null(0));
        assert_eq!(portrait_batch(None, 7).unwrap().num_rows(), 0);
        let three =
            portraits_batch([Some(&portrait), None, Some(&portrait)].into_iter(), 7).unwrap();
        assert!(three.columns().iter().all(|column| column.is_null(1)));
        assert_eq!(three.slice(2, 1), batch);
    }
}
