//! Messages that neither their transport nor a clock identifies. Their events arrive with a hash of the content as
//! their id, and get a new one here if the order of messages shows that they are no repeat.

use super::State;
use super::dedup::fingerprint;
use crate::migrate::old;
use schema::calendar::MINUTE_US;
use schema::event::REPLAY;
use schema::marks::{self, Delivery};
use schema::{EventRef, Kind, fixed};
use xxhash_rust::xxh3::xxh3_64;

/// An equal message within this time is a publisher's retry, or comes through a second broker.
const RETRY_US: i64 = 2_000_000;
/// The same for a message that the broker has flagged as a redelivery.
const REDELIVERY_US: i64 = 2 * MINUTE_US;

pub(crate) struct Identity {
    id: String,
    /// The message was retained, and its alarm began or ended while nobody listened.
    is_missed_change: bool,
}

impl Identity {
    pub(crate) fn apply<'a>(&'a self, event: &EventRef<'a>) -> EventRef<'a> {
        let mut event = EventRef { event_id: &self.id, ..event.clone() };
        if self.is_missed_change {
            event.attributes.retain(|(name, _)| *name != REPLAY);
            event.attributes.push((marks::DOUBT, marks::doubts::RETAINED));
        }
        event
    }
}

/// `None` if the event stays as it was sent.
#[inline]
pub(crate) fn identify(
    state: &mut State,
    event: &EventRef<'_>,
    kind: Kind,
    device: Option<usize>,
) -> Option<Identity> {
    let delivery = Delivery::of(event)
        .filter(|it| *it != Delivery::Identified && !old::IGNORES_TRANSPORT.applies(state.level))?;
    let device = device.or_else(|| super::unknown_devices::slot(state, event, kind))?;
    let is_retained = delivery == Delivery::Retained;
    let number = if event.has(marks::RECEIVED) && !is_retained {
        first_receipt_us(state, event, kind, device, delivery)? as u64
    } else {
        is_change(state, event, kind, device as u32, delivery).then_some(state.events_total)?
    };
    if !old::NO_ALARM_RESULTS.applies(state.level)
        && rules::is_undated(event)
        && !state.monitor.conditions.plan().may_be_alarm(kind, event.value)
    {
        rules::doubt_alarm(&mut state.monitor.conditions, device as u32, kind, event);
        return None;
    }
    Some(Identity {
        id: super::admission::with_suffix(event.event_id, &format!("@{number:x}")),
        is_missed_change: is_retained,
    })
}

/// When the device's run of equal messages began. The events of a message share their id up to the first dot.
fn first_receipt_us(
    state: &mut State,
    event: &EventRef<'_>,
    kind: Kind,
    device: usize,
    delivery: Delivery,
) -> Option<i64> {
    // A list of changes, such as on and off, can be equal to the last one and still be a new episode.
    let is_change = delivery == Delivery::First
        && event.has(marks::STATE)
        && !event.has(marks::SELF_TEST)
        && (state.monitor.conditions.kept().previous.last(device as u32, kind))
            .is_some_and(|(_, last)| (last > 0) != (event.value > 0.0));
    let hash = xxh3_64(event.event_id.split('.').next()?.as_bytes());
    let last = state.monitor.conditions.states_mut().last_messages.get_or_grow(device)?;
    let within_us = if delivery == Delivery::Again { REDELIVERY_US } else { RETRY_US };
    if is_change || last.0 != hash || (event.event_time_us - last.1).abs() > within_us {
        *last = (hash, event.event_time_us);
    }
    Some(last.1)
}

/// Whether an event changes an alarm, although it is retained or its id is known.
fn is_change(
    state: &State,
    event: &EventRef<'_>,
    kind: Kind,
    device: u32,
    delivery: Delivery,
) -> bool {
    let conditions = &state.monitor.conditions;
    let is_alarm = |value| conditions.plan().may_be_alarm(kind, value);
    if rules::is_undated(event)
        && let Some(was_on) = conditions.kept().states.was_on(device, kind, event)
    {
        return was_on != is_alarm(event.value);
    }
    let is_known = || state.dedup.holds(fingerprint(event.source, event.event_id));
    let Some((last_us, last)) = conditions.kept().previous.last(device, kind) else {
        return rules::is_undated(event) && is_alarm(event.value) && !is_known();
    };
    let differs = fixed::to_micros(event.value) != Some(last)
        && (is_alarm(event.value) || is_alarm(fixed::from_micros(last)));
    differs
        && match delivery {
            Delivery::Retained => {
                rules::is_undated(event) || (event.has(REPLAY) && event.event_time_us > last_us)
            }
            // A clock that counts seconds, or has stopped, gives on, off and on one time.
            Delivery::First => event.event_time_us == last_us && is_known(),
            Delivery::Again | Delivery::Identified => false,
        }
}
