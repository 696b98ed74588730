//! Sensor Measurement Lists, RFC 8428, as events.
//!
//! A record's name ends in a kind (`urn:dev:ow:10e2073a:temperature`, `home7/hall/motion`); what stands
//! before it is the device. Where it does not, the unit says the kind, and all of the name is the device.

use crate::payload::Read;
use crate::{Receipt, content_id, mark_replay, minute};
use schema::{Event, Kind, Kinds};
use serde_json::{Map, Value, json};

/// Records in one pack.
pub(crate) const RECORDS_MAX: usize = 10_000;
/// Times below are relative to now, RFC 8428 section 4.5.3.
const ABSOLUTE_FROM_S: f64 = 268_435_456.0;

/// The units of RFC 8428 and RFC 8798 that measure what a kind is about.
const KIND_OF_UNIT: &[(&str, Kind)] = &[
    ("Cel", Kind::Temperature),
    ("%RH", Kind::Humidity),
    ("lx", Kind::Light),
    ("Pa", Kind::Pressure),
    ("beat/min", Kind::HeartRate),
    ("%EL", Kind::Battery),
];

/// What a record may have beside a value: it holds for itself and for those behind it.
const BASE_FIELDS: [&str; 6] = ["bn", "bt", "bu", "bv", "bs", "bver"];

type Fields = Map<String, Value>;

/// A pack while its records are read, one after the other.
#[derive(Debug)]
pub(crate) struct Pack<'a> {
    topic: &'a str,
    source: &'a str,
    receipt: Receipt<'a>,
    /// Begins the ids of records without an absolute time.
    pub(crate) message_id: String,
    kinds: Kinds,
    /// The base fields as they stand, whatever they hold: one that is wrong is wrong for every record that
    /// it counts for, until a later one takes its place.
    base: Fields,
}

impl<'a> Pack<'a> {
    pub(crate) fn new(topic: &'a str, source: &'a str, receipt: Receipt<'a>, kinds: Kinds) -> Self {
        Self { topic, source, receipt, kinds, message_id: String::new(), base: Fields::new() }
    }

    /// The event of one record, each for itself; nothing where it only says what holds for the others.
    pub(crate) fn record(&mut self, text: &str) -> Option<Read> {
        let fields: Fields = match serde_json::from_str(text) {
            Ok(fields) => fields,
            Err(error) => {
                return Some(Err((format!("not SenML: {error}").into(), text.to_owned())));
            }
        };
        let is_base = |name: &String| BASE_FIELDS.contains(&name.as_str());
        let is_base_alone = !fields.is_empty() && fields.keys().all(is_base);
        let (base, own): (Fields, Fields) = fields.into_iter().partition(|(name, _)| is_base(name));
        self.base.extend(base);
        if is_base_alone {
            return None;
        }
        let read = self.event(&own);
        Some(read.map_err(|reason| (reason.into(), Value::Object(self.resolved(own)).to_string())))
    }

    fn event(&self, own: &Fields) -> Result<Event, String> {
        if let Some(key) = own.keys().find(|key| key.ends_with('_')) {
            return Err(format!("the record needs {key:?} to be understood, and it is not"));
        }
        let name = format!("{}{}", text(&self.base, "bn")?, text(own, "n")?);
        let unit = if own.contains_key("u") { text(own, "u") } else { text(&self.base, "bu") }?;
        let (device, kind) = device_and_kind(&name, unit, &self.kinds).ok_or_else(|| {
            format!("{name:?} ends in no kind, and the unit {unit:?} does not say one")
        })?;
        let value = self.value(own, kind)?;
        let after_us = ((number(&self.base, "bt")? + number(own, "t")?) * 1e6).round();
        let is_absolute = after_us >= ABSOLUTE_FROM_S * 1e6;
        let begin_us = if is_absolute { 0 } else { self.receipt.at_us };
        let event_time_us = begin_us.saturating_add(after_us as i64);
        let mut event = Event {
            device_id: device,
            kind: self.kinds.name(kind).to_owned(),
            event_time_us,
            value,
            unit: unit.to_owned(),
            source: self.source.to_owned(),
            ..Event::default()
        };
        // A time that is relative to its receipt is another one when the message comes again. Of one that the
        // broker kept nobody knows how old it is.
        let when = match (is_absolute, self.receipt.is_retained) {
            (true, _) => event_time_us.to_string(),
            (false, false) => minute(event_time_us).to_string(),
            (false, true) => {
                mark_replay(&mut event.attributes);
                format!("retained{after_us}")
            }
        };
        if !is_absolute {
            crate::envelope::mark(&mut event.attributes, schema::marks::RECEIVED, "");
        }
        let number = format!("{when}:{}", value.to_bits());
        event.event_id = content_id(&[self.source, self.topic, &name, &number]);
        if let Some(mut delivery) = self.receipt.delivery.filter(|_| !is_absolute) {
            if !self.receipt.is_retained {
                event.event_id = format!(
                    "{}.{:.8}",
                    self.message_id,
                    content_id(&[&name, &format!("{after_us}:{value}")])
                );
                delivery =
                    self.receipt.record.map_or(delivery, |_| schema::marks::Delivery::Identified);
            }
            crate::envelope::mark(
                &mut event.attributes,
                schema::marks::DELIVERY,
                delivery.as_str(),
            );
        }
        Ok(event)
    }

