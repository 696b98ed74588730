//! The district itself: what is kept of it, and its tables, row by row from each entity's stream.

use std::ops::Range;
use std::sync::OnceLock;

use schema::civil;
use schema::event::Event;
use schema::table::Table;

use super::cells::Row;
use super::entitled::Matches;
use super::family::Family;
use super::feed::Feed;
use super::ground::{self, Ground};
use super::health::Health;
use super::home::{Household, Living};
use super::kit::Home;
use super::life::Life;
use super::offers::{funeral, meal, organisation, service, visit, vitality};
use super::person::Person;
use super::plan::{Plan, PlanError};
use super::register::Register;
use super::{contributions, kit, money, people, places, relations, tags};

/// A district of invented people. Kept are the people, households and monitored homes, some 100
/// bytes a person of 60 or more with everybody at home; everything else is made when it is asked for. Who
/// writes all tables keeps what most of them look at, too: some 120 bytes more.
#[derive(Debug)]
pub struct District {
    pub(super) plan: Plan,
    pub(super) households: Vec<Household>,
    /// Those of 60 and more, household by household, then the younger ones in the same order.
    pub(super) people: Vec<Person>,
    pub(super) homes: Vec<Home>,
    pub(super) ground: Ground,
    pub(super) matches: OnceLock<Vec<Matches>>,
    pub(super) lives: OnceLock<Vec<Life>>,
}

/// How the rows of a table are made: from how many entities, and the rows of one of them.
pub(super) struct Maker {
    pub(super) entities: fn(&District) -> u32,
    pub(super) rows: fn(&District, u32, &mut Vec<Row>),
}

/// The tables of a district in the order in which one can be loaded, keys before what names them.
const MAKERS: [(&str, Maker); 24] = [
    ("region", Maker { entities: places::region_count, rows: places::region }),
    (
        "region_outline",
        Maker { entities: |district| district.ground.streets, rows: super::outlines::outlines },
    ),
    ("grid", Maker { entities: |district| district.ground.grid_count(), rows: places::grid }),
    (
        "building",
        Maker { entities: |district| district.ground.building_count(), rows: places::building },
    ),
    ("dwelling", Maker { entities: households, rows: places::dwelling }),
    ("household", Maker { entities: households, rows: places::household }),
    ("resident", Maker { entities: everybody, rows: people::resident }),
    ("relation", Maker { entities: everybody, rows: relations::relations }),
    ("health_summary", Maker { entities: everybody, rows: people::health }),
    ("assessment", Maker { entities: people, rows: people::assessment }),
    ("device", Maker { entities: homes, rows: kit::devices }),
    ("policy", Maker { entities: |_| 1, rows: money::policies }),
    ("subsidy", Maker { entities: people, rows: money::subsidies }),
    ("payment_leg", Maker { entities: everybody, rows: contributions::legs }),
    ("tag", Maker { entities: everybody, rows: tags::tags }),
    ("organisation", Maker { entities: organisation::count, rows: organisation::organisation }),
    ("organisation_place", Maker { entities: organisation::count, rows: organisation::place }),
    ("org_month", Maker { entities: organisation::count, rows: vitality::months }),
    ("cemetery", Maker { entities: organisation::count, rows: organisation::cemetery }),
    ("service_record", Maker { entities: people, rows: service::services }),
    ("meal", Maker { entities: people, rows: meal::meals }),
    ("visit", Maker { entities: people, rows: visit::visits }),
    ("death_case", Maker { entities: everybody, rows: funeral::case }),
    ("case_event", Maker { entities: everybody, rows: funeral::steps }),
];

/// Those of 60 and more: services, grants and the truth about falls are theirs.
pub(super) fn people(district: &District) -> u32 {
    district.plan.people
}

pub(super) fn everybody(district: &District) -> u32 {
    district.people.len() as u32
}

pub(super) fn households(district: &District) -> u32 {
    district.households.len() as u32
}

pub(super) fn homes(district: &District) -> u32 {
    district.homes.len() as u32
}

