//! Events from rows: one from a row with `kind` and `value` or `text`, or else one from each of its further columns.

use std::collections::{BTreeMap, BTreeSet};

use arrow::array::{ArrayRef, RecordBatch};
use arrow::datatypes::DataType;
use arrow_flight::decode::FlightRecordBatchStream;
use futures::TryStreamExt;
use schema::event::{FRAME_SOURCE, REPLAY};
use schema::table::{Cell, ColumnType};
use schema::{Event, EventRef, category};
use tonic::{Code, Status};
use warehouse::{Error, read_column};

use super::{Analyst, EVENT_TABLE, Progress};

const EVENTS_AT_ONCE: usize = 4_096;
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

/// Stops at the first fault. Of the rows from there on, only the alarms are taken.
pub(super) async fn load(
    analyst: &Analyst,
    batches: &mut FlightRecordBatchStream,
    progress: &mut Progress,
) -> Result<(), Status> {
    let (mut ids, mut refusal, mut alarms) = (Ids::default(), None, 0);
    while let Some(batch) = batches.try_next().await?.map(super::without_index) {
        refusal = refusal.or_else(|| check_layout(&batch).err().map(Status::from));
        let categories = categories_of(analyst, &batch).await;
        let step = (EVENTS_AT_ONCE / kind_columns(&batch).count().max(1)).max(1);
        for from in (0..batch.num_rows()).step_by(step) {
            let (part, first) =
                (batch.slice(from, step.min(batch.num_rows() - from)), progress.rows);
            let mut fault = None;
            let (rows, events): (Vec<usize>, Vec<Event>) =
                events_of(&part, &categories, &mut ids, &mut fault).into_iter().unzip();
            refusal = refusal.or(fault.map(Status::from));
            if refusal.is_some() {
                alarms += analyst.live.ingest_alarms(events).await?;
                continue;
            }
            refusal = match analyst.live.ingest_events(events).await {
                Ok(done) => {
                    progress.add(&done, first + part.num_rows(), |at| first + rows[at]).err()
                }
                Err(status) if status.code() == Code::InvalidArgument => Some(status),
                Err(status) => return Err(status),
            };
        }
    }
    match refusal {
        Some(status) if alarms > 0 => {
            let text =
                format!("{}; of the other rows, only the alarms were taken", status.message());
            Err(Status::new(status.code(), text))
        }
        Some(status) => Err(status),
        None => Ok(()),
    }
}

/// The columns that are named after a kind.
fn kind_columns(batch: &RecordBatch) -> impl Iterator<Item = (&str, &ArrayRef)> {
    let names = batch.schema_ref().fields().iter().map(|it| it.name().as_str());
    let has_kind = batch.column_by_name("kind").is_some();
    names.zip(batch.columns()).filter(move |(name, _)| {
        COLUMNS.iter().all(|it| it.0 != *name) && !(has_kind && *name == category::ATTRIBUTE)
    })
}

/// The names of the columns that are categories. Their cells are texts, even if they look like numbers.
async fn categories_of(analyst: &Analyst, batch: &RecordBatch) -> BTreeSet<String> {
    let names: Vec<&str> = kind_columns(batch).map(|it| it.0).collect();
    if names.iter().any(|name| analyst.live.is_category(name).is_none()) {
        // Another node may just have declared it. If this fails, so does the load.
        drop(analyst.live.read_index("linearizable").await);
    }
    let is_category = |name: &&str| analyst.live.is_category(name) == Some(true);
    names.into_iter().filter(is_category).map(str::to_owned).collect()
}

/// Refuses a batch that has neither form.
fn check_layout(batch: &RecordBatch) -> Result<(), Error> {
    let names = batch.schema_ref().fields().iter().map(|it| it.name().as_str());
    let kinds: Vec<_> = kind_columns(batch).collect();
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
        let kind_of = |name: &str| COLUMNS.iter().find(|it| it.0 == name).map(|it| it.1);
        return warehouse::exact::check_load(EVENT_TABLE, batch, kind_of);
    };
    Err(Error::Invalid(format!("{EVENT_TABLE}: {problem}")))
}

