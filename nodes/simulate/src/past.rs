//! A district's past, for training: last year's examinations, a week of call-outs, and falls that a watch recorded.
//!
//! Each part is a bounded sample. Its events carry the attribute `replay`, so they raise no case.

use schema::event::Event;
use schema::table::{Cell, Table};
use schema::{Kind, civil};

use super::cells::{Row, from, text, time_before};
use super::dice::{Dice, Realm};
use super::district::District;
use super::hazard::{self, hours};
use super::kit::Home;
use super::life::{Day, HISTORY_DAYS};
use super::places::dwelling_id;
use super::plan::{DAY_US, DAYS_MAX, Detail, HOUR_US, Plan};
use super::reading::read_hour;
use super::wrist::{self, Movement};
use super::{feed, people};

/// A smaller district has too few falls to learn from, and gets no past.
const PEOPLE_MIN: u32 = 1_000;
const EXAMINED_MAX: u32 = 20_000;
/// One home for so many people has the week of call-outs.
const PEOPLE_PER_HOME: u32 = 100;
const HOMES_MAX: u32 = 64;
/// The week ends at least this long before the plan's events begin, so that windows of 90 days do not see it.
const WEEK_AGO_DAYS: u32 = 100;
const WATCHES: usize = 40;

#[derive(Debug, Default)]
pub struct Past {
    /// To be loaded before the present rows of the same table.
    pub tables: Vec<(&'static Table, Vec<Row>)>,
    pub events: Vec<Event>,
}

impl Past {
    fn add(&mut self, table: &str, rows: Vec<Row>) {
        self.tables.extend(civil::table(table).filter(|_| !rows.is_empty()).map(|it| (it, rows)));
    }

    /// Empty below 1,000 people, but for a miniature's payments.
    pub fn of(district: &District) -> Self {
        let mut past = Self::default();
        if district.plan.people >= PEOPLE_MIN {
            past.add_examinations(district);
            past.add_call_outs(district);
            past.add_watches(district);
        }
        if district.plan.miniature {
            let mut rows = Vec::new();
            for person in 0..district.plan.people {
                super::money::earlier_payments(district, person, &mut rows);
            }
            past.add("subsidy", rows);
        }
        for event in &mut past.events {
            event.attributes.insert("replay".to_owned(), "past".to_owned());
        }
        past.events.sort_by_key(|event| event.event_time_us);
        past
    }

    /// The rows of a year earlier. Only the falls differ: simulated health does not change.
    fn add_examinations(&mut self, district: &District) {
        let (mut residents, mut examinations) = (Vec::new(), Vec::new());
        let plan = &district.plan;
        for person in living(district).take_while(|person| *person < EXAMINED_MAX) {
            people::resident(district, person, &mut residents);
            people::health_of_year(district, person, 1, &mut examinations);
        }
        for as_of in residents.iter_mut().filter_map(|row| row.last_mut()) {
            *as_of = time_before(plan, f64::from(2 * HISTORY_DAYS));
        }
        self.add("resident", residents);
        self.add("health_summary", examinations);
    }

    /// Something is planted on every second day, and somebody looks in daily from the third day on.
    fn add_call_outs(&mut self, district: &District) {
        let plan = Plan { detail: Detail::Sparse, ..district.plan };
        let Some(first) = DAYS_MAX.checked_sub(plan.days + WEEK_AGO_DAYS + 8) else { return };
        let day_us = |day: u32| i64::from(first + day) * DAY_US;
        let occupied = district.homes.iter().filter(|home| {
            !home.presence.is_left() && !home.presence.is_away_within(day_us(0), day_us(8))
        });
        let mut visits = Vec::new();
        for home in occupied.take((plan.people / PEOPLE_PER_HOME).min(HOMES_MAX) as usize) {
            let mut dice = Dice::new(plan.seed, Realm::Past, home.household.into(), 0);
            let mut home = home.clone();
            home.hazards = [2, 4, 6].map(|day| hazard::any(&mut dice, day_us(day))).to_vec();
            let mut moments =
                [3, 5, 7].map(|day| day_us(day) + hours(&mut dice, 8.0, 20.0)).to_vec();
            let during =
                home.hazards.iter().map(|it| (i64::midpoint(it.start_us, it.end_us), it.end_us));
            moments.extend(during.map(|(from_us, to_us)| dice.whole(from_us, to_us)));
            for at_us in moments {
                visits.push(call_out(district, &home, visits.len() + 1, at_us));
            }
            for slot in first * 24..(first + 8) * 24 {
                let readings = read_hour(&plan, &home, slot);
                let numbered = (u64::from(slot) * feed::SEQ_STEP..).zip(&readings);
                self.events.extend(numbered.map(|(seq, it)| feed::event(&plan, &home, it, seq)));
            }
        }
        self.add("visit", visits);
    }

