//! Windows in SQL: what each kind had in each window, in whole millionths as the online store counts,
//! and what an aggregate makes of it.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use features::{Aggregate, Window};
use schema::KindName;

use super::{
    devices::Devices,
    filters::{Filters, is_any_of, is_of},
    sql::Made,
    statistics::Statistics,
    tiles::{self, Pairs},
};

/// 2^64: the time stands before it and the value, made positive, behind.
const WIDE: &str = "18446744073709551616::HUGEINT";
const HALF: &str = "9223372036854775808::HUGEINT";

/// A reading as one number, its time before its value, so that the larger one is the newer.
pub(super) struct Packed;

impl Packed {
    /// Of the columns of `hearth_own`.
    pub(super) fn of_columns() -> String {
        Self::of("us", "micros")
    }

    pub(super) fn of(us: &str, micros: &str) -> String {
        format!("{us}::HUGEINT * {WIDE} + ({micros}::HUGEINT + {HALF})")
    }

    pub(super) fn time_of(packed: &str) -> String {
        format!("CAST({packed} >> 64 AS BIGINT)")
    }

    pub(super) fn value_of(packed: &str) -> String {
        format!("(CAST(CAST(({packed} & ({WIDE} - 1)) - {HALF} AS BIGINT) AS DOUBLE) / 1e6)")
    }
}

/// What is counted of the readings of a window.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Base {
    Count,
    Sum,
    Min,
    Max,
}

impl Base {
    /// Its column in a tile, and the function that puts tiles together.
    const fn of_tiles(self) -> (&'static str, &'static str) {
        match self {
            Self::Count => ("n", "sum"),
            Self::Sum => ("total", "sum"),
            Self::Min => ("least", "min"),
            Self::Max => ("most", "max"),
        }
    }

    fn column(self, reach: Reach) -> String {
        let reach = reach.map_or_else(|| "life".to_owned(), |it| it.to_string());
        format!("{}_{reach}", self.of_tiles().0)
    }
}

/// A window, or the whole life.
type Reach = Option<Window>;

/// The windows that a view reads.
#[derive(Default)]
pub(super) struct Windows {
    /// What is counted of every topic.
    counted: BTreeSet<(Reach, Base)>,
    /// The kinds that are read, by their numbers. `None` is all kinds together.
    topics: Vec<Option<KindName>>,
    /// The windows in which only the newest reading is asked for.
    of_newest: BTreeSet<Window>,
    statistics: Statistics,
    devices: Devices,
    pub(super) filters: Filters,
}

impl Windows {
    /// The name under which the row of a topic is joined.
    fn table(&mut self, kind: Option<KindName>) -> String {
        let at = self.topics.iter().position(|it| *it == kind).unwrap_or_else(|| {
            self.topics.push(kind);
            self.topics.len() - 1
        });
        format!("topic_{at}")
    }

    fn column(&mut self, kind: Option<KindName>, reach: Reach, base: Base) -> String {
        self.counted.insert((reach, base));
        let column = format!("{}.{}", self.table(kind), base.column(reach));
        // Only sums need 128 bits, which are slow to convert.
        if base == Base::Count { format!("CAST({column} AS BIGINT)") } else { column }
    }

    /// A value of the newest reading, if that is within reach.
    fn if_within(&mut self, table: &str, reach: Reach, value: String) -> String {
        let Some(window) = reach else { return value };
        self.of_newest.insert(window);
        format!("CASE WHEN {table}.newest_us >= {} THEN {value} END", start_of(window, "a.at_us"))
    }

    pub(super) fn in_view(view: &features::FeatureView) -> Self {
        let mut windows = Self::default();
        windows.statistics.clock.0 = view.utc_offset_h();
        windows
    }

    /// `hour` is of the view's day.
    pub(super) fn make(
        &mut self,
        (kind, reach): (Option<KindName>, Reach),
        aggregate: Aggregate,
        hour: Option<u8>,
        filter: Option<features::EventFilter>,
    ) -> Made {
        // A sensor that never spoke says nothing, whatever is asked; a silent one counts 0.
        let event_us = format!("{}.newest_us", self.table(kind));
        let kind = kind.map(|kind| self.filters.kind(kind, filter));
        let value = match aggregate {
            Aggregate::Count => {
                let count = self.column(kind, reach, Base::Count);
                format!("CAST(coalesce({count}, 0) AS DOUBLE)")
            }
            Aggregate::Sum => {
                let sum = self.column(kind, reach, Base::Sum);
                units(&format!("coalesce({sum}, 0)"))
            }
            Aggregate::Mean => {
                let count = self.column(kind, reach, Base::Count);
                let sum = self.column(kind, reach, Base::Sum);
                format!("{} / CAST(nullif({count}, 0) AS DOUBLE)", units(&sum))
            }
            Aggregate::Min => units(&self.column(kind, reach, Base::Min)),
            Aggregate::Max => units(&self.column(kind, reach, Base::Max)),
            Aggregate::Last => {
                let table = self.table(kind);
                self.if_within(&table, reach, format!("{table}.newest_value"))
            }
            Aggregate::TimeSinceS => {
                let table = self.table(kind);
                let seconds = format!("CAST(a.at_us - {table}.newest_us AS DOUBLE) / 1e6");
                self.if_within(&table, reach, seconds)
            }
            Aggregate::RatePerH => match reach {
                Some(window) => {
                    let count = self.column(kind, reach, Base::Count);
                    let span = format!("(a.at_us - ({}))", start_of(window, "a.at_us"));
                    format!(
                        "CAST(coalesce({count}, 0) AS DOUBLE) * 3600000000.0 / CAST(nullif({span}, 0) AS DOUBLE)"
                    )
                }
                None => "CAST(NULL AS DOUBLE)".to_owned(),
            },
            Aggregate::LastMax | Aggregate::LastMin => match kind {
                Some(kind) => self.devices.make(kind, reach, aggregate),
                None => "CAST(NULL AS DOUBLE)".to_owned(),
            },
            _ => match reach {
                Some(window) => self.statistics.make((kind, window), aggregate, hour),
                None => "CAST(NULL AS DOUBLE)".to_owned(),
            },
        };
        Made { value: format!("CASE WHEN {event_us} IS NOT NULL THEN {value} END"), event_us }
    }

