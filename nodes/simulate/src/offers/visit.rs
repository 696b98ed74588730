//! Visits of grid workers in the last weeks, and the next one that is due.

use schema::table::Cell;

use super::Stream;
use crate::calendar::{moment, weekday, working_day};
use crate::cells::{Row, from, text};
use crate::dice::{Dice, logistic};
use crate::district::District;
use crate::home::Living;
use crate::life::{Day, Life};
use crate::plan::Plan;

/// How many grids have no worker of their own: that of the grid before looks after them too. This
/// and all chances below are assumptions.
const NO_WORKER: f64 = 0.25;
const NOT_AT_HOME: f64 = 0.04;
/// The logit of a late visit by a worker of one grid, and what each further grid adds.
const LATE: f64 = -2.8;
const LATE_BY_GRID: f64 = 1.2;
/// The logit of help being needed by somebody able, and what is added by each level of ability
/// and by a fall or a stay in hospital within the last two weeks.
const NEEDS_HELP: f64 = -3.2;
const NEEDS_BY_LEVEL: f64 = 0.7;
const NEEDS_BY_CHANGE: f64 = 1.8;
const CHANGE_DAYS: Day = 14;
/// How far back visits go from the next one: at least to the one before. That keeps the table at
/// one row for two people.
const BACK_DAYS: Day = 28;

/// The published tiers: high at least weekly, key at least monthly, general at least quarterly
/// (Inner Mongolia, 2022). Whole weeks keep the weekday.
fn tier(level: u8, living: Living, age: f64) -> Option<(&'static str, Day)> {
    let is_alone = living == Living::Alone;
    if level >= 4 || is_alone && age >= 80.0 {
        Some(("weekly", 7))
    } else if level == 3 || is_alone && age >= 70.0 {
        Some(("monthly", 28))
    } else {
        (age >= 85.0).then_some(("quarterly", 84))
    }
}

/// The grid whose worker looks after a grid, and how many grids this worker has.
fn worker(district: &District, grid: u32) -> (u32, u32) {
    let has_none =
        |grid: u32| grid > 0 && Stream::Worker.dice(&district.plan, grid).chance(NO_WORKER);
    let own = (0..=grid).rev().find(|grid| !has_none(*grid)).unwrap_or(0);
    let others = (own + 1..district.ground.grid_count()).take_while(|grid| has_none(*grid));
    (own, 1 + others.count() as u32)
}

/// The days on which visits are due, up to the first one from today on. Whoever is
/// of the high tier is also visited on the working day after they come back from hospital (Inner Mongolia:
/// within 24 hours of a great change).
fn due_days(plan: &Plan, life: &Life, every: Day, dice: &mut Dice) -> Vec<Day> {
    let today = plan.today();
    let soonest = today + 7 * dice.whole(0, i64::from(every / 7)) as Day;
    let on = dice.whole(0, 5) as usize;
    let next = (soonest..soonest + 7).find(|day| weekday(*day) == on).unwrap_or(soonest);
    let first = next
        - if plan.miniature { crate::plan::MINIATURE_DAYS + every } else { every.max(BACK_DAYS) };
    let mut days: Vec<Day> =
        (0..=(next - first) / every).map(|times| next - times * every).collect();
    if every == 7 {
        let back = life.stays.iter().map(|stay| working_day(stay.1 + 1));
        days.extend(back.filter(|day| (first..today).contains(day)));
    }
    days.sort_unstable();
    days.dedup();
    days
}

fn finding(life: &Life, day: Day, level: u8, dice: &mut Dice) -> &'static str {
    let is_recent = |changed: Day| (changed..changed + CHANGE_DAYS).contains(&day);
    let changed = life.falls.iter().copied().any(is_recent)
        || life.stays.iter().any(|stay| is_recent(stay.1));
    let needs = NEEDS_HELP
        + NEEDS_BY_LEVEL * f64::from(level - 1)
        + if changed { NEEDS_BY_CHANGE } else { 0.0 };
    let (is_out, needs_help) = (dice.chance(NOT_AT_HOME), dice.chance(logistic(needs)));
    if is_out || !life.is_at_home(day) {
        "not_at_home"
    } else if needs_help {
        "needs_help"
    } else {
        "well"
    }
}

pub(crate) fn visits(district: &District, index: u32, rows: &mut Vec<Row>) {
    let (person, living) = district.person(index);
    let plan = &district.plan;
    let level = district.health(index).level;
    let Some((tier, every)) = tier(level, living, person.age()) else { return };
    let life = district.life(index);
    let mut dice = Stream::Visits.dice(plan, index);
    let (grid, grids) = worker(district, district.ground.grid_of(person.household));
    let late = logistic(LATE + LATE_BY_GRID * f64::from(grids - 1));
    let days = due_days(plan, &life, every, &mut dice);
    for (at, due) in days.iter().enumerate() {
        let delay =
            if dice.chance(late) { 1 + dice.exponential(0.3 * f64::from(every)) as Day } else { 0 };
        let day = working_day(due + delay);
        let minute = dice.whole(510, 1_020);
        let found = finding(&life, day, level, &mut dice);
        // A visit that is not made before the next one is due is never made.
        let next_due = days.get(at + 1).copied().unwrap_or(due + every);
        let is_made = day < plan.today() && (delay == 0 || day < next_due);
        if !life.lives_on(if is_made { day } else { *due.min(&plan.today()) }) {
            break;
        }
        let row = vec![
            text(format!("t{}-{}", index + 1, at + 1)),
            text(person.key_text()),
            text(tier),
            Cell::Date(*due),
            if is_made { moment(plan, day, minute) } else { Cell::Null },
            text(format!("网格员{}", grid + 1)),
            if is_made { text(found) } else { Cell::Null },
            Cell::Date(next_due),
        ];
        rows.push(from(row, "civil_affairs", plan));
    }
}
