//! Services that people got lately.

use super::comment::comment;
use super::organisation::{Kind, id, near};
use super::provider::Provider;
use super::satisfaction::Experience;
use super::{Stream, detail_days};
use crate::calendar::moment;
use crate::cells::{Row, int, text};
use crate::district::District;
use crate::home::Living;
use crate::life::Day;

/// A kind of service: the shortest and the longest in quarters of an hour, and fen a minute.
pub(super) const SERVICES: [(&str, i64, i64, i64); 6] = [
    ("cleaning", 4, 8, 70),
    ("bathing", 2, 4, 120),
    ("nursing", 2, 6, 110),
    ("errand", 1, 4, 60),
    ("rehabilitation", 2, 4, 130),
    ("haircut", 2, 3, 70),
];
/// Services a person and year on average: more than 2 million for 416,000 people (Xiaoshan).
const A_YEAR: f64 = 4.8;
/// Beside them, what alone and dependent people get, as a multiple.
const ALONE_TIMES: f64 = 2.0;
/// Solved for the mean of all people to be [`A_YEAR`].
const MEAN_TIMES: f64 = 0.73;
/// Which part of a price a subsidy pays; an assumption.
const HELP_PERCENT: [i64; 4] = [20, 40, 60, 80];
/// How often somebody goes to the institution that they always go to; an assumption.
const LOYALTY: f64 = 0.8;
/// Days that somebody thinks of until one is found on which it is open.
const TRIES: u32 = 8;
/// The mean wait for a service; an assumption.
const WAIT_MINUTES: f64 = 15.0;
/// What people usually pay themselves, and how much more lowers their mood by one deviation; assumptions.
const USUAL_FEN: i64 = 3_000;
const FEN_PER_MOOD: f64 = 5_000.0;

pub(crate) fn services(district: &District, index: u32, rows: &mut Vec<Row>) {
    let (person, living) = district.person(index);
    let plan = &district.plan;
    let mut dice = Stream::Services.dice(plan, index);
    let alone = if living == Living::Alone { ALONE_TIMES } else { 1.0 };
    let mean = A_YEAR * detail_days(plan) as f64 / 365.0
        * MEAN_TIMES
        * alone
        * f64::from(district.health(index).level).powf(0.9)
        * dice.exponential(1.0);
    let count = dice.poisson(mean.min(60.0));
    if count == 0 {
        return;
    }
    let life = district.life(index);
    let around = near(district, Kind::Institution, person.household);
    let mut choose =
        || Provider::new(plan, dice.whole(around.start.into(), around.end.into()) as u32);
    let (usual, other) = (choose(), choose());
    let mood = dice.normal();
    let mut words = Stream::Comments.dice(plan, index);
    for number in 1..=count {
        let provider = if dice.chance(LOYALTY) { &usual } else { &other };
        // Whoever finds it closed comes on any other day, not all on the next one.
        let mut days =
            (0..TRIES).map(|_| plan.today() - dice.whole(1, detail_days(plan) + 1) as Day);
        let open = days.find_map(|day| provider.hours(day).map(|hours| (day, hours)));
        let Some((day, (opens, closes))) = open.filter(|open| life.is_at_home(open.0)) else {
            continue;
        };
        let (kind, shortest, longest, fen) = SERVICES[dice.pick(&provider.services, 0)];
        let minutes = dice.whole(shortest, longest + 1) * 15;
        let start = opens + 5 * dice.whole(0, (closes - opens - minutes) / 5 + 1);
        // Delays add up in the course of a day.
        let late = (start - opens) as f64 / (closes - opens) as f64;
        let waiting = dice.exponential(0.5 + late);
        let price_fen = 500 * ((minutes * fen) as f64 * provider.price / 500.0).ceil() as i64;
        let wait_minutes = (waiting * WAIT_MINUTES).round() as i64;
        let subsidy_fen = price_fen * dice.pick(&HELP_PERCENT, 0) / 100;
        let mood = mood - (price_fen - subsidy_fen - USUAL_FEN) as f64 / FEN_PER_MOOD;
        let experience = Experience { provider, waiting, mood, age: person.age() };
        let stars = experience.stars(&mut dice);
        rows.push(vec![
            text(format!("v{}-{number}", index + 1)),
            text(person.key_text()),
            text(id(provider.index)),
            text(kind),
            moment(plan, day, start),
            int(minutes),
            int(price_fen),
            int(subsidy_fen),
            experience.answer(stars, &mut dice),
            text("civil_affairs"),
            // The row holds from the end of the service, so that training can read it as of then.
            moment(plan, day, start + minutes),
            int(wait_minutes),
            comment(stars, wait_minutes, &mut words),
        ]);
    }
}
