//! Filters on events in SQL. A reading that passes one is repeated under a kind that stands for the filter, so every
//! aggregate reads it like any other kind.

use std::fmt::Write as _;

use features::EventFilter;
use schema::KindName;

use super::text;

const PREFIX: &str = "hearth_filter_";

#[derive(Default)]
pub(super) struct Filters(Vec<(KindName, EventFilter)>);

impl Filters {
    /// The kind under which the readings of a feature are found.
    pub(super) fn kind(&mut self, kind: KindName, filter: Option<EventFilter>) -> KindName {
        let Some(filter) = filter else { return kind };
        let at = self.0.iter().position(|it| *it == (kind, filter)).unwrap_or_else(|| {
            self.0.push((kind, filter));
            self.0.len() - 1
        });
        format!("{PREFIX}{at}").parse().unwrap_or(kind)
    }

    /// Adds the repeated readings to a query of readings.
    pub(super) fn apply(&self, readings: String) -> String {
        if self.0.is_empty() {
            return readings;
        }
        let mut kinds = "kind".to_owned();
        for (at, (kind, EventFilter { min, max, except })) in self.0.iter().enumerate() {
            let _ = write!(
                kinds,
                ", CASE WHEN kind = '{kind}' AND micros BETWEEN {min} AND {max} AND micros <> {except} THEN '{PREFIX}{at}' END"
            );
        }
        format!(
            "FROM (SELECT * REPLACE (unnest([{kinds}]) AS kind) FROM ({readings})) WHERE kind IS NOT NULL"
        )
    }
}

/// A test for the readings of one kind, or for every reading once.
pub(super) fn is_of(kind: Option<KindName>) -> String {
    kind.map_or_else(
        || {
            format!(
                "NOT (starts_with(kind, '{PREFIX}') OR starts_with(kind, '{}'))",
                schema::selection::PREFIX
            )
        },
        |it| format!("kind = {}", text(it.as_str())),
    )
}
