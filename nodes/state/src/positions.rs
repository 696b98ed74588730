//! Where an alarm was raised. A position is personal data, and is kept only while its case is open.

use crate::State;
use crate::migrate::old;
use schema::{At, EventRef, Kind, marks};
use serde::{Deserialize, Serialize};

/// In degrees of WGS 84.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Position {
    pub latitude: f64,
    pub longitude: f64,
    pub accuracy_m: Option<f64>,
    /// When it was fixed.
    pub at_us: i64,
}

impl Position {
    /// Trackers without a fix send 0, 0.
    pub fn of(event: &EventRef<'_>) -> Option<Self> {
        let number = |name, max: f64| {
            event.attribute(name)?.trim().parse().ok().filter(|it: &f64| it.abs() <= max)
        };
        let (latitude, longitude) = (number("latitude", 90.0)?, number("longitude", 180.0)?);
        let accuracy_m = number("accuracy_m", 1e6).filter(|it| *it > 0.0);
        (latitude != 0.0 || longitude != 0.0).then_some(Self {
            latitude,
            longitude,
            accuracy_m,
            at_us: event.event_time_us,
        })
    }
}

/// Gives the position of a live alarm to the cases that it has just opened or joined.
#[inline]
pub(crate) fn attach(state: &mut State, at: At, event: &EventRef<'_>, kind: Kind) {
    let plan = state.monitor.conditions.plan();
    if old::NO_POSITIONS.applies(state.level) || !plan.is_alarm(kind, event.value) {
        return;
    }
    let fixed_us = event.attribute(marks::POSITION_TIME).and_then(|it| it.parse::<i64>().ok());
    let fixed_us = fixed_us
        .filter(|_| !old::IGNORES_POSITION_TIME.applies(state.level))
        .unwrap_or(i64::MAX)
        .max(0);
    let position = Position::of(event).map(|it| Position { at_us: it.at_us.min(fixed_us), ..it });
    if position.is_none() && state.desk.positions.is_empty() {
        return;
    }
    let changed = state
        .changes
        .cases
        .iter()
        .rev()
        .filter_map(|row| state.cases.alerts.get(row.first()?.as_text()?));
    for case in changed.take_while(|it| it.devices.iter().any(|device| device == event.device_id)) {
        let known_us = state.desk.positions.get(&case.alert_id).map(|it| it.at_us);
        let is_new_round = case.opened_us == at.time_us && known_us != Some(event.event_time_us);
        match position {
            _ if state.triage().category(case) == cases::Category::Upkeep => {}
            Some(it) if is_new_round || known_us <= Some(it.at_us) => {
                state.desk.positions.insert(case.alert_id.clone(), it);
            }
            None if is_new_round => drop(state.desk.positions.remove(&case.alert_id)),
            _ => {}
        }
    }
}

/// Drops the positions of the cases that this entry has closed. A merged case passes its position on.
pub(crate) fn after_entry(state: &mut State) {
    let (positions, alerts) = (&mut state.desk.positions, &state.cases.alerts);
    if positions.is_empty() {
        return;
    }
    for id in state.changes.cases.iter().filter_map(|row| row.first()?.as_text()) {
        let case = alerts.get(id);
        if case.is_none_or(|it| !it.is_open())
            && let Some(position) = positions.remove(id)
            && let Some(into) =
                case.and_then(|it| alerts.get(&it.merged_into)).filter(|it| it.is_open())
        {
            positions.entry(into.alert_id.clone()).or_insert(position);
        }
    }
}

/// The positions that may be a resident's, by case.
pub fn of_resident(state: &State, key: &str) -> Vec<(String, Position)> {
    let is_theirs = |id: &str| state.cases.alerts.get(id).is_some_and(|it| it.resident_key == key);
    state.desk.positions.clone().into_iter().filter(|(id, _)| is_theirs(id)).collect()
}
