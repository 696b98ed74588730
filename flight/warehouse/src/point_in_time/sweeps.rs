//! The aggregates of readings. `hearth_sweep` computes all of them, by sliding windows over an entity's readings.
//!
//! It gets the readings from the entity's earliest window on, and of those before only the newest. `hearth_pack`
//! makes blocks of them, by buckets of entities. DuckDB can spill the blocks to disk, but not the list of a bucket's
//! blocks, so a recursive query goes through the buckets in parts.

use std::fmt::Write as _;

use features::aggregates::incidents::{DISMISSED_AS, RAISED_BY_RULE};
use features::aggregates::sweep::SweptFeature;
use features::{Aggregate, Decay, EventFilter, FeatureView, Part, RowsColumn, Window};
use schema::KindName;

use super::{
    chronicles::Chronicles,
    filters::{Filters, is_of},
    sql::Made,
    text,
    windows::Packed,
};
use crate::database::{pack_function::BUCKETS, sweep_function::SweepOutput};

/// Longer than any history.
const LIFE_US: i64 = 1 << 60;
/// About so many bytes of blocks and results are in memory at once. Those of one bucket stay together.
const PART_BYTES: u64 = 32 << 20;
/// `IS TRUE` keeps DuckDB from making it a semi join, for which it might hash the blocks of all parts.
const IS_IN_PART: &str = "(bucket % (FROM hearth_parts) IN (FROM hearth_part)) IS TRUE";

/// A feature of readings, as the view defines it.
pub(super) struct WindowFeature {
    /// `None` is all kinds together.
    pub(super) kind: Option<KindName>,
    pub(super) filter: Option<EventFilter>,
    pub(super) aggregate: Aggregate,
    pub(super) window: Option<Window>,
    pub(super) hour: Option<u8>,
    /// The cases that `incidents` reads.
    pub(super) cases: Option<RowsColumn>,
}

/// The readings of one kind, or of all kinds together.
struct Series {
    kind: Option<KindName>,
    /// The query of its cases, if a feature reads them.
    cases: Option<String>,
}

#[derive(Default)]
pub(super) struct Sweeps {
    series: Vec<Series>,
    outputs: Vec<SweepOutput>,
    utc_offset_h: i8,
    pub(super) filters: Filters,
}

impl Sweeps {
    pub(super) fn in_view(view: &FeatureView) -> Self {
        Self { utc_offset_h: view.utc_offset_h(), ..Self::default() }
    }

    pub(super) fn make(&mut self, of: &WindowFeature, chronicles: &mut Chronicles) -> Made {
        let WindowFeature { aggregate, window, .. } = *of;
        let (hour, utc_offset_h) = (of.hour.unwrap_or(0), self.utc_offset_h);
        let feature = SweptFeature { aggregate, window, hour, utc_offset_h };
        // A sensor that never spoke says nothing, whatever is asked; a silent one counts 0.
        let whole = self.series(of.kind);
        let mut timed =
            SweptFeature { aggregate: Aggregate::Last, window: None, hour: 0, utc_offset_h };
        if let Some(cases) = &of.cases {
            timed = feature;
            let known = &mut self.series[whole].cases;
            *known = known.take().or_else(|| chronicles.select(cases, &case_cells()));
        }
        let event_us = self.column(SweepOutput { series: whole, feature: timed, is_time: true });
        let filtered = of.kind.map(|kind| self.filters.kind(kind, of.filter));
        let series = self.series(filtered);
        let mut value = self.column(SweepOutput { series, feature, is_time: false });
        if matches!(
            aggregate,
            Aggregate::Distinct | Aggregate::Decayed(Decay::Sum | Decay::Count, _)
        ) {
            value = format!("coalesce({value}, 0)");
        }
        Made { value: format!("CASE WHEN {event_us} IS NOT NULL THEN {value} END"), event_us }
    }

    fn series(&mut self, kind: Option<KindName>) -> usize {
        self.series.iter().position(|it| it.kind == kind).unwrap_or_else(|| {
            self.series.push(Series { kind, cases: None });
            self.series.len() - 1
        })
    }