    /// A query for the readings of `hearth_own` under the number of each topic that they belong to.
    fn readings(&self) -> String {
        let select = |topic: &str, test: &str| {
            format!(
                "SELECT entity, CAST({topic} AS USMALLINT) AS topic, log_index, got_us, us, micros FROM hearth_own WHERE {test}"
            )
        };
        let (mut numbers, mut queries) = (String::new(), Vec::new());
        for (at, kind) in self.topics.iter().enumerate() {
            match kind {
                Some(_) => drop(write!(numbers, " WHEN {} THEN {at}", is_of(*kind))),
                None => {
                    queries
                        .push(select(&at.to_string(), &format!("kind <> '' AND {}", is_of(None))));
                }
            }
        }
        let named = is_any_of(self.topics.iter().filter(|it| it.is_some()));
        let named = named.filter(|_| !numbers.is_empty());
        queries.extend(named.map(|test| select(&format!("CASE{numbers} END"), &test)));
        queries.join(" UNION ALL ")
    }

    /// Adds `hearth_topic`, with a row for each row of the list and each topic of which it can see a reading.
    ///
    /// Readings before the longest window are looked at only where that window is empty, for the newest of them.
    pub(super) fn write(&self, sql: &mut String) {
        if self.topics.is_empty() {
            return;
        }
        tiles::write(sql, &self.readings());
        let windows =
            self.counted.iter().filter_map(|it| it.0).chain(self.of_newest.iter().copied());
        let windows = Vec::from_iter(windows.collect::<BTreeSet<_>>());
        sql.push_str(",\nhearth_edges AS MATERIALIZED (SELECT ask, entity, at_us, epoch_us(known) AS known_us");
        for window in &windows {
            let _ = write!(sql, ", {} AS start_{window}", start_of(*window, "at_us"));
        }
        sql.push_str(" FROM hearth_ask)");
        let longest = windows.last().filter(|_| self.counted.iter().all(|it| it.0.is_some()));
        let since = &longest.map_or_else(|| "0".to_owned(), |window| format!("start_{window}"));
        let (asks, windows) = ("hearth_edges", &windows);
        Pairs { name: "hearth_seen", asks, keys: "entity", windows, since }.write(sql);
        let newest = "SELECT ask, topic, max(log_index) AS log_index, max(newest) AS newest";
        let _ = write!(sql, ",\nhearth_recent AS ({newest}");
        for (reach, base) in &self.counted {
            let (column, function) = base.of_tiles();
            // DuckDB computes this faster than a FILTER.
            let within = reach.filter(|it| Some(it) != longest);
            let within = within.map(|window| format!("if(us >= start_{window}, {column}, NULL)"));
            let within = within.as_deref().unwrap_or(column);
            let _ = write!(sql, ", {function}({within}) AS {}", base.column(*reach));
        }
        sql.push_str(" FROM hearth_seen GROUP BY ask, topic)");
        let mut older = String::new();
        if longest.is_some() {
            let _ = write!(
                sql,
                ",\nhearth_quiet AS MATERIALIZED (FROM (SELECT *, CAST(unnest(range({})) AS USMALLINT) AS topic \
                 FROM hearth_edges) ANTI JOIN hearth_recent USING (ask, topic))",
                self.topics.len()
            );
            let (asks, keys) = ("hearth_quiet", "entity, topic");
            Pairs { name: "hearth_older", asks, keys, windows: &[], since: "0" }.write(sql);
            older = format!(" UNION ALL BY NAME {newest} FROM hearth_older GROUP BY ask, topic");
        }
        let _ = write!(
            sql,
            ",\nhearth_topic AS MATERIALIZED (SELECT * EXCLUDE (newest), {} AS newest_us, {} AS newest_value \
             FROM (FROM hearth_recent{older}))",
            Packed::time_of("newest"),
            Packed::value_of("newest")
        );
        self.statistics.write(sql);
        self.devices.write(sql);
    }

    /// The entries that the readings of each topic came with, each followed by a comma.
    pub(super) fn indexes(&self) -> String {
        (0..self.topics.len())
            .map(|at| format!("topic_{at}.log_index, "))
            .collect::<Vec<_>>()
            .concat()
    }

    pub(super) fn join(&self, sql: &mut String) {
        for at in 0..self.topics.len() {
            let _ = write!(
                sql,
                " LEFT JOIN (FROM hearth_topic WHERE topic = {at}) AS topic_{at} ON topic_{at}.ask = a.ask"
            );
        }
        self.statistics.join(sql);
        self.devices.join(sql);
    }
}

/// Where a window begins that is read at a time: the edge rule.
pub(super) fn start_of(window: Window, at_us: &str) -> String {
    let (length, hop) = (window.length_us(), window.hop_us());
    format!("({at_us} - {length}) - ({at_us} - {length}) % {hop}")
}

/// Millionths as a number: the whole number is rounded to a double once, as the online store rounds it,
/// and then divided. DuckDB rounds a wide whole number twice, so that goes by its digits.
pub(super) fn units(micros: &str) -> String {
    format!(
        "(coalesce(CAST(TRY_CAST({micros} AS BIGINT) AS DOUBLE), CAST(CAST({micros} AS VARCHAR) AS DOUBLE)) / 1e6)"
    )
}
