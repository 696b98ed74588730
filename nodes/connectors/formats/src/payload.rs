//! A message's payload as events.

use crate::event_id::quick_id;
use crate::events;
use crate::lines::{NOT_UTF8, numbered, without_mark};
use crate::senml::{Pack, RECORDS_MAX};
use crate::source_texts;
use crate::{Mapping, Receipt, Refusal, content_id};
use schema::{Event, Kinds, Text};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// Refusals of one message that are reported one by one, whatever they are about.
const REFUSALS_MAX: usize = 100;
/// How much the refusals of one message quote of it, together.
const QUOTED_BYTES_MAX: usize = 256 << 10;

/// A message as a broker hands it on.
#[derive(Clone, Copy, Debug)]
pub struct Message<'a> {
    pub topic: &'a str,
    pub payload: &'a [u8],
    pub receipt: Receipt<'a>,
    /// What a CloudEvent in binary mode says of itself.
    pub attributes: &'a [(String, String)],
}

/// How the messages of one broker are read.
#[derive(Debug)]
pub struct Reader {
    /// The source of events that do not say their own.
    source: String,
    /// Without one a message is told by what it looks like.
    mapping: Option<Box<Mapping>>,
}

/// One event, or the text of which none could be made, and why.
pub type Read = Result<Event, (Text, String)>;

/// What tells the formats apart: names that only one of them has.
#[derive(Debug, Deserialize)]
struct Marks<'a> {
    #[serde(borrow, default)]
    specversion: Option<&'a RawValue>,
    #[serde(borrow, default)]
    device_id: Option<&'a RawValue>,
    #[serde(borrow, default)]
    bn: Option<&'a RawValue>,
    #[serde(borrow, default)]
    n: Option<&'a RawValue>,
    #[serde(borrow, default)]
    v: Option<&'a RawValue>,
}

impl Reader {
    pub fn new(source: &str, mapping: Option<Mapping>) -> Self {
        Self { source: source.to_owned(), mapping: mapping.map(Box::new) }
    }

    /// The events of one message, each for itself; the error is about all of it.
    pub fn read(&self, message: Message<'_>, kinds: &Kinds) -> Result<Vec<Read>, Text> {
        let receipt = message.receipt;
        let payload = without_mark(message.payload);
        let Ok(text) = std::str::from_utf8(payload) else {
            let lines = self.lines(message, payload);
            return lines.ok_or_else(source_texts::payload_not_text);
        };
        if let Some(mapping) = &self.mapping {
            let outcomes = mapping.message(message.topic, text, receipt)?;
            // A list of many wrong elements must not copy the whole message for each.
            let mut quoted =
                std::iter::repeat_n(text, (QUOTED_BYTES_MAX / text.len().max(1)).max(4));
            let mut letter = |refusal: Refusal| {
                (refusal.reason.clone(), unread(&refusal, quoted.next().unwrap_or("null")))
            };
            return Ok(outcomes.into_iter().map(|outcome| outcome.map_err(&mut letter)).collect());
        }
        if !message.attributes.is_empty() {
            let attribute = |name: &str| {
                let named = message.attributes.iter().find(|(each, _)| each == name);
                named.map(|(_, value)| value.clone())
            };
            return Ok(vec![named(text, |text| events::binary_cloud_event(attribute, text))]);
        }
        self.auto(message.topic, text, receipt, kinds)
    }

    pub fn mapping(&self) -> Option<&Mapping> {
        self.mapping.as_deref()
    }

    /// For each refusal in `read`, at its position, the event without the envelope fields that cannot be read.
    pub fn salvage(&self, message: Message<'_>, read: &[Read]) -> Vec<Option<Event>> {
        if read.iter().all(Result::is_ok) {
            return Vec::new();
        }
        if let Some(mapping) = &self.mapping {
            let text = String::from_utf8_lossy(without_mark(message.payload));
            let outcomes = mapping.read_message(message.topic, &text, message.receipt, true);
            return outcomes.unwrap_or_default().into_iter().map(Result::ok).collect();
        }
        let header = |name: &str| {
            let named = message.attributes.iter().find(|(each, _)| each == name);
            named.map(|(_, value)| value.clone())
        };
        let one = |outcome: &Read| {
            let (_, text) = outcome.as_ref().err()?;
            let mut event = crate::envelope::salvage(text.as_bytes(), header)?;
            if event.source.is_empty() {
                event.source.clone_from(&self.source);
            }
            Some(event)
        };
        read.iter().map(one).collect()
    }

