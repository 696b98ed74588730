//! Meals of the last 90 days: enough to see weekdays, season and regulars, few enough to be held.

use schema::table::Cell;

use super::claim::{Claim, Claims};
use super::organisation::{Kind, id, near};
use super::{Stream, detail_days};
use crate::calendar::{first_of, moment, weekday};
use crate::cells::{Row, from, int, month_of, text};
use crate::district::District;
use crate::life::Day;
use crate::plan::Plan;

/// How many eat at a canteen: more than 54,000 of 416,000 people (Xiaoshan).
const EATERS: f64 = 0.13;
/// How many of them are regulars, who come on most working days. This and all shares below are
/// assumptions; they keep the table at two rows for three people.
const REGULARS: f64 = 0.06;
const BROUGHT: f64 = 0.33;
/// How many come on a day, beside a working day in spring, from Monday.
const WEEKDAYS: [f64; 7] = [1.0, 1.0, 1.0, 1.0, 0.95, 0.45, 0.3];
/// How much more come in midwinter, and how much fewer in midsummer.
const SEASON: f64 = 0.15;
/// Lunch begins at 10:30 and lasts for two hours.
pub(super) const LUNCH: (i64, i64) = (630, 750);

/// A meal for which a subsidy was asked, or which somebody from elsewhere paid in full.
pub(super) struct Meal {
    pub(super) id: String,
    pub(super) canteen: u32,
    pub(super) day: Day,
    pub(super) minute: i64,
    pub(super) brought: bool,
    pub(super) is_helped: bool,
    /// Why there should have been no subsidy.
    pub(super) wrong: Option<Claim>,
}

/// How many come for the season's sake.
fn season(day: Day) -> f64 {
    let of_year = day - first_of(month_of(day).div_euclid(12) * 12);
    1.0 + SEASON * (f64::from(of_year - 15) / 365.25 * std::f64::consts::TAU).cos()
}

fn price_fen(plan: &Plan, canteen: u32) -> i64 {
    100 * Stream::Provider.dice(plan, canteen).whole(10, 19)
}

/// The newest first.
pub(super) fn eaten(district: &District, index: u32) -> Vec<Meal> {
    let plan = &district.plan;
    let mut dice = Stream::Meals.dice(plan, index);
    let mut meals = Vec::new();
    if !dice.chance(EATERS) {
        return meals;
    }
    let person = &district.people[index as usize];
    let life = district.life(index);
    let around = near(district, Kind::Canteen, person.household);
    let canteen = dice.whole(around.start.into(), around.end.into()) as u32;
    let often =
        if dice.chance(REGULARS) { dice.between(0.55, 0.95) } else { dice.between(0.01, 0.04) };
    let brought = dice.chance(BROUGHT);
    let mut claims = Claims::new(district, index, life.died, around);
    // Everybody has the same weather; who has the meal brought does not mind it.
    let mut weather = Stream::Weather.dice(plan, 0);
    for ago in 1..=detail_days(plan) {
        let day = plan.today() - ago as Day;
        let dry = weather.between(0.75, 1.1);
        let share = WEEKDAYS[weekday(day)] * season(day) * if brought { 1.0 } else { dry };
        let comes = dice.chance(often * share) && life.is_at_home(day);
        if !comes && !claims.is_lent(day) {
            continue;
        }
        let minute = dice.whole(LUNCH.0, LUNCH.1);
        let id = format!("m{}-{ago}", index + 1);
        let (is_helped, wrong) = claims.judge(canteen, day);
        let meal = Meal { id, canteen, day, minute, brought, is_helped, wrong };
        meals.extend(claims.again(&meal));
        meals.push(meal);
    }
    meals
}

pub(crate) fn meals(district: &District, index: u32, rows: &mut Vec<Row>) {
    let (plan, person) = (&district.plan, &district.people[index as usize]);
    let discount = if person.age() >= 80.0 { 0.5 } else { 0.2 };
    for meal in eaten(district, index) {
        let price_fen = price_fen(plan, meal.canteen);
        let help_fen = if meal.is_helped { (price_fen as f64 * discount) as i64 } else { 0 };
        let row = vec![
            text(meal.id),
            text(person.key_text()),
            text(id(meal.canteen)),
            moment(plan, meal.day, meal.minute),
            int(price_fen),
            int(help_fen),
            Cell::Bool(meal.brought),
        ];
        rows.push(from(row, "civil_affairs", plan));
    }
}
