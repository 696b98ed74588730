//! Sequence features in SQL, with the same arithmetic as `features::sequence`.

use std::fmt::Write as _;

use features::{FeatureView, Sequence};
use schema::event::CLOCK_AHEAD_US;

use super::{sql::Made, text};

const TEMPLATE: &str = include_str!("sequence.sql");

/// The table with the windows of the feature at that position.
fn table(at: usize) -> String {
    format!("hearth_sequence_{at}")
}

/// The feature's one number: its steps, where there is a window.
pub(super) fn make(at: usize, sequence: &Sequence) -> Made {
    let event_us = format!("{}.event_us", table(at));
    let value = format!("CASE WHEN {event_us} IS NOT NULL THEN {}::DOUBLE END", sequence.steps);
    Made { value, event_us }
}

/// The window as a flat list in the order `[time, channel]`; NULL where there is none.
pub(super) fn samples(at: usize) -> String {
    format!("{}.samples", table(at))
}

/// What appends all windows to a list.
pub(super) fn appended(view: &FeatureView) -> String {
    view.sequences()
        .iter()
        .fold(String::new(), |sql, (at, _)| format!("{sql} || coalesce({}, [])", samples(*at)))
}

/// Adds a table for each sequence of the view.
pub(super) fn write(sql: &mut String, view: &FeatureView, through: Option<u64>) {
    for (at, sequence) in view.sequences() {
        let (packets, sample) = if sequence.is_acceleration() {
            let cut =
                through.map_or_else(String::new, |last| format!(" WHERE log_index <= {last}"));
            let packets = format!(
                "SELECT device_id AS entity, epoch_us(ts) AS first_us, interval_us, samples, seq AS priority, \
                 epoch_us(recv_ts) AS got_us, x, y, z FROM hearth.civil.sample_packet{cut}"
            );
            (packets, "[x[i + 1], y[i + 1], z[i + 1]]")
        } else {
            let packets = format!(
                "SELECT entity, us AS first_us, 1 AS interval_us, 1 AS samples, micros AS priority, got_us \
                 FROM hearth_own WHERE kind = {}",
                text(sequence.kind.as_str())
            );
            (packets, "[priority]")
        };
        let filled = TEMPLATE
            .replace("@q", &table(*at))
            .replace("@packets", &packets)
            .replace("@sample", sample)
            .replace("@ahead_us", &CLOCK_AHEAD_US.to_string())
            .replace("@reach_us", &sequence.reach_us().to_string())
            .replace("@max_gap_us", &sequence.max_gap_us.to_string())
            .replace("@step_ns", &sequence.step_ns().to_string())
            .replace("@steps", &sequence.steps.to_string());
        let _ = write!(sql, ",\n{filled}");
    }
}

/// Joins those tables on a column that holds the row's number.
pub(super) fn join(sql: &mut String, view: &FeatureView, ask: &str) {
    for (at, _) in view.sequences() {
        let table = table(*at);
        let _ = write!(sql, " LEFT JOIN {table} ON {table}.ask = {ask}");
    }
}
