//! Events as they were sent, read where they lie: a text of one is copied once, into the log.

use crate::hearth;
use features::EventRef;
use features::event::ATTRIBUTES_MAX;
use prost::bytes::Bytes;
use prost::{DecodeError, Message};

/// On the wire an [`hearth::AppendRequest`], with each event still in its bytes.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct SentEvents {
    #[prost(bytes = "bytes", repeated, tag = "1")]
    pub events: Vec<Bytes>,
    #[prost(string, tag = "2")]
    pub request_id: String,
}

impl SentEvents {
    /// Lends the events to `work`. What the quick way does not expect, such as a field of a later protocol, is left
    /// to prost, which has the last word.
    pub fn read<T>(&self, work: impl FnOnce(Vec<EventRef<'_>>) -> T) -> Result<T, DecodeError> {
        let mut quick = Vec::with_capacity(self.events.len());
        quick.extend(self.events.iter().map_while(|bytes| Fields(bytes).event()));
        if quick.len() == self.events.len() {
            return Ok(work(quick));
        }
        let messages = self.events.iter().map(|bytes| hearth::Event::decode(bytes.as_ref()));
        let messages = messages.collect::<Result<Vec<_>, _>>()?;
        Ok(work(messages.iter().map(EventRef::from).collect()))
    }
}

/// The wire types of Protocol Buffers.
const NUMBER: u8 = 0;
const REAL: u8 = 1;
const BYTES: u8 = 2;

/// What is left of a message.
struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    /// The numbers are those of `Event` in `hearth.proto`.
    #[inline]
    fn event(mut self) -> Option<EventRef<'a>> {
        let mut event = EventRef::default();
        while let Some(field) = self.field() {
            match field {
                (1, BYTES) => event.event_id = self.text()?,
                (2, BYTES) => event.device_id = self.text()?,
                (3, BYTES) => event.kind = self.text()?,
                (4, NUMBER) => event.event_time_us = self.number()? as i64,
                (5, REAL) => event.value = f64::from_le_bytes(self.take(8)?.try_into().ok()?),
                (6, BYTES) => event.unit = self.text()?,
                (7, BYTES) => event.source = self.text()?,
                (8, NUMBER) => event.boot_id = self.number()? as u32,
                (9, NUMBER) => event.seq = self.number()?,
                (15, BYTES) if event.attributes.len() < ATTRIBUTES_MAX => {
                    event.attributes.push(Fields(self.bytes()?).attribute()?);
                }
                _ => return None,
            }
        }
        event.attributes.sort_unstable();
        event.attributes.is_sorted_by(|one, next| one.0 < next.0).then_some(event)
    }

    fn attribute(mut self) -> Option<(&'a str, &'a str)> {
        let (mut name, mut value) = ("", "");
        while let Some(field) = self.field() {
            match field {
                (1, BYTES) => name = self.text()?,
                (2, BYTES) => value = self.text()?,
                _ => return None,
            }
        }
        Some((name, value))
    }

    /// The next field's number and type; a number above 15 where they take more than a byte.
    #[inline]
    fn field(&mut self) -> Option<(u8, u8)> {
        let key = *self.take(1)?.first()?;
        Some((key >> 3, key & 7))
    }

    #[inline]
    fn text(&mut self) -> Option<&'a str> {
        std::str::from_utf8(self.bytes()?).ok()
    }

    #[inline]
    fn bytes(&mut self) -> Option<&'a [u8]> {
        let length = usize::try_from(self.number()?).ok()?;
        self.take(length)
    }

    #[inline]
    fn number(&mut self) -> Option<u64> {
        prost::encoding::decode_varint(&mut self.0).ok()
    }

    #[inline]
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        self.0.split_off(..length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use fuzz::{Said, Target};

    fn full() -> hearth::Event {
        hearth::Event {
            event_id: "e".repeat(200),
            device_id: "门-0001".to_owned(),
            kind: "gas".to_owned(),
            event_time_us: -5,
            value: 2.5,
            unit: "%LEL".to_owned(),
            source: "gateway-7".to_owned(),
            boot_id: u32::MAX,
            seq: u64::MAX,
            attributes: [("room".to_owned(), "厨房".to_owned())].into(),
        }
    }

    /// As texts: a value that is no number equals none.
    fn read(bytes: &[u8]) -> Result<String, DecodeError> {
        let events = vec![Bytes::new(), Bytes::copy_from_slice(bytes)];
        SentEvents { events, ..SentEvents::default() }.read(|events| format!("{:?}", events[1]))
    }

    fn event(input: &[u8]) -> Said {
        let by_prost = hearth::Event::decode(input).map(|it| format!("{:?}", EventRef::from(&it)));
        assert_eq!(read(input), by_prost);
        by_prost.map(drop).map_err(|error| error.to_string())
    }

    #[test]
    fn garbage_is_read_as_prost_reads_it() {
        let plain = hearth::Event { event_id: "e-1".to_owned(), seq: 1, ..Default::default() };
        let named = |name: &str, value: &str| {
            let attributes = [(name.to_owned(), value.to_owned())].into();
            hearth::Event { attributes, ..Default::default() }.encode_to_vec()
        };
        let of_a_later_protocol = vec![0x80, 0x01, 0x07];
        let examples = [
            full().encode_to_vec(),
            // Of a field that comes twice, and of a name, the last counts.
            [full().encode_to_vec(), plain.encode_to_vec()].concat(),
            [named("b", "2"), named("", ""), named("b", "1")].concat(),
            [named("b", ""), named("a", "1")].concat(),
            [plain.encode_to_vec(), of_a_later_protocol].concat(),
        ];
        Target::new("an event by gRPC", event).taking(examples).run();
    }

    #[test]
    fn a_request_with_every_field_is_read_the_quick_way() {
        let mut event = full();
        event.attributes.extend(["b", "a", "c"].map(|name| (name.to_owned(), String::new())));
        let request = hearth::AppendRequest { events: vec![event], request_id: "r".to_owned() };
        let sent = SentEvents::decode(request.encode_to_vec().as_slice()).unwrap();
        assert_eq!(sent.request_id, request.request_id);
        assert_eq!(Fields(&sent.events[0]).event(), Some(EventRef::from(&request.events[0])));
    }
}