    /// What a record says by a number, by a truth where its kind happens or not, or by being there.
    fn value(&self, own: &Fields, kind: Kind) -> Result<f64, String> {
        let said = |name: &str| own.get(name).filter(|value| !value.is_null());
        let unsaid = kind.measure().unsaid;
        match (said("v"), said("vb")) {
            (Some(_), _) => Ok(number(&self.base, "bv")? + number(own, "v")?),
            (None, Some(Value::Bool(truth))) if kind.measure().is_truth() => {
                Ok(f64::from(u8::from(*truth)))
            }
            (None, Some(Value::Bool(_))) => {
                Err(format!("{} is no truth: send a number as v", self.kinds.name(kind)))
            }
            (None, Some(other)) => Err(format!("vb {other} is neither true nor false")),
            (None, None) => {
                let is_other = ["vs", "vd", "s", "value"].iter().any(|name| said(name).is_some())
                    || own.contains_key("v")
                    || own.contains_key("vb");
                let said = "only v and vb are taken: send a number or a truth";
                unsaid.filter(|_| !is_other).ok_or_else(|| said.to_owned())
            }
        }
    }

    /// A record with what holds for all of them in it, so that it can be understood by itself.
    fn resolved(&self, mut own: Fields) -> Fields {
        let name = |base: &str| Ok(format!("{base}{}", text(&own, "n")?));
        if let Ok(name) = text(&self.base, "bn").and_then(name) {
            own.insert("n".to_owned(), json!(name));
        }
        for (of_base, of_own) in [("bt", "t"), ("bv", "v")] {
            let sum = (number(&self.base, of_base), number(&own, of_own));
            if let (Some(_), (Ok(base), Ok(number))) = (self.base.get(of_base), sum)
                && (of_own == "t" || own.contains_key(of_own))
            {
                own.insert(of_own.to_owned(), json!(base + number));
            }
        }
        if let Some(unit) = self.base.get("bu").filter(|_| !own.contains_key("u")) {
            own.insert("u".to_owned(), unit.clone());
        }
        own
    }
}

/// A number that may be left out.
fn number(fields: &Fields, name: &str) -> Result<f64, String> {
    let Some(value) = fields.get(name) else { return Ok(0.0) };
    value.as_f64().ok_or_else(|| format!("{name} {value} is no number"))
}

/// A text that may be left out.
fn text<'a>(fields: &'a Fields, name: &str) -> Result<&'a str, String> {
    let Some(value) = fields.get(name) else { return Ok("") };
    value.as_str().ok_or_else(|| format!("{name} {value} is no text"))
}

