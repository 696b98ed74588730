//! The time of day in a view, as the online store has it.

use features::{ClockField, follows_cluster_zone};
use schema::calendar::HOUR_US;

/// By a view's `utc_offset_h`. Arguments and results are SQL.
#[derive(Clone, Copy, Default)]
pub(super) struct Clock(pub(super) i8);

impl Clock {
    pub(super) fn offset_us(self, at_us: &str) -> String {
        let own_us = i64::from(self.0) * HOUR_US;
        if follows_cluster_zone(self.0) {
            format!("hearth.internal.zone_offset_us({at_us}, {own_us})")
        } else {
            format!("({own_us})")
        }
    }

    pub(super) fn field(self, field: ClockField, at_us: &str) -> String {
        let minute = format!("({} // 60000000)", self.local_us(at_us));
        match field {
            ClockField::Hour => format!("(CAST({minute} % 1440 AS DOUBLE) / 60)"),
            ClockField::Weekday => format!("CAST(({minute} // 1440 + 3) % 7 AS DOUBLE)"),
        }
    }

    pub(super) fn local_us(self, at_us: &str) -> String {
        format!("({at_us} + {})", self.offset_us(at_us))
    }
}
