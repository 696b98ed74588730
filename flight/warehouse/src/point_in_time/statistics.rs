//! The aggregates that need more than sums: squares, distinct values, gaps, hours of the day, trends. Whole
//! numbers are added up as the online store adds them, and rounded where it rounds.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use features::{Aggregate, SAMPLE_MAX, Window};
use schema::KindName;
use schema::calendar::HOUR_US;
use schema::sql::identifier;

use super::{
    clock::Clock,
    filters::{is_any_of, is_of},
    rhythm::Rhythms,
    windows::{Packed, start_of, units},
};

/// The last whole hour of the clock, of one kind (or of all) in one window.
type Profile = (Option<KindName>, Window);

/// Distinct values are counted one by one up to so many, then estimated.
const DISTINCT_KEPT: u64 = 64;

/// What a view reads beside the simple windows.
#[derive(Default)]
pub(super) struct Statistics {
    pub(super) clock: Clock,
    /// The columns of `hearth_more`, by name.
    columns: BTreeMap<String, String>,
    /// What those are of.
    read: BTreeSet<Profile>,
    profiles: Vec<Profile>,
    rhythms: Rhythms,
}

impl Statistics {
    /// The value of an aggregate, empty where the window holds too little to say.
    pub(super) fn make(
        &mut self,
        (kind, window): (Option<KindName>, Window),
        aggregate: Aggregate,
        hour: Option<u8>,
    ) -> String {
        let mut column = |what: &str, of: &str| self.column((kind, window), what, of);
        match aggregate {
            Aggregate::Variance | Aggregate::Std => {
                let n = column("n", "count(*)");
                let sum = column("sum", "sum(micros::HUGEINT)");
                let squares = column("squares", "sum(micros::HUGEINT * micros)");
                let spread = difference_of_products((&n, &squares), (&sum, &sum));
                let variance =
                    format!("({spread} / CAST({n}::HUGEINT * ({n} - 1) AS DOUBLE) / 1e12)");
                let value = if aggregate == Aggregate::Std {
                    format!("sqrt({variance})")
                } else {
                    variance
                };
                format!("CASE WHEN {n} > 1 THEN {value} END")
            }
            Aggregate::First => {
                let first = column("first", &format!("min({})", Packed::of_columns()));
                Packed::value_of(&first)
            }
            Aggregate::Distinct => {
                let hashes = column("hashes", &format!("list(DISTINCT {})", hash("micros")));
                let sorted = format!("list_sort({hashes})");
                let kept = DISTINCT_KEPT;
                format!(
                    "CASE WHEN coalesce(len({hashes}), 0) < {kept} THEN CAST(coalesce(len({hashes}), 0) AS DOUBLE) \
                     ELSE {}.0 * 4294967296.0 / (CAST({sorted}[{kept}] AS DOUBLE) + 1.0) END",
                    kept - 1
                )
            }
            Aggregate::GapMaxS => {
                let slot_us = window.slot_s() * 1_000_000;
                let slots = column("slots", &format!("list(DISTINCT us // {slot_us})"));
                format!(
                    "CAST(list_max(list_transform(list_sort({slots})[2:], \
                     lambda slot, nth: slot - list_sort({slots})[nth])) * {} AS DOUBLE)",
                    window.slot_s()
                )
            }
            _ if aggregate.is_rhythm() => self.rhythms.make(kind, aggregate),
            Aggregate::HourShare => {
                let n = column("n", "count(*)");
                let step_us = if window.tier() == Window::D365 { window.hop_us() } else { HOUR_US };
                let offset_h = self.clock.offset_h(&format!("us - us % {step_us}"));
                let of = self.filtered(
                    (kind, window),
                    &format!("hour {}", hour.unwrap_or(0)),
                    "count(*)",
                    &format!("(us // 3600000000 + {offset_h}) % 24 = {}", hour.unwrap_or(0)),
                );
                format!("CAST({of} AS DOUBLE) / CAST(nullif({n}, 0) AS DOUBLE)")
            }
            Aggregate::HourMean | Aggregate::HourZ => self.profile((kind, window), aggregate),
            Aggregate::Percentile(percent) => {
                percentile(&column("all", "list(micros)"), percent, ROUNDED)
            }
            Aggregate::Quantile(percent) => quantile(&mut column, percent),
            Aggregate::NthLast(nth) => nth_last(&mut column, nth),
            Aggregate::TrendPerDay => trend(&mut column),
            _ => "CAST(NULL AS DOUBLE)".to_owned(),
        }
    }

