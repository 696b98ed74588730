//! Whose a body reading is, and whom its case names.

use super::State;
use super::findings::SeenFrom;
use crate::migrate::old;
use cases::{EVERYBODY, Raise};
use rules::{Signal, WearerChange};
use schema::table::Cell;
use schema::{At, EntityKind, EventRef, Kind, Subject};

/// Whose features a reading enters, besides those of its device and its dwelling.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Owner {
    /// Everybody who is registered in the dwelling.
    Home,
    /// The slot of one resident, if the wearer is known.
    Wearer(Option<u32>),
}

/// Where the case of a finding is filed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Filing {
    dwelling: String,
    /// As [`Raise::resident`].
    resident: String,
    /// The case is about this resident only, and housemates have their own.
    is_personal: bool,
}

impl Filing {
    pub(crate) fn at((dwelling, resident): (String, String)) -> Self {
        Self { dwelling, resident, is_personal: false }
    }

    /// What there is one open case of a kind for.
    pub(crate) fn subject(&self) -> &str {
        if self.is_personal || self.dwelling.is_empty() { &self.resident } else { &self.dwelling }
    }

    pub(crate) fn file(self, raise: &mut Raise) {
        (raise.dwelling, raise.resident) = (self.dwelling, self.resident);
        if self.is_personal {
            raise.concern_one_person();
        } else if raise.model != cases::RULES && !raise.dwelling.is_empty() {
            raise.concern_whole_home();
        }
    }
}

#[inline]
pub(crate) fn is_body(state: &State, kind: Kind) -> bool {
    !old::READINGS_BELONG_TO_HOMES.applies(state.level)
        && state.features.kinds().subject(kind) == Subject::Body
}

/// Whether a device has sent body readings, which makes a model's finding about it one about its wearer.
pub(crate) fn measures_body(state: &State, device: &str) -> bool {
    let slot = state.features.find(EntityKind::Device, device);
    slot.is_some_and(|slot| state.monitor.conditions.kept().bodies.contains(slot as u32))
}

/// Whether an event is from a worn barometer. Unlike the pressure on a mat, it is no sign that somebody moves.
pub(crate) fn is_air_pressure(state: &State, event: &EventRef<'_>, kind: Kind) -> bool {
    /// That at a height of 5,500 m.
    const LEAST_PA: f64 = 50_000.0;
    kind == Kind::Pressure
        && !old::AIR_PRESSURE_IS_MOVEMENT.applies(state.level)
        && event.value >= LEAST_PA
        && (measures_body(state, event.device_id) || is_registered_watch(state, event.device_id))
}

fn is_registered_watch(state: &State, device: &str) -> bool {
    !old::NEW_WATCHES_ARE_MATS.applies(state.level)
        && state.rows().kind_of_device(device) == Some("wear")
}

/// Finds the owner of a reading. A change is recorded, so that SQL follows this decision and makes none itself.
pub(crate) fn attribute(
    state: &mut State,
    at: At,
    (event, kind, at_us): (&EventRef<'_>, Kind, i64),
    from: Option<SeenFrom>,
) -> (Owner, Signal) {
    if !is_body(state, kind) {
        return (Owner::Home, Signal::Measured);
    }
    let Some(sight) = from.and_then(|from| state.sight_of((event, kind, at_us), from)) else {
        return (Owner::Wearer(None), Signal::Measured);
    };
    let day = state.register_day(at_us);
    let State { assignments, registers, features, monitor, changes, .. } = state;
    let assignment = assignments.of_device(sight.device, day, registers.homes(), features);
    let change = rules::body_sensors::assign(&mut monitor.conditions, &sight, assignment);
    if change != WearerChange::Same {
        let wearer = assignment.wearer.map(|it| features.key(EntityKind::Resident, it as usize));
        let row = [Some(event.device_id), Some(event.kind), wearer];
        let row = row.map(|text| text.map_or(Cell::Null, Cell::text));
        registers::keep_attribution(changes, at, &row, change == WearerChange::First);
    }
    (
        Owner::Wearer(assignment.wearer),
        rules::body_sensors::signal(&monitor.conditions, &sight, assignment),
    )
}

/// Where a case of this kind is filed that rests on a device's body readings.
pub(crate) fn filing_of_body(state: &State, device: &str, kind: &str) -> Filing {
    let homes = state.homes();
    let wearer = homes.wearer(device, state.register_day(state.clock_us));
    let wearers_home = wearer.and_then(|it| homes.dwelling_of_resident(it));
    let Some(dwelling) = wearers_home.or_else(|| homes.dwelling_of_device(device)) else {
        return Filing::at((String::new(), wearer.unwrap_or(device).to_owned()));
    };
    let is_shared = homes.occupants(dwelling).len() > 1;
    // A case that was opened before the wearer was known goes on.
    let of_home = state.cases.alerts.open_for(kind, dwelling);
    let goes_on = of_home.is_some_and(|open| open.devices.iter().any(|it| it == device));
    // A case that is still open from before a move or a handover names another door or person.
    let moved = wearer.filter(|_| !old::CASES_STAY_AFTER_A_MOVE.applies(state.level));
    let own = moved.and_then(|it| state.cases.alerts.open_for(kind, it));
    let has_old_door = own.is_some_and(|open| open.dwelling_id != dwelling);
    let has_old_wearer = moved.zip(of_home).is_some_and(|(wearer, open)| {
        goes_on && !["", wearer].contains(&open.resident_key.as_str())
    });
    Filing {
        dwelling: dwelling.to_owned(),
        resident: wearer.unwrap_or(if is_shared { EVERYBODY } else { "" }).to_owned(),
        is_personal: !has_old_door
            && (has_old_wearer || (is_shared && wearer.is_some() && !goes_on)),
    }
}
