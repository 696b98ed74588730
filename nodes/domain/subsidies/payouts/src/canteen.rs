//! Who has eaten at the reduced price, for as long as a second meal has to be recognised.

use crate::check;
use crate::meal::{CanteenRules, Cause, Diner, Meal, MealOutcome};
use crate::names::Names;
use crate::rows::text;
use crate::tally::number_of;
use imbl::OrdMap;
use schema::table::Cell;
use schema::{At, Changes, Refusal, Zone};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// People and meal times of one day.
pub const DINERS_MAX: usize = 1_000_000;
/// Meals of one person at one meal time that something is wrong with.
pub const MEALS_A_TIME_MAX: usize = 16;
/// The highest price, in fen.
const PRICE_MAX: u32 = 1_000_000;
const MINUTE_US: i64 = 60_000_000;
const DAY_MIN: i64 = 24 * 60;
/// In place of a meal time where there is none.
const NO_TIME: u8 = u8::MAX;

/// Whoever eats, as a number, and at which of the day's meal times.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Seat {
    resident: u64,
    time: u8,
}

/// The meal that the office pays its part of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Eaten {
    meal: u64,
    subsidy_fen: u32,
    canteen: u16,
    minute: u16,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Seated {
    eaten: Option<Eaten>,
    /// Meals with a cause, and what was said of them.
    others: Box<[(u64, MealOutcome)]>,
}

/// The state of all canteens. A copy costs nothing.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Canteen {
    /// The cluster's, which is stored with its settings.
    #[serde(skip)]
    pub zone: Zone,
    rules: Arc<CanteenRules>,
    names: Names,
    /// By local day since 1970.
    days: OrdMap<i32, OrdMap<Seat, Seated>>,
}

/// When a meal was, as its canteen's clock on the wall says it.
#[derive(Clone, Copy)]
struct When {
    day: i32,
    minute: u16,
    today: i32,
}

impl Canteen {
    pub fn rules(&self) -> &CanteenRules {
        &self.rules
    }

    /// They hold for every meal that is told from now on.
    pub fn set_rules(&mut self, rules: CanteenRules) -> Result<(), Refusal> {
        rules.check()?;
        self.rules = Arc::new(rules);
        Ok(())
    }

    /// People and meal times that are remembered.
    pub fn remembered(&self) -> usize {
        self.days.values().map(OrdMap::len).sum()
    }

    /// Decides a meal and remembers it. The same meal again has the same answer.
    pub fn meal(
        &mut self,
        at: At,
        meal: &Meal,
        diner: Diner,
        changes: &mut Changes,
    ) -> Result<MealOutcome, Refusal> {
        check::name("a meal's id", &meal.id)?;
        check::name("a canteen's id", &meal.canteen)?;
        check::name("a resident's key", &meal.resident)?;
        if meal.price_fen > PRICE_MAX {
            return Err(Refusal::invalid(format!("a meal costs up to {PRICE_MAX} fen")));
        }
        let when = self.when(at, meal);
        let seat = Seat { resident: number_of(&meal.resident), time: self.time_of(when.minute) };
        let (id, seated) = (number_of(&meal.id), self.seated(when.day, seat));
        if let Some(known) = seated.and_then(|seated| seated.known(id, meal)) {
            return Ok(known);
        }
        let outcome = self.decide(when, seat, meal, diner);
        if outcome.cause != Some(Cause::TooLate) {
            self.remember(when, seat, (id, meal), &outcome)?;
        }
        let time = self.rules.times.get(usize::from(seat.time)).map_or("", |time| &time.name);
        changes.append("canteen_meal", meal_row(at, meal, (when.day, time), &outcome));
        Ok(outcome)
    }

    /// A terminal whose clock is ahead speaks of now.
    fn when(&self, at: At, meal: &Meal) -> When {
        let zone = self.zone.unless_overridden(self.rules.utc_offset_min.into());
        let local = |time_us: i64| zone.local_us(time_us).div_euclid(MINUTE_US);
        let minutes = local(meal.time_us.clamp(0, at.time_us.max(0)));
        let day = |minutes: i64| minutes.div_euclid(DAY_MIN) as i32;
        let minute = minutes.rem_euclid(DAY_MIN) as u16;
        When { day: day(minutes), minute, today: day(local(at.time_us)) }
    }

    fn time_of(&self, minute: u16) -> u8 {
        let mut times = self.rules.times.iter();
        let at = times.position(|time| (time.from..time.until).contains(&minute));
        at.map_or(NO_TIME, |at| at as u8)
    }

    fn seated(&self, day: i32, seat: Seat) -> Option<&Seated> {
        self.days.get(&day)?.get(&seat)
    }