    /// The events of a payload of which some lines are no text: those cost no other.
    fn lines(&self, message: Message<'_>, payload: &[u8]) -> Option<Vec<Read>> {
        let is_plain = self.mapping.is_none() && message.attributes.is_empty();
        let lines = || numbered(payload).map(|(_, line)| line);
        let is_one =
            |line: &[u8]| std::str::from_utf8(line).is_ok_and(|text| is_object(text.trim()));
        if !is_plain || !lines().any(is_one) {
            return None;
        }
        Some(self.each(message.topic, lines().map(<[u8]>::trim_ascii)))
    }

    /// Reads the parts of a message. After [`REFUSALS_MAX`] refusals, those that cannot be events are only counted, so
    /// that a file in the wrong layout costs little and an event in it still counts.
    fn each<'a>(&self, topic: &str, parts: impl Iterator<Item = &'a [u8]>) -> Vec<Read> {
        let (mut all, mut refused, mut skipped) = (Vec::new(), 0, 0);
        for part in parts {
            let text = std::str::from_utf8(part);
            if refused >= REFUSALS_MAX && !text.is_ok_and(may_be_event) {
                skipped += 1;
                continue;
            }
            let read = match text {
                Ok(text) => self.one(topic, text),
                Err(_) => Err((NOT_UTF8.into(), String::from_utf8_lossy(part).into_owned())),
            };
            refused += usize::from(read.is_err());
            all.push(read);
        }
        if skipped > 0 {
            let reason = format!("{skipped} more parts of the message are no events");
            all.push(Err((reason.into(), String::new())));
        }
        all
    }

    fn auto(
        &self,
        topic: &str,
        text: &str,
        receipt: Receipt<'_>,
        kinds: &Kinds,
    ) -> Result<Vec<Read>, Text> {
        let begins = text.trim_start();
        if begins.is_empty() {
            return Err(source_texts::payload_empty());
        }
        if begins.starts_with('[') {
            let parts: Vec<&RawValue> =
                serde_json::from_str(text).map_err(|error| error.to_string())?;
            if parts.iter().any(|part| is_senml(part.get())) {
                if parts.len() > RECORDS_MAX {
                    return Err(format!("a SenML pack has at most {RECORDS_MAX} records").into());
                }
                let mut pack = Pack::new(topic, &self.source, receipt, kinds.clone());
                pack.message_id =
                    quick_id(&[topic.as_bytes(), receipt.record.unwrap_or(text).as_bytes()]);
                // Somebody may put events of hearth's own beside the records.
                let one = |part: &&RawValue| match part.get() {
                    text if is_event(text) => Some(self.one(topic, text)),
                    text => pack.record(text),
                };
                return Ok(parts.iter().filter_map(one).collect());
            }
            return Ok(self.each(topic, parts.iter().map(|part| part.get().as_bytes())));
        }
        let lines = || text.lines().map(str::trim).filter(|line| !line.is_empty());
        // An event may itself be written over several lines.
        if is_object(begins) || !lines().any(is_object) {
            return Ok(vec![self.one(topic, text.trim())]);
        }
        Ok(self.each(topic, lines().map(str::as_bytes)))
    }

    /// An event or a `CloudEvent`. One that does not say its own source or id gets them here.
    fn one(&self, topic: &str, text: &str) -> Read {
        let complete = |event_id: &mut String, source: &mut String| {
            if source.is_empty() {
                source.clone_from(&self.source);
            }
            if event_id.is_empty() {
                // The same message has the same id whenever the broker sends it again.
                *event_id = content_id(&[source.as_str(), topic, text]);
            }
        };
        match events::event(text) {
            Ok(mut event) => {
                complete(&mut event.event_id, &mut event.source);
                Ok(event)
            }
            Err(_) if is_cloud(text) => named(text, |text| events::cloud_event(text.as_bytes())),
            Err(reason) => Err((reason.into(), completed(text, complete))),
        }
    }
}

fn named(text: &str, read: impl Fn(&str) -> Result<Event, String>) -> Read {
    read(text).map_err(|reason| (reason.into(), text.to_owned()))
}

