//! Events as messages and back.

use crate::hearth;
use schema::event::REPLAY;
use schema::marks::STATE;
use schema::samples::Samples;
use schema::{Event, EventRef, Kind};

impl From<Event> for hearth::Event {
    fn from(event: Event) -> Self {
        Self {
            event_id: event.event_id,
            device_id: event.device_id,
            kind: event.kind,
            event_time_us: event.event_time_us,
            value: Some(event.value),
            unit: event.unit,
            source: event.source,
            boot_id: event.boot_id,
            seq: event.seq,
            interval_us: event.interval_us,
            values: event.values,
            attributes: event.attributes.into_iter().collect(),
        }
    }
}

impl<'a> From<&'a hearth::Event> for EventRef<'a> {
    fn from(message: &'a hearth::Event) -> Self {
        let named = message.attributes.iter();
        let mut attributes: Vec<_> =
            named.map(|(key, value)| (key.as_str(), value.as_str())).collect();
        attributes.sort_unstable();
        let event = Self {
            event_id: &message.event_id,
            device_id: &message.device_id,
            kind: &message.kind,
            event_time_us: message.event_time_us,
            value: 0.0,
            unit: &message.unit,
            source: &message.source,
            boot_id: message.boot_id,
            seq: message.seq,
            attributes,
            samples: Samples::of(message.interval_us, &message.values),
        };
        Self { value: message.value.unwrap_or_else(|| unset_value(&event)), ..event }
    }
}

/// The value of a message that has none. Many stubs leave out a 0, but a live press or fall without a value may as
/// well be an alarm, so its value is unknown.
pub(crate) fn unset_value(event: &EventRef<'_>) -> f64 {
    let is_occurrence =
        [Kind::Sos, Kind::Help, Kind::Fall].iter().any(|it| it.as_str() == event.kind);
    if is_occurrence && !event.has(REPLAY) && !event.has(STATE) { f64::NAN } else { 0.0 }
}