fn cells_of(name: &str, kind: ColumnType, array: &ArrayRef) -> Result<Vec<Cell>, Error> {
    let is_flag = kind == ColumnType::Real && *array.data_type() == DataType::Boolean;
    read_column(if is_flag { ColumnType::Bool } else { kind }, array)
        .map_err(|reason| Error::Invalid(format!("column {EVENT_TABLE}.{name}: {reason}")))
}

/// Each with the position of its row. What is missing is left for the check of events to name. A column that cannot be
/// read counts as missing, and `fault` gets the first such error.
fn events_of(
    batch: &RecordBatch,
    categories: &BTreeSet<String>,
    ids: &mut Ids,
    fault: &mut Option<Error>,
) -> Vec<(usize, Event)> {
    let mut read = |name: &str, kind, array: &ArrayRef| {
        cells_of(name, kind, array).unwrap_or_else(|error| {
            fault.get_or_insert(error);
            vec![Cell::Null; array.len()]
        })
    };
    let mut columns = COLUMNS.map(|(name, kind)| {
        let cells = batch.column_by_name(name).map(|array| read(name, kind, array));
        cells.unwrap_or_default().into_iter()
    });
    let has_kind = batch.column_by_name("kind").is_some();
    let texts = batch.column_by_name(category::ATTRIBUTE).filter(|_| has_kind);
    let texts = texts.map_or_default(|array| read(category::ATTRIBUTE, ColumnType::Text, array));
    let kinds = kind_columns(batch).filter(|_| !has_kind).map(|(name, array)| {
        // Numbers are the codes of a category, as SQL shows them.
        let has_texts = categories.contains(name) && !array.data_type().is_numeric();
        (name, read(name, if has_texts { ColumnType::Text } else { ColumnType::Real }, array))
    });
    let kinds: Vec<_> = kinds.collect();
    let mut events = Vec::new();
    for row in 0..batch.num_rows() {
        let cells = std::array::from_fn(|at| columns[at].next().unwrap_or(Cell::Null));
        let mut event = event_of(cells, fault);
        event.attributes.extend(texts.get(row).and_then(text_attribute));
        for (kind, cells) in &kinds {
            let text = text_attribute(&cells[row]);
            let value = if text.is_some() { Some(f64::NAN) } else { cells[row].as_number() };
            let Some(value) = value else { continue };
            let mut field = Event { kind: (*kind).to_owned(), value, ..event.clone() };
            field.attributes.extend(text);
            if !field.event_id.is_empty() {
                field.event_id = format!("{}/{kind}", field.event_id);
            }
            events.push((row, ids.complete(field)));
        }
        if kinds.is_empty() {
            events.push((row, ids.complete(event)));
        }
    }
    events
}

fn text_attribute(cell: &Cell) -> Option<(String, String)> {
    let text = cell.as_text().filter(|it| !it.is_empty())?;
    Some((category::ATTRIBUTE.to_owned(), text.to_owned()))
}

fn event_of(cells: [Cell; COLUMNS.len()], fault: &mut Option<Error>) -> Event {
    let [device_id, ts, kind, value, unit, source, event_id, boot_id, seq, replay] = cells;
    let text = |cell| if let Cell::Text(text) = cell { text } else { String::new() };
    let whole = |cell| if let Cell::Int(it) | Cell::Time(it) = cell { it } else { 0 };
    let boot_id = u32::try_from(whole(boot_id)).unwrap_or_else(|_| {
        fault.get_or_insert(Error::Invalid("boot_id has 32 bits without a sign".into()));
        0
    });
    let is_replay = replay == Cell::Bool(true);
    Event {
        device_id: text(device_id),
        event_time_us: whole(ts),
        kind: text(kind),
        value: value.as_number().unwrap_or(f64::NAN),
        unit: text(unit),
        source: if source == Cell::Null { FRAME_SOURCE.to_owned() } else { text(source) },
        event_id: text(event_id),
        boot_id,
        // SQL shows it with a sign.
        seq: whole(seq) as u64,
        attributes: is_replay.then(|| (REPLAY.to_owned(), "1".to_owned())).into_iter().collect(),
        ..Event::default()
    }
}

/// Gives the events that have no id that of their content.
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
        let hash = EventRef::from(&event).content_hash();
        let count = self.counts.entry(hash).or_default();
        *count += 1;
        event.event_id = EventRef::content_id(hash, self.generation, *count);
        event
    }
}