    /// Depends on the state, the meal and what the registers say, and on nothing else.
    fn decide(&self, when: When, seat: Seat, meal: &Meal, diner: Diner) -> MealOutcome {
        let cause = self.cause_of(when, seat, meal, diner);
        // What an offline terminal gave away stays given.
        let is_reduced = cause.is_none() || meal.offline;
        let subsidy_fen = if is_reduced { self.rules.subsidy_fen.min(meal.price_fen) } else { 0 };
        // The card of somebody who has died is looked at, whoever paid.
        let is_deceased = matches!(cause, Some(Cause::Deceased { .. }));
        let look = cause.is_some() && (meal.offline || is_deceased);
        MealOutcome { pays_fen: meal.price_fen - subsidy_fen, subsidy_fen, cause, look }
    }

    fn cause_of(&self, when: When, seat: Seat, meal: &Meal, diner: Diner) -> Option<Cause> {
        let Diner::Known { in_area, entitled, died } = diner else {
            return Some(Cause::NoSuchPerson);
        };
        if let Some((day, known_us)) = died.filter(|(day, _)| when.day > *day) {
            return Some(Cause::Deceased { day, known_us });
        }
        let canteens = &self.rules.canteens;
        let oldest = when.today - i32::from(self.rules.days_kept);
        let eaten = || self.seated(when.day, seat).and_then(|seated| seated.eaten);
        match () {
            () if !in_area => Some(Cause::OutOfArea),
            () if !entitled => Some(Cause::NotEntitled),
            () if !canteens.is_empty() && !canteens.contains(&meal.canteen) => {
                Some(Cause::OtherCanteen)
            }
            () if seat.time == NO_TIME => Some(Cause::NoMealTime),
            () if when.day < oldest => Some(Cause::TooLate),
            () => eaten().map(|eaten| Cause::Double {
                canteen: self.names.name(eaten.canteen).to_owned(),
                minute: eaten.minute,
            }),
        }
    }

    fn remember(
        &mut self,
        when: When,
        seat: Seat,
        (id, meal): (u64, &Meal),
        outcome: &MealOutcome,
    ) -> Result<(), Refusal> {
        let oldest = when.today - i32::from(self.rules.days_kept);
        while let Some(day) = self.days.get_min().map(|(day, _)| *day).filter(|day| *day < oldest) {
            self.days.remove(&day);
        }
        if when.day < oldest {
            return Ok(());
        }
        let exhausted = |what: &str| Err(Refusal::exhausted(format!("there are too many {what}")));
        let Some(canteen) = self.names.number(&meal.canteen) else { return exhausted("canteens") };
        let day = self.days.entry(when.day).or_default();
        if day.len() >= DINERS_MAX {
            return exhausted("meals on this day");
        }
        let seated = day.entry(seat).or_default();
        if outcome.cause.is_none() {
            let (subsidy_fen, minute) = (outcome.subsidy_fen, when.minute);
            seated.eaten = Some(Eaten { meal: id, subsidy_fen, canteen, minute });
        } else if seated.others.len() < MEALS_A_TIME_MAX {
            let mut others = std::mem::take(&mut seated.others).into_vec();
            others.push((id, outcome.clone()));
            seated.others = others.into();
        } else {
            return exhausted("meals of this person at this time");
        }
        Ok(())
    }
}

impl Seated {
    /// What was said of a meal before.
    fn known(&self, id: u64, meal: &Meal) -> Option<MealOutcome> {
        if let Some(eaten) = self.eaten.filter(|eaten| eaten.meal == id) {
            let subsidy_fen = eaten.subsidy_fen;
            let pays_fen = meal.price_fen.saturating_sub(subsidy_fen);
            return Some(MealOutcome { pays_fen, subsidy_fen, ..MealOutcome::default() });
        }
        self.others.iter().find(|(other, _)| *other == id).map(|(_, said)| said.clone())
    }
}

fn meal_row(at: At, meal: &Meal, (day, time): (i32, &str), outcome: &MealOutcome) -> Vec<Cell> {
    let cause = outcome.cause.as_ref();
    let (other, known) = match cause {
        Some(Cause::Double { canteen, .. }) => (Cell::text(canteen), Cell::Null),
        Some(Cause::Deceased { known_us, .. }) => (Cell::Null, Cell::Time(*known_us)),
        _ => (Cell::Null, Cell::Null),
    };
    vec![
        Cell::text(&meal.id),
        Cell::text(&meal.canteen),
        Cell::text(&meal.resident),
        Cell::Date(day),
        text(time),
        Cell::Time(meal.time_us),
        Cell::Int(i64::from(meal.price_fen)),
        Cell::Int(i64::from(outcome.subsidy_fen)),
        text(cause.map_or("", Cause::as_str)),
        other,
        known,
        Cell::Bool(meal.offline),
        Cell::Bool(outcome.look),
        Cell::Time(at.time_us),
        Cell::Int(at.index as i64),
    ]
}
