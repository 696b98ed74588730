//! One `[[event]]` of a mapping: how a row becomes an event.

use std::collections::BTreeMap;

use schema::calendar::MINUTE_US;
use schema::event::{Event, REPLAY};
use schema::kind::Kind;
use schema::marks;
use sha2::{Digest, Sha256};
use toml::Value;

use super::clock::Clock;
use super::condition::Condition;
use super::envelope::{doubt, mark};
use super::keys::{Keys, wrong};
use super::mapping::MappingError;
use super::place::{Field, PLACES, Place};
use super::row::Row;
use super::word;

const KNOWN: &[&str] = &[
    "when",
    "event_id",
    "device_id",
    "kind",
    "event_time",
    "value",
    "unit",
    "source",
    "boot_id",
    "seq",
    "attributes",
    "each",
    "only_changes",
    "cumulative",
];
/// File names up to this length stand in an event's id as they are, longer ones as a hash.
const FILE_NAME_BYTES_MAX: usize = 48;
/// Of the hash of a line, in its event's id.
const LINE_HASH_LETTERS: usize = 8;

/// Why a row has no device.
const NO_DEVICE: &str = "device_id: the row has nothing there that names one: it is empty, NULL, or a \
    number that a spreadsheet rounded";

/// How much of a SHA-256 stands in an id, in bytes.
const SHORT_HASH_BYTES: usize = 12;
const HEX: &[u8; 16] = b"0123456789abcdef";

/// Where a row was found.
#[derive(Clone, Copy, Debug)]
pub(super) struct Spot<'a> {
    /// The file's name without its folder and without `.gz`; a message's topic.
    pub(super) file: &'a str,
    pub(super) line: u64,
    /// The line as it was read.
    pub(super) text: &'a str,
    pub(super) receipt: Receipt,
    /// The row is probably not from before this time, which decides a local time that comes twice.
    pub(super) from_us: i64,
    /// An id, time or counter that cannot be read is left empty and noted as a doubt.
    pub(super) is_lenient: bool,
}

/// How a message came; nothing of it for a line.
#[derive(Clone, Copy, Debug, Default)]
pub struct Receipt {
    pub at_us: i64,
    /// The broker had kept it, and gives it to us at each new session or connection: when it came says
    /// nothing of when it was.
    pub is_retained: bool,
}

/// Why a block made no event of a row that is its own, and what the event would have been known by.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    pub reason: String,
    pub source: String,
    pub event_id: String,
}

pub(crate) type Outcome = Result<Event, Refusal>;

/// How an event gets its id.
#[derive(Clone, Debug, PartialEq)]
enum Identity {
    /// File name and line number: for files that are only ever appended to.
    Line,
    /// A hash of source and line: for files that are cut or joined, without equal lines.
    Content,
    Field(Box<Field>),
}

/// When an event was.
#[derive(Clone, Debug, PartialEq)]
enum When {
    Told {
        place: Place,
        clock: Clock,
        plus_s: Option<Box<Field>>,
    },
    /// When the message came, since it does not say.
    Received,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Block {
    /// This block's number among the mapping's, for ids; nothing when it is the only one.
    number: Option<usize>,
    pub(super) when: Vec<Condition>,
    event_id: Identity,
    pub(super) device_id: Field,
    kind: Field,
    /// Kinds that the site has declared; the cluster checks their events.
    declared: Vec<String>,
    event_time: When,
    /// Where nothing is said of it the kind says it.
    value: Option<Field>,
    unit: Field,
    source: Field,
    boot_id: Field,
    seq: Field,
    attributes: BTreeMap<String, Field>,
    /// The JSON pointer of a list of readings.
    pub(super) each: Option<String>,
    /// The attribute that has the cluster compare the value with the device's previous one.
    comparison: Option<&'static str>,
}

impl Block {
    pub(super) fn parse(
        path: &str,
        number: Option<usize>,
        value: Value,
        source: Option<&Field>,
        declared: &[String],
    ) -> Result<Self, MappingError> {
        let mut keys = Keys::of(path, value, KNOWN)?;
        let when = match keys.take("when") {
            Some(value) => Condition::parse_all(&keys.path("when"), value)?,
            None => Vec::new(),
        };
        let event_id = match keys.take("event_id") {
            Some(value) => Identity::parse(keys.path("event_id"), value)?,
            None => Identity::Line,
        };
        let event_time = match keys.take("event_time") {
            Some(value) => When::parse(keys.path("event_time"), value)?,
            None => return Err(MappingError::Missing { path: keys.path("event_time") }),
        };
        let mut attributes = BTreeMap::new();
        match keys.take("attributes") {
            None => {}
            Some(Value::Table(table)) => {
                for (name, value) in table {
                    let path = keys.path(&format!("attributes.{name}"));
                    attributes.insert(name, Field::parse(path, value)?);
                }
            }
            Some(other) => return Err(wrong(keys.path("attributes"), "a table", &other)),
        }
        let kind = text(&mut keys, "kind", None)?;
        for text in kind.possible() {
            if let Err(error) = text.parse::<Kind>()
                && !declared.contains(&error.kind)
            {
                return Err(MappingError::Kind { path: keys.path("kind"), error });
            }
        }
        Ok(Self {
            each: keys.text("each")?,
            comparison: comparison(&mut keys, &kind)?,
            number,
            when,
            event_id,
            device_id: text(&mut keys, "device_id", None)?,
            kind,
            declared: declared.to_vec(),
            event_time,
            value: match keys.take("value") {
                Some(value) => Some(Field::parse(keys.path("value"), value)?),
                None => None,
            },
            unit: text(&mut keys, "unit", Some(Field::constant("")))?,
            source: text(&mut keys, "source", source.cloned())?,
            boot_id: text(&mut keys, "boot_id", Some(Field::constant("0")))?,
            seq: text(&mut keys, "seq", Some(Field::constant("0")))?,
            attributes,
        })
    }

