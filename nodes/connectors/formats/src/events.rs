//! One event as text: in the field names of the protocol, or as a CloudEvent 1.0 in structured, batched or
//! binary mode.

use crate::lines::{NOT_UTF8, numbered, without_mark};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use schema::Event;
use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer as _};
use serde_json::value::RawValue;

/// One event, or why a text is none, with the text.
pub type Parsed = Result<Event, (String, String)>;

/// What of a CloudEvent counts here: its keys, its time and the event in `data`.
#[derive(Debug, Deserialize)]
struct CloudEvent {
    id: String,
    source: String,
    #[serde(default)]
    time: Option<String>,
    #[serde(default)]
    data: Event,
    /// The same, where the sender takes it for bytes.
    #[serde(default)]
    data_base64: Option<String>,
}

/// Several structured CloudEvents in one list; a bad one costs no other. Reading ends soon after the first `most`.
pub fn cloud_events(body: &[u8], most: usize) -> Result<Vec<Parsed>, String> {
    let all = elements(body, most)
        .map_err(|error| format!("the body is not a list of CloudEvents: {error}"))?;
    let one = |(each, number): (&&RawValue, usize)| {
        let named = |reason| (format!("event {number}: {reason}"), each.get().to_owned());
        cloud_event(each.get().as_bytes()).map_err(named)
    };
    Ok(all.iter().zip(1..).map(one).collect())
}

/// The first elements of a JSON list: one more than `most`, so that the caller can tell a list that is too long.
fn elements(list: &[u8], most: usize) -> serde_json::Result<Vec<&RawValue>> {
    struct First(usize);

    impl<'de> Visitor<'de> for First {
        type Value = Vec<&'de RawValue>;

        fn expecting(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            out.write_str("a list")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut list: A) -> Result<Self::Value, A::Error> {
            let mut first = Vec::new();
            while let Some(element) = list.next_element()? {
                if first.len() <= self.0 {
                    first.push(element);
                }
            }
            Ok(first)
        }
    }

    let mut reader = serde_json::Deserializer::from_slice(list);
    let first = reader.deserialize_seq(First(most))?;
    reader.end().map(|()| first)
}

/// The texts that may each be an event, in a body of any layout: a JSON list, an object with the list `events`, one
/// object, or lines.
pub fn texts(body: &[u8]) -> Box<dyn Iterator<Item = &[u8]> + '_> {
    /// No event is shorter, so the list of texts takes no more memory than the body.
    const EVENT_BYTES_MIN: usize = 16;

    #[derive(Deserialize)]
    struct Request<'a> {
        #[serde(borrow)]
        events: Option<&'a RawValue>,
    }

    let body = without_mark(body).trim_ascii();
    let object =
        serde_json::from_slice::<Request<'_>>(body).ok().filter(|_| body.starts_with(b"{"));
    let list = match object {
        Some(Request { events: Some(list) }) => list.get().as_bytes(),
        Some(_) => return Box::new(std::iter::once(body)),
        None => body,
    };
    match elements(list, body.len() / EVENT_BYTES_MIN) {
        Ok(all) => Box::new(all.into_iter().map(|it| it.get().as_bytes())),
        Err(_) => Box::new(numbered(body).map(|(_, line)| line)),
    }
}

/// One event a line; empty lines are passed over. The first bad line is the error.
#[cfg(test)]
pub(crate) fn ndjson(body: &[u8]) -> Result<Vec<Event>, String> {
    lines(body).map(|outcome| outcome.map_err(|(reason, _)| reason)).collect()
}

/// The same, where a bad line costs no other: each with what is wrong with it.
pub fn lines(body: &[u8]) -> impl Iterator<Item = Parsed> {
    numbered(body).map(|(number, line)| {
        let text = std::str::from_utf8(line).map_err(|_| NOT_UTF8.to_owned());
        text.and_then(event).map_err(|reason| {
            (format!("line {number}: {reason}"), String::from_utf8_lossy(line).into_owned())
        })
    })
}