    fn column(&mut self, output: SweepOutput) -> String {
        if !self.outputs.contains(&output) {
            self.outputs.push(output);
        }
        let before = self.outputs.iter().take_while(|it| **it != output);
        let position = before.filter(|it| it.is_time == output.is_time).count() + 1;
        format!("swept.{}[{position}]", if output.is_time { "times" } else { "features" })
    }

    /// The number of the series that a row of `hearth_own` belongs to. It has a row for each, if there are two.
    fn series_sql(&self) -> String {
        let (mut named, mut any) = ("CASE WHEN false THEN 0".to_owned(), None);
        for (at, Series { kind, .. }) in self.series.iter().enumerate() {
            match kind {
                Some(_) => drop(write!(named, " WHEN {} THEN {at}", is_of(*kind))),
                None => any = Some(format!("if({}, {at}, NULL)", is_of(None))),
            }
        }
        any.map_or_else(|| format!("{named} END"), |any| format!("unnest([{named} END, {any}])"))
    }

    /// Adds `hearth_swept`, with a row for each row of the list whose entity has readings or cases. It reads the tables
    /// of [`Chronicles::write`].
    pub(super) fn write(&self, sql: &mut String) {
        if self.outputs.is_empty() {
            return;
        }
        let reach_us = |series: usize| {
            let own = self.outputs.iter().filter(|it| it.series == series);
            own.map(|it| it.feature.reach_us().unwrap_or(LIFE_US)).max().unwrap_or(0).to_string()
        };
        let reaches: Vec<String> = (0..self.series.len()).map(reach_us).collect();
        let cases = self.series.iter().enumerate().filter_map(|(at, series)| {
            Some(format!(
                "\nUNION ALL SELECT 'cases', unnest(hearth_pack(number, {at}, ask, raised_us, coalesce(event_us, 0), \
                 coalesce(dismissed_us, 0), of_rule)) FROM ({}) AS c(ask, raised_us, event_us, dismissed_us, of_rule) \
                 JOIN hearth_moment USING (ask) JOIN hearth_span USING (entity)",
                series.cases.as_ref()?
            ))
        });
        let words: Vec<String> = self.outputs.iter().map(SweepOutput::to_string).collect();
        let has_devices =
            self.outputs.iter().any(|it| it.feature.aggregate.part() == Part::Devices);
        // Writing into a string cannot fail.
        let _ = write!(
            sql,
            include_str!("sweeps.sql"),
            reaches = reaches.join(", "),
            series = self.series_sql(),
            device = if has_devices { "hash(device_id) >> 1" } else { "0" },
            packed = Packed::of("us", "micros"),
            newest_us = Packed::time_of("newest"),
            newest_micros = Packed::micros_of("newest"),
            cases = cases.collect::<String>(),
            is_in_part = IS_IN_PART,
            // A moment's result has six numbers beside its outputs.
            moment_bytes = (self.outputs.len() + 6) * size_of::<f64>(),
            part_bytes = PART_BYTES,
            buckets = BUCKETS,
            features = text(&words.join(" ")),
        );
    }

    /// The entry that the readings came with, followed by a comma.
    pub(super) fn index(&self) -> &'static str {
        if self.outputs.is_empty() { "" } else { "swept.log_index, " }
    }

    pub(super) fn join(&self, sql: &mut String) {
        if !self.outputs.is_empty() {
            sql.push_str(" LEFT JOIN hearth_swept AS swept ON swept.ask = a.ask");
        }
    }
}

/// When a case happened, when it was dismissed, and whether a rule raised it.
fn case_cells() -> [String; 3] {
    let dismissed = DISMISSED_AS.map(text).join(", ");
    [
        "CAST((cells->>'event_ts') AS BIGINT)".to_owned(),
        format!(
            "CASE WHEN (cells->>'closed_as') IN ({dismissed}) THEN CAST((cells->>'closed_ts') AS BIGINT) END"
        ),
        format!("CASE WHEN (cells->>'model') = {} THEN 1 ELSE 0 END", text(RAISED_BY_RULE)),
    ]
}
