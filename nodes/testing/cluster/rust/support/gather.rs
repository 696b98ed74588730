//! Events as senders make them.

use proto::hearth::Event;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicI64, Ordering};

pub(crate) const SECOND_US: i64 = 1_000_000;
pub(crate) const DAY_US: i64 = 86_400 * SECOND_US;

/// A minute ago, and no time twice: readings of one device and time are one.
fn a_minute_ago_us() -> i64 {
    static LAST_US: AtomicI64 = AtomicI64::new(0);
    let at_us = replica::clock::now_us() - 60 * SECOND_US;
    let later = |last_us: i64| Some(at_us.max(last_us + 1));
    let last_us = LAST_US.try_update(Ordering::Relaxed, Ordering::Relaxed, later);
    at_us.max(last_us.unwrap_or_default() + 1)
}

/// The time of a numbered event: a retry must have the same one.
pub(crate) fn time_of(number: u64) -> i64 {
    static FIRST_US: LazyLock<i64> = LazyLock::new(a_minute_ago_us);
    *FIRST_US + number as i64
}

/// A reading of a device, a minute old.
pub(crate) fn reading(source: &str, id: &str, device: &str, kind: &str, value: f64) -> Event {
    Event {
        event_id: id.to_owned(),
        device_id: device.to_owned(),
        kind: kind.to_owned(),
        event_time_us: a_minute_ago_us(),
        value: Some(value),
        source: source.to_owned(),
        ..Event::default()
    }
}

/// Motion of numbered devices, by number. Each source has times of its own, or it would only repeat another.
pub(crate) fn motions(source: &str, numbers: std::ops::Range<u64>) -> Vec<Event> {
    let shift = source.bytes().fold(0, |sum, it| (sum * 31 + u64::from(it)) % 9_973);
    numbers
        .map(|number| {
            let device = format!("pir-{}", number % 17);
            let event = reading(source, &format!("{source}-{number:06}"), &device, "motion", 1.0);
            Event { event_time_us: time_of(number + shift), ..event }
        })
        .collect()
}
