//! Whether an event is new, a retry, or another event under an id that was used before.

use super::State;
use super::dedup::{fingerprint, with_content};
use super::doubts::UNSET_CLOCK_US;
use super::lookahead::Coming;
use crate::migrate::old;
use rules::{is_replay, is_undated};
use schema::calendar::{HOUR_US, MINUTE_US};
use schema::event::ID_BYTES_MAX;
use schema::{EventRef, Kind, marks};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// In place of a period: an alarm of a replay paged nobody, so the same alarm sent live is no duplicate of it.
const REPLAYED: i64 = -1;

pub(crate) enum Admission {
    New,
    Duplicate,
    /// The id is known with other content. The event is stored under this one.
    Conflict(String),
}

#[inline]
pub(crate) fn admit(
    state: &mut State,
    event: &EventRef<'_>,
    kind: Kind,
    coming: Coming,
) -> Admission {
    let key = coming.key;
    if old::DEDUPLICATES_BY_ID.applies(state.level) {
        return if state.dedup.admit_key(key) { Admission::New } else { Admission::Duplicate };
    }
    if crate::corrections::is_resent(state, key, event, kind) {
        return Admission::Duplicate;
    }
    let period = retry_period(state, event, kind);
    let is_silenced =
        is_replay(event) && state.monitor.conditions.plan().is_alarm(kind, event.value);
    let content = content_hash(event, kind, if is_silenced { Some(REPLAYED) } else { period });
    let Some(known) = state.dedup.known_or_admit(with_content(key, content)) else {
        return Admission::New;
    };
    let is_history = event.has(marks::BACKLOG)
        || state.monitor.conditions.is_past(event.event_time_us, state.clock_us);
    let other =
        period.map(|period| period - 1).or((is_history && !is_silenced).then_some(REPLAYED));
    let earlier = content_hash(event, kind, other);
    let is_retry = if known == key {
        !is_new_since_upgrade(state, event, kind, coming.device)
    } else {
        known == with_content(key, content) || known == with_content(key, earlier)
    };
    if is_retry || is_undated(event) {
        return Admission::Duplicate;
    }
    let renamed = |content: u64| {
        let id = conflict_id(event.event_id, content);
        (with_content(fingerprint(event.source, &id), content), id)
    };
    if earlier != content && state.dedup.holds(renamed(earlier).0) {
        return Admission::Duplicate;
    }
    let (key, id) = renamed(content);
    if state.dedup.admit_key(key) { Admission::Conflict(id) } else { Admission::Duplicate }
}

/// Without a working clock two events can be equal in every byte. Such an event is a retry only within the
/// period of its first receipt and the next one. Returns the number of the present period.
#[inline]
fn retry_period(state: &State, event: &EventRef<'_>, kind: Kind) -> Option<i64> {
    let is_received = event.has(marks::RECEIVED);
    let has_clock = !is_received && event.event_time_us > state.clock_us - UNSET_CLOCK_US;
    let is_identified = || {
        let delivery =
            marks::Delivery::of(event).filter(|_| !old::IGNORES_TRANSPORT.applies(state.level));
        delivery.is_some_and(|it| is_received || it == marks::Delivery::Identified)
    };
    if has_clock || is_identified() || is_replay(event) || event.has(marks::BACKLOG) {
        return None;
    }
    if state.monitor.conditions.plan().is_alarm(kind, event.value) {
        return Some(state.clock_us / MINUTE_US);
    }
    is_received.then_some(state.clock_us / HOUR_US)
}

/// Leaves out the unit's spelling and the attributes, which may differ between two deliveries.
#[inline]
fn content_hash(event: &EventRef<'_>, kind: Kind, period: Option<i64>) -> u64 {
    let sent_time = event.attribute(marks::RECEIVED);
    let numbers = [
        sent_time.map_or(event.event_time_us as u64, |text| xxh3_64(text.as_bytes())),
        // Protobuf may drop the sign of a zero.
        if event.value == 0.0 { 0 } else { event.value.to_bits() },
        event.seq,
        // The code's low byte stands where the whole code of version 1.1 did.
        (u64::from(kind.code() >> 8) << 40)
            | (u64::from(event.boot_id) << 8)
            | u64::from(kind.code() as u8),
        period.unwrap_or(0) as u64,
    ];
    let device = xxh3_64(event.device_id.as_bytes());
    let hash = xxh3_64_with_seed(numbers.map(u64::to_le_bytes).as_flattened(), device);
    let Some(samples) = &event.samples else { return hash };
    let bytes: Vec<[u8; 4]> = samples.values.iter().copied().map(f32::to_le_bytes).collect();
    xxh3_64_with_seed(bytes.as_flattened(), hash ^ samples.interval_us as u64)
}

/// An id from before the upgrade is remembered without its content. Whether an event cannot be its retry.
fn is_new_since_upgrade(
    state: &State,
    event: &EventRef<'_>,
    kind: Kind,
    device: Option<usize>,
) -> bool {
    let conditions = &state.monitor.conditions;
    let time_us = event.event_time_us;
    let is_later = conditions.kept().previous.since_us.is_some_and(|since_us| time_us > since_us);
    if is_replay(event)
        || event.has(marks::BACKLOG)
        || !conditions.plan().is_alarm(kind, event.value)
    {
        return is_later && time_us <= state.clock_us && !event.has(marks::RECEIVED);
    }
    is_later
        || time_us <= state.clock_us - UNSET_CLOCK_US
        || device.is_some_and(|slot| conditions.has_restarted(slot as u32, event.boot_id))
}

/// Keeps source and id unique in `sensor_event` and in the evidence of cases.
fn conflict_id(id: &str, content: u64) -> String {
    with_suffix(id, &format!("~{:012x}", content >> 16))
}

pub(crate) fn with_suffix(id: &str, suffix: &str) -> String {
    let longest = id.len().min(ID_BYTES_MAX - suffix.len());
    let start = (0..=longest).rev().find_map(|end| id.get(..end)).unwrap_or_default();
    format!("{start}{suffix}")
}
