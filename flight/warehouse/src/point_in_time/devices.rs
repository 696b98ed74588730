//! `last_max` and `last_min` in SQL: each device's newest reading, and the largest or smallest of those.

use std::{collections::BTreeMap, fmt::Write as _};

use features::{Aggregate, DEVICES_MAX, Window};
use schema::KindName;

use super::{
    text,
    windows::{Packed, start_of},
};

#[derive(Default)]
pub(super) struct Devices {
    columns: Vec<String>,
    /// By kind: the longest window that is read, `None` being the whole life.
    longest: BTreeMap<KindName, Option<Window>>,
}

impl Devices {
    pub(super) fn make(
        &mut self,
        kind: KindName,
        window: Option<Window>,
        aggregate: Aggregate,
    ) -> String {
        let longest = self.longest.entry(kind).or_insert(window);
        *longest = longest.zip(window).map(|(one, other)| one.max(other));
        let function = if aggregate == Aggregate::LastMax { "max" } else { "min" };
        let at = self.columns.len();
        self.columns
            .push(format!("{function}(reading) FILTER ({}) AS d{at}", within(kind, window)));
        format!("devices.d{at}")
    }

    /// Adds `hearth_devices`, a row of the list.
    pub(super) fn write(&self, sql: &mut String) {
        if self.columns.is_empty() {
            return;
        }
        let kinds: Vec<_> = self.longest.keys().map(|kind| text(kind.as_str())).collect();
        let wanted: Vec<_> = self.longest.iter().map(|(kind, it)| within(*kind, *it)).collect();
        let _ = write!(
            sql,
            ",\nhearth_devices AS (SELECT ask, {} FROM (SELECT ask, at_us, kind, {} AS us, {} AS reading FROM (\
             SELECT ask, at_us, kind, max({}) AS newest FROM hearth_ask AS a JOIN hearth_own AS e ON e.entity = a.entity \
             WHERE kind IN ({}) AND got_us <= epoch_us(known) AND us <= at_us AND ({}) GROUP BY ask, at_us, kind, device_id) \
             QUALIFY row_number() OVER (PARTITION BY ask, kind ORDER BY newest DESC) <= {DEVICES_MAX}) GROUP BY ask)",
            self.columns.join(",\n "),
            Packed::time_of("newest"),
            Packed::value_of("newest"),
            Packed::of_columns(),
            kinds.join(", "),
            wanted.join(" OR ")
        );
    }

    pub(super) fn join(&self, sql: &mut String) {
        if !self.columns.is_empty() {
            sql.push_str(" LEFT JOIN hearth_devices AS devices ON devices.ask = a.ask");
        }
    }
}

fn within(kind: KindName, window: Option<Window>) -> String {
    let since = window.map(|it| format!(" AND us >= {}", start_of(it, "at_us")));
    format!("kind = {}{}", text(kind.as_str()), since.unwrap_or_default())
}
