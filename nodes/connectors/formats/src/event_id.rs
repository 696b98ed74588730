//! The id of a mapped event, by which the cluster knows it when it comes again.

use super::block::{Receipt, Spot, need};
use super::envelope::mark;
use super::keys::wrong;
use super::mapping::MappingError;
use super::place::Field;
use super::row::Row;
use schema::Event;
use schema::calendar::MINUTE_US;
use schema::marks::{self, Delivery};
use sha2::{Digest, Sha256};
use std::fmt::Write as _;
use toml::Value;
use xxhash_rust::xxh3::xxh3_128_with_seed;

/// File names up to this length stand in an event's id as they are, longer ones as a hash.
const FILE_NAME_BYTES_MAX: usize = 48;
/// Of the hash of a line, in its event's id.
const LINE_HASH_LETTERS: usize = 8;

/// How much of a SHA-256 stands in an id, in bytes.
const SHORT_HASH_BYTES: usize = 12;
const HEX: &[u8; 16] = b"0123456789abcdef";

/// How an event gets its id.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Identity {
    /// File name and line number: for files that are only ever appended to.
    Line,
    /// A hash of source and line: for files that are cut or joined, without equal lines.
    Content,
    /// A hash of device, kind, time and value: for senders that repeat a reading in other messages.
    Reading,
    Field(Box<Field>),
}

impl Identity {
    pub(super) fn parse(path: String, value: Value) -> Result<Self, MappingError> {
        match value.as_str() {
            Some("line") => Ok(Self::Line),
            Some("content") => Ok(Self::Content),
            Some("reading") => Ok(Self::Reading),
            Some(_) => Err(wrong(path, "\"line\", \"content\", \"reading\" or a table", &value)),
            None => Field::parse(path, value).map(|field| Self::Field(Box::new(field))),
        }
    }

    /// Gives an event that is otherwise complete its id, and says in a mark how far that id can be trusted.
    pub(super) fn assign(
        &self,
        row: &Row<'_>,
        spot: Spot<'_>,
        event: &mut Event,
    ) -> Result<(), String> {
        let has_time = !event.attributes.contains_key(marks::RECEIVED);
        let Receipt { mut delivery, record, is_retained, .. } = spot.receipt;
        let time = if has_time { event.event_time_us } else { 0 }.to_le_bytes();
        let device = event.device_id.as_bytes();
        let has_counter = !has_time && delivery.is_some() && spot.may_be_counter;
        if has_counter && !is_retained {
            delivery = Some(Delivery::Again);
        }
        let transport = spot.message_id.filter(|_| !has_counter).or(record.filter(|_| !has_time));
        let is_reading = has_time && event.event_time_us != 0 && !spot.is_joined;
        event.event_id = match (self, transport) {
            (Self::Field(field), _) => {
                delivery = delivery.filter(|_| is_retained);
                need("event_id", field.text(row, spot.line))?
            }
            (_, Some(id)) => {
                delivery = delivery.map(|it| if is_retained { it } else { Delivery::Identified });
                spot.within(quick_id(&[id.as_bytes(), device, &time]))
            }
            (Self::Reading, _) if is_reading => {
                let id =
                    quick_id(&[device, event.kind.as_bytes(), &time, &event.value.to_le_bytes()]);
                let sensor = event.attributes.get(marks::SENSOR);
                sensor.map(|it| quick_id(&[id.as_bytes(), it.as_bytes()])).unwrap_or(id)
            }
            // Gateways repeat their last readings in the next list.
            _ if is_reading && spot.element.is_some() => {
                let reading = format!("{} {} {}", event.event_time_us, event.value, event.seq);
                content_id(&[&event.device_id, &event.kind, &reading])
            }
            _ if has_time || is_retained => self.of_content(spot, &event.source, None),
            _ if delivery.is_some() => {
                spot.within(quick_id(&[spot.file.as_bytes(), spot.text.as_bytes()]))
            }
            _ => self.of_content(spot, &event.source, Some(minute(spot.receipt.at_us))),
        };
        if let Some(delivery) =
            delivery.filter(|_| !has_time || event.attributes.contains_key(marks::STATE))
        {
            mark(&mut event.attributes, marks::DELIVERY, delivery.as_str());
        }
        Ok(())
    }

    /// The id of an event that has none of its own, with a minute if it is another event in the next one.
    pub(super) fn of_content(
        &self,
        spot: Spot<'_>,
        source: &str,
        minute_us: Option<i64>,
    ) -> String {
        let element = spot.element.map(|name| format!("{}/{name}", content_id(&[spot.text])));
        let text = element.as_deref().unwrap_or(spot.text);
        let id = match (self, minute_us) {
            (_, Some(minute_us)) => content_id(&[source, spot.file, text, &minute_us.to_string()]),
            _ if spot.is_message => content_id(&[source, spot.file, text]),
            (Self::Line, _) => {
                let long = spot.file.len() > FILE_NAME_BYTES_MAX;
                let file = if long { content_id(&[spot.file]) } else { spot.file.to_owned() };
                // Another day's file may have the same name.
                let mut said = content_id(&[text]);
                said.truncate(LINE_HASH_LETTERS);
                format!("{file}:{}:{said}", spot.line)
            }
            _ => content_id(&[source, text]),
        };
        Spot { element: None, ..spot }.within(id)
    }
}

impl Spot<'_> {
    /// Adds to the id of a message which of its events this is.
    fn within(self, mut id: String) -> String {
        if let Some(number) = self.block {
            let _ = write!(id, ".{number}");
        }
        if let Some(name) = self.element {
            let _ = write!(id, ".{:.8}", quick_id(&[name.as_bytes()]));
        }
        id
    }
}

/// As [`content_id`], by XXH3, which takes a tenth of the time.
pub(crate) fn quick_id(parts: &[&[u8]]) -> String {
    let chain =
        |hash: u128, part: &&[u8]| xxh3_128_with_seed(part, hash as u64) ^ hash.rotate_left(64);
    short_hex(&parts.iter().fold(0, chain).to_le_bytes())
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
    short_hex(&hash.finalize())
}

fn short_hex(hash: &[u8]) -> String {
    let mut hex = String::with_capacity(3 * SHORT_HASH_BYTES);
    for byte in hash.iter().take(SHORT_HASH_BYTES) {
        hex.extend([byte >> 4, byte & 15].map(|half| char::from(HEX[usize::from(half)])));
    }
    hex
}
