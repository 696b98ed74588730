//! Who goes out by the front door: journeys, errands at night, and people who wander.

use schema::kind::Kind;

use super::dice::{Dice, Realm};
use super::habit::Habit;
use super::hazard::{Hazard, Trouble, hours};
use super::kit::{Device, Home};
use super::plan::{HOUR_US, SECOND_US};
use super::reading::Reading;

/// Hours until somebody is found who was lost at night: half of them within 1.7, three of four within
/// 3.3 (police records of a region of 2.1 million, Bantry White and Montgomery 2015).
const LOST_H: f64 = 2.45;
/// Who is back sooner was not lost.
const LOST_LEAST_H: f64 = 0.6;
const LOST_MOST_H: f64 = 12.0;
/// How likely somebody alone goes out for a moment late or early on a day.
const ERRAND: f64 = 0.02;
/// For how many minutes.
const ERRAND_MIN: (f64, f64) = (3.0, 45.0);

/// Somebody leaves at night and does not find home by themselves.
pub(super) fn gone(dice: &mut Dice, day_us: i64) -> Hazard {
    let start_us = day_us + hours(dice, 22.2, 28.5);
    let lost_h = dice.exponential(LOST_H).clamp(LOST_LEAST_H, LOST_MOST_H);
    Hazard {
        trouble: Trouble::Gone,
        start_us,
        end_us: start_us + (lost_h * HOUR_US as f64) as i64,
        cause: "left_at_night",
        step_us: 0,
    }
}

/// Somebody goes in and out and in again.
pub(super) fn restless(dice: &mut Dice, day_us: i64) -> Hazard {
    let start_us = day_us + hours(dice, 22.2, 28.0);
    Hazard {
        trouble: Trouble::Restless,
        start_us,
        end_us: start_us + hours(dice, 0.8, 1.5),
        cause: "in_and_out",
        step_us: hours(dice, 0.08, 0.17),
    }
}

/// A short way late in the evening or before dawn: rubbish, a neighbour, the market.
pub(super) fn errand(seed: u64, home: u32, day: u32, day_us: i64) -> Option<(i64, i64)> {
    let mut dice = Dice::new(seed, Realm::Trip, u64::from(home), (1 << 32) + u64::from(day));
    if !dice.chance(ERRAND) {
        return None;
    }
    let (low, high) = if dice.chance(0.5) { (22.0, 23.2) } else { (5.0, 5.9) };
    let from_us = day_us + hours(&mut dice, low, high);
    let minutes = dice.doubling(ERRAND_MIN.0, ERRAND_MIN.1);
    Some((from_us, from_us + (minutes * 60.0) as i64 * SECOND_US))
}

/// What the front door says in an hour of who leaves and who comes back, and the hall of the latter.
pub(super) fn readings(
    home: &Home,
    habit: &Habit,
    hazards: &[&Hazard],
    (from_us, to_us): (i64, i64),
) -> Vec<Reading> {
    let door = |at_us| Reading { at_us, device: Device::Door, kind: Kind::Door, value: 1.0 };
    let hall = |at_us| Reading { at_us, device: Device::Motion, kind: Kind::Motion, value: 1.0 };
    let enters = |at_us| [door(at_us), hall(at_us + 20 * SECOND_US), hall(at_us + 75 * SECOND_US)];
    let mut all = Vec::new();
    for (left_us, back_us) in habit.outings() {
        all.push(door(left_us));
        all.extend(enters(back_us));
    }
    all.extend(home.presence.leaves_within(from_us, to_us).map(door));
    // Who lies still, is lost or in hospital goes on no journey.
    all.retain(|each| {
        let is_busy = hazards.iter().any(|hazard| {
            matches!(hazard.trouble, Trouble::Inactivity | Trouble::Gone)
                && hazard.covers(each.at_us)
        });
        !is_busy && !home.presence.is_away(each.at_us - 1)
    });
    for hazard in hazards {
        match hazard.trouble {
            Trouble::Gone => {
                all.push(door(hazard.start_us));
                all.extend(enters(hazard.end_us));
            }
            Trouble::Restless => {
                all.extend(hazard.readings(from_us, to_us).flat_map(|(_, at_us)| enters(at_us)));
            }
            _ => {}
        }
    }
    all.retain(|each| (from_us..to_us).contains(&each.at_us));
    all
}
