//! Rows of the people: residents, health, assessments.

use schema::table::Cell;

use super::cells::{Row, date_before, from, int, real, text, time_before, year_month};
use super::departments::{Report, Subject};
use super::dice::{Dice, Realm};
use super::district::District;
use super::health::Health;
use super::home::Living;
use super::names;
use super::person::Person;
use super::places::household_id;

/// What the department's newest report says: a death after it is in no register yet.
pub(super) fn resident(district: &District, index: u32, rows: &mut Vec<Row>) {
    let person = &district.people[index as usize];
    let household = &district.households[person.household as usize];
    let register = district.register(index);
    let plan = &district.plan;
    let mut report = Report::of(plan, Subject::Resident, index);
    if register.disability.is_some() {
        report.department = "disabled_persons";
    }
    let ago = plan.today() - report.day;
    let community = district.ground.community_code_of(person.household);
    // Somebody from elsewhere is registered in another invented district.
    let home = if register.local {
        community
    } else {
        format!("{}00{:04}", plan.next_district(), register.name_draw % 10_000)
    };
    let died = person.died_days.filter(|died| *died >= ago);
    let living = known_living(district, index);
    let is_left = |ago: i32| {
        let partner = district.members(person.household).take(2).find(|each| each.0 != index);
        partner.is_some_and(|each| each.1.died_days.is_some_and(|died| died >= ago))
    };
    let is_married = household.has_couple() && person.age() >= 60.0;
    let widowed = is_married && is_left(died.map_or(ago, |died| died + 1));
    let row = vec![
        text(person.key_text()),
        text(format!("99**************{}", register.id_end)),
        text(names::person(register.name_draw)),
        text(if person.female { "F" } else { "M" }),
        text(year_month(plan.today() - person.age_days)),
        text(register.ethnic_code),
        text(home),
        text(household_id(person.household)),
        text(if person.age() < 60.0 && living != Living::Alone {
            "with_family"
        } else {
            living.name()
        }),
        text(if widowed { "widowed" } else { register.marital }),
        text(register.schooling),
        register.disability.map_or(Cell::Null, |each| text(each.0)),
        // Nobody is left open who has no certificate.
        int(register.disability.map_or(0, |each| each.1)),
        Cell::Bool(register.bereaved_only_child),
        Cell::Bool(register.party),
        text(if died.is_none() { "living" } else { "deceased" }),
        died.map_or(Cell::Null, |days| date_before(plan, days)),
    ];
    rows.push(report.sign(row, plan));
}

/// With whom somebody lives by the newest report; who has died is in the register as they lived.
pub(super) fn known_living(district: &District, index: u32) -> Living {
    let person = &district.people[index as usize];
    let plan = &district.plan;
    let ago = plan.today() - Report::of(plan, Subject::Resident, index).day;
    let died = person.died_days.filter(|died| *died >= ago);
    district.living(person.household, died.map_or(ago, |died| died + 1))
}

/// Everybody of 60 and more, and the younger ones who have been ill.
pub(super) fn health(district: &District, index: u32, rows: &mut Vec<Row>) {
    health_of_year(district, index, 0, rows);
}

/// The examination so many years before the newest.
pub(super) fn health_of_year(district: &District, index: u32, years: i32, rows: &mut Vec<Row>) {
    let person = &district.people[index as usize];
    let health = district.health(index);
    if person.age() < 60.0 && health.illnesses.is_empty() {
        return;
    }
    let plan = &district.plan;
    let mut report = Report::of(plan, Subject::Health, index);
    report.day -= 365 * years;
    let ago = plan.today() - report.day;
    let mut dice = Dice::new(plan.seed, Realm::Register, u64::from(index), 2);
    let row = vec![
        text(person.key_text()),
        Cell::Texts(health.illnesses.iter().map(|code| (*code).to_owned()).collect()),
        int(health.drugs),
        real(health.bmi, 1),
        int(health.vision),
        int(health.hearing),
        int(health.cognition),
        int(health.depression),
        int(health.falls.before(-ago)),
        Cell::Bool(health.gait_aid),
        Cell::Bool(health.vertigo),
        time_before(plan, f64::from(ago) + dice.between(0.0, 300.0)),
    ];
    rows.push(report.sign(row, plan));
}

/// Whether somebody has been assessed: everybody who is old or not well, and some others.
fn is_assessed(person: &Person, health: &Health, dice: &mut Dice) -> bool {
    person.lives() && (person.age() >= 80.0 || health.level >= 2 || dice.chance(0.1))
}

pub(super) fn assessment(district: &District, index: u32, rows: &mut Vec<Row>) {
    let person = &district.people[index as usize];
    let health = district.health(index);
    let plan = &district.plan;
    let mut dice = Dice::new(plan.seed, Realm::Register, u64::from(index), 3);
    if !is_assessed(person, &health, &mut dice) {
        return;
    }
    let items = health.items(&mut dice);
    let total: i64 = items.iter().sum();
    let days = dice.whole(5, 360) as i32;
    let row = vec![
        text(format!("a{:07}", index + 1)),
        text(person.key_text()),
        text("GB/T 42195-2022"),
        Cell::Ints(items),
        int(total),
        int(health.level),
        text(format!("assessor-{:03}", dice.whole(1, 120))),
        date_before(plan, days),
        date_before(plan, days - 365),
    ];
    rows.push(from(row, "civil_affairs", plan));
}