/// What a mapping could not read, by the source and the id that its event would have had.
fn unread(refusal: &Refusal, payload: &str) -> String {
    let is_json = serde_json::from_str::<&RawValue>(payload).is_ok();
    let payload =
        if is_json { payload.trim().to_owned() } else { Value::from(payload).to_string() };
    let (source, id) = (Value::from(&*refusal.source), Value::from(&*refusal.event_id));
    // In this order: of what is long the beginning is kept.
    format!(r#"{{"source":{source},"event_id":{id},"payload":{payload}}}"#)
}

/// What is no event yet with id and source in it, so that it can be sent again as it is once it is one.
fn completed(text: &str, complete: impl Fn(&mut String, &mut String)) -> String {
    let Ok(mut fields) = serde_json::from_str::<Map<String, Value>>(text) else {
        return text.to_owned();
    };
    let said = |name: &str| match fields.get(name) {
        None => Some(String::new()),
        Some(value) => value.as_str().map(str::to_owned),
    };
    let (Some(mut event_id), Some(mut source)) = (said("event_id"), said("source")) else {
        return text.to_owned();
    };
    complete(&mut event_id, &mut source);
    fields.insert("event_id".to_owned(), event_id.into());
    fields.insert("source".to_owned(), source.into());
    Value::Object(fields).to_string()
}

fn is_object(text: &str) -> bool {
    text.starts_with('{') && serde_json::from_str::<&RawValue>(text).is_ok()
}

fn is_cloud(text: &str) -> bool {
    serde_json::from_str::<Marks<'_>>(text).is_ok_and(|marks| marks.specversion.is_some())
}

/// Whether it can only be meant as an event or a `CloudEvent`.
fn is_event(text: &str) -> bool {
    let is_one = |marks: Marks<'_>| marks.specversion.is_some() || marks.device_id.is_some();
    serde_json::from_str::<Marks<'_>>(text).is_ok_and(is_one)
}

/// An alarm counts even without a device.
fn may_be_event(text: &str) -> bool {
    text.starts_with('{') && (text.contains("\"kind\"") || is_event(text))
}

fn is_senml(text: &str) -> bool {
    let is_record = |marks: Marks<'_>| marks.bn.is_some() || marks.n.is_some() || marks.v.is_some();
    text.starts_with(['{', '[']) && serde_json::from_str::<Marks<'_>>(text).is_ok_and(is_record)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_US: i64 = 1_790_000_000_000_000;

    fn read(payload: impl AsRef<[u8]>) -> Result<Vec<Read>, Text> {
        let payload = payload.as_ref();
        let message = Message {
            topic: "home/1",
            payload,
            receipt: Receipt { at_us: NOW_US, ..Receipt::default() },
            attributes: &[],
        };
        Reader::new("b", None).read(message, &Kinds::default())
    }

    #[test]
    fn events_cloud_events_and_senml_are_told_apart() {
        let line = r#"{"device_id":"d","kind":"gas","event_time_us":1780000000000000,"value":5}"#;
        let events = read(format!("{line}\n\n{line}\n{{\"kind\":1}}")).unwrap();
        let first = events[0].as_ref().unwrap();
        assert_eq!((first.source.as_str(), first.event_id.len()), ("b", 24));
        assert_eq!(events[1].as_ref().unwrap(), first, "the same line is the same event");
        assert!(events[2].as_ref().unwrap_err().1.contains("kind"));
        let cloud = format!(r#"{{"specversion":"1.0","id":"7","source":"g","data":{line}}}"#);
        assert_eq!(read(&cloud).unwrap()[0].as_ref().unwrap().event_id, "7");
        let both = read(format!("[{cloud},{{\"specversion\":\"1.0\"}}]")).unwrap();
        assert!(both[0].is_ok() && both[1].is_err());
        let senml = r#"[{"bn":"urn:dev:d1:","n":"gas","u":"%LEL","t":1780000000,"v":5}]"#;
        assert_eq!(read(senml).unwrap()[0].as_ref().unwrap().device_id, "urn:dev:d1");
    }

    #[test]
    fn a_list_of_events_is_as_many_events() {
        let event = |id: &str| {
            format!(
                r#"{{"event_id":"{id}","device_id":"d","kind":"gas","event_time_us":1,"value":5}}"#
            )
        };
        let two = read(format!("[{},\n{}]", event("l1"), event("l2"))).unwrap();
        let ids: Vec<_> = two.iter().map(|each| each.as_ref().unwrap().event_id.as_str()).collect();
        assert_eq!(ids, ["l1", "l2"]);
        let other = read(r#"[{"device":"x","temperature":21.5}]"#).unwrap();
        assert!(other[0].as_ref().unwrap_err().0.contains("unknown field"), "{other:?}");
        assert!(read("[]").unwrap().is_empty(), "of which the intake makes a letter");
    }

    #[test]
    fn an_event_may_be_written_over_several_lines() {
        let pretty = "{\n  \"device_id\": \"d\",\n  \"kind\": \"gas\",\n  \"value\": 5\n}\n";
        let read_one = read(pretty).unwrap();
        assert_eq!((read_one.len(), read_one[0].as_ref().unwrap().value), (1, 5.0));
        let broken = read(pretty.replace("5\n", "5,\n")).unwrap();
        assert_eq!(broken.len(), 1);
        assert!(broken[0].as_ref().unwrap_err().1.contains("device_id"), "{broken:?}");
    }

    /// Once this version knows the field, the letter can be sent as it is.
    #[test]
    fn what_is_no_event_yet_keeps_the_id_it_would_have() {
        let line = r#"{"device_id":"d","kind":"gas","value":5}"#;
        let newer = line.replace("5}", "5,\"mood\":1}");
        let both = read(format!("{line}\n{newer}")).unwrap();
        let (reason, text) = both[1].as_ref().unwrap_err();
        assert!(reason.contains("mood"), "{reason}");
        let kept: Value = serde_json::from_str(text).unwrap();
        assert_eq!(kept["source"], "b");
        assert_eq!(kept["event_id"], content_id(&["b", "home/1", &newer]));
    }

    #[test]
    fn an_event_beside_senml_is_an_event() {
        let event = r#"{"device_id":"d","kind":"gas","event_time_us":1780000000000000,"value":5}"#;
        let both = read(format!(r#"[{{"n":"x:gas","v":"n/a"}},{event},{{"n":"x:gas","v":2}}]"#));
        let both = both.unwrap();
        assert!(both[0].as_ref().unwrap_err().0.contains("n/a"), "{both:?}");
        assert_eq!(both[1].as_ref().unwrap().device_id, "d");
        assert_eq!((both.len(), both[2].as_ref().unwrap().value), (3, 2.0));
    }

    #[test]
    fn a_line_that_is_no_text_costs_no_other_and_a_mark_is_passed_over() {
        let line = r#"{"device_id":"d","kind":"gas","value":5}"#;
        let marked = read(format!("\u{feff}{line}")).unwrap();
        assert!(marked[0].is_ok(), "{marked:?}");
        let mixed = [line.as_bytes(), b"\n{\"device_id\":\"\xcd\xf5\"}\r\n\n", line.as_bytes()];
        let mixed = read(mixed.concat()).unwrap();
        assert_eq!(mixed.iter().map(Result::is_ok).collect::<Vec<_>>(), [true, false, true]);
        assert_eq!(mixed[1].as_ref().unwrap_err().0, NOT_UTF8);
        assert!(read(b"\xff\xfe").unwrap_err().contains("UTF-8"));
    }

    #[test]
    fn what_the_broker_kept_is_the_same_event_at_each_connection() {
        let reader = Reader::new("b", None);
        let ids = |is_retained| {
            let payload = br#"[{"n":"x:gas","v":7}]"#;
            [0, 3_600_000_000].map(|later_us| {
                let receipt =
                    Receipt { at_us: NOW_US + later_us, is_retained, ..Receipt::default() };
                let message = Message { topic: "home/1", payload, receipt, attributes: &[] };
                let read = reader.read(message, &Kinds::default()).unwrap();
                read[0].as_ref().unwrap().event_id.clone()
            })
        };
        let ([first, again], [now, later]) = (ids(true), ids(false));
        assert!(first == again && now != later);
    }

    #[test]
    fn what_a_mapping_cannot_read_is_a_letter_with_its_id() {
        let id = |payload| {
            let refusal =
                Refusal { reason: "r".into(), source: "s".to_owned(), event_id: "i.2".to_owned() };
            serde_json::from_str::<Value>(&unread(&refusal, payload)).unwrap()
        };
        let kept = id(r#" {"gas":13} "#);
        assert_eq!((&kept["event_id"], &kept["payload"]["gas"]), (&"i.2".into(), &13.into()));
        assert_eq!(id("ON")["payload"], "ON");
    }

    #[test]
    fn poison_is_named() {
        assert!(read("").unwrap_err().contains("empty"));
        assert!(read("[1,").unwrap_err().contains("EOF"));
        assert!(read("ON").unwrap()[0].as_ref().unwrap_err().0.contains("JSON object"));
    }
}
