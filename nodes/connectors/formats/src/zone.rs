//! Time zones: a fixed offset, or a name of the IANA database.

use chrono::{FixedOffset, NaiveDateTime, TimeZone};
use chrono_tz::Tz;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Zone {
    Fixed(FixedOffset),
    Named(Tz),
}

impl Zone {
    /// Reads `Z`, `+08:00` or `Europe/Berlin`.
    pub fn parse(text: &str) -> Option<Self> {
        let fixed = offset_s(text).and_then(FixedOffset::east_opt).map(Self::Fixed);
        fixed.or_else(|| text.parse().ok().map(Self::Named))
    }

    /// The first and the last instant at which clocks show a local time, in microseconds since 1970. They differ
    /// in the hour that comes twice when summer time ends. `None` in the hour that is skipped when it begins.
    pub fn instants(self, local: NaiveDateTime) -> Option<(i64, i64)> {
        fn both(zone: &impl TimeZone, local: NaiveDateTime) -> Option<(i64, i64)> {
            let found = zone.from_local_datetime(&local).map(|time| time.timestamp_micros());
            found.earliest().zip(found.latest())
        }
        match self {
            Self::Fixed(zone) => both(&zone, local),
            Self::Named(zone) => both(&zone, local),
        }
    }
}

fn offset_s(text: &str) -> Option<i32> {
    if text == "Z" {
        return Some(0);
    }
    let sign = match text.as_bytes().first()? {
        b'+' => 1,
        b'-' => -1,
        _ => return None,
    };
    let (hours, minutes) = text.get(1..)?.split_once(':')?;
    if hours.len() != 2 || minutes.len() != 2 {
        return None;
    }
    let (hours, minutes) = (hours.parse::<u8>().ok()?, minutes.parse::<u8>().ok()?);
    (hours <= 14 && minutes < 60)
        .then(|| sign * (i32::from(hours) * 3_600 + i32::from(minutes) * 60))
}
