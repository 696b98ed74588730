//! Events as they were sent, read where they lie: a text of one is copied once, into the log.

use crate::hearth;
use prost::bytes::{Buf as _, Bytes};
use prost::encoding::{self, DecodeContext, WireType};
use prost::{DecodeError, Message as _};
use schema::EventRef;
use schema::event::ATTRIBUTES_MAX;
use schema::samples::Samples;
use std::ops::Range;
use tonic::Status;
use tonic::codec::{Codec, DecodeBuf, Decoder};
use tonic_prost::ProstEncoder;

/// On the wire an [`hearth::AppendRequest`], with each event still in its bytes.
#[derive(Debug, Default)]
pub struct SentEvents {
    bytes: Bytes,
    events: Vec<Range<usize>>,
    pub request_id: String,
}

impl SentEvents {
    /// The numbers are those of `AppendRequest` in `hearth.proto`.
    fn of(bytes: Bytes) -> Result<Self, DecodeError> {
        let (mut rest, mut sent) = (&bytes[..], Self::default());
        while !rest.is_empty() {
            let (number, wire) = encoding::decode_key(&mut rest)?;
            let (mut field, context) = (rest, DecodeContext::default());
            if number == 2 {
                encoding::string::merge(wire, &mut sent.request_id, &mut rest, context)?;
                continue;
            }
            encoding::skip_field(wire, number, &mut rest, context)?;
            if number == 1 {
                encoding::check_wire_type(WireType::LengthDelimited, wire)?;
                encoding::decode_varint(&mut field)?;
                sent.events.push(bytes.len() - field.len()..bytes.len() - rest.len());
            }
        }
        Ok(Self { bytes, ..sent })
    }

    /// How many events it has.
    pub fn count(&self) -> usize {
        self.events.len()
    }

