//! Times as text: RFC 3339 in UTC.

use chrono::{DateTime, SecondsFormat};

/// A time in microseconds since 1970 as `2026-01-31T08:00:00.123456Z`.
pub fn text(us: i64) -> String {
    DateTime::from_timestamp_micros(us)
        .map_or_else(|| us.to_string(), |time| time.to_rfc3339_opts(SecondsFormat::AutoSi, true))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_text_in_utc() {
        assert_eq!(text(0), "1970-01-01T00:00:00Z");
        assert_eq!(text(951_782_400_000_001), "2000-02-29T00:00:00.000001Z");
    }
}
