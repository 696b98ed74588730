//! The one place that reads the wall clock. Nothing that is replicated does.

use std::time::{SystemTime, UNIX_EPOCH};

/// Microseconds since 1970, UTC.
#[expect(clippy::disallowed_methods, reason = "this is the place")]
pub fn now_us() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_micros() as i64)
}

/// A log that is further ahead of the cluster's clocks is set back. Up to this, its time stands until they have
/// caught up.
pub const AHEAD_MAX_US: i64 = 10_000_000;
