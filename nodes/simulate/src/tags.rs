//! Rows of the tags that rules give to people.

use schema::table::Cell;

use super::cells::{Row, date_before, from, int, text};
use super::dice::{Dice, Realm};
use super::district::District;
use super::economy::Class;
use super::health::Health;
use super::home::Living;
use super::person::Person;
use super::places::Building;
use super::register::{Register, Work};
use super::relations::child_at_home;

/// How many of those who work have a business of their own.
const OWN_BUSINESS: f64 = 0.12;
/// How many grown-up men have been soldiers.
const VETERANS: f64 = 0.08;

/// Tags, why, and whose data say so.
struct Codes(Vec<(&'static str, &'static str, &'static str)>);

impl Codes {
    fn when(&mut self, holds: bool, code: &'static str, reason: &'static str) {
        self.by("data", holds, code, reason);
    }

    fn by(&mut self, department: &'static str, holds: bool, code: &'static str, why: &'static str) {
        if holds {
            self.0.push((code, why, department));
        }
    }
}

pub(super) fn tags(district: &District, index: u32, rows: &mut Vec<Row>) {
    let (person, living) = district.person(index);
    if !person.lives() {
        return;
    }
    let health = district.health(index);
    let register = district.register(index);
    let mut codes = Codes(Vec::new());
    if person.age() >= 60.0 {
        home_tags(district, (person, living), &health, &mut codes);
        let children = register.children > 0;
        let near = child_at_home(district, person.household).is_some() || register.child_km <= 30.0;
        codes.when(!(children && near), "no_child_near", "no child within 30 km");
    } else {
        work_tags(district, index, person, &mut codes);
    }
    let served = Dice::new(district.plan.seed, Realm::Register, u64::from(index), 6);
    codes.by("veterans", is_veteran(person, served), "veteran", "register");
    illness_tags(&health, &mut codes);
    register_tags(&register, &mut codes);
    for (code, reason, department) in codes.0 {
        let row = vec![
            text(person.key_text()),
            text(code),
            int(1),
            text("rule"),
            text("yes"),
            Cell::Real(1.0),
            date_before(&district.plan, 30),
            Cell::Null,
            text(reason),
        ];
        rows.push(from(row, department, &district.plan));
    }
}

fn home_tags(
    district: &District,
    (person, living): (&Person, Living),
    health: &Health,
    codes: &mut Codes,
) {
    let age = person.age();
    codes.when(age >= 80.0, "age_80", "80 or older");
    codes.when(age >= 90.0, "age_90", "90 or older");
    codes.when(age >= 100.0, "age_100", "100 or older");
    codes.when(living == Living::Alone, "alone", "lives alone");
    codes.when(living == Living::Couple, "couple", "lives with the partner only");
    codes.when(living == Living::PureElder, "pure_elder", "everybody at home is 60 or older");
    if age >= 70.0 || health.gait_problem {
        let building = Building::new(district, district.ground.building_of(person.household));
        let high = !building.lift && building.floor(district, person.household) >= 4;
        codes.when(high, "high_no_lift", "4th floor or higher without a lift");
    }
    let family = district.family(person.household);
    class_tags(family.known(district.plan.today()).class, codes);
    let ability = ["ability_2", "ability_3", "ability_4", "ability_5"];
    if let Some(code) = usize::from(health.level).checked_sub(2).and_then(|at| ability.get(at)) {
        codes.when(true, code, "level of the last assessment");
    }
    let monitored = district.households[person.household as usize].monitored;
    codes.when(monitored, "kit_complete", "the home has the sensors");
    let missing = age >= 80.0 && living == Living::Alone && !monitored;
    codes.when(missing, "kit_missing", "80, alone, no sensors");
}

fn is_veteran(person: &Person, mut dice: Dice) -> bool {
    !person.female && person.age() >= 22.0 && dice.chance(VETERANS)
}

/// School and work, as of the day of the registers.
fn work_tags(district: &District, index: u32, person: &Person, codes: &mut Codes) {
    let seed = district.plan.seed;
    let own = Dice::new(seed, Realm::Register, u64::from(index), 5).chance(OWN_BUSINESS);
    let lost = district.life(index).lost_work.is_some();
    let office = "human_resources";
    match Work::of(seed, index, person) {
        Work::School => codes.by("education", true, "pupil", "school register"),
        Work::Works if lost => codes.by(office, true, "lost_work", "unemployment insurance"),
        Work::Works if own => codes.by("market_regulation", true, "own_business", "licence"),
        Work::Works => codes.by(office, true, "works", "social insurance"),
        Work::Unemployed => codes.by(office, true, "without_work", "no social insurance"),
        Work::Home | Work::Retired => {}
    }
}

fn class_tags(class: Class, codes: &mut Codes) {
    codes.when(class == Class::Dibao, "dibao", "minimum living allowance");
    codes.when(class == Class::Tekun, "tekun", "special hardship");
    codes.when(class == Class::Edge, "edge", "just above the line");
    codes.when(class == Class::Rigid, "rigid", "heavy spending");
}

fn illness_tags(health: &Health, codes: &mut Codes) {
    let has = |code: &str| health.illnesses.contains(&code);
    codes.when(has("I10"), "hypertension", "health record");
    codes.when(has("E11"), "diabetes", "health record");
    codes.when(has("F03"), "dementia", "health record");
    codes.when(has("G20"), "parkinson", "health record");
    codes.when(health.falls.before(0) > 0, "fell_12m", "a fall in the last 12 months");
    codes.when(health.drugs >= 5, "many_drugs", "5 drugs or more");
}

fn register_tags(register: &Register, codes: &mut Codes) {
    codes.by("disabled_persons", register.disability.is_some(), "disabled", "certificate");
    codes.when(register.bereaved_only_child, "bereaved", "lost the only child");
    codes.by("party_organisation", register.party, "party", "register");
    codes.when(register.ethnic_code != "01", "ethnic", "register");
}
