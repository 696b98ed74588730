//! Flawed events, read and repaired as far as possible. Entry points do this for alarms only, and reject every other
//! such event.

use crate::alarm_words::says_off;
use crate::content_id;
use crate::inference::non_finite::to_strict_json;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use schema::calendar::DAY_US;
use schema::event::{
    ATTRIBUTES_BYTES_MAX, ATTRIBUTES_MAX, EVENT_AHEAD_MAX_US, ID_BYTES_MAX, REPLAY, TIME_MIN_US,
    VALUE_MAX,
};
use schema::{Event, EventRef, Kind, marks};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// The longest text that is salvaged. Reading takes many times its size.
const SALVAGE_BYTES_MAX: usize = 64 << 10;
/// The fields of an event, without those of samples.
const FIELDS: [&str; 10] = [
    "event_id",
    "source",
    "device_id",
    "event_time_us",
    "boot_id",
    "seq",
    "attributes",
    "kind",
    "unit",
    "value",
];

/// Sets one of hearth's own attributes. Where there is no room it takes the place of the sender's last one.
/// Attributes that are over their limits already stay as they are, and are refused.
pub fn mark(attributes: &mut BTreeMap<String, String>, name: &str, value: &str) {
    let is_over = |all: &BTreeMap<String, String>| {
        let bytes: usize = all.iter().map(|(name, value)| name.len() + value.len()).sum();
        all.len() > ATTRIBUTES_MAX || bytes > ATTRIBUTES_BYTES_MAX
    };
    if is_over(attributes) {
        return;
    }
    attributes.insert(name.to_owned(), value.to_owned());
    while is_over(attributes) {
        let last = attributes.keys().rfind(|name| *name != REPLAY && !name.starts_with("hearth."));
        let Some(last) = last.cloned() else { return };
        attributes.remove(&last);
    }
}

/// Adds a field to what is doubtful about an event.
pub(crate) fn doubt(event: &mut Event, field: &str) {
    add_doubt(event, &[marks::doubts::INVALID_FIELD, field].concat());
}

pub fn add_doubt(event: &mut Event, reason: &str) {
    let all = match event.attributes.get(marks::DOUBT) {
        Some(known) if known.contains(reason) => return,
        Some(known) => format!("{known}, {reason}"),
        None => reason.to_owned(),
    };
    mark(&mut event.attributes, marks::DOUBT, &all);
}

/// Reads an event or a CloudEvent that the strict readers refuse, without the fields that cannot be read. `header`
/// gives the attributes of a CloudEvent in binary mode.
pub fn salvage(text: &[u8], header: impl Fn(&str) -> Option<String>) -> Option<Event> {
    if text.len() > SALVAGE_BYTES_MAX || !text.trim_ascii_start().starts_with(b"{") {
        return None;
    }
    // A text in another encoding, such as a room's name, does not hide the other fields.
    let text = String::from_utf8_lossy(text);
    let mut outer: Map<String, Value> =
        serde_json::from_slice(&to_strict_json(text.as_bytes())).ok()?;
    let mut fields = match (outer.remove("data"), outer.remove("data_base64")) {
        _ if outer.contains_key("kind") => std::mem::take(&mut outer),
        (Some(Value::Object(data)), _) => data,
        (_, Some(Value::String(data))) => {
            serde_json::from_slice(&BASE64.decode(data).ok()?).ok()?
        }
        _ => std::mem::take(&mut outer),
    };
    for (name, field) in [("id", "event_id"), ("source", "source"), ("time", "event_time_us")] {
        let Some(value) = outer.remove(name).or_else(|| header(name).map(Value::from)) else {
            continue;
        };
        let time = rfc3339_us(&value).filter(|_| name == "time");
        fields.insert(field.to_owned(), time.map_or(value, Value::from));
    }
    // Attributes that cannot be read are left out below, but `replay` must not be lost with them.
    let replay = fields.get("attributes").and_then(|all| all.get(REPLAY)).or(fields.get(REPLAY));
    let replay = replay.map(|it| it.as_str().map_or_else(|| it.to_string(), str::to_owned));
    let has_unknown = fields.keys().any(|name| !FIELDS.contains(&name.as_str()));
    let (mut known, mut wrong) = (Map::new(), Vec::new());
    for name in FIELDS {
        let spelt =
            |other: &&String| other.replace('_', "").eq_ignore_ascii_case(&name.replace('_', ""));
        let Some(value) = fields.get(name).or_else(|| fields.get(fields.keys().find(spelt)?))
        else {
            continue;
        };
        let fits = |value: &Value| serde_json::from_value::<Event>(json!({ name: value })).is_ok();
        if fits(value) {
            known.insert(name.to_owned(), value.clone());
        } else if name != "unit" || !value.is_null() {
            wrong.push(name);
            let other = if name == "value" {
                reading(value).map(Value::from)
            } else {
                other_spellings(value).into_iter().flatten().find(fits)
            };
            known.extend(other.map(|value| (name.to_owned(), value)));
        }
    }
    let mut event = serde_json::from_value::<Event>(Value::Object(known)).ok()?.filled();
    // A detector that says `true` in place of a concentration reports its own alarm.
    if fields.get("value") == Some(&Value::Bool(true))
        && let Ok(Kind::Gas | Kind::Co) = event.kind.parse()
    {
        event.kind.push_str(".alarm");
    }
    event.attributes.extend(replay.map(|value| (REPLAY.to_owned(), value)));
    for name in wrong {
        doubt(&mut event, name);
    }
    if has_unknown {
        add_doubt(&mut event, marks::doubts::UNKNOWN_FIELD);
    }
    Some(event)
}