    pub(super) fn is_timed_on_receipt(&self) -> bool {
        self.event_time == When::Received
    }

    /// Every place of this block, to be resolved or checked.
    pub(super) fn places(&mut self) -> Vec<&mut Place> {
        let (mut places, fields) = self.parts();
        places.extend(fields.into_iter().map(|each| &mut each.place));
        places
    }

    /// The fields of this block, and the places that are no field's.
    pub(super) fn parts(&mut self) -> (Vec<&mut Place>, Vec<&mut Field>) {
        let mut places: Vec<&mut Place> =
            self.when.iter_mut().map(|each| &mut each.place).collect();
        let mut fields = vec![
            &mut self.device_id,
            &mut self.kind,
            &mut self.unit,
            &mut self.source,
            &mut self.boot_id,
            &mut self.seq,
        ];
        if let Identity::Field(field) = &mut self.event_id {
            fields.push(field);
        }
        if let When::Told { place, plus_s, .. } = &mut self.event_time {
            places.push(place);
            fields.extend(plus_s.as_deref_mut());
        }
        fields.extend(self.value.as_mut());
        fields.extend(self.attributes.values_mut());
        (places, fields)
    }

    /// Says so where the time of a row that is this block's has day and month in each other's place.
    pub(super) fn swapped(&self, row: &Row, line: u64) -> Option<String> {
        let When::Told { place, clock, .. } = &self.event_time else { return None };
        let is_own = self.when.iter().all(|each| each.holds(row, line));
        place.read(row, line).filter(|_| is_own).and_then(|text| clock.swapped(&text))
    }

    /// The row's event, or why there is none; nothing when the row is not this block's.
    pub(super) fn event(&self, row: &Row, spot: Spot<'_>) -> Option<Outcome> {
        if !self.when.iter().all(|each| each.holds(row, spot.line)) {
            return None;
        }
        Some(self.read(row, spot).map_err(|reason| {
            let source = self.source.text(row, spot.line).ok().flatten().unwrap_or_default();
            // Without the minute of receipt: what is as bad as before is the same letter.
            let spot = Spot { receipt: Receipt { is_retained: true, ..spot.receipt }, ..spot };
            let event_id = self.identify(row, spot, &source);
            let event_id = event_id.unwrap_or_else(|_| self.derived_id(row, spot, &source));
            Refusal { reason, source, event_id }
        }))
    }

