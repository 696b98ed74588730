//! Who lives in a home, as cases, notices, portraits and lists show them.

use cases::{Alert, PEOPLE_MAX, People, Place};
use schema::identity::Occupant;
use state::State;

/// Whom a case is about. While help is on its way to a home, that is whoever lives there now. A wearer's case, and any
/// case whose work is done, keeps the people that it had. A rescuer must also know of restricted people.
pub fn people(state: &State, alert: &Alert) -> People {
    let is_done = !alert.is_open() || alert.done_us().is_some();
    let mut people = match state.cases().alerts.subjects.get(&alert.alert_id) {
        Some(kept) if is_done || kept.people.is_personal => kept.people.clone(),
        None if is_done => reconstructed(state, alert),
        _ => return People::of(state.rows(), alert),
    };
    // Since then a duplicate may have been merged, or an import undone.
    let kept = std::mem::take(&mut people.keys);
    let keys = kept.iter().map(|key| state.registers().imports.survivor(key));
    let is_known = |key: &&str| state.rows().has("resident", key.as_bytes());
    people.is_personal &= keys.clone().next().as_ref().is_some_and(is_known);
    people.add(keys.filter(is_known).map(str::to_owned));
    people
}

/// For a case without a record: its own resident, today's occupants, and those who have died there since it opened.
fn reconstructed(state: &State, alert: &Alert) -> People {
    let (population, opened_on) = (state.population(), state.zone().day(alert.opened_us));
    let died = |key: &str| population.died(key).map(i64::from);
    let mut people = People::default();
    let own = alert.resident_key.as_str();
    if state.rows().has("resident", own.as_bytes()) && died(own).is_none_or(|it| it >= opened_on) {
        people.is_personal = alert.is_of_one() || alert.dwelling_id.is_empty();
        people.add([own.to_owned()]);
    }
    let mut others = state.homes().residents_of_dwelling(&alert.dwelling_id);
    others.retain(|key| population.lives_here(key) || died(key) >= Some(opened_on));
    people.left_out = others.len().saturating_sub(PEOPLE_MAX) as u64;
    people.add(others.into_iter().map(str::to_owned));
    people
}

/// Where a case is. A closed one keeps the place that it had.
pub fn place(state: &State, alert: &Alert) -> Place {
    let kept = state.cases().alerts.subjects.get(&alert.alert_id).filter(|_| !alert.is_open());
    kept.map_or_else(|| Place::of(state.rows(), alert), |it| it.place.clone())
}

/// Whether a case is about its resident alone, such as the wearer of a watch, and not about all in the home.
pub fn is_personal(state: &State, alert: &Alert) -> bool {
    people(state, alert).is_personal
}

/// The rooms of the devices that raised a case, each once.
pub fn rooms(state: &State, alert: &Alert) -> Vec<String> {
    place(state, alert).rooms
}

/// The people of a notice's case, its resident first, and how many are left out.
pub fn of_case(
    state: &State,
    alert_id: &str,
    dwelling: &str,
    resident_key: &str,
) -> (Vec<Occupant>, u64) {
    let found = state.cases().alerts.get(alert_id).map(|alert| people(state, alert));
    let mut keys: Vec<&str> = match &found {
        Some(people) => people.keys.iter().map(String::as_str).collect(),
        None => state.population().occupants(dwelling),
    };
    keys.sort_by_key(|key| *key != resident_key);
    let (shown, left_out) = describe(state, &keys);
    (shown, left_out + found.as_ref().map_or(0, |it| it.left_out))
}

/// The others in a resident's home, without restricted people, and how many are left out.
pub fn housemates(state: &State, resident_key: &str) -> (Vec<Occupant>, u64) {
    let home = state.homes().dwelling_of_resident(resident_key);
    let mut keys = home.map_or_default(|home| state.population().occupants(home));
    keys.retain(|key| *key != resident_key && !state.is_restricted(key));
    describe(state, &keys)
}

/// A resident's masked name and age.
pub fn occupant(state: &State, key: &str) -> Occupant {
    Occupant {
        resident_key: key.to_owned(),
        name: state.rows().text("resident", key, "name_mask").unwrap_or_default().to_owned(),
        age: state.age(key),
    }
}

fn describe(state: &State, keys: &[&str]) -> (Vec<Occupant>, u64) {
    let shown = keys.iter().take(PEOPLE_MAX).map(|key| occupant(state, key));
    (shown.collect(), keys.len().saturating_sub(PEOPLE_MAX) as u64)
}

/// Why somebody is not to be found in a dwelling today.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Whereabouts {
    Hospital,
    Away,
    Moved,
    Deceased,
}

impl Whereabouts {
    /// `None` for somebody who lives there and is not away. `dwelling` may be empty.
    pub fn of(state: &State, resident: &str, dwelling: &str) -> Option<Self> {
        let homes = state.homes();
        let absence =
            homes.absences_of(resident).into_iter().find(|it| it.covers(state.clock_us()));
        let is_elsewhere = |home: &str| !dwelling.is_empty() && home != dwelling;
        if !state.population().is_alive(resident) {
            Some(Self::Deceased)
        } else if let Some(absence) = absence {
            Some(if absence.text("reason") == "hospital" { Self::Hospital } else { Self::Away })
        } else {
            let has_moved = homes.dwelling_of_resident(resident).is_some_and(is_elsewhere);
            (has_moved || !state.lives_here(resident)).then_some(Self::Moved)
        }
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Hospital => "hospital",
            Self::Away => "away",
            Self::Moved => "moved",
            Self::Deceased => "deceased",
        }
    }
}
