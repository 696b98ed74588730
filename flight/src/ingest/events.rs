//! Events from rows: one from a row with `kind` and `value`, or else one from each of its further columns.

use std::collections::BTreeMap;

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::DataType;
use arrow_flight::decode::FlightRecordBatchStream;
use futures::TryStreamExt;
use schema::Event;
use schema::event::REPLAY;
use schema::table::{Cell, ColumnType};
use sha2::{Digest as _, Sha256};
use tonic::Status;
use warehouse::{Error, read_column};

use super::{Analyst, EVENT_TABLE, Progress};

const EVENTS_AT_ONCE: usize = 4_096;
/// Of events that have no source of their own. The Python client has the same, and makes the same ids.
const SOURCE: &str = "frame";
/// Equal events are counted among so many, which bounds the memory of a load.
const COUNTED_MAX: usize = 1 << 20;
const COLUMNS: [(&str, ColumnType); 10] = [
    ("device_id", ColumnType::Text),
    ("ts", ColumnType::Time),
    ("kind", ColumnType::Text),
    ("value", ColumnType::Real),
    ("unit", ColumnType::Text),
    ("source", ColumnType::Text),
    ("event_id", ColumnType::Text),
    ("boot_id", ColumnType::Int),
    ("seq", ColumnType::Int),
    (REPLAY, ColumnType::Bool),
];
const USAGE: &str = "send device_id, ts, and either kind and value or a column for each kind";

pub(super) async fn load(
    analyst: &Analyst,
    batches: &mut FlightRecordBatchStream,
    progress: &mut Progress,
) -> Result<(), Status> {
    let mut ids = Ids::default();
    while let Some(batch) = batches.try_next().await?.map(super::without_index) {
        let step = (EVENTS_AT_ONCE / kind_columns(&batch)?.len().max(1)).max(1);
        for from in (0..batch.num_rows()).step_by(step) {
            let (part, first) =
                (batch.slice(from, step.min(batch.num_rows() - from)), progress.rows);
            let (rows, events): (Vec<usize>, Vec<Event>) =
                events_of(&part, &mut ids)?.into_iter().unzip();
            let ingested = analyst.live.ingest_events(events).await?;
            progress.add(&ingested, first + part.num_rows(), |at| first + rows[at])?;
        }
    }
    Ok(())
}

/// The columns that are named after a kind. Refuses a batch that has neither form.
fn kind_columns(batch: &RecordBatch) -> Result<Vec<(&str, &ArrayRef)>, Error> {
    let names = batch.schema_ref().fields().iter().map(|it| it.name().as_str());
    let is_own = |name: &str| COLUMNS.iter().any(|it| it.0 == name);
    let kinds: Vec<_> = names.clone().zip(batch.columns()).filter(|it| !is_own(it.0)).collect();
    let has = |name: &str| batch.column_by_name(name).is_some();
    let is_recorded = |name: &str| {
        schema::civil::table(EVENT_TABLE).is_some_and(|table| table.position(name).is_some())
    };
    let twice = names.clone().find(|name| names.clone().filter(|other| other == name).count() > 1);
    let problem = if let Some(name) = ["device_id", "ts"].into_iter().find(|it| !has(it)) {
        format!("column {name} is missing: {USAGE}")
    } else if let Some(name) = twice {
        format!("column {name} appears twice")
    } else if let Some((name, _)) = kinds.iter().find(|it| is_recorded(it.0)) {
        format!("the cluster sets {name} itself: leave it out")
    } else if let Some((name, _)) = kinds.first().filter(|_| has("kind") || has("value")) {
        format!("column {name} cannot stand beside kind or value: {USAGE}")
    } else if kinds.is_empty() && !has("kind") {
        format!("column kind is missing: {USAGE}")
    } else {
        return Ok(kinds);
    };
    Err(Error::Invalid(format!("{EVENT_TABLE}: {problem}")))
}

