//! An alarm that a mapping does not read, or cannot, becomes a fault of its device.

use super::alarm_fields::{self, AlarmField};
use super::alarm_words::{Name, has_level};
use super::block::{Block, Outcome, Refusal, Spot};
use super::each::for_each_row;
use super::event_id::{content_id, minute};
use super::row::Row;
use schema::{Event, marks};
use serde_json::Value;
use std::collections::{BTreeMap, HashSet};

/// The fields of one message that are named, and the characters of each name.
const FIELDS_MAX: usize = 8;
const NAME_CHARS_MAX: usize = 64;

/// What the blocks make of a message's fields.
#[derive(Default)]
struct Coverage {
    /// The address of each field that is read, with the word if its text is split.
    read: HashSet<(*const Value, String)>,
    /// The device and the field of each alarm whose value cannot be read.
    unreadable: Vec<(Option<String>, String)>,
    /// The devices of which such a value is a level with its unit, such as `45%`.
    with_levels: HashSet<String>,
}

impl Coverage {
    fn of(blocks: &[Block], message: &Row<'_>, spot: Spot<'_>) -> Self {
        let mut coverage = Self::default();
        for block in blocks {
            let text = block.each.as_deref().filter(|_| block.split.is_some());
            for_each_row(block, message, |row| {
                for pointer in block.pointers_read(row, spot) {
                    let (field, word) = match text.filter(|list| pointer.starts_with(list)) {
                        Some(list) => (message.value(list), row.pointer(pointer)),
                        None => (row.value(pointer), None),
                    };
                    let is_text = field.is_some_and(Value::is_string);
                    let word = word.filter(|_| is_text).unwrap_or_default().into_owned();
                    coverage.read.extend(field.map(|it| (std::ptr::from_ref(it), word)));
                }
                if let Some(pointer) = block.unreadable_alarm(row, spot) {
                    let word = row.pointer(pointer).unwrap_or_default();
                    let is_level = has_level(&word) && word.parse::<f64>().is_err();
                    coverage.with_levels.extend(block.device(row).filter(|_| is_level));
                    coverage.unreadable.push((block.device(row), describe(pointer, &word, spot)));
                }
            });
        }
        coverage
    }

    fn has(&self, field: &AlarmField<'_>) -> bool {
        let has = |value: &Value, word: &str| {
            self.read.contains(&(std::ptr::from_ref(value), word.to_owned()))
        };
        has(field.value, "")
            || has(field.value, field.word)
            || field.named_by.is_some_and(|it| has(it, ""))
    }
}

/// What follows the `outcomes` of a message: a refusal that names the alarm fields that no block reads, and a
/// `fault.alarm` for each device that has such a field or an unreadable alarm.
pub(super) fn faults(
    blocks: &[Block],
    row: &Row<'_>,
    spot: Spot<'_>,
    outcomes: &[Outcome],
) -> Vec<Outcome> {
    let (Some(payload), Some(first)) = (row.value(""), blocks.first()) else { return Vec::new() };
    let mut fields = alarm_fields::find(payload, topic_name(blocks, row));
    if fields.is_empty() && outcomes.iter().all(Result::is_ok) {
        return Vec::new();
    }
    let coverage = Coverage::of(blocks, row, spot);
    fields.retain(|it| !coverage.has(it));
    // One event of each device, kind and state is enough to ask.
    let events = outcomes.iter().flatten();
    let events: BTreeMap<_, _> =
        events.map(|it| ((&it.device_id, &it.kind, it.value > 0.0), it)).collect();
    // Beside good events, nothing else would report a field whose device is not known.
    let unknown = events.values().next().map(|it| format!("unknown@{}", it.source));
    let mut urgent = coverage.with_levels.clone();
    let unread = fields.iter().filter_map(|field| {
        let device = device_at(blocks, row, &field.path);
        let mut own =
            events.values().filter(|it| device.as_ref().is_none_or(|id| *id == it.device_id));
        let name = field.named_by.and_then(Value::as_str).unwrap_or(field.word);
        if own.any(|it| field.is_explained_by(it)) {
            return None;
        }
        let device = device.or_else(|| unknown.clone());
        urgent.extend(device.clone().filter(|_| field.is_urgent()));
        Some((device, describe(&field.path, name, spot)))
    });
    let unread: Vec<_> = unread.take(FIELDS_MAX).collect();
    let names = Vec::from_iter(unread.iter().map(|it| it.1.as_str())).join(", ");
    let refusal = first.refusal(row, spot, format!("an alarm field is not understood: {names}"));
    let mut by_device: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (device, field) in unread.iter().chain(coverage.unreadable.iter().take(FIELDS_MAX)) {
        if let Some(device) = device.as_ref().or(unknown.as_ref()) {
            by_device.entry(device).or_default().push(field);
        }
    }
    let faults = by_device.into_iter().map(|(device, fields)| {
        let mut fault = fault(&refusal, device, &fields, spot);
        if urgent.contains(device) {
            super::envelope::add_doubt(&mut fault, marks::doubts::DANGER);
        }
        Ok(fault)
    });
    let mut all: Vec<Outcome> = faults.collect();
    if !unread.is_empty() {
        all.push(Err(refusal));
    }
    all
}

