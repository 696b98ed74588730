//! Sequence features in SQL, with the same arithmetic as `features::sequence`.

use std::fmt::Write as _;

use features::{FeatureView, Sequence};
use schema::KindName;
use schema::event::CLOCK_AHEAD_US;

use super::{sql::Made, text};

const END: &str = include_str!("sequence_end.sql");
const WINDOW: &str = include_str!("sequence.sql");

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

/// Adds a table for each sequence of the view, and before it those of its kinds.
pub(super) fn write(sql: &mut String, view: &FeatureView, through: Option<u64>) {
    for (at, sequence) in view.sequences() {
        let (table, count) = (table(*at), sequence.kinds.len());
        let channels: Vec<String> = (0..count).map(|it| format!("{table}_{it}")).collect();
        let each = |of: &dyn Fn(&String) -> String, between: &str| {
            channels.iter().map(of).collect::<Vec<_>>().join(between)
        };
        let fill = |sql: &mut String, template: &str| {
            for (channel, kind) in channels.iter().zip(&sequence.kinds) {
                let (packets, sample) = packets(sequence, kind, through);
                let filled = template
                    .replace("@q", channel)
                    .replace("@window", &table)
                    .replace("@packets", &packets)
                    .replace("@sample", sample)
                    .replace("@ahead_us", &CLOCK_AHEAD_US.to_string())
                    .replace("@reach_us", &sequence.reach_us().to_string())
                    .replace("@max_gap_us", &sequence.max_gap_us.to_string())
                    .replace("@step_ns", &sequence.step_ns().to_string())
                    .replace("@steps", &sequence.steps.to_string());
                let _ = write!(sql, ",\n{filled}");
            }
        };
        fill(sql, END);
        let _ = write!(
            sql,
            ",\n{table}_end AS MATERIALIZED (SELECT ask, max(event_us) AS event_us, max(end_us) AS end_us \
             FROM ({}) GROUP BY ask HAVING count(*) = {count})",
            each(&|it| format!("FROM {it}_end"), " UNION ALL ")
        );
        fill(sql, WINDOW);
        let mut samples = each(&|it| format!("{it}.samples"), ", ");
        if count > 1 {
            let step: Vec<String> = (1..=count).map(|it| format!("step[{it}]")).collect();
            let step = step.join(", ");
            samples =
                format!("flatten(list_transform(list_zip({samples}), lambda step: [{step}]))");
        }
        let _ = write!(
            sql,
            ",\n{table} AS MATERIALIZED (SELECT ask, event_us, {samples} AS samples FROM {table}_end {})",
            each(&|it| format!("JOIN {it} USING (ask)"), " ")
        );
    }
}

/// The query for the packets of one kind, and the expression for sample `i` of a packet.
fn packets(sequence: &Sequence, kind: &KindName, through: Option<u64>) -> (String, &'static str) {
    if sequence.is_acceleration() {
        let cut = through.map_or_else(String::new, |last| format!(" WHERE log_index <= {last}"));
        let packets = format!(
            "SELECT device_id AS entity, epoch_us(ts) AS first_us, interval_us, samples, seq AS priority, \
             epoch_us(recv_ts) AS got_us, {} AS gone_us, x, y, z FROM hearth.civil.sample_packet{cut}",
            i64::MAX
        );
        return (packets, "[x[i + 1], y[i + 1], z[i + 1]]");
    }
    let packets = format!(
        "SELECT entity, us AS first_us, 1 AS interval_us, 1 AS samples, micros AS priority, got_us, gone_us \
         FROM hearth_own WHERE kind = {}",
        text(kind.as_str())
    );
    (packets, "[priority]")
}

/// Joins those tables on a column that holds the row's number.
pub(super) fn join(sql: &mut String, view: &FeatureView, ask: &str) {
    for (at, _) in view.sequences() {
        let table = table(*at);
        let _ = write!(sql, " LEFT JOIN {table} ON {table}.ask = {ask}");
    }
}
