//! Reports on homes in danger, and on getting everybody out of them.

use std::collections::{BTreeMap, BTreeSet};

use reports::Value;

use super::about_homes::year_before;
use super::district::{District, Row, midnight, number, real, text};
use super::people::{Person, count, date_of, int, listed, newest, of};
use super::{Asked, Found};

/// What sensors found at home within a year, and whether it is still open.
pub(super) fn hazards(district: &District, today: i32) -> Vec<(&str, bool)> {
    let year = midnight(year_before(today))..midnight(today + 1);
    let is_hazard = |alert: &&Row| {
        year.contains(&number(alert, "raised_ts").unwrap())
            && text(alert, "kind") != Some("device_offline")
            && text(alert, "model") != Some("fall_risk")
            && matches!(text(alert, "closed_as"), None | Some("handled"))
            && text(alert, "suppressed_by").is_none()
    };
    let told = district.rows("alert").iter().filter(is_hazard).filter_map(|alert| {
        let closed = number(alert, "closed_ts");
        Some((text(alert, "dwelling_id")?, closed.is_none_or(|closed| closed >= year.end)))
    });
    told.collect()
}

pub(super) fn has_high_risk(district: &District, resident: &str, today: i32) -> bool {
    let own = district.rows("risk_score").iter().filter(|row| {
        text(row, "resident_key") == Some(resident)
            && text(row, "model").unwrap().starts_with("fall")
            && number(row, "ts").unwrap() < midnight(today + 1)
    });
    let last = own.max_by_key(|row| (number(row, "log_index"), number(row, "ts")));
    last.is_some_and(|row| text(row, "band") == Some("high"))
}

/// The words whose condition holds.
pub(super) fn reasons<'a>(all: &[(&'a str, bool)]) -> Vec<&'a str> {
    all.iter().filter(|(_, holds)| *holds).map(|(word, _)| *word).collect()
}

/// What is dangerous in a home, by the older people who live there.
fn of_home(district: &District, asked: &Asked, here: &[&Person], hazards: usize) -> Vec<Value> {
    let today = asked.day("on_day");
    let home = &here[0].home;
    let health = |each: &Person| district.find("health_summary", "resident_key", &each.key);
    let told = |name: &'static str| {
        here.iter().filter_map(move |each| health(each).and_then(|row| number(row, name)))
    };
    let level = here.iter().filter_map(|each| district.level(&each.key, today)).max();
    let building = home.building.as_deref();
    let building = building.and_then(|id| district.find("building", "building_id", id));
    let laid = building.and_then(|row| number(row, "gas_pipe_year"));
    let pipes = laid.map(|laid| date_of(today).0 - laid);
    let is_alone = here.iter().any(|each| each.is_alone);
    let forgets = told("cognition_score").any(|score| score < asked.int("cognition"));
    let falls = told("falls_12m").any(|falls| falls > 0)
        || here.iter().any(|each| has_high_risk(district, &each.key, today));
    let is_slow = level >= Some(3)
        || here.iter().any(|each| each.age >= Some(80))
        || told("gait_aid").any(|aid| aid == 1);
    let is_high = number(&home.row, "floor") >= Some(4) && !home.has_lift;
    let reasons = reasons(&[
        ("hazard", hazards > 0),
        ("forgetful_alone", is_alone && forgets),
        ("alone", is_alone),
        ("falls", falls),
        ("old_gas_pipe", pipes >= Some(asked.int("pipe_years"))),
        ("high_without_lift", is_slow && is_high),
    ]);
    vec![
        district.region_name(home.community.as_deref()),
        of(home.building.as_deref()),
        of(text(&home.row, "unit_no")),
        of(text(&home.row, "room_no")),
        of(Some(&home.dwelling)),
        count(here.len()),
        int(here.iter().filter_map(|each| each.age).max()),
        int(level),
        count(hazards),
        int(pipes),
        listed(&reasons),
        count(reasons.len()),
    ]
}

pub(super) fn danger(district: &District, asked: &Asked) -> Found {
    let today = asked.day("on_day");
    let mut elders = district.people(asked.text("region"), today);
    elders.retain(|person| person.age >= Some(60) && !person.home.dwelling.is_empty());
    let hazards = hazards(district, today);
    let mut homes: BTreeMap<&str, Vec<&Person>> = BTreeMap::new();
    for person in &elders {
        homes.entry(&person.home.dwelling).or_default().push(person);
    }
    let all = homes.len();
    let mut rows: Vec<Vec<Value>> = homes
        .into_iter()
        .map(|(dwelling, here)| {
            let found = hazards.iter().filter(|(place, _)| *place == dwelling).count();
            of_home(district, asked, &here, found)
        })
        .collect();
    let dangers = |row: &Vec<Value>| row[11].as_number().unwrap() as usize;
    rows.retain(|row| dangers(row) > 0);
    let grave = rows.iter().filter(|row| dangers(row) >= 3).count();
    let newest = newest(district, "alert", "raised_ts");
    Found { facts: vec![count(all), count(rows.len()), count(grave), newest], rows }
}