    fn column(&mut self, of: (Option<KindName>, Window), what: &str, made: &str) -> String {
        self.filtered(of, what, made, "")
    }

    fn filtered(
        &mut self,
        (kind, window): (Option<KindName>, Window),
        what: &str,
        made: &str,
        more: &str,
    ) -> String {
        let name = format!("{} {window} {what}", kind.as_ref().map_or("any", KindName::as_str));
        let mut only = format!("in_{window} AND {}", is_of(kind));
        if !more.is_empty() {
            let _ = write!(only, " AND {more}");
        }
        self.read.insert((kind, window));
        self.columns.insert(name.clone(), format!("{made} FILTER ({only})"));
        format!("m.{}", identifier(&name))
    }

    fn profile(&mut self, of: Profile, aggregate: Aggregate) -> String {
        self.read.insert(of);
        let at = self.profiles.iter().position(|each| *each == of).unwrap_or_else(|| {
            self.profiles.push(of);
            self.profiles.len() - 1
        });
        let mean = format!("CAST(p{at}.total AS DOUBLE) / CAST(p{at}.days AS DOUBLE)");
        if aggregate == Aggregate::HourMean {
            return format!("CASE WHEN p{at}.days > 0 THEN {mean} END");
        }
        let spread = format!("(p{at}.days * p{at}.squares - p{at}.total * p{at}.total)");
        let std = format!(
            "sqrt(CAST({spread} AS DOUBLE) / CAST(p{at}.days * (p{at}.days - 1) AS DOUBLE))"
        );
        format!(
            "CASE WHEN p{at}.days < 2 THEN NULL WHEN {spread} = 0 THEN \
             CASE WHEN p{at}.now * p{at}.days = p{at}.total THEN 0.0::DOUBLE END \
             WHEN p{at}.days >= 2 THEN (CAST(p{at}.now AS DOUBLE) - {mean}) / {std} END"
        )
    }

    /// Adds `hearth_windowed`, with a row for each row of the list and each reading in one of its windows. Joining by
    /// periods of the longest window keeps the rest of the history out of the join.
    fn write_pairs(&self, sql: &mut String) {
        let windows: BTreeSet<Window> = self.read.iter().map(|it| it.1).collect();
        let Some(period_us) = windows.iter().map(|it| it.length_us()).max() else { return };
        let starts: Vec<String> = windows.iter().map(|it| start_of(*it, "at_us")).collect();
        let (start, kinds) = (starts.join(", "), is_any_of(self.read.iter().map(|it| &it.0)));
        sql.push_str(",\nhearth_windowed AS NOT MATERIALIZED (SELECT ask, at_us, kind, us, micros");
        for (window, start) in windows.iter().zip(&starts) {
            let _ = write!(sql, ", us >= {start} AS in_{window}");
        }
        let _ = write!(
            sql,
            " FROM (SELECT *, unnest(range(start_us // {period_us}, at_us // {period_us} + 1)) AS period \
             FROM (SELECT *, least({start}) AS start_us FROM hearth_ask)) AS a \
             JOIN hearth_own AS e ON e.entity = a.entity AND us // {period_us} = period \
             WHERE us BETWEEN start_us AND at_us AND got_us <= epoch_us(known) AND {})",
            kinds.as_deref().unwrap_or("true")
        );
    }

