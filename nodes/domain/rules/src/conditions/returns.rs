//! Somebody who is recorded as away has come back: their home is active on two days.

use super::engine::Conditions;
use super::hours::HOUR_US;
use super::pauses::Cause;
use super::sight::{PlaceId, Sight};
use imbl::{OrdMap, OrdSet};
use registers::Directory;
use schema::calendar::MINUTE_US;
use serde::{Deserialize, Serialize};

/// A day is active with so many movements over so long, which a look at the flowers is not.
const MOVEMENTS: u8 = 3;
const ACTIVE_US: i64 = 30 * MINUTE_US;
/// The second day's activity comes so long after the first's. A visit over midnight is shorter, and a weekly
/// cleaner is rarer.
const APART_US: std::ops::Range<i64> = 12 * HOUR_US..72 * HOUR_US;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Returns {
    /// By the slot of a home whose occupants are all away.
    pub(super) activity: OrdMap<u32, Activity>,
    /// Homes whose absences are to be ended.
    returned: OrdSet<u32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Activity {
    /// The first movement of the newest day that had any, and how many followed.
    first_us: i64,
    movements: u8,
    /// The first movement of the last active day before it; 0 for none.
    earlier_us: i64,
    is_active: bool,
}

impl Returns {
    pub(super) fn forget(&mut self, home: u32) {
        self.activity.remove(&home);
    }
}

/// Counts a movement in a home, if that is recorded as empty.
#[inline]
pub(super) fn note_movement(
    conditions: &mut Conditions,
    slot: u32,
    sight: &Sight<'_>,
    registers: Directory<'_>,
) {
    let at_us = sight.at_us.min(sight.now_us);
    // The pause may begin a minute after a home's first event, and long after the absence.
    let may_be_empty = conditions.kept.pauses.contact(slot).pause() == Some(Cause::Away)
        || conditions.kept.homes.get(slot as usize).is_none_or(|home| !home.is_live);
    if !conditions.kept.signs.is_enabled || !may_be_empty || sight.is_replay {
        return;
    }
    let (homes, dwelling) = (registers.rows.homes(), PlaceId::home(slot).name(registers));
    if [at_us, sight.now_us].iter().any(|us| homes.last_empty_us(dwelling, *us) != Some(*us)) {
        return;
    }
    let returns = &mut conditions.kept.signs.returns;
    let day = returns.activity.entry(slot).or_default();
    if at_us < day.first_us {
        return;
    }
    if conditions.zone.day(at_us) != conditions.zone.day(day.first_us) {
        let earlier_us = if day.is_active { day.first_us } else { day.earlier_us };
        *day = Activity { first_us: at_us, earlier_us, ..Activity::default() };
    }
    day.movements = day.movements.saturating_add(1);
    day.is_active |= day.movements >= MOVEMENTS && at_us - day.first_us >= ACTIVE_US;
    if day.is_active && APART_US.contains(&(at_us - day.earlier_us)) {
        returns.forget(slot);
        returns.returned.insert(slot);
    }
}

/// The next home to which somebody has come back.
pub fn take_returned(conditions: &mut Conditions) -> Option<u32> {
    conditions.kept.signs.returns.returned.remove_min()
}