impl District {
    /// Makes a district. The same plan always makes the same.
    pub fn generate(plan: &Plan) -> Result<Self, PlanError> {
        plan.check()?;
        let seed = plan.seed;
        let mut households: Vec<Household> = Vec::new();
        let mut residents = Vec::with_capacity(plan.people as usize);
        let mut younger = Vec::new();
        let mut first = 0;
        while first < plan.people {
            let at = households.len() as u32;
            let firsts = (first, plan.people + younger.len() as u32);
            let household =
                Household::new(seed, at, firsts, plan.people - first, plan.homes_monitored);
            for place in 0..household.elders {
                let index = first + u32::from(place);
                residents.push(Person::elder(seed, index, at, &household, place));
            }
            let elder = residents[first as usize].age();
            for place in 0..household.young() {
                let index = firsts.1 + u32::from(place);
                younger.push(Person::young(seed, index, (at, elder), &household, place));
            }
            first += u32::from(household.elders);
            households.push(household);
        }
        residents.append(&mut younger);
        let scale = if plan.miniature { ground::MINIATURE } else { ground::REAL };
        let ground = Ground::new(plan.district, seed, households.len() as u32, scale);
        let mut district = Self {
            plan: *plan,
            households,
            people: residents,
            homes: Vec::new(),
            ground,
            matches: OnceLock::new(),
            lives: OnceLock::new(),
        };
        let monitored = district.households.iter().enumerate().filter(|each| each.1.monitored);
        let monitored: Vec<u32> = monitored.map(|each| each.0 as u32).collect();
        district.homes = monitored
            .into_iter()
            .enumerate()
            .map(|(number, household)| Home::new(&district, number as u32, household))
            .collect();
        Ok(district)
    }

    pub fn plan(&self) -> &Plan {
        &self.plan
    }

    /// How many residents of 60 and more, households and monitored homes there are.
    pub fn counts(&self) -> (u32, u32, u32) {
        (people(self), households(self), homes(self))
    }

    /// The tables that have rows, in the order in which they can be loaded.
    pub fn tables() -> impl Iterator<Item = &'static Table> {
        MAKERS.iter().filter_map(|each| civil::table(each.0))
    }

    /// All rows of a table, in its column order; nothing for a table that is not simulated.
    pub fn rows(&self, table: &str) -> Option<Vec<Row>> {
        let maker = Self::maker(table)?;
        Some(self.make(maker, 0..(maker.entities)(self)))
    }

    /// The events that arrive on these days, in the order of arrival; see [`Feed`].
    pub fn events(&self, days: Range<u32>) -> impl Iterator<Item = Event> + '_ {
        Feed::new(self, days).map(|arrival| arrival.event)
    }

    pub(super) fn maker(table: &str) -> Option<&'static Maker> {
        MAKERS.iter().find(|each| each.0 == table).map(|each| &each.1)
    }

    pub(super) fn make(&self, maker: &Maker, entities: Range<u32>) -> Vec<Row> {
        let mut rows = Vec::with_capacity(entities.len());
        for entity in entities {
            (maker.rows)(self, entity, &mut rows);
        }
        rows
    }

    /// A person, and who lives in their home on the day of the registers.
    pub(super) fn person(&self, index: u32) -> (&Person, Living) {
        let person = &self.people[index as usize];
        (person, self.living(person.household, 0))
    }

    /// Who lives in a home so many days before the day of the registers.
    pub(super) fn living(&self, household: u32, ago: i32) -> Living {
        let lives = |person: &Person| person.died_days.is_none_or(|died| died < ago);
        let left = self.members(household).filter(|each| lives(each.1)).count();
        self.households[household as usize].living.with(left)
    }

    /// Everybody of a household, whoever has died since: first those of 60 and more.
    pub(super) fn members(&self, household: u32) -> impl Iterator<Item = (u32, &Person)> {
        let household = &self.households[household as usize];
        let elders = household.first..household.first + u32::from(household.elders);
        let young = household.first_young..household.first_young + u32::from(household.young());
        elders.chain(young).map(|index| (index, &self.people[index as usize]))
    }

    pub(super) fn health(&self, person: u32) -> Health {
        Health::new(self.plan.seed, person, &self.people[person as usize])
    }

    pub(super) fn register(&self, person: u32) -> Register {
        let one = &self.people[person as usize];
        Register::new(self.plan.seed, person, one, &self.households[one.household as usize])
    }

    pub(super) fn family(&self, household: u32) -> Family {
        Family::new(self, household)
    }
}
