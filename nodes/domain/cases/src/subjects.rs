//! The people and the place that a case was about. The registers only say who lives where today, so a death or a move
//! would otherwise turn a case into somebody else's.

use crate::{Alert, Alerts, Writer};
use registers::Rows;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The people who are named with a case. A care home may have hundreds.
pub const PEOPLE_MAX: usize = 20;

/// Where a case is, in the words of the registers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Place {
    pub address: String,
    pub building_id: String,
    pub unit: String,
    pub room: String,
    pub floor: Option<i64>,
    /// Those of the devices that raised it, each once.
    pub rooms: Vec<String>,
}

impl Place {
    /// As the registers have it now.
    pub fn of(rows: &Rows, alert: &Alert) -> Self {
        let dwelling = alert.dwelling_id.as_str();
        let text = |column| rows.text("dwelling", dwelling, column).unwrap_or_default().to_owned();
        let rooms = alert.devices.iter().filter_map(|id| rows.text("device", id, "room"));
        Self {
            address: rows.homes().address_of(dwelling).unwrap_or_default(),
            building_id: text("building_id"),
            unit: text("unit_no"),
            room: text("room_no"),
            floor: rows.homes().floor_of(dwelling),
            rooms: rooms.collect::<BTreeSet<_>>().into_iter().map(str::to_owned).collect(),
        }
    }
}

/// Whom a case is about.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct People {
    /// The case's own resident comes first.
    pub keys: Vec<String>,
    pub left_out: u64,
    /// It is about the first alone, such as the wearer of a watch.
    pub is_personal: bool,
}

impl People {
    /// As the registers have them now.
    pub fn of(rows: &Rows, alert: &Alert) -> Self {
        let (homes, own) = (rows.homes(), alert.resident_key.as_str());
        let mut keys = homes.occupants(&alert.dwelling_id);
        let is_personal = (alert.is_of_one() || alert.dwelling_id.is_empty())
            && rows.has("resident", own.as_bytes())
            && rows.agreed_population().is_none_or(|it| it.lives_here(own));
        // A wearer may have no home in the registers, or another than the device.
        let has_moved = keys.is_empty()
            && homes.dwelling_of_resident(own).is_some_and(|it| it != alert.dwelling_id);
        if (is_personal || has_moved) && !keys.contains(&own) {
            keys.push(own);
        }
        keys.sort_by_key(|key| *key != own);
        Self {
            left_out: keys.len().saturating_sub(PEOPLE_MAX) as u64,
            keys: keys.into_iter().take(PEOPLE_MAX).map(str::to_owned).collect(),
            is_personal,
        }
    }

    /// Adds those who are not named yet, as far as the limit allows.
    pub fn add(&mut self, keys: impl IntoIterator<Item = String>) {
        for key in keys {
            if self.keys.len() < PEOPLE_MAX && !self.keys.contains(&key) {
                self.keys.push(key);
            }
        }
    }
}

/// What is kept with a case from level 19 on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subjects {
    /// Everybody who has lived there since it was raised or reopened, until it was closed.
    pub people: People,
    /// As of its last change while it was open, or of its closing.
    pub place: Place,
}

/// Brings the record of a case up to date. `alert` is about to replace the stored one.
pub(crate) fn record_subjects(cases: &mut Writer<'_>, alert: &Alert) {
    let old = cases.alerts.get(&alert.alert_id);
    let stays_closed = !alert.is_open() && old.is_some_and(|it| !it.is_open());
    if stays_closed || cases.old_rules.accepts_stale_steps {
        return;
    }
    let mut people = People::of(cases.rows, alert);
    let known = cases.alerts.subjects.get(&alert.alert_id);
    // A case that staff reopen is still about the same people. One that fires again is about those of today.
    let fires_again = old.is_some_and(|old| {
        let opening = alert.history.iter().rfind(|it| it.from != it.to && it.to == "new");
        old.reopened != alert.reopened
            && opening.is_some_and(|it| it.actor_role == crate::MACHINE.role)
    });
    if let Some(known) = known.filter(|_| !fires_again) {
        let today = std::mem::replace(&mut people, known.people.clone());
        people.add(today.keys);
    }
    let subjects = Subjects { people, place: Place::of(cases.rows, alert) };
    if known.is_none_or(|it| **it != subjects) {
        cases.alerts.subjects.insert(alert.alert_id.clone(), Arc::new(subjects));
    }
}

impl Alerts {
    /// Takes a person out of every record. One that names nobody else goes as a whole, with its address.
    pub(crate) fn erase_subject(&mut self, key: &str) {
        for (id, known) in &self.subjects.clone() {
            let Some(at) = known.people.keys.iter().position(|it| it == key) else { continue };
            let mut subjects = Subjects::clone(known);
            subjects.people.keys.remove(at);
            subjects.people.is_personal &= at > 0;
            if subjects.people.keys.is_empty() {
                self.subjects.remove(id);
            } else {
                self.subjects.insert(id.clone(), Arc::new(subjects));
            }
        }
    }
}