    fn read(&self, row: &Row, spot: Spot<'_>) -> Result<Event, String> {
        let line = spot.line;
        let source = need("source", self.source.text(row, line))?;
        let kind = need("kind", self.kind.text(row, line))?;
        let unsaid = if self.declared.contains(&kind) {
            None
        } else {
            kind.parse::<Kind>().map_err(|error| error.to_string())?.measure().unsaid
        };
        let value = match &self.value {
            Some(value) => value.number(row, line).map(|value| value.or(unsaid)),
            None if unsaid.is_none() => Err(format!("{kind} needs one: add it to the mapping")),
            None => Ok(unsaid),
        };
        let mut attributes = BTreeMap::new();
        for (name, field) in &self.attributes {
            let found = if field.is_scaled() {
                field.number(row, line).map(|number| number.map(|number| number.to_string()))
            } else {
                field.text(row, line)
            };
            if let Some(text) = found.map_err(|reason| format!("attributes.{name}: {reason}"))? {
                attributes.insert(name.clone(), text);
            }
        }
        if self.is_timed_on_receipt() {
            mark(&mut attributes, marks::RECEIVED, "");
            if spot.receipt.is_retained {
                mark_replay(&mut attributes);
            }
        }
        if let Some(comparison) = self.comparison {
            mark(&mut attributes, comparison, "");
        }
        let mut event = Event {
            device_id: match self.device_id.text(row, line) {
                Ok(None) => return Err(NO_DEVICE.to_owned()),
                found => need("device_id", found)?,
            },
            kind,
            source,
            attributes,
            ..Event::default()
        };
        self.read_envelope(row, spot, &mut event)?;
        event.value = need("value", value)?;
        let unit = self.unit.text(row, line).map_err(|reason| format!("unit: {reason}"))?;
        event.unit = unit.unwrap_or_default();
        let has_time = !self.is_timed_on_receipt() && event.event_time_us != 0;
        if self.each.is_some() && has_time && !matches!(self.event_id, Identity::Field(_)) {
            // Gateways repeat their last readings in the next list.
            let reading = format!("{} {} {}", event.event_time_us, event.value, event.seq);
            event.event_id = content_id(&[&event.device_id, &event.kind, &reading]);
        }
        Ok(event)
    }

    fn read_envelope(&self, row: &Row, spot: Spot<'_>, event: &mut Event) -> Result<(), String> {
        let id = self.identify(row, spot, &event.source).map(|id| event.event_id = id);
        let time = self.event_time.read(row, spot).map(|at_us| event.event_time_us = at_us);
        let boot = whole("boot_id", self.boot_id.text(row, spot.line)).map(|it| event.boot_id = it);
        let seq = whole("seq", self.seq.text(row, spot.line)).map(|it| event.seq = it);
        for (field, read) in
            [("event_id", id), ("event_time_us", time), ("boot_id", boot), ("seq", seq)]
        {
            match read {
                Err(_) if spot.is_lenient => doubt(event, field),
                other => other?,
            }
        }
        Ok(())
    }

    fn identify(&self, row: &Row, spot: Spot<'_>, source: &str) -> Result<String, String> {
        match &self.event_id {
            Identity::Field(field) => need("event_id", field.text(row, spot.line)),
            Identity::Line | Identity::Content => Ok(self.derived_id(row, spot, source)),
        }
    }

    /// The id of an event that has none of its own.
    fn derived_id(&self, row: &Row, spot: Spot<'_>, source: &str) -> String {
        let is_message = matches!(row, Row::Message { .. });
        // A retained message comes at any later minute, and is still the same.
        let is_new_each_minute = self.is_timed_on_receipt() && !spot.receipt.is_retained;
        let id = match &self.event_id {
            // A message has no number that is its own: what it says is what it is.
            _ if is_message && is_new_each_minute => {
                let when = minute(spot.receipt.at_us).to_string();
                content_id(&[source, spot.file, spot.text, &when])
            }
            _ if is_message => content_id(&[source, spot.file, spot.text]),
            Identity::Line => {
                let long = spot.file.len() > FILE_NAME_BYTES_MAX;
                let file = if long { content_id(&[spot.file]) } else { spot.file.to_owned() };
                // Another day's file may have the same name.
                let mut said = content_id(&[spot.text]);
                said.truncate(LINE_HASH_LETTERS);
                format!("{file}:{}:{said}", spot.line)
            }
            Identity::Content | Identity::Field(_) => content_id(&[source, spot.text]),
        };
        match self.number {
            Some(number) => format!("{id}.{number}"),
            None => id,
        }
    }
}

impl Identity {
    fn parse(path: String, value: Value) -> Result<Self, MappingError> {
        match value.as_str() {
            Some("line") => Ok(Self::Line),
            Some("content") => Ok(Self::Content),
            Some(_) => Err(wrong(path, "\"line\", \"content\" or a table", &value)),
            None => Field::parse(path, value).map(|field| Self::Field(Box::new(field))),
        }
    }
}

impl When {
    fn parse(path: String, value: Value) -> Result<Self, MappingError> {
        if value.as_str() == Some("received") {
            return Ok(Self::Received);
        }
        let known: Vec<&str> = PLACES.into_iter().chain(["format", "offset", "plus_s"]).collect();
        let mut keys = Keys::of(path, value, &known)?;
        let place = Place::take(&mut keys)?;
        let format = keys.text("format")?;
        let format = format.ok_or_else(|| MappingError::Missing { path: keys.path("format") })?;
        let offset = keys.text("offset")?;
        let clock = Clock::parse(keys.here(), &format, offset.as_deref())?;
        let plus_s = match keys.take("plus_s") {
            Some(value) => Some(Box::new(Field::parse(keys.path("plus_s"), value)?)),
            None => None,
        };
        Ok(Self::Told { place, clock, plus_s })
    }

