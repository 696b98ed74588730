//! Names each undone change of who is monitored, by what, and who is notified. These are not kept, since a wrong list
//! is the usual reason for a restore.

use crate::State;
use crate::protection::{Cover, Coverage, Means, serving_after};
use schema::calendar::DAY_US;
use schema::table::{Cell, Table};
use schema::{civil, utc};
use std::collections::BTreeSet;

/// For each register. More than that came from a file or a feed, which has to be sent again.
const NAMED_MAX: usize = 10_000;

/// The registers that decide about monitoring, with the columns that do.
const REGISTERS: [(&str, &[&str]); 7] = [
    ("device", &["dwelling_id", "kind", "health", civil::WEARER, "worn_from", "worn_to"]),
    ("resident", &["household_id", "living", "status", "death_date"]),
    ("household", &["dwelling_id"]),
    ("death_case", &["resident_key"]),
    ("absence", &["resident_key", "from_ts", "until_ts"]),
    ("relation", &["consent"]),
    ("restriction", &[]),
];

/// A line for each new channel, source and kind of alarm, and for each schedule that runs again.
pub(super) fn undone_settings(restored: &State, later: &State) -> Vec<String> {
    let names = |state: &State| -> BTreeSet<String> {
        let channels = state.desk.channels.keys().map(|it| format!("channel {it}"));
        let sources = state.registers.sources.senders.keys().map(|it| format!("source {it}"));
        let alarms = state.monitor.rules.kinds().map(|it| format!("alarm rule for {it}"));
        channels.chain(sources).chain(alarms).collect()
    };
    let (old, new) = (names(restored), names(later));
    let scheduled: BTreeSet<&str> = later.saved.scheduled().collect();
    let unscheduled = restored.saved.scheduled().filter(|it| !scheduled.contains(it));
    let added = new.difference(&old).map(|it| format!("undone: the new {it}"));
    let unscheduled = unscheduled.map(|it| format!("undone: the end of the schedule of {it}"));
    added.chain(unscheduled).chain(uncovered(restored, later)).collect()
}

/// The dangers whose rule or model is undone.
fn uncovered(restored: &State, later: &State) -> BTreeSet<String> {
    let [old, new] = [restored, later].map(|state| {
        let models = serving_after(state, None, None).into_iter().map(|it| it.0);
        (Coverage::new(state, &state.monitor.rules), models.collect::<BTreeSet<_>>())
    });
    let is_lost = |cover: &&Cover| match cover.means {
        Means::Rule => new.0.has(cover) && !old.0.has(cover),
        Means::Model => cover.limits.iter().any(|it| new.1.contains(it) && !old.1.contains(it)),
        Means::Source | Means::Channel | Means::Device => false,
    };
    let covers = new.0.covered();
    let lost = covers.iter().chain(later.desk.covers.keys()).filter(is_lost);
    let advice = "`hearth protection list` has all gaps, also those of channels and sources";
    lost.map(|it| format!("uncovered: {} by {}; {advice}", it.danger, it.limits.join(" ")))
        .collect()
}

/// A line for each row of [`REGISTERS`] that differs. Erased people are not named.
pub(super) fn undone_changes(restored: &State, later: &State) -> Vec<String> {
    let erased = later.erasures().all().flat_map(|it| it.own.households.iter().chain([&it.key]));
    let erased: BTreeSet<&str> = erased.map(String::as_str).collect();
    let is_erased = |cell: &Cell| cell.as_text().is_some_and(|it| erased.contains(it));
    let mut lines = Vec::new();
    for (name, columns) in REGISTERS {
        let Some(table) = civil::table(name) else { continue };
        let find = |state: &State, row: &[Cell]| state.rows().get(name, &table.key_of(row).ok()?);
        let changed = later.rows().scan(name).filter_map(|new| {
            let Some(mut old) = find(restored, &new) else {
                let values = columns.iter().map(|it| format!("{it} {}", value(table, &new, it)));
                let values = values.collect::<Vec<_>>().join(", ");
                return Some(format!("undone: the new {}: {values}", title(table, &new)));
            };
            old.iter_mut().filter(|it| is_erased(it)).for_each(|it| *it = Cell::Null);
            let differences = differences(table, columns, [&old, &new]);
            (!differences.is_empty())
                .then(|| format!("undone: {}: {}", title(table, &new), differences.join("; ")))
        });
        let removed = restored.rows().scan(name).filter(|old| {
            // A device outlasts the erasure of its wearer.
            find(later, old).is_none() && (name == "device" || !old.iter().any(is_erased))
        });
        let mut all = changed
            .chain(removed.map(|old| format!("undone: the removal of {}", title(table, &old))));
        lines.extend(all.by_ref().take(NAMED_MAX));
        let more = all.count();
        lines.extend((more > 0).then(|| format!("undone: {more} more changes of {name}")));
    }
    lines
}

fn differences(table: &Table, columns: &[&str], rows: [&[Cell]; 2]) -> Vec<String> {
    let mut found = Vec::new();
    for column in columns {
        let [old, new] = rows.map(|row| value(table, row, column));
        if old != new {
            found.push(format!("{column} is {old} again, not {new}"));
        }
    }
    found
}

fn title(table: &Table, row: &[Cell]) -> String {
    let key = row.iter().take(table.key).filter_map(Cell::as_text);
    std::iter::once(table.name).chain(key).collect::<Vec<_>>().join(" ")
}

fn value(table: &Table, row: &[Cell], column: &str) -> String {
    match table.position(column).and_then(|at| row.get(at)) {
        Some(Cell::Text(text)) if !text.is_empty() => text.clone(),
        Some(Cell::Bool(value)) => value.to_string(),
        Some(Cell::Time(at_us)) => utc::text(*at_us),
        Some(Cell::Date(day)) => {
            utc::text(i64::from(*day).saturating_mul(DAY_US)).chars().take(10).collect()
        }
        _ => "empty".to_owned(),
    }
}
