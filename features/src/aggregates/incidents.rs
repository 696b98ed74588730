//! The aggregate `incidents`: the episodes of an alarm, corrected by the cases of the same kind.

use crate::aggregates::part::{EPISODE_GAP_US, Span, join_spans};
use schema::{CellRef, Cells, Chronicle, derived};

/// The ways of closing a case which say that it was no incident of its own.
pub const DISMISSED_AS: [&str; 4] = ["false_alarm", "test", "duplicate", "withdrawn"];
/// `alert.model` of a case that a rule raised. Its reading counts already, though a wrong clock may date it otherwise.
pub const RAISED_BY_RULE: &str = "rules";

#[derive(Clone, Copy, Debug)]
pub struct Case {
    pub event_us: i64,
    /// When it was closed in one of the ways of [`DISMISSED_AS`].
    pub dismissed_us: Option<i64>,
    pub is_of_rule: bool,
}

impl Case {
    /// From a row of `alert`.
    pub(crate) fn of(row: &Cells<'_>) -> Option<Self> {
        let cell = |name: &str| row.clone().nth(derived::CASE.position(name)?);
        let time_us = |name: &str| cell(name).and_then(Chronicle::time_us);
        let is_dismissed =
            matches!(cell("closed_as"), Some(CellRef::Text(how)) if DISMISSED_AS.contains(&how));
        Some(Self {
            event_us: time_us("event_ts")?,
            dismissed_us: time_us("closed_ts").filter(|_| is_dismissed),
            is_of_rule: cell("model") == Some(CellRef::Text(RAISED_BY_RULE)),
        })
    }
}

/// A model's case counts like a reading. An episode that began during a dismissed case, or just before it, is left
/// out unless another case in it stands.
pub(crate) fn count(episodes: Vec<Span>, cases: &[Case]) -> usize {
    let standing = || cases.iter().filter(|case| case.dismissed_us.is_none());
    let found = standing().filter(|case| !case.is_of_rule).map(|it| (it.event_us, it.event_us));
    let counts = |&(first_us, last_us): &Span| {
        let dismisses = |case: &Case| {
            case.event_us - EPISODE_GAP_US <= first_us
                && case.dismissed_us.is_some_and(|us| first_us <= us.max(case.event_us))
        };
        !cases.iter().any(dismisses)
            || standing().any(|case| (first_us..=last_us).contains(&case.event_us))
    };
    join_spans(episodes.into_iter().chain(found)).into_iter().filter(counts).count()
}
