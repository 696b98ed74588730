//! Who lives in a home, as cases, notices, portraits and lists show them.

use cases::Alert;
use schema::identity::Occupant;
use state::State;
use std::collections::BTreeSet;

/// A care home may have hundreds.
const SHOWN_MAX: usize = 20;

/// Whether a case is about its resident alone, such as the wearer of a watch, and not about all in the home.
pub fn is_personal(state: &State, alert: &Alert) -> bool {
    (alert.is_of_one() || alert.dwelling_id.is_empty())
        && state.rows().text("resident", &alert.resident_key, "resident_key").is_some()
        && state.lives_here(&alert.resident_key)
}

/// The rooms of the devices that raised a case, each once.
pub fn rooms(state: &State, alert: &Alert) -> Vec<String> {
    let rooms = alert.devices.iter().filter_map(|id| state.rows().text("device", id, "room"));
    rooms.collect::<BTreeSet<_>>().into_iter().map(str::to_owned).collect()
}

/// Everybody in the home of a case, its own resident first, and how many are left out. A rescuer must also know of
/// restricted people.
pub fn of_case(
    state: &State,
    alert_id: &str,
    dwelling: &str,
    resident_key: &str,
) -> (Vec<Occupant>, u64) {
    let mut keys = state.population().occupants(dwelling);
    // A wearer may have no home in the registers, or another than the device.
    let has_moved = |alert: &Alert| {
        keys.is_empty()
            && state
                .homes()
                .dwelling_of_resident(&alert.resident_key)
                .is_some_and(|it| it != dwelling)
    };
    let personal =
        state.cases().alerts.get(alert_id).filter(|it| is_personal(state, it) || has_moved(it));
    let absent = personal.map(|alert| alert.resident_key.as_str()).filter(|it| !keys.contains(it));
    keys.extend(absent);
    keys.sort_by_key(|key| *key != resident_key);
    describe(state, &keys)
}

/// The others in a resident's home, without restricted people, and how many are left out.
pub fn housemates(state: &State, resident_key: &str) -> (Vec<Occupant>, u64) {
    let home = state.homes().dwelling_of_resident(resident_key);
    let mut keys = home.map(|home| state.population().occupants(home)).unwrap_or_default();
    keys.retain(|key| *key != resident_key && !state.is_restricted(key));
    describe(state, &keys)
}

fn describe(state: &State, keys: &[&str]) -> (Vec<Occupant>, u64) {
    let shown = keys.iter().take(SHOWN_MAX).map(|&key| Occupant {
        resident_key: key.to_owned(),
        name: state.rows().text("resident", key, "name_mask").unwrap_or_default().to_owned(),
        age: state.age(key),
    });
    (shown.collect(), keys.len().saturating_sub(SHOWN_MAX) as u64)
}