    /// Keeps the first `most` events that pass a test.
    pub fn keep(&mut self, most: usize, mut test: impl FnMut(&EventRef<'_>) -> bool) {
        let passes = |at: &Range<usize>| {
            hearth::Event::decode(&self.bytes[at.clone()])
                .is_ok_and(|it| test(&EventRef::from(&it)))
        };
        self.events =
            std::mem::take(&mut self.events).into_iter().filter(passes).take(most).collect();
    }

    /// Lends the events to `work`. What the quick way does not expect, such as a field of a later protocol, is left
    /// to prost, which has the last word.
    pub fn read<T>(&self, work: impl FnOnce(Vec<EventRef<'_>>) -> T) -> Result<T, Status> {
        let each = self.events.iter().map(|at| &self.bytes[at.clone()]);
        let mut quick = Vec::with_capacity(self.count());
        quick.extend(each.clone().map_while(|bytes| Fields(bytes).event()));
        if quick.len() == self.count() {
            return Ok(work(quick));
        }
        let messages: Result<Vec<_>, _> = each.map(hearth::Event::decode).collect();
        let messages = messages.map_err(|error| unreadable(&error))?;
        Ok(work(messages.iter().map(EventRef::from).collect()))
    }
}

/// Takes a request as one piece: prost would count a handle up and down for each event.
#[derive(Debug, Default)]
pub(crate) struct SentCodec;

impl Codec for SentCodec {
    type Encode = hearth::AppendResponse;
    type Decode = SentEvents;
    type Encoder = ProstEncoder<Self::Encode>;
    type Decoder = Self;

    fn encoder(&mut self) -> Self::Encoder {
        ProstEncoder::default()
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Decoder for SentCodec {
    type Item = SentEvents;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<SentEvents>, Status> {
        let sent = SentEvents::of(from.copy_to_bytes(from.remaining()));
        sent.map(Some).map_err(|error| unreadable(&error))
    }
}

/// The code is the one that gRPC has for a message that cannot be read.
pub(crate) fn unreadable(error: &DecodeError) -> Status {
    Status::internal(error.to_string())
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
        let (mut event, mut value) = (EventRef::default(), None);
        while let Some(field) = self.field() {
            match field {
                (1, BYTES) => event.event_id = self.text()?,
                (2, BYTES) => event.device_id = self.text()?,
                (3, BYTES) => event.kind = self.text()?,
                (4, NUMBER) => event.event_time_us = self.number()? as i64,
                (5, REAL) => value = Some(f64::from_le_bytes(self.take(8)?.try_into().ok()?)),
                (6, BYTES) => event.unit = self.text()?,
                (7, BYTES) => event.source = self.text()?,
                (8, NUMBER) => event.boot_id = self.number()? as u32,
                (9, NUMBER) => event.seq = self.number()?,
                (11, NUMBER) => {
                    event.samples.get_or_insert_default().interval_us = self.number()? as i64;
                }
                (12, BYTES) => {
                    let (floats, []) = self.bytes()?.as_chunks() else { return None };
                    let values = &mut event.samples.get_or_insert_default().values;
                    values.extend(floats.iter().copied().map(f32::from_le_bytes));
                }
                (15, BYTES) if event.attributes.len() < ATTRIBUTES_MAX => {
                    event.attributes.push(Fields(self.bytes()?).attribute()?);
                }
                _ => return None,
            }
        }
        event.value = value.unwrap_or_else(|| crate::event::unset_value(&event));
        event.samples.take_if(|samples| **samples == Samples::default());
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
        encoding::decode_varint(&mut self.0).ok()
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
            value: Some(2.5),
            unit: "%LEL".to_owned(),
            source: "gateway-7".to_owned(),
            boot_id: u32::MAX,
            seq: u64::MAX,
            interval_us: 40_000,
            values: vec![0.5, -1.0, 9.8],
            attributes: [("room".to_owned(), "厨房".to_owned())].into(),
        }
    }

    /// As texts: a value that is no number equals none.
    fn read(bytes: &[u8]) -> Result<String, String> {
        let (events, bytes) = (vec![0..0, 0..bytes.len()], Bytes::copy_from_slice(bytes));
        SentEvents { bytes, events, ..SentEvents::default() }
            .read(|events| format!("{:?}", events[1]))
            .map_err(|status| status.message().to_owned())
    }

    fn event(input: &[u8]) -> Said {
        let by_prost = hearth::Event::decode(input).map(|it| format!("{:?}", EventRef::from(&it)));
        let by_prost = by_prost.map_err(|error| error.to_string());
        assert_eq!(read(input), by_prost);
        by_prost.map(drop)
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

    fn request(input: &[u8]) -> Said {
        let by_prost = hearth::AppendRequest::decode(input).map(|it| {
            let events: Vec<_> = it.events.iter().map(EventRef::from).collect();
            format!("{:?} {events:?}", it.request_id)
        });
        let sent = SentEvents::of(Bytes::copy_from_slice(input)).map_err(|it| unreadable(&it));
        let read = sent.and_then(|it| it.read(|events| format!("{:?} {events:?}", it.request_id)));
        assert_eq!(read.as_ref().ok(), by_prost.as_ref().ok());
        read.map(drop).map_err(|error| error.to_string())
    }

    #[test]
    fn garbage_around_the_events_is_read_as_prost_reads_it() {
        let events = vec![full(), hearth::Event::default()];
        let one = hearth::AppendRequest { events, request_id: "请求".to_owned() }.encode_to_vec();
        let of_a_later_protocol = [0x18, 0x07, 0x22, 0x01, 0x0a, 0x2b, 0x08, 0x01, 0x2c];
        let examples = [[&one[..], &of_a_later_protocol, &one].concat(), one];
        Target::new("a request of events by gRPC", request).taking(examples).run();
    }

    #[test]
    fn a_request_with_every_field_is_read_the_quick_way() {
        let mut event = full();
        event.attributes.extend(["b", "a", "c"].map(|name| (name.to_owned(), String::new())));
        let request = hearth::AppendRequest { events: vec![event], request_id: "r".to_owned() };
        let sent = SentEvents::of(request.encode_to_vec().into()).unwrap();
        assert_eq!(sent.request_id, request.request_id);
        let bytes = &sent.bytes[sent.events[0].clone()];
        assert_eq!(Fields(bytes).event(), Some(EventRef::from(&request.events[0])));
    }
}
