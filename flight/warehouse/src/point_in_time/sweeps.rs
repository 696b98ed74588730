//! The aggregates that `hearth_sweep` computes, by sliding a window over an entity's readings of one kind.
//!
//! The rows of the list are grouped by periods of the longest window. So a call gets only the readings near its rows,
//! and no reading goes to more than three calls.

use std::fmt::Write as _;

use features::{Aggregate, Window};
use schema::KindName;

use super::{filters::is_of, text, windows::start_of};
use crate::database::sweep_function::feature_word;

/// Stands for all kinds together. No kind has this name.
const ANY: &str = "*";

/// The features of one kind, or of all kinds together.
struct Series {
    kind: Option<KindName>,
    features: Vec<(Aggregate, Window)>,
}

impl Series {
    fn name(&self) -> String {
        text(self.kind.as_ref().map_or(ANY, KindName::as_str))
    }

    /// A row of kind, features, and where the longest of their windows begins.
    fn row(&self) -> String {
        let words: Vec<_> = self.features.iter().map(|it| feature_word(it.0, it.1)).collect();
        let mut starts: Vec<_> = self.features.iter().map(|it| start_of(it.1, "at_us")).collect();
        starts.sort();
        starts.dedup();
        format!(
            "{{'kind': {}, 'features': {}, 'start_us': least({})}}",
            self.name(),
            text(&words.join(" ")),
            starts.join(", ")
        )
    }
}

#[derive(Default)]
pub(super) struct Sweeps(Vec<Series>);

impl Sweeps {
    /// The value of an aggregate, empty where the window holds too little to say.
    pub(super) fn make(
        &mut self,
        kind: Option<KindName>,
        window: Window,
        aggregate: Aggregate,
    ) -> String {
        let at = self.0.iter().position(|it| it.kind == kind).unwrap_or_else(|| {
            self.0.push(Series { kind, features: Vec::new() });
            self.0.len() - 1
        });
        self.0[at].features.push((aggregate, window));
        let value = format!("swept_{at}.features[{}]", self.0[at].features.len());
        if aggregate == Aggregate::Distinct { format!("coalesce({value}, 0)") } else { value }
    }

    /// Adds `hearth_swept`, with a row for each row of the list and each kind that has readings near it.
    pub(super) fn write(&self, sql: &mut String) {
        let windows = self.0.iter().flat_map(|it| &it.features).map(|it| it.1.length_us());
        let Some(period_us) = windows.max() else { return };
        let series: Vec<String> = self.0.iter().map(Series::row).collect();
        let kind = if self.0.iter().any(|it| it.kind.is_none()) {
            format!("unnest([kind, if({}, '{ANY}', NULL)])", is_of(None))
        } else {
            "kind".to_owned()
        };
        // Writing into a string cannot fail.
        let _ = write!(
            sql,
            include_str!("sweeps.sql"),
            series = series.join(", "),
            period_us = period_us,
            kind = kind,
        );
    }

    pub(super) fn join(&self, sql: &mut String) {
        for (at, series) in self.0.iter().enumerate() {
            let _ = write!(
                sql,
                " LEFT JOIN (FROM hearth_swept WHERE kind = {}) AS swept_{at} ON swept_{at}.ask = a.ask",
                series.name()
            );
        }
    }
}
