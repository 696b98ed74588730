//! The aggregates that need more than sums. Those about hours of the day are computed here, the others by a sweep.
//! Whole numbers are added up as the online store adds them, and rounded where it rounds.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use features::aggregates::sweep::Sweep;
use features::{Aggregate, Window};
use schema::KindName;
use schema::calendar::HOUR_US;
use schema::sql::identifier;

use super::{
    clock::Clock,
    filters::{is_any_of, is_of},
    rhythm::Rhythms,
    sweeps::Sweeps,
    windows::{start_of, units},
};

/// The last whole hour of the clock, of one kind (or of all) in one window.
type Profile = (Option<KindName>, Window);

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
    sweeps: Sweeps,
}

impl Statistics {
    /// The value of an aggregate, empty where the window holds too little to say.
    pub(super) fn make(
        &mut self,
        (kind, window): (Option<KindName>, Window),
        aggregate: Aggregate,
        hour: Option<u8>,
    ) -> String {
        match aggregate {
            _ if Sweep::computes(aggregate) => self.sweeps.make(kind, window, aggregate),
            _ if aggregate.is_rhythm() => self.rhythms.make(kind, aggregate),
            Aggregate::HourShare => {
                let n = self.count((kind, window), "n", "");
                let step_us = if window.tier() == Window::D365 { window.hop_us() } else { HOUR_US };
                let offset_h = self.clock.offset_h(&format!("us - us % {step_us}"));
                let of = self.count(
                    (kind, window),
                    &format!("hour {}", hour.unwrap_or(0)),
                    &format!("(us // 3600000000 + {offset_h}) % 24 = {}", hour.unwrap_or(0)),
                );
                format!("CAST({of} AS DOUBLE) / CAST(nullif({n}, 0) AS DOUBLE)")
            }
            Aggregate::HourMean | Aggregate::HourZ => self.profile((kind, window), aggregate),
            _ => "CAST(NULL AS DOUBLE)".to_owned(),
        }
    }

    /// How many readings of a window meet the test `more`.
    fn count(&mut self, (kind, window): Profile, what: &str, more: &str) -> String {
        let name = format!("{} {window} {what}", kind.as_ref().map_or("any", KindName::as_str));
        let mut only = format!("in_{window} AND {}", is_of(kind));
        if !more.is_empty() {
            let _ = write!(only, " AND {more}");
        }
        self.read.insert((kind, window));
        self.columns.insert(name.clone(), format!("count(*) FILTER ({only})"));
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
        sql.push_str(",\nhearth_windowed AS NOT MATERIALIZED (SELECT ask, at_us, kind, us");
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
        self.sweeps.write(sql);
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
        self.sweeps.join(sql);
        if !self.columns.is_empty() {
            sql.push_str(" LEFT JOIN hearth_more AS m ON m.ask = a.ask");
        }
        for at in 0..self.profiles.len() {
            let _ = write!(sql, " LEFT JOIN hearth_profile_{at} AS p{at} ON p{at}.ask = a.ask");
        }
    }
}

/// Interpolates between the two nearest ranks of a list of millionths.
pub(super) fn percentile(list: &str, percent: u8) -> String {
    let position = format!("(greatest(list_count({list}) - 1, 0) * {percent})");
    let nearest = format!(
        "list_select(list_sort({list}), [{position} // 100 + 1, ({position} + 99) // 100 + 1])"
    );
    let weighted = format!(
        "list_transform({nearest}, lambda x, nth: x::HUGEINT * if(nth = 1, 100 - {position} % 100, {position} % 100))"
    );
    format!("{} / 100", units(&format!("list_sum({weighted})")))
}