    /// Adds `hearth_more`, a row of the list, and a table for each profile.
    pub(super) fn write(&self, sql: &mut String) {
        self.rhythms.write(sql);
        self.write_pairs(sql);
        if !self.columns.is_empty() {
            sql.push_str(",\nhearth_more AS (SELECT ask");
            for (name, made) in &self.columns {
                let _ = write!(sql, ",\n {made} AS {}", identifier(name));
            }
            sql.push_str(" FROM hearth_windowed GROUP BY ask)");
        }
        for (at, (kind, window)) in self.profiles.iter().enumerate() {
            let only = format!(" AND {}", is_of(*kind));
            let start = start_of(*window, "at_us");
            // Where an hour would lie had the clocks always been as they are now.
            let now_h = self.clock.offset_h("at_us - at_us % 3600000000 - 3600000000");
            let [start, us] = [start.as_str(), "us - us % 3600000000"]
                .map(|us| format!("{us} + ({} - {now_h}) * 3600000000", self.clock.offset_h(us)));
            // The last whole hour; the first day whose same hour is in the window as a whole; then, of the
            // days between, how much was in that hour.
            let _ = write!(
                sql,
                ",\nhearth_profile_{at} AS (SELECT ask, today - first_day AS days, total, squares, now FROM (\
                 SELECT ask, any_value(today) AS today, min(day) FILTER (day < today) AS first_day, \
                 coalesce(sum(n) FILTER (day < today), 0) AS total, \
                 coalesce(sum(n * n) FILTER (day < today), 0) AS squares, \
                 coalesce(sum(n) FILTER (day = today), 0) AS now FROM (\
                 SELECT ask, us // 86400000000 AS day, hour_us // 86400000000 AS today, \
                 count(*) FILTER (us % 86400000000 // 3600000000 = hour_us % 86400000000 // 3600000000) AS n \
                 FROM (SELECT ask, {us} AS us, at_us - at_us % 3600000000 - 3600000000 AS hour_us, \
                 {start} AS since_us FROM hearth_windowed \
                 WHERE in_{window}{only}) \
                 WHERE us // 86400000000 >= (since_us - hour_us % 86400000000 + 86399999999) // 86400000000 \
                 AND us // 86400000000 <= hour_us // 86400000000 \
                 GROUP BY ask, day, today, hour_us) GROUP BY ask))"
            );
        }
    }

    pub(super) fn join(&self, sql: &mut String) {
        self.rhythms.join(sql);
        if !self.columns.is_empty() {
            sql.push_str(" LEFT JOIN hearth_more AS m ON m.ask = a.ask");
        }
        for at in 0..self.profiles.len() {
            let _ = write!(sql, " LEFT JOIN hearth_profile_{at} AS p{at} ON p{at}.ask = a.ask");
        }
    }
}

/// `x` to three significant digits, with halves away from zero.
const ROUNDED: &str = "round(x, least(3 - length(CAST(abs(x) AS VARCHAR)), 0)::INTEGER)";

/// Interpolates between the two nearest ranks of a list of millionths. `value` is what each of them, `x`, counts as.
pub(super) fn percentile(list: &str, percent: u8, value: &str) -> String {
    let position = format!("(greatest(list_count({list}) - 1, 0) * {percent})");
    let nearest = format!(
        "list_select(list_sort({list}), [{position} // 100 + 1, ({position} + 99) // 100 + 1])"
    );
    let weighted = format!(
        "list_transform({nearest}, lambda x, nth: ({value})::HUGEINT * if(nth = 1, 100 - {position} % 100, {position} % 100))"
    );
    format!("{} / 100", units(&format!("list_sum({weighted})")))
}

/// The percentile of the readings, or of the online store's sample of them.
fn quantile(column: &mut impl FnMut(&str, &str) -> String, percent: u8) -> String {
    let (all, rank) =
        (column("readings", "list({'us': us, 'micros': micros})"), hash("(r.us + r.micros)"));
    let ranked = format!("list_sort(list_transform({all}, lambda r: [{rank}::BIGINT, r.micros]))");
    let sample = format!(
        "CASE WHEN len({all}) <= {SAMPLE_MAX} THEN list_transform({all}, lambda r: r.micros) \
         ELSE list_transform({ranked}[:{SAMPLE_MAX}], lambda r: r[2]) END"
    );
    // A list of one keeps the sample from being written several times.
    format!("list_transform([{sample}], lambda kept: {})[1]", percentile("kept", percent, "x"))
}

