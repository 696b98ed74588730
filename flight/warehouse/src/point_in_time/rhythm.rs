//! The aggregates of a daily rhythm. Readings are grouped by quarter hour once for each entity, so that the
//! cost for a row of the list does not grow with their number.

use std::fmt::Write as _;

use features::{Aggregate, Window};
use schema::KindName;

use super::{filters::is_of, windows::start_of};

/// The kinds whose rhythm a view reads; `None` is every kind.
#[derive(Default)]
pub(super) struct Rhythms(Vec<Option<KindName>>);

impl Rhythms {
    pub(super) fn make(&mut self, kind: Option<KindName>, aggregate: Aggregate) -> String {
        let at = self.0.iter().position(|each| *each == kind).unwrap_or_else(|| {
            self.0.push(kind);
            self.0.len() - 1
        });
        format!("hearth_rhythm_{at}.{aggregate}")
    }

    pub(super) fn write(&self, sql: &mut String) {
        for (at, kind) in self.0.iter().enumerate() {
            let counts: Vec<String> =
                (0..24).map(|hour| format!("count(*) FILTER (hour % 24 = {hour})")).collect();
            let _ = write!(
                sql,
                include_str!("rhythm.sql"),
                at = at,
                only = is_of(*kind),
                start = start_of(Window::D28, "a.at_us"),
                counts = counts.join(", "),
                until_now = weight_until("(now_min // 60)"),
                until_silence = weight_until("(newest + 1)"),
                until_end = weight_until("hour"),
                until_begin = weight_until("(previous + 1)"),
            );
        }
    }

    pub(super) fn join(&self, sql: &mut String) {
        for at in 0..self.0.len() {
            let _ = write!(sql, " LEFT JOIN hearth_rhythm_{at} ON hearth_rhythm_{at}.ask = a.ask");
        }
    }
}

/// The hours from 1970 until this one, each weighted by the days on which its hour of the day has a reading.
fn weight_until(hour: &str) -> String {
    format!("({hour} // 24 * total + earlier[{hour} % 24 + 1])")
}
