//! What was done for somebody lately: assessments, visits, services, meals.

use crate::gather::cut;
use crate::in_force::InForce;
use crate::row::{Row, date, text};
use features::{RowFilter, Status};
use schema::table::Cell;
use schema::{CellRef, Chronicle, EntityKind, Key, ROWS_READ_MAX, RowQuery, RowSource as _, civil};
use state::State;
use std::collections::{BTreeMap, BTreeSet};
use warehouse::Indicator;

/// Rows of each kind that a portrait shows.
const SHOWN_MAX: usize = 12;
const SERVICE_DAYS: i64 = 90;

/// The newest rows of each kind, and what is counted over them.
#[derive(Debug, Default)]
pub(crate) struct Care {
    pub(crate) assessments: Vec<Row>,
    pub(crate) visits: Vec<Row>,
    pub(crate) services: Vec<Row>,
    pub(crate) meals: Vec<Row>,
    pub(crate) left_out: BTreeMap<&'static str, u64>,
    /// As `v_indicators` names and counts them.
    pub(crate) counts: Vec<Indicator>,
}

pub(crate) fn of(state: &State, in_force: &InForce<'_>, resident: &str) -> Care {
    let now_us = state.clock_us();
    let mut left_out = BTreeMap::new();
    let mut shown = |section: &'static str, table: &str| {
        let mut all = newest(state, table, resident, (0, now_us), usize::MAX);
        left_out.insert(section, cut(&mut all, SHOWN_MAX));
        all.iter()
            .filter_map(|(_, key)| state.rows().get(table, key.as_bytes()))
            .collect::<Vec<_>>()
    };
    let visits = shown("visits", "visit");
    let services = shown("services", "service_record");
    let meals = shown("meals", "meal");
    let assessments = assessments(state, in_force, resident);
    let newest = |table: &str, since_us: i64| {
        newest(state, table, resident, (since_us, now_us), ROWS_READ_MAX)
    };

    let since_us = state.zone().day_start_us(i64::from(in_force.today()) - SERVICE_DAYS);
    let served = newest("service_record", since_us);
    let minutes = served.iter().filter_map(|(_, key)| {
        let row = state.rows().get("service_record", key.as_bytes())?;
        crate::row::cell("service_record", &row, "minutes")?.as_number()
    });
    // Of whoever had more services than are read at once the sum is not known here.
    let is_whole = (1..ROWS_READ_MAX).contains(&served.len());
    let minutes = is_whole.then(|| minutes.sum::<f64>());
    let met_us = newest("visit", 0).into_iter().find_map(|(at_us, key)| {
        let row = state.rows().get("visit", key.as_bytes())?;
        crate::visit_rule::has_met(&row).then_some(at_us)
    });
    let visited =
        met_us.map(|at_us| (i64::from(in_force.today()) - state.zone().day(at_us)) as f64);
    let level = ability(&assessments);
    let counted = [
        ("service_minutes_90d", minutes, served.first().map(|(at_us, _)| *at_us)),
        ("days_since_visit", visited, met_us),
        ("ability_level", level, None),
    ];
    let counts = counted.into_iter().filter(|(_, value, _)| value.is_some());
    let counts = counts.map(|(name, value, event_time_us)| Indicator {
        name: name.to_owned(),
        value,
        event_time_us,
        known_us: Some(now_us),
        status: Status::Present.as_str().to_owned(),
        log_index: Some(state.applied()),
        ..Indicator::default()
    });
    Care { counts: counts.collect(), visits, services, meals, left_out, assessments }
}

/// Of each scale the newest counts, and an older one does not come back when that has run out.
fn assessments(state: &State, in_force: &InForce<'_>, resident: &str) -> Vec<Row> {
    let mut scales = BTreeSet::new();
    // A date counts from its midnight in UTC, which is still to come in the district's early hours.
    let today_us = Chronicle::time_us(CellRef::Date(in_force.today())).unwrap_or(0);
    newest(state, "assessment", resident, (0, today_us), usize::MAX)
        .into_iter()
        .filter_map(|(_, key)| state.rows().get("assessment", key.as_bytes()))
        .filter(|row| {
            scales.insert(text("assessment", row, "scale").unwrap_or_default().to_owned())
        })
        .filter(|row| !in_force.is_past(date("assessment", row, "valid_to")))
        .collect()
}

/// From 1, able, to 5, completely dependent.
pub(crate) fn ability(assessments: &[Row]) -> Option<f64> {
    assessments.iter().find_map(|row| crate::row::cell("assessment", row, "level1_5")?.as_number())
}

/// Why somebody may need help to leave a building. `None` if no register says anything about it.
pub fn help_needed(state: &State, resident: &str) -> Option<Vec<String>> {
    let reaches = |table: &str, column: &str, least: f64| {
        let row = state.rows().get(table, resident.as_bytes())?;
        match crate::row::cell(table, &row, column)? {
            Cell::Bool(is_so) => Some(*is_so),
            other => Some(other.as_number()? >= least),
        }
    };
    let level = ability(&assessments(state, &InForce::of(state), resident));
    let has_type = state.rows().text("resident", resident, "disab_type").is_some();
    let found = [
        ("dependent", level.map(|level| level >= 3.0)),
        ("disabled", reaches("resident", "disab_level", 1.0).or(has_type.then_some(true))),
        ("walking_aid", reaches("health_summary", "gait_aid", 1.0)),
        ("vision", reaches("health_summary", "vision", 2.0)),
        ("hearing", reaches("health_summary", "hearing", 2.0)),
    ];
    let needed = found.iter().filter(|it| it.1 == Some(true)).map(|it| it.0.to_owned());
    found.iter().any(|it| it.1.is_some()).then(|| needed.collect())
}

/// When the newest rows of a resident happened, and their keys.
fn newest(
    state: &State,
    table: &str,
    resident: &str,
    span_us: (i64, i64),
    limit: usize,
) -> Vec<(i64, String)> {
    let of = civil::table(table).map_or_else(Vec::new, Chronicle::all_of);
    let of = of.into_iter().find(|(entity, _)| *entity == EntityKind::Resident);
    let Some((_, of)) = of else { return Vec::new() };
    let filter = &RowFilter::default();
    let rows =
        state.rows().select(&RowQuery { of, owner: Key::of(resident), span_us, filter, limit });
    let key = |(at_us, mut cells): (i64, schema::Cells<'_>)| {
        Some((at_us, std::str::from_utf8(cells.next_text()?).ok()?.to_owned()))
    };
    rows.into_iter().filter_map(key).collect()
}
