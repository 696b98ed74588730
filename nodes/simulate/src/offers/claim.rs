//! Subsidies for meals that nobody should have got, and the days on which a canteen's terminal could ask nobody.

use std::ops::Range;

use schema::table::Cell;

use super::meal::{LUNCH, Meal, eaten};
use super::organisation::{Kind, id, of_kind};
use super::{Stream, detail_days};
use crate::calendar::moment;
use crate::cells::{Row, text};
use crate::dice::Dice;
use crate::district::District;
use crate::life::Day;
use crate::plan::Plan;

/// All shares are assumptions. On how many days a terminal is offline.
const OFFLINE: f64 = 0.015;
/// How many meals are followed by a second one at the same lunch, with the terminal online and offline.
const AGAIN: [f64; 2] = [0.002, 0.03];
/// How many meals of somebody who is registered elsewhere are helped all the same.
const FROM_ELSEWHERE: [f64; 2] = [0.03, 0.6];
/// How many cards go on after a death, on how many days, and for how long at most.
const LENT: f64 = 0.5;
const LENT_OFTEN: f64 = 0.4;
const LENT_DAYS: i64 = 40;
/// When a terminal that was offline sends its day, in minutes after the next midnight.
const SENT: (i64, i64) = (360, 600);

schema::words! {
    /// Why there should have been no subsidy.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(super) enum Claim: name {
        Double "double",
        Deceased "deceased",
        OutOfArea "out_of_area",
    }
}

/// What goes wrong with the meals of one person.
pub(super) struct Claims<'a> {
    plan: &'a Plan,
    dice: Dice,
    is_local: bool,
    /// The days on which others use the card of somebody who has died.
    lent: Range<Day>,
    canteens: Range<u32>,
}

impl<'a> Claims<'a> {
    pub(super) fn new(
        district: &'a District,
        index: u32,
        died: Option<Day>,
        canteens: Range<u32>,
    ) -> Self {
        let plan = &district.plan;
        let mut dice = Stream::Claims.dice(plan, index);
        let (lends, days) = (dice.chance(LENT), dice.whole(1, LENT_DAYS + 1) as Day);
        let lent = died.filter(|_| lends).map_or(0..0, |died| died..died + days);
        Self { plan, dice, is_local: district.register(index).local, lent, canteens }
    }

    /// Whether somebody eats with the card of a dead person on a day.
    pub(super) fn is_lent(&mut self, day: Day) -> bool {
        self.lent.contains(&day) && self.dice.chance(LENT_OFTEN)
    }

    /// Whether a meal is helped, and why it should not have been.
    pub(super) fn judge(&mut self, canteen: u32, day: Day) -> (bool, Option<Claim>) {
        let offline = usize::from(is_offline(self.plan, canteen, day));
        if self.lent.contains(&day) {
            (true, Some(Claim::Deceased))
        } else if self.is_local {
            (true, None)
        } else {
            let helped = self.dice.chance(FROM_ELSEWHERE[offline]);
            (helped, helped.then_some(Claim::OutOfArea))
        }
    }

    /// A second meal at the same lunch, later and perhaps elsewhere.
    pub(super) fn again(&mut self, meal: &Meal) -> Option<Meal> {
        let canteen = self.dice.whole(self.canteens.start.into(), self.canteens.end.into()) as u32;
        let offline = usize::from(is_offline(self.plan, canteen, meal.day));
        let comes = self.dice.chance(AGAIN[offline]) && meal.is_helped && meal.wrong.is_none();
        let left = LUNCH.1 - meal.minute;
        let minute = meal.minute + self.dice.whole(1, left);
        (comes && left > 1).then(|| Meal {
            id: format!("{}-2", meal.id),
            canteen,
            minute,
            wrong: Some(Claim::Double),
            ..*meal
        })
    }
}

fn is_offline(plan: &Plan, canteen: u32, day: Day) -> bool {
    offline(plan, canteen, day).is_some()
}

/// When the terminal sent the day, in minutes after its end; nothing where it was online.
fn offline(plan: &Plan, canteen: u32, day: Day) -> Option<i64> {
    let mut dice = Stream::Terminal.dice(plan, (canteen << 16) | (day as u32 & 0xFFFF));
    dice.chance(OFFLINE).then(|| dice.whole(SENT.0, SENT.1))
}

/// Meals whose subsidy nobody should have got.
pub(crate) fn wrong_meals(district: &District, index: u32, rows: &mut Vec<Row>) {
    for meal in eaten(district, index) {
        if let Some(wrong) = meal.wrong {
            rows.push(vec![
                text(meal.id),
                text(wrong.name()),
                Cell::Bool(is_offline(&district.plan, meal.canteen, meal.day)),
            ]);
        }
    }
}

/// The days of a canteen whose meals came late.
pub(crate) fn offline_days(district: &District, index: u32, rows: &mut Vec<Row>) {
    let plan = &district.plan;
    if !of_kind(district, Kind::Canteen).contains(&index) {
        return;
    }
    for day in plan.today() - detail_days(plan) as Day..plan.today() {
        if let Some(minute) = offline(plan, index, day) {
            rows.push(vec![text(id(index)), Cell::Date(day), moment(plan, day + 1, minute)]);
        }
    }
}