/// A truth value, a number in quotes or a word for no, as a number.
fn reading(value: &Value) -> Option<f64> {
    match value {
        Value::Bool(is_on) => Some(u8::from(*is_on).into()),
        Value::String(text) if says_off(text) => Some(0.0),
        other => other.as_str()?.trim().parse().ok(),
    }
}

fn rfc3339_us(value: &Value) -> Option<i64> {
    Some(chrono::DateTime::parse_from_rfc3339(value.as_str()?).ok()?.timestamp_micros())
}

/// A value as a text, as a whole number and as a time.
fn other_spellings(value: &Value) -> [Option<Value>; 3] {
    let number: Option<f64> = value.as_f64().or_else(|| value.as_str()?.parse().ok());
    [
        value.is_number().then(|| Value::from(value.to_string())),
        number.map(|number| Value::from(number as i64)),
        rfc3339_us(value).map(Value::from),
    ]
}

/// The time in microseconds, where another unit makes it one of the last year; otherwise as it was sent.
fn likely_time_us(sent: i64, now_us: i64) -> i64 {
    let others = [sent.saturating_mul(1_000_000), sent.saturating_mul(1_000), sent / 1_000];
    let likely = now_us - 365 * DAY_US..now_us + DAY_US;
    others.into_iter().find(|time_us| likely.contains(time_us)).unwrap_or(sent)
}

/// Replaces what would have an event rejected, and notes it as a doubt. A retry gets the same id. A time in
/// another unit is converted if it is then from `oldest_us` on; any other invalid time becomes `now_us`.
pub fn repair(event: &mut Event, now_us: i64, oldest_us: i64) {
    if EventRef::from(&*event).check_attributes().is_err() {
        event.attributes.retain(|name, value| name == marks::RECEIVED && value.is_empty());
        doubt(event, "attributes");
    }
    repair_reading(event);
    if let Some(source) = printable(&event.source, "unknown") {
        event.source = source;
        doubt(event, "source");
    }
    if let Some(device) = printable(&event.device_id, &format!("unknown@{}", event.source)) {
        event.device_id = device;
        doubt(event, "device_id");
    }
    let sent = event.event_time_us;
    if printable(&event.event_id, "").is_some() {
        let own_time = if event.attributes.contains_key(marks::RECEIVED) { 0 } else { sent };
        let numbers = format!("{own_time} {} {} {}", event.value, event.boot_id, event.seq);
        event.event_id = content_id(&[&event.event_id, &event.device_id, &event.kind, &numbers]);
        doubt(event, "event_id");
    }
    let newest_us = now_us + EVENT_AHEAD_MAX_US;
    if !(TIME_MIN_US..=newest_us).contains(&sent) {
        event.event_time_us = likely_time_us(sent, now_us);
        if !(oldest_us..=newest_us).contains(&event.event_time_us) {
            event.event_time_us = now_us;
            mark(&mut event.attributes, marks::RECEIVED, &sent.to_string());
        }
        doubt(event, "event_time_us");
    }
}

fn repair_reading(event: &mut Event) {
    let Ok(kind) = event.kind.trim().to_lowercase().parse::<Kind>() else { return };
    if event.kind != kind.as_str() {
        kind.as_str().clone_into(&mut event.kind);
        doubt(event, "kind");
    }
    if kind != Kind::Acceleration && (event.interval_us != 0 || !event.values.is_empty()) {
        (event.interval_us, event.values) = (0, Vec::new());
        doubt(event, "values");
    }
    let is_occurrence = kind.measure().unsaid.is_some() || kind.device_alarm().is_some();
    if event.value.is_nan() && is_occurrence {
        event.value = 1.0;
        doubt(event, "value");
    } else if event.value > VALUE_MAX {
        event.value = VALUE_MAX;
        doubt(event, "value");
    }
    let is_unprintable = !event.unit.is_empty()
        && (event.unit.len() > schema::event::UNIT_BYTES_MAX
            || printable(&event.unit, "").is_some());
    if is_unprintable || kind.measure().convert(event.value, &event.unit).is_none() {
        event.unit.clear();
        doubt(event, "unit");
    }
}

/// What can stand for a name that is empty, too long or has control characters; `None` for a valid one.
pub fn printable(name: &str, fallback: &str) -> Option<String> {
    let mut kept: String = name.chars().filter(|it| !it.is_control()).take(ID_BYTES_MAX).collect();
    if kept.is_empty() {
        kept.push_str(fallback);
    }
    while kept.len() > ID_BYTES_MAX {
        kept.pop();
    }
    (name.is_empty() || kept != name).then_some(kept)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::mark_replay;

    #[test]
    fn a_mark_always_fits_and_hides_no_fault() {
        let all = |count: usize, bytes: usize| -> BTreeMap<String, String> {
            (0..count).map(|at| (format!("a{at:02}"), "x".repeat(bytes))).collect()
        };
        for mut full in [all(ATTRIBUTES_MAX, 1), all(4, ATTRIBUTES_BYTES_MAX / 4 - 3)] {
            let before = full.len();
            mark_replay(&mut full);
            mark_replay(&mut full);
            assert!(full.contains_key(REPLAY) && full.contains_key("a00"));
            assert_eq!(full.len(), before);
        }
        let mut many = all(ATTRIBUTES_MAX + 1, 1);
        mark_replay(&mut many);
        assert_eq!(many.len(), ATTRIBUTES_MAX + 1);
    }
}
