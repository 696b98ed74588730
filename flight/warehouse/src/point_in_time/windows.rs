//! The edges of windows in SQL, and values in whole millionths as the online store counts them.

use features::Window;
use schema::calendar::DAY_US;

/// 2^64: the time stands before it and the value, made positive, behind.
const WIDE: &str = "18446744073709551616::HUGEINT";
const HALF: &str = "9223372036854775808::HUGEINT";

/// A reading as one number, its time before its value, so that the larger one is the newer.
pub(super) struct Packed;

impl Packed {
    pub(super) fn of(us: &str, micros: &str) -> String {
        format!("{us}::HUGEINT * {WIDE} + ({micros}::HUGEINT + {HALF})")
    }

    pub(super) fn time_of(packed: &str) -> String {
        format!("CAST({packed} >> 64 AS BIGINT)")
    }

    pub(super) fn micros_of(packed: &str) -> String {
        format!("CAST(({packed} & ({WIDE} - 1)) - {HALF} AS BIGINT)")
    }

    pub(super) fn value_of(packed: &str) -> String {
        format!("(CAST({} AS DOUBLE) / 1e6)", Self::micros_of(packed))
    }
}

/// Where a window begins that is read at a time: the edge rule.
pub(super) fn start_of(window: Window, at_us: &str) -> String {
    let (length, hop) = (window.length_us(), window.hop_us());
    let start = format!("({at_us} - {length}) - ({at_us} - {length}) % {hop}");
    if window != Window::TODAY {
        return start;
    }
    let midnight = format!("hearth_utc_us(hearth_local_us({at_us}) // {DAY_US} * {DAY_US})");
    format!("greatest({midnight} // {hop} * {hop}, {start})")
}

/// Millionths as a number: the whole number is rounded to a double once, as the online store rounds it,
/// and then divided. DuckDB rounds a wide whole number twice, so that goes by its digits.
pub(super) fn units(micros: &str) -> String {
    format!(
        "(coalesce(CAST(TRY_CAST({micros} AS BIGINT) AS DOUBLE), CAST(CAST({micros} AS VARCHAR) AS DOUBLE)) / 1e6)"
    )
}