    /// Some who fell wore a watch: it recorded their last fall, which was confirmed, and three other movements.
    fn add_watches(&mut self, district: &District) {
        let plan = &district.plan;
        let last_fall = |person: u32| {
            let ago = plan.today() - *district.life(person).falls.last()?;
            (ago > WEEK_AGO_DAYS as Day).then_some((person, ago))
        };
        let wanted = if district.homes.is_empty() { 0 } else { WATCHES };
        let mut devices = Vec::new();
        for (person, ago) in living(district).filter_map(last_fall).take(wanted) {
            let mut dice = Dice::new(plan.seed, Realm::Past, person.into(), 1);
            let device = format!("p{:07}-wear", person + 1);
            let event = |kind: Kind, unit: &str, at_us: i64| Event {
                event_id: format!("{device}:{at_us}"),
                source: device.clone(),
                device_id: device.clone(),
                kind: kind.as_str().to_owned(),
                unit: unit.to_owned(),
                event_time_us: at_us,
                ..Event::default()
            };
            let mut at_us = plan.end_us() - i64::from(ago) * DAY_US + hours(&mut dice, 6.0, 16.0);
            for movement in [Movement::Walk, Movement::SitDown, Movement::Knock, Movement::Fall] {
                at_us += HOUR_US;
                self.events.push(Event {
                    interval_us: wrist::INTERVAL_US,
                    values: wrist::recording(movement, &mut dice),
                    ..event(Kind::Acceleration, "g", at_us)
                });
            }
            self.events
                .push(Event { value: 1.0, ..event(Kind::Fall, "1", at_us + wrist::MOMENT_US) });
            let row = vec![
                text(device),
                text(dwelling_id(district.people[person as usize].household)),
                text("wear"),
                text("W1"),
                time_before(plan, f64::from(DAYS_MAX)),
                Cell::Time(at_us),
                Cell::Null,
                text("ok"),
            ];
            let mut row = from(row, "health", plan);
            row.extend([
                text(district.people[person as usize].key_text()),
                Cell::Null,
                Cell::Null,
                Cell::Null,
            ]);
            devices.push(row);
        }
        self.add("device", devices);
    }
}

/// Those of 60 and more who are alive on the day of the registers.
fn living(district: &District) -> impl Iterator<Item = u32> {
    (0..district.plan.people).filter(|person| district.people[*person as usize].lives())
}

fn call_out(district: &District, home: &Home, number: usize, at_us: i64) -> Row {
    let plan = &district.plan;
    let needs_help = home.hazards.iter().any(|it| it.trouble.is_real() && it.covers(at_us));
    let done_us = plan.zero_us() + at_us;
    let row = vec![
        text(format!("callout-{number:04}")),
        text(district.people[home.resident as usize].key_text()),
        text("callout"),
        Cell::Date(Plan::date_at(done_us)),
        Cell::Time(done_us),
        text("值班员"),
        text(if needs_help { "needs_help" } else { "well" }),
        Cell::Null,
    ];
    from(row, "civil_affairs", plan)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn past(people: u32) -> Past {
        Past::of(&District::generate(&Plan { people, ..Plan::default() }).unwrap())
    }

    #[test]
    fn the_past_is_reproducible_and_ends_before_the_days_begin() {
        let made = past(PEOPLE_MIN);
        assert_eq!(made.events, past(PEOPLE_MIN).events);
        assert_eq!(made.tables.len(), 4);
        for (table, rows) in &made.tables {
            assert!(rows.iter().all(|row| row.len() == table.columns.len()), "{}", table.name);
        }
        assert!(made.events.last().unwrap().event_time_us < Plan::default().start_us);
        let small = past(PEOPLE_MIN - 1);
        assert!(small.tables.is_empty() && small.events.is_empty());
    }
}
