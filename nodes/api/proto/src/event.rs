//! Events as messages and back.

use crate::hearth;
use schema::samples::Samples;
use schema::{Event, EventRef};

impl From<Event> for hearth::Event {
    fn from(event: Event) -> Self {
        Self {
            event_id: event.event_id,
            device_id: event.device_id,
            kind: event.kind,
            event_time_us: event.event_time_us,
            value: event.value,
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
        Self {
            event_id: &message.event_id,
            device_id: &message.device_id,
            kind: &message.kind,
            event_time_us: message.event_time_us,
            value: message.value,
            unit: &message.unit,
            source: &message.source,
            boot_id: message.boot_id,
            seq: message.seq,
            attributes,
            samples: Samples::of(message.interval_us, &message.values),
        }
    }
}