/// A word is quoted only if it can be no name or number of a person.
fn describe(pointer: &str, word: &str, spot: Spot<'_>) -> String {
    let name = if pointer.is_empty() { spot.file } else { pointer.trim_start_matches('/') };
    let is_code = (1..=32).contains(&word.len())
        && word.bytes().all(|it| it.is_ascii_alphabetic() || it == b'_');
    let name: String = name.chars().filter(|it| !it.is_control()).take(NAME_CHARS_MAX).collect();
    if is_code { format!("{name} = {word}") } else { name }
}

/// It counts at its receipt, since the fault is there whatever the age of the message.
fn fault(refusal: &Refusal, device: &str, fields: &[&str], spot: Spot<'_>) -> Event {
    let minute_us = if spot.receipt.is_retained { 0 } else { minute(spot.receipt.at_us) };
    let attributes = [(marks::FAULT, fields.join(", ")), (marks::RECEIVED, String::new())];
    Event {
        event_id: content_id(&[spot.file, spot.text, device, &minute_us.to_string()]),
        source: refusal.source.clone(),
        device_id: device.to_owned(),
        kind: "fault.alarm".to_owned(),
        value: 1.0,
        event_time_us: spot.receipt.at_us,
        attributes: attributes.map(|(name, value)| (name.to_owned(), value)).into(),
        ..Event::default()
    }
}

/// The device of a field: that of its element in a list, or else that of the message.
fn device_at(blocks: &[Block], row: &Row<'_>, path: &str) -> Option<String> {
    let of_element = |block: &Block| {
        let list = block.each.as_deref()?;
        let name = path.strip_prefix(list)?.strip_prefix('/')?.split('/').next()?;
        let element = row.value(&format!("{list}/{name}"))?;
        block.device(&Row::Element { row, list, name, element })
    };
    blocks.iter().find_map(of_element).or_else(|| blocks.iter().find_map(|it| it.device(row)))
}

/// A payload that is a single value is named by a level of its topic, other than the device's.
fn topic_name(blocks: &[Block], row: &Row<'_>) -> Name {
    let other = Name { has_other_words: true, ..Name::default() };
    let Row::Message { payload, levels } = row else { return other };
    if payload.is_object() || payload.is_array() {
        return other;
    }
    let is_device = |level: &str| device_at(blocks, row, "").is_some_and(|it| it == level);
    let mut names = levels.iter().map(|(_, level)| (*level, Name::of(level)));
    names.rfind(|(level, name)| name.is_alarm() && !is_device(level)).map_or(other, |it| it.1)
}
