//! `episodes` and `incidents` in SQL. All such features of a view share the same tables, each under its number `n`.

use std::{collections::BTreeMap, fmt::Write as _};

use features::aggregates::incidents::{DISMISSED_AS, RAISED_BY_RULE};
use features::{EPISODE_GAP_US, RowsColumn, Window};
use schema::KindName;

use super::{chronicles::Chronicles, sql::Made, text, windows::start_of};

const NO_CASES: &str = "SELECT '', 0, 0, 0, 0, 0 WHERE false";

#[derive(Default)]
pub(super) struct Episodes {
    /// A query for each feature: what it counts for each row of the list.
    features: Vec<String>,
    /// The query of each kind's cases.
    cases: BTreeMap<KindName, String>,
}

impl Episodes {
    /// `newest_us` is the time of the kind's newest reading. With `cases` it counts incidents.
    pub(super) fn make(
        &mut self,
        (kind, window): (KindName, Window),
        newest_us: &str,
        cases: Option<&RowsColumn>,
        chronicles: &mut Chronicles,
    ) -> Made {
        let (n, name) = (self.features.len(), text(kind.as_str()));
        self.features.push(format!(
            "SELECT *, {n} AS n, {name} AS kind, {} AS start_us, {} AS has_cases FROM hearth_ask",
            start_of(window, "at_us"),
            cases.is_some()
        ));
        if let Some(cases) = cases {
            self.cases.entry(kind).or_insert_with(|| {
                let rows = chronicles.select(cases, &case_cells());
                rows.map_or_else(
                    || NO_CASES.to_owned(),
                    |it| format!("SELECT {name}, * FROM ({it})"),
                )
            });
        }
        let event_us = format!("greatest({newest_us}, episodes.raised{n})");
        let count = format!("CAST(coalesce(episodes.count{n}, 0) AS DOUBLE)");
        Made { value: format!("CASE WHEN {event_us} IS NOT NULL THEN {count} END"), event_us }
    }

    /// Adds `hearth_episodes`, a row of the list. It reads the tables of [`Chronicles::write`].
    pub(super) fn write(&self, sql: &mut String) {
        if self.features.is_empty() {
            return;
        }
        let cases: Vec<_> = self.cases.values().map(String::as_str).chain([NO_CASES]).collect();
        let columns = (0..self.features.len()).map(|n| {
            format!("sum(counted) FILTER (n = {n}) AS count{n}, max(raised_us) FILTER (n = {n}) AS raised{n}")
        });
        let _ = write!(
            sql,
            include_str!("episodes.sql"),
            features = self.features.join("\n UNION ALL "),
            cases = cases.join("\n UNION ALL "),
            gap_us = EPISODE_GAP_US,
            columns = columns.collect::<Vec<_>>().join(",\n ")
        );
    }

    pub(super) fn join(&self, sql: &mut String) {
        if !self.features.is_empty() {
            sql.push_str(" LEFT JOIN hearth_episodes AS episodes ON episodes.ask = a.ask");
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