    fn read(&self, row: &Row, spot: Spot<'_>) -> Result<i64, String> {
        let Self::Told { place, clock, plus_s } = self else { return Ok(spot.receipt.at_us) };
        let text = need("event_time", Ok(place.read(row, spot.line)))?;
        let at_us = clock.read_from(&text, spot.from_us);
        let at_us = at_us.ok_or_else(|| format!("event_time: {}", clock.refuse(&text)))?;
        let Some(plus_s) = plus_s else { return Ok(at_us) };
        let plus_s = need("event_time.plus_s", plus_s.number(row, spot.line))?;
        Ok(at_us.saturating_add((plus_s * 1e6).round() as i64))
    }
}

fn comparison(keys: &mut Keys, kind: &Field) -> Result<Option<&'static str>, MappingError> {
    let only_changes = keys.truth("only_changes")? == Some(true);
    if keys.truth("cumulative")? != Some(true) {
        return Ok(only_changes.then_some(marks::ONLY_CHANGES));
    }
    let mut built_in = kind.possible().filter_map(|name| name.parse::<Kind>().ok());
    if built_in.all(|kind| matches!(kind, Kind::Steps | Kind::Water)) {
        return Ok(Some(marks::CUMULATIVE));
    }
    let reason = "only steps, water and declared kinds can be running totals".to_owned();
    Err(MappingError::Layout { path: keys.path("cumulative"), reason })
}

fn field(keys: &mut Keys, key: &str, default: Option<Field>) -> Result<Field, MappingError> {
    match (keys.take(key), default) {
        (Some(value), _) => Field::parse(keys.path(key), value),
        (None, Some(default)) => Ok(default),
        (None, None) => Err(MappingError::Missing { path: keys.path(key) }),
    }
}

fn text(keys: &mut Keys, key: &str, default: Option<Field>) -> Result<Field, MappingError> {
    let field = field(keys, key, default)?;
    if field.is_scaled() {
        return Err(MappingError::Scaled { path: keys.path(key) });
    }
    Ok(field)
}

fn need<T>(name: &str, found: Result<Option<T>, String>) -> Result<T, String> {
    match found {
        Ok(Some(value)) => Ok(value),
        Ok(None) => Err(format!("{name}: the row has nothing there")),
        Err(reason) => Err(format!("{name}: {reason}")),
    }
}

fn whole<T: std::str::FromStr>(
    name: &str,
    found: Result<Option<String>, String>,
) -> Result<T, String> {
    let text = need(name, found)?;
    word::whole(&text)
        .parse()
        .map_err(|_| format!("{name}: {text:?} is not a whole number of 0 or more"))
}

/// Marks an event of which nobody knows how old it is: it is recorded, and nobody is woken for it.
pub fn mark_replay(attributes: &mut BTreeMap<String, String>) {
    mark(attributes, REPLAY, "1");
}

/// The whole minute that a time is in: what comes twice within one is told from nothing else.
pub fn minute(at_us: i64) -> i64 {
    at_us - at_us.rem_euclid(MINUTE_US)
}

/// 96 bits of SHA-256 in hex, the parts kept apart.
pub fn content_id(parts: &[&str]) -> String {
    let mut hash = Sha256::new();
    for part in parts {
        hash.update((part.len() as u64).to_le_bytes());
        hash.update(part.as_bytes());
    }
    let mut hex = String::with_capacity(2 * SHORT_HASH_BYTES);
    for byte in hash.finalize().iter().take(SHORT_HASH_BYTES) {
        hex.extend([byte >> 4, byte & 15].map(|half| char::from(HEX[usize::from(half)])));
    }
    hex
}