fn device_and_kind(name: &str, unit: &str, kinds: &Kinds) -> Option<(String, Kind)> {
    if let Some((device, last)) = name.rsplit_once([':', '/'])
        && let Some(kind) = kinds.find(last)
        && !device.is_empty()
    {
        return Some((device.to_owned(), kind));
    }
    let known = KIND_OF_UNIT.iter().find(|(known, _)| *known == unit);
    known.map(|(_, kind)| (name.trim_end_matches([':', '/']).to_owned(), *kind))
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::event::REPLAY;
    use serde_json::value::RawValue;

    const NOW_US: i64 = 1_790_000_000_000_000;

    fn read(text: &str, topic: &str, at_us: i64, is_retained: bool) -> Vec<Read> {
        let mut pack = Pack::new(
            topic,
            "s",
            Receipt { at_us, is_retained, ..Receipt::default() },
            Kinds::default(),
        );
        let records: Vec<&RawValue> = serde_json::from_str(text).unwrap();
        records.iter().filter_map(|record| pack.record(record.get())).collect()
    }

    fn events(text: &str) -> Vec<Read> {
        read(text, "t", NOW_US, false)
    }

    #[test]
    fn base_values_carry_on() {
        let pack = r#"[{"bn":"urn:dev:ow:10e2073a:","bt":1.78e9,"bu":"Cel","bv":20},
            {"n":"temperature","v":3.5},{"n":"humidity","u":"%RH","v":-1,"t":-5},
            {"bn":"home7/hall/","n":"motion","vb":true,"bt":0,"t":-2}]"#;
        let events: Vec<Event> = events(pack).into_iter().map(Result::unwrap).collect();
        let seen: Vec<_> = events
            .iter()
            .map(|e| (e.device_id.as_str(), e.kind.as_str(), e.value, e.event_time_us))
            .collect();
        let at = 1_780_000_000_000_000;
        assert_eq!(
            seen,
            [
                ("urn:dev:ow:10e2073a", "temperature", 23.5, at),
                ("urn:dev:ow:10e2073a", "humidity", 19.0, at - 5_000_000),
                ("home7/hall", "motion", 1.0, NOW_US - 2_000_000),
            ]
        );
        assert_eq!(events[0].unit, "Cel");
    }

    #[test]
    fn a_repeat_has_the_same_ids_and_the_unit_may_say_the_kind() {
        let pack = r#"[{"n":"urn:dev:x","u":"lx","v":7,"t":1780000000}]"#;
        let first = events(pack)[0].clone().unwrap();
        assert_eq!((first.device_id.as_str(), first.kind.as_str()), ("urn:dev:x", "light"));
        let later = read(pack, "t", NOW_US + 60_000_000, true);
        assert_eq!(later[0].clone().unwrap().event_id, first.event_id);
        assert!(later[0].clone().unwrap().attributes.is_empty(), "it says when it was");
        let other = read(pack, "t2", NOW_US, false);
        assert_ne!(other[0].clone().unwrap().event_id, first.event_id);
    }

    #[test]
    fn what_is_not_understood_is_refused() {
        let said = |record: &str| events(&format!("[{record}]"))[0].clone().unwrap_err().0;
        assert!(said(r#"{"n":"a:b","v":1}"#).contains("no kind"));
        assert!(said(r#"{"n":"a:gas","vs":"x"}"#).contains("v and vb"));
        assert!(said(r#"{"n":"a:gas","v":1,"new_":2}"#).contains("new_"));
        assert!(said("3").contains("SenML"));
    }

    #[test]
    fn a_record_without_a_number_is_no_zero() {
        let read = |record: &str| {
            let read = events(&format!("[{record}]"))[0].clone();
            read.map(|event| event.value as i64).map_err(|(reason, _)| reason)
        };
        assert_eq!(read(r#"{"n":"a:sos"}"#), Ok(1));
        assert_eq!(read(r#"{"n":"a:smoke","vb":false}"#), Ok(0));
        assert!(read(r#"{"n":"a:respiration","v":null}"#).unwrap_err().contains("send a number"));
        assert!(read(r#"{"n":"a:gas","vb":true}"#).unwrap_err().contains("gas is no truth"));
    }

    /// By MQTT 3.1.1 a broker gives us what it kept at each connection.
    #[test]
    fn a_retained_record_without_a_time_of_its_own_is_one_event() {
        let pack = r#"[{"n":"a:gas","v":7},{"n":"a:gas","v":7,"t":-60}]"#;
        let hours = |count: i64| NOW_US + count * 3_600_000_000;
        let ids = |at_us, is_retained| {
            let read = read(pack, "t", at_us, is_retained).into_iter().map(Result::unwrap);
            read.map(|event| (event.event_id, event.attributes.contains_key(REPLAY)))
                .collect::<Vec<_>>()
        };
        assert_eq!(ids(hours(0), true), ids(hours(5), true));
        assert_ne!(ids(hours(0), true)[0], ids(hours(0), true)[1]);
        assert!(ids(hours(0), true)[0].1 && !ids(hours(0), false)[0].1);
        assert_ne!(ids(hours(0), false), ids(hours(5), false));
    }

    #[test]
    fn a_bad_record_is_told_as_it_counts_and_costs_no_other() {
        let pack = r#"[{"bn":"urn:dev:x:","bt":1780000000,"bu":"Cel"},
            {"n":"temperature","v":"n/a","t":2},{"n":"gas","v":3},{"bv":1,"value":40},
            {"bt":"x"},{"n":"gas","v":4},{"bt":1780000001,"n":"gas","v":5}]"#;
        let read = events(pack);
        assert_eq!(read.len(), 5);
        let letter = |at: usize| read[at].clone().unwrap_err();
        let (reason, text) = letter(0);
        assert_eq!(reason, "v \"n/a\" is no number");
        let kept: Value = serde_json::from_str(&text).unwrap();
        let whole =
            json!({ "n": "urn:dev:x:temperature", "t": 1_780_000_002.0, "u": "Cel", "v": "n/a" });
        assert_eq!(kept, whole);
        assert!((read[1].as_ref().unwrap().value - 3.0).abs() < 1e-9);
        assert!(letter(2).0.contains("only v") && letter(2).1.contains("40"), "{read:?}");
        assert_eq!(letter(3).0, "bt \"x\" is no number");
        assert!((read[4].as_ref().unwrap().value - 6.0).abs() < 1e-9);
    }
}