fn cells_of(name: &str, kind: ColumnType, array: &ArrayRef) -> Result<Vec<Cell>, Error> {
    let is_flag = kind == ColumnType::Real && *array.data_type() == DataType::Boolean;
    read_column(if is_flag { ColumnType::Bool } else { kind }, array)
        .map_err(|reason| Error::Invalid(format!("column {EVENT_TABLE}.{name}: {reason}")))
}

/// Each with the position of its row. What is missing is left for the check of events to name.
fn events_of(batch: &RecordBatch, ids: &mut Ids) -> Result<Vec<(usize, Event)>, Error> {
    let mut columns = Vec::new();
    for (name, kind) in COLUMNS {
        let cells = batch.column_by_name(name).map(|array| cells_of(name, kind, array));
        columns.push(cells.transpose()?.unwrap_or_default().into_iter());
    }
    let mut kinds = Vec::new();
    for (name, array) in kind_columns(batch)? {
        kinds.push((name, cells_of(name, ColumnType::Real, array)?));
    }
    let mut events = Vec::new();
    for row in 0..batch.num_rows() {
        let event = event_of(std::array::from_fn(|at| columns[at].next().unwrap_or(Cell::Null)))?;
        for (kind, cells) in &kinds {
            let Some(value) = cells[row].as_number() else { continue };
            let mut field = Event { kind: (*kind).to_owned(), value, ..event.clone() };
            if !field.event_id.is_empty() {
                field.event_id = format!("{}/{kind}", field.event_id);
            }
            events.push((row, ids.complete(field)));
        }
        if kinds.is_empty() {
            events.push((row, ids.complete(event)));
        }
    }
    Ok(events)
}

fn event_of(cells: [Cell; COLUMNS.len()]) -> Result<Event, Error> {
    let [device_id, ts, kind, value, unit, source, event_id, boot_id, seq, replay] = cells;
    let text = |cell| if let Cell::Text(text) = cell { text } else { String::new() };
    let whole = |cell| if let Cell::Int(it) | Cell::Time(it) = cell { it } else { 0 };
    let boot_id = u32::try_from(whole(boot_id));
    let is_replay = replay == Cell::Bool(true);
    Ok(Event {
        device_id: text(device_id),
        event_time_us: whole(ts),
        kind: text(kind),
        value: value.as_number().unwrap_or(f64::NAN),
        unit: text(unit),
        source: if source == Cell::Null { SOURCE.to_owned() } else { text(source) },
        event_id: text(event_id),
        boot_id: boot_id
            .map_err(|_| Error::Invalid("boot_id has 32 bits without a sign".into()))?,
        // SQL shows it with a sign.
        seq: whole(seq) as u64,
        attributes: is_replay.then(|| (REPLAY.to_owned(), "1".to_owned())).into_iter().collect(),
        ..Event::default()
    })
}

/// Makes ids from contents, so that a load which is sent again adds nothing, and equal rows of one load all count.
#[derive(Default)]
struct Ids {
    /// How often each content has come in this generation.
    counts: BTreeMap<u64, u32>,
    generation: u32,
}

impl Ids {
    fn complete(&mut self, mut event: Event) -> Event {
        if !event.event_id.is_empty() {
            return event;
        }
        if self.counts.len() == COUNTED_MAX {
            *self = Self { counts: BTreeMap::new(), generation: self.generation + 1 };
        }
        let (time, value) = (event.event_time_us.to_le_bytes(), event.value.to_le_bytes());
        let content = [&time, &value, event.kind.as_bytes(), b" ", event.device_id.as_bytes()];
        let digest = Sha256::digest(content.concat());
        let hash = u64::from_be_bytes(std::array::from_fn(|at| digest[at]));
        let count = self.counts.entry(hash).or_default();
        *count += 1;
        event.event_id = format!("{hash:016x}-{}-{count}", self.generation);
        event
    }
}