/// Kinds and telephones of the three nearest who may be called.
fn contacts(district: &District, resident: &str) -> (Value, Value) {
    let is_dead = |key: &str| {
        district
            .find("resident", "resident_key", key)
            .is_some_and(|row| !district.lives(row, i32::MAX))
    };
    let may_know =
        |row: &Row| number(row, "consent") == Some(1) || text(row, "kind") == Some("grid_worker");
    let own = district.rows("relation").iter().filter(|row| {
        text(row, "resident_key") == Some(resident)
            && text(row, "phone_mask").is_some()
            && may_know(row)
            && !is_dead(text(row, "other_key").unwrap())
    });
    let mut own: Vec<&Row> = own.collect();
    own.sort_by(|one, other| {
        let far = |row: &Row| real(row, "distance_km").unwrap_or(f64::INFINITY);
        let name =
            |row: &Row| ["kind", "other_key"].map(|name| text(row, name).unwrap().to_owned());
        far(one).total_cmp(&far(other)).then(name(one).cmp(&name(other)))
    });
    own.truncate(3);
    let all = |name: &str| own.iter().map(|row| text(row, name).unwrap()).collect::<Vec<_>>();
    if own.is_empty() {
        (Value::Null, Value::Null)
    } else {
        (listed(&all("kind")), listed(&all("phone_mask")))
    }
}

/// How somebody gets out, and by how many others.
fn help(district: &District, person: &Person, today: i32) -> (&'static str, i64) {
    let health = district.find("health_summary", "resident_key", &person.key);
    let told = |name: &str| health.and_then(|row| number(row, name));
    let (level, age) = (district.level(&person.key, today), person.age);
    let is_led = level == Some(3)
        || told("gait_aid") == Some(1)
        || told("vision") >= Some(3)
        || told("cognition_score").is_some_and(|score| score < 18)
        || age.is_some_and(|age| !(7..90).contains(&age));
    let is_fetched = told("hearing") >= Some(2)
        || person.is_alone && age >= Some(80)
        || age.is_some_and(|age| age < 14);
    match (level >= Some(4), is_led, is_fetched) {
        (true, ..) => ("carried", 2),
        (false, true, _) => ("led", 1),
        (false, false, true) => ("fetched", 0),
        _ => ("walks", 0),
    }
}

pub(super) fn evacuation(district: &District, asked: &Asked) -> Found {
    const ORDER: [&str; 4] = ["carried", "led", "fetched", "walks"];
    let today = asked.day("on_day");
    let list =
        |name| asked.text(name).split(',').filter(|key| !key.is_empty()).collect::<BTreeSet<_>>();
    let (places, counted) = (list("places"), list("counted"));
    let mut people = district.people(asked.text("region"), today);
    people.retain(|person| {
        let home = &person.home;
        let is_named =
            |place: &Option<String>| place.as_deref().is_some_and(|id| places.contains(id));
        home.building.is_some()
            && (places.is_empty() || is_named(&home.building) || is_named(&home.grid))
    });
    let mut buildings: BTreeMap<&str, Vec<&Person>> = BTreeMap::new();
    for person in &people {
        buildings.entry(person.home.building.as_deref().unwrap()).or_default().push(person);
    }
    let is_out = |person: &Person| counted.contains(person.key.as_str());
    let (mut rows, mut helpers_left) = (Vec::new(), 0);
    for (building, mut here) in buildings {
        here.sort_by_key(|person| {
            let help = help(district, person, today).0;
            let floor = number(&person.home.row, "floor").map(|floor| -floor);
            let turn = ORDER.iter().position(|each| *each == help);
            // Who has no known age comes after the others.
            (is_out(person), turn, floor, person.age.map_or(1, |age| -age), person.key.clone())
        });
        for (turn, person) in here.iter().enumerate() {
            let (help, helpers) = help(district, person, today);
            let (kinds, phones) = contacts(district, &person.key);
            helpers_left += if is_out(person) { 0 } else { helpers };
            rows.push(vec![
                of(Some(building)),
                count(turn + 1),
                of(text(&person.home.row, "unit_no")),
                of(text(&person.home.row, "room_no")),
                int(number(&person.home.row, "floor")),
                of(text(&person.row, "name_mask")),
                of(Some(&person.key)),
                int(person.age),
                of(Some(help)),
                Value::Int(helpers),
                of(Some(if is_out(person) { "out" } else { "missing" })),
                kinds,
                phones,
                Value::Int(1),
            ]);
        }
    }
    let homes: BTreeSet<&str> = people.iter().map(|each| each.home.dwelling.as_str()).collect();
    let is_unknown = |place: &&&str| {
        ["building", "grid"].iter().all(|table| {
            let key = if *table == "grid" { "grid_id" } else { "building_id" };
            district.find(table, key, place).is_none()
        })
    };
    let facts = vec![
        count(people.len()),
        count(people.iter().filter(|person| !is_out(person)).count()),
        Value::Int(helpers_left),
        count(homes.len()),
        count(places.iter().filter(is_unknown).count()),
        newest(district, "resident", "as_of"),
    ];
    Found { rows, facts }
}
