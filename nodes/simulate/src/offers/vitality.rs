//! How alive a social organisation is, month by month, and what its reports show of that.

use schema::table::Cell;

use super::Stream;
use super::organisation::{Kind, id, kind_of};
use crate::calendar::first_of;
use crate::cells::{Row, from, int, month_name, month_of, real, text};
use crate::dice::{Dice, Realm, even, logistic};
use crate::district::District;
use crate::life::Day;
use crate::plan::Plan;

/// Full months that are known: as long as a new organisation is accompanied.
const MONTHS: i32 = 24;
/// How many were founded within them; an assumption.
const YOUNG: f64 = 0.12;
/// How much of last month's distance from its own mean an organisation keeps.
const MEMORY: f64 = 0.8;
/// The logit of having been asleep before the first month. With [`FALLS_ASLEEP`] it is solved for
/// 8 to 10 dormant ones of 100.
const ASLEEP_BEFORE: f64 = -3.4;
/// The chances of a month at vitality 0.
const FALLS_ASLEEP: f64 = 0.0015;
const CLOSES: f64 = 0.0008;
/// How much likelier both are for a new one, and closing for one that sleeps; assumptions.
const NEW_TIMES: f64 = 4.0;
const ASLEEP_TIMES: f64 = 4.0;
/// A report that comes though nothing happens any more.
const RARE_REPORT: f64 = 0.03;
/// The place in the year of the month in which the annual check is made, June.
const CHECK_MONTH: i32 = 5;

#[derive(Debug)]
pub(super) struct Month {
    /// As [`first_of`] counts them.
    pub(super) number: i32,
    /// Mean 0 and deviation 1 over all organisations.
    pub(super) vitality: f64,
}

/// What becomes of a social organisation.
#[derive(Debug)]
pub(super) struct Course {
    pub(super) founded: Day,
    pub(super) asleep_since: Option<Day>,
    pub(super) closed: Option<Day>,
    /// From the first known one or the founding to the last full one or the closing.
    pub(super) months: Vec<Month>,
}

/// Mean 0 and deviation about 1. The first organisations cover the range evenly, so that a small district has weak and
/// strong ones too.
fn strength(plan: &Plan, index: u32, dice: &mut Dice) -> f64 {
    const STRATIFIED: u32 = 16;
    let drawn = dice.normal();
    if index >= STRATIFIED {
        return drawn;
    }
    4.0 * (even(plan.seed, Realm::Organisation, index) - 0.5)
}

impl Course {
    pub(super) fn new(plan: &Plan, index: u32) -> Self {
        let mut dice = Stream::Course.dice(plan, index);
        let end = month_of(plan.today());
        let first_day = first_of(end - MONTHS);
        let is_young = dice.chance(YOUNG);
        let founded = if is_young {
            dice.whole(first_day.into(), first_of(end).into()) as Day
        } else {
            first_day - dice.doubling(400.0, 11_000.0) as Day
        };
        let usual = 0.8 * strength(plan, index, &mut dice);
        let mut vitality = usual + 0.6 * dice.normal();
        let mut course = Self { founded, asleep_since: None, closed: None, months: Vec::new() };
        if !is_young && dice.chance(logistic(ASLEEP_BEFORE - 1.2 * usual)) {
            course.asleep_since = Some(first_day - dice.whole(1, 400) as Day);
        }
        for number in month_of(founded.max(first_day))..end {
            vitality = usual + MEMORY * (vitality - usual) + 0.36 * dice.normal();
            course.months.push(Month { number, vitality });
            let weakness = (-vitality).exp() * if is_young { NEW_TIMES } else { 1.0 };
            course.fade(&mut dice, number, weakness);
            if course.closed.is_some() {
                break;
            }
        }
        course
    }

    /// Whether it falls asleep or closes within a month.
    fn fade(&mut self, dice: &mut Dice, month: i32, weakness: f64) {
        let (first, end) = (first_of(month).max(self.founded), first_of(month + 1));
        let mut falls = |chance: f64, from: Day| {
            dice.chance(chance.min(0.5)).then(|| dice.whole(from.into(), end.into()) as Day)
        };
        if self.asleep_since.is_none() {
            self.asleep_since = falls(FALLS_ASLEEP * weakness, first);
        }
        let times = if self.asleep_since.is_some() { ASLEEP_TIMES } else { 1.0 };
        let from = self.asleep_since.map_or(first, |day| day.max(first));
        self.closed = falls(CLOSES * weakness * times, from);
    }

    /// The register's word: whoever sleeps through two annual checks is suspended.
    pub(super) fn status(&self) -> &'static str {
        let first_known = self.months.first().map_or(self.founded, |month| first_of(month.number));
        match (self.closed, self.asleep_since) {
            (Some(_), _) => "closed",
            (None, Some(day)) if day < first_known => "suspended",
            _ => "active",
        }
    }

    /// The share of a month in which the organisation does anything.
    fn awake(&self, month: i32) -> f64 {
        let (first, next) = (first_of(month), first_of(month + 1));
        let end = [self.asleep_since, self.closed].into_iter().flatten().fold(next, Day::min);
        f64::from((end - self.founded.max(first)).max(0)) / f64::from(next - first)
    }
}

pub(crate) fn months(district: &District, index: u32, rows: &mut Vec<Row>) {
    if kind_of(district, index).0 != Kind::Social {
        return;
    }
    let plan = &district.plan;
    let course = Course::new(plan, index);
    let mut dice = Stream::Months.dice(plan, index);
    for Month { number, vitality } in &course.months {
        let awake = course.awake(*number);
        // Events come in bunches: a Poisson count whose mean varies is negative binomial.
        let bunch = f64::midpoint(dice.exponential(1.0), dice.exponential(1.0));
        let events = dice.poisson((1.6 * (0.6 * vitality).exp() * awake * bunch).min(40.0));
        let crowd = 20.0 * (0.2 * vitality).exp();
        let people: u32 = (0..events).map(|_| 5 + dice.poisson(crowd)).sum();
        let reports = dice.poisson(0.9 * (0.4 * vitality).exp() * awake)
            + u32::from(awake <= 0.0 && dice.chance(RARE_REPORT));
        let funds = 3e5 * (0.5 * vitality + 0.8 * dice.normal()).exp() * awake;
        let is_checked = number.rem_euclid(12) == CHECK_MONTH
            && month_of(course.founded).div_euclid(12) < number.div_euclid(12);
        let passes = dice.chance(logistic(3.2 + vitality)) && awake > 0.0;
        let check = text(if passes { "passed" } else { "missed" });
        let row = vec![
            text(id(index)),
            text(month_name(*number)),
            int(events),
            int(people),
            int(reports),
            if is_checked { check } else { Cell::Null },
            int(funds as i64),
            real(f64::from(people) * dice.between(0.2, 0.9), 1),
            Cell::Null,
            Cell::Null,
            Cell::Null,
        ];
        rows.push(from(row, "civil_affairs", plan));
    }
}

/// The truth behind [`months`].
pub(crate) fn truth(district: &District, index: u32, rows: &mut Vec<Row>) {
    if kind_of(district, index).0 != Kind::Social {
        return;
    }
    let course = Course::new(&district.plan, index);
    let date = |day: Option<Day>| day.map_or(Cell::Null, Cell::Date);
    rows.extend(course.months.iter().map(|month| {
        vec![
            text(id(index)),
            text(month_name(month.number)),
            real(month.vitality, 3),
            date(course.asleep_since),
            date(course.closed),
        ]
    }));
}