fn nth_last(column: &mut impl FnMut(&str, &str) -> String, nth: u8) -> String {
    // A power of two lets several features share one list, which is not much longer than they need.
    let kept = nth.next_power_of_two().max(8);
    let newest =
        column(&format!("newest {kept}"), &format!("max({}, {kept})", Packed::of_columns()));
    Packed::value_of(&format!("{newest}[{nth}]"))
}

/// Slope of the least-squares line a day, over whole seconds.
fn trend(column: &mut impl FnMut(&str, &str) -> String) -> String {
    const T: &str = "((us - us % 1000000) // 1000000 - 631152000)::HUGEINT";
    let n = column("n", "count(*)");
    let times = column("times", &format!("sum({T})"));
    let squared = column("times squared", &format!("sum({T} * {T})"));
    let values = column("values", "sum(micros::HUGEINT)");
    let products = column("products", &format!("sum({T} * micros)"));
    let over = difference_of_products((&n, &products), (&times, &values));
    let under = difference_of_products((&n, &squared), (&times, &times));
    format!("CASE WHEN {under} > 0 THEN {over} / {under} * 86400.0 / 1e6 END")
}

/// `a * b - c * d`, rounded once. Where 128 bits do not hold it, the digits are put together.
fn difference_of_products((a, b): (&str, &str), (c, d): (&str, &str)) -> String {
    let (a, b, c, d) = (
        format!("{a}::HUGEINT"),
        format!("{b}::HUGEINT"),
        format!("{c}::HUGEINT"),
        format!("{d}::HUGEINT"),
    );
    format!(
        "CAST(coalesce(CAST(TRY({a} * {b} - {c} * {d}) AS VARCHAR), \
         CAST({} + -({}) AS VARCHAR)) AS DOUBLE)",
        wide_product(&a, &b),
        wide_product(&c, &d)
    )
}

/// A product of any size, by halves of eighteen digits.
fn wide_product(a: &str, b: &str) -> String {
    const HALF: &str = "1000000000000000000::HUGEINT";
    let (a1, a0) = (format!("({a} // {HALF})"), format!("({a} % {HALF})"));
    let (b1, b0) = (format!("({b} // {HALF})"), format!("({b} % {HALF})"));
    let digits = |product: &str, zeros: usize| {
        format!("CAST(CAST({product} AS VARCHAR) || '{}' AS BIGNUM)", "0".repeat(zeros))
    };
    format!(
        "({} + {} + {} + {})",
        digits(&format!("({a1} * {b1})"), 36),
        digits(&format!("({a1} * {b0})"), 18),
        digits(&format!("({a0} * {b1})"), 18),
        digits(&format!("({a0} * {b0})"), 0)
    )
}

/// The upper half of SplitMix64's finalizer, in arithmetic that wraps at 2^64.
fn hash(value: &str) -> String {
    const WRAP: &str = "18446744073709551616::UHUGEINT";
    let unsigned = format!(
        "(CASE WHEN {value} < 0 THEN ({value}::HUGEINT + 18446744073709551616::HUGEINT)::UHUGEINT \
         ELSE {value}::UHUGEINT END)"
    );
    let seeded = format!("(({unsigned} + 11400714819323198485::UHUGEINT) % {WRAP})::UBIGINT");
    let mixed = |bits: &str, shift: u32, factor: &str| {
        // A list of one keeps what it is made of from being written twice.
        format!(
            "list_transform([{bits}], lambda b: ((xor(b, b >> {shift})::UHUGEINT * {factor}::UHUGEINT) % {WRAP})::UBIGINT)[1]"
        )
    };
    let once = mixed(&seeded, 30, "13787848793156543929");
    let twice = mixed(&once, 27, "10723151780598845931");
    format!("list_transform([{twice}], lambda b: xor(b, b >> 31) >> 32)[1]")
}