/// An event in the field names of the protocol.
pub fn event(text: &str) -> Result<Event, String> {
    // A list would be taken as the fields in their order.
    if !text.trim_start().starts_with('{') {
        return Err("an event is a JSON object".to_owned());
    }
    crate::json::read(text.as_bytes()).map(Event::filled)
}

/// A structured CloudEvent with an event as its data.
pub fn cloud_event(text: &[u8]) -> Result<Event, String> {
    from_cloud(from_json(text, "a CloudEvent")?)
}

fn from_json<'a, T: Deserialize<'a>>(body: &'a [u8], what: &str) -> Result<T, String> {
    crate::json::read(body).map_err(|error| format!("the body is not {what}: {error}"))
}

/// A CloudEvent in binary mode as MQTT 5 has it: attributes under their own names beside the event.
pub fn binary_cloud_event(
    attribute: impl Fn(&str) -> Option<String>,
    text: &str,
) -> Result<Event, String> {
    let needed = |name: &str| {
        let value = attribute(name).filter(|value| !value.is_empty());
        value.ok_or_else(|| format!("a binary CloudEvent needs the user property {name}"))
    };
    cloud_event_of((needed("id")?, needed("source")?, attribute("time")), text.as_bytes())
}

/// One whose attributes stand apart from its event.
pub fn cloud_event_of(
    (id, source, time): (String, String, Option<String>),
    body: &[u8],
) -> Result<Event, String> {
    let data = from_json(body, "the event in the body of a binary CloudEvent")?;
    from_cloud(CloudEvent { id, source, time, data, data_base64: None })
}

/// `id` and `source` are the key; `time`, where given, is the event time.
fn from_cloud(cloud: CloudEvent) -> Result<Event, String> {
    let mut event = match cloud.data_base64 {
        None => cloud.data,
        Some(text) => {
            let bytes = BASE64.decode(&text).map_err(|error| format!("data_base64: {error}"))?;
            crate::json::read(&bytes)
                .map_err(|error| format!("data_base64 is not an event: {error}"))?
        }
    };
    if let Some(time) = cloud.time {
        let parsed = chrono::DateTime::parse_from_rfc3339(&time);
        event.event_time_us =
            parsed.map_err(|error| format!("time {time:?}: {error}"))?.timestamp_micros();
    }
    event.event_id = cloud.id;
    event.source = cloud.source;
    Ok(event.filled())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_that_is_left_out_is_no_zero() {
        let read = |text: &str| event(text).unwrap().value;
        for value in ["", r#","value":null"#] {
            let of = |kind: &str| read(&format!(r#"{{"kind":"{kind}"{value}}}"#));
            for kind in ["sos", "smoke", "fall", "help", "motion", "heartbeat"] {
                assert_eq!(of(kind).to_bits(), 1.0_f64.to_bits(), "{kind}");
            }
            for kind in ["gas", "co", "respiration", "heart_rate", "bed", "battery", "none"] {
                assert!(of(kind).is_nan(), "{kind}");
            }
        }
        assert_eq!(read(r#"{"kind":"sos","value":0}"#).to_bits(), 0);
    }

    #[test]
    fn a_wrong_line_is_named() {
        let said = ndjson(b"{}\n\n{\"evnt_id\":1}\n").unwrap_err();
        assert!(said.starts_with("line 3: unknown field `evnt_id`"), "{said}");
        let said = ndjson(br#"["1","d","gas",1767225600000000,5,"","g"]"#).unwrap_err();
        assert!(said.starts_with("line 1: an event is"), "{said}");
    }

    #[test]
    fn a_structured_cloud_event_may_hold_its_data_as_base64() {
        let data = BASE64.encode(br#"{"device_id":"d","kind":"gas","value":5}"#);
        let event =
            cloud_event(format!(r#"{{"id":"1","source":"g","data_base64":"{data}"}}"#).as_bytes());
        assert_eq!(event.unwrap().device_id, "d");
        let said = cloud_event(br#"{"id":"1","source":"g","data_base64":"e30"}"#).unwrap_err();
        assert!(said.starts_with("data_base64"), "{said}");
    }
}
