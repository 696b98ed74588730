//! Reports on people.

use std::collections::{BTreeMap, BTreeSet};

use reports::Value;

use super::district::{District, Row, TODAY, midnight, number, real, text, texts};
use super::people::{Person, count, of, share};
use super::{Asked, Found};

pub(super) fn pyramid(district: &District, asked: &Asked) -> Found {
    let people = district.people(asked.text("region"), asked.day("on_day"));
    let mut bands: BTreeMap<i64, Vec<&Person>> = BTreeMap::new();
    for person in &people {
        if let Some(age) = person.age.filter(|age| *age >= asked.int("min_age")) {
            bands.entry((age / 5 * 5).min(100)).or_default().push(person);
        }
    }
    let row = |(from, people): (i64, Vec<&Person>)| {
        let band = if from == 100 { "100+".into() } else { format!("{from}–{}", from + 4) };
        let of_sex = |sexes: [&str; 2]| {
            let is = |person: &&&Person| {
                text(&person.row, "sex").is_some_and(|sex| sexes.contains(&sex))
            };
            count(people.iter().filter(is).count())
        };
        let alone = people.iter().filter(|person| person.is_alone).count();
        vec![
            Value::Text(band),
            of_sex(["M", "男"]),
            of_sex(["F", "女"]),
            count(people.len()),
            count(alone),
            share(alone, people.len()),
        ]
    };
    let newest = district.rows("resident").iter().filter_map(|row| number(row, "as_of")).max();
    Found {
        rows: bands.into_iter().map(row).collect(),
        facts: vec![
            count(people.len()),
            count(people.iter().filter(|person| person.age.is_none()).count()),
            newest.map_or(Value::Null, Value::Time),
        ],
    }
}

/// Devices of a home that spoke on the day or in the three days before, by the register or by an event.
fn live_devices(district: &District, dwelling: &str, today: i32) -> usize {
    let days = midnight(today - 3)..midnight(today + 1);
    let events = district.rows("sensor_event").iter();
    let events: Vec<&Row> =
        events.filter(|event| days.contains(&number(event, "ts").unwrap())).collect();
    let has_spoken = |device: &&Row| {
        let is_there = number(device, "installed").is_none_or(|installed| installed < days.end);
        let told = number(device, "last_seen").is_some_and(|seen| seen >= days.start);
        is_there && told
            || events.iter().any(|event| text(event, "device_id") == text(device, "device_id"))
    };
    let own = district.rows("device").iter().filter(|device| {
        text(device, "dwelling_id") == Some(dwelling)
            && !matches!(text(device, "health"), Some("removed" | "retired"))
    });
    // Of a device that no register has, the event says where it hangs.
    let here = events.iter().filter(|event| text(event, "dwelling_id") == Some(dwelling));
    let devices: BTreeSet<&str> = here.map(|event| text(event, "device_id").unwrap()).collect();
    let is_unknown = |device: &&&str| district.find("device", "device_id", device).is_none();
    own.filter(has_spoken).count() + devices.iter().filter(is_unknown).count()
}

pub(super) fn unguarded(district: &District, asked: &Asked) -> Found {
    let today = asked.day("on_day");
    let mut people = district.people(asked.text("region"), today);
    people.retain(|person| {
        person.is_alone && person.age.is_some_and(|age| age >= asked.int("min_age"))
    });
    let mut rows = Vec::new();
    for person in &people {
        let devices = live_devices(district, &person.home.dwelling, today);
        let visits = district.rows("visit").iter();
        let visits =
            visits.filter(|visit| text(visit, "resident_key") == Some(person.key.as_str()));
        let last = visits
            .filter(|visit| text(visit, "finding") != Some("not_at_home"))
            .filter_map(|visit| number(visit, "done_ts"))
            .filter(|ts| *ts < midnight(today + 1))
            .max();
        // Midnights between the visit and the day.
        let days = last.map(|last| {
            (0..=today).take_while(|back| midnight(today - back) > last).count() as i64
        });
        let is_visited = days.is_some_and(|days| days <= asked.int("visit_days"));
        let gap = match (devices > 0, is_visited) {
            (true, true) => continue,
            (true, false) => "no_visit",
            (false, true) => "no_device",
            (false, false) => "no_device_no_visit",
        };
        let home = &person.home;
        rows.push(vec![
            of(Some(&person.key)),
            of(text(&person.row, "name_mask")),
            Value::Int(person.age.unwrap()),
            district.region_name(home.community.as_deref()),
            of(home.building.as_deref()),
            count(devices),
            last.map_or(Value::Null, Value::Time),
            days.map_or(Value::Null, Value::Int),
            of(Some(gap)),
            Value::Int(1),
            of(text(&home.row, "unit_no")),
            of(text(&home.row, "room_no")),
        ]);
    }
    let newest = |table, column| {
        let times = district.rows(table).iter().filter_map(|row| number(row, column));
        times.max().map_or(Value::Null, Value::Time)
    };
    let facts = vec![
        count(people.len()),
        count(rows.len()),
        newest("sensor_event", "ts"),
        newest("visit", "done_ts"),
    ];
    Found { rows, facts }
}

/// What one older person is owed in 90 days, and got.
struct Care {
    person: Person,
    is_dependent: bool,
    is_lonely: bool,
    is_outdated: bool,
    due: i64,
    got: i64,
}

fn care(district: &District, asked: &Asked, person: Person) -> Care {
    let today = asked.day("on_day");
    let own = |table| {
        let rows = district.rows(table).iter();
        rows.filter(|row| text(row, "resident_key") == Some(person.key.as_str()))
            .collect::<Vec<_>>()
    };
    let day = |row: &Row, name: &str| number(row, name).map(|day| day as i32);
    let assessed = own("assessment").into_iter().filter(|row| day(row, "date").unwrap() <= today);
    let last =
        assessed.max_by_key(|row| (day(row, "date"), text(row, "assess_id").map(str::to_owned)));
    let is_outdated = last.and_then(|row| day(row, "valid_to")).is_some_and(|end| end < today);
    let is_dependent = !is_outdated
        && last.and_then(|row| number(row, "level1_5")).is_some_and(|level| level >= 3);
    let is_lonely = person.is_alone && person.age >= Some(80);
    let got = own("service_record").into_iter().filter_map(|row| number(row, "ts"));
    let got =
        got.filter(|ts| (midnight(today - 90)..midnight(today + 1)).contains(ts)).count() as i64;
    let due = match (is_dependent, is_lonely) {
        (true, _) => asked.int("per_dependent"),
        (false, true) => asked.int("per_alone"),
        (false, false) => 0,
    };
    Care { person, is_dependent, is_lonely, is_outdated, due, got }
}

pub(super) fn services(district: &District, asked: &Asked) -> Found {
    let people = district.people(asked.text("region"), asked.day("on_day"));
    let people = people.into_iter().filter(|person| person.age >= Some(60));
    let all: Vec<Care> = people.map(|person| care(district, asked, person)).collect();
    let mut grids: BTreeMap<Option<&str>, Vec<&Care>> = BTreeMap::new();
    for each in &all {
        grids.entry(each.person.home.grid.as_deref()).or_default().push(each);
    }
    let row = |(grid, all): (Option<&str>, Vec<&Care>)| {
        let number_of =
            |is: &dyn Fn(&Care) -> bool| count(all.iter().filter(|each| is(each)).count());
        let (mut due, mut got, mut gap, mut beyond) = (0, 0, 0, 0);
        for each in all.iter().filter(|each| each.due > 0) {
            due += each.due;
            got += each.got;
            gap += (each.due - each.got).max(0);
            beyond += (each.got - each.due).max(0);
        }
        assert_eq!(due - (got - beyond), gap);
        vec![
            of(grid),
            district.region_name(all[0].person.home.community.as_deref()),
            count(all.len()),
            number_of(&|each| each.is_dependent),
            number_of(&|each| each.is_lonely),
            Value::Int(due),
            Value::Int(got),
            Value::Int(gap),
            Value::Real(1000.0 * gap as f64 / all.len() as f64),
            number_of(&|each| each.due > 0 && each.got == 0),
            number_of(&|each| each.due > 0),
            Value::Int(beyond),
        ]
    };
    let newest = district.rows("service_record").iter().filter_map(|row| number(row, "ts")).max();
    Found {
        rows: grids.into_iter().map(row).collect(),
        facts: vec![
            count(all.len()),
            count(all.iter().filter(|each| each.due > 0).count()),
            count(all.iter().filter(|each| each.is_outdated).count()),
            newest.map_or(Value::Null, Value::Time),
        ],
    }
}

/// A community and a band of risk.
type Group<'a> = (Option<&'a str>, Option<&'a str>);

/// The mean over the scores that state a coverage.
pub(super) fn mean_coverage<'a>(scores: impl Iterator<Item = &'a Row>) -> Value {
    let shares: Vec<f64> = scores.filter_map(|row| real(row, "coverage")).collect();
    let mean = shares.iter().sum::<f64>() / shares.len() as f64;
    if shares.is_empty() { Value::Null } else { Value::Real((mean * 1e6).round() / 1e6) }
}

pub(super) fn falls(district: &District, asked: &Asked) -> Found {
    let today = asked.day("on_day");
    let mut people = district.people(asked.text("region"), today);
    people.retain(|person| person.age.unwrap_or(0) >= asked.int("min_age"));
    let mut groups: BTreeMap<Group<'_>, Vec<(&Person, Option<&Row>)>> = BTreeMap::new();
    let (mut scored, mut unknown, mut newest) = (0, 0, None);
    for person in &people {
        let own = district.rows("risk_score").iter().filter(|row| {
            text(row, "resident_key") == Some(person.key.as_str())
                && text(row, "model").unwrap().starts_with(asked.text("model"))
                && number(row, "ts").unwrap() < midnight(today + 1)
        });
        let last = own.max_by_key(|row| (number(row, "log_index"), number(row, "ts")));
        let band = last.map_or(Some("not_scored"), |row| text(row, "band"));
        unknown += usize::from(band == Some("unknown"));
        groups.entry((person.home.community.as_deref(), band)).or_default().push((person, last));
        scored += usize::from(last.is_some());
        newest = newest.max(last.and_then(|row| number(row, "ts")));
    }
    let row = |((community, band), people): (Group<'_>, Vec<(&Person, Option<&Row>)>)| {
        let scores: Vec<f64> = people.iter().filter_map(|(_, last)| real((*last)?, "p")).collect();
        let sum: f64 = scores.iter().sum();
        let round = |number: f64, to: f64| Value::Real((number * to).round() / to);
        let is_any = !scores.is_empty();
        let or_none = |value: Value| if is_any { value } else { Value::Null };
        vec![
            district.region_name(community),
            of(band),
            count(people.len()),
            or_none(round(sum / scores.len().max(1) as f64, 1e6)),
            or_none(Value::Real(scores.iter().copied().fold(0.0, f64::max))),
            or_none(round(sum, 1e3)),
            count(people.iter().filter(|(person, _)| person.is_alone).count()),
            or_none(count(scores.len())),
            mean_coverage(people.iter().filter_map(|(_, last)| *last)),
        ]
    };
    Found {
        rows: groups.into_iter().map(row).collect(),
        facts: vec![
            count(people.len()),
            count(scored),
            count(people.len() - scored),
            newest.map_or(Value::Null, Value::Time),
            count(unknown),
        ],
    }
}

fn is_paid(grant: &Row) -> bool {
    number(grant, "paid_ts").is_some() || text(grant, "state") == Some("paid")
}

pub(super) fn grants(district: &District, asked: &Asked) -> Found {
    let (region, today) = (asked.text("region"), asked.day("on_day"));
    let living: BTreeSet<String> =
        district.people(region, today).into_iter().map(|person| person.key).collect();
    let mut groups: BTreeMap<(&str, Option<&str>), Vec<&Row>> = BTreeMap::new();
    for grant in district.rows("subsidy") {
        let (key, policy) =
            (text(grant, "resident_key").unwrap(), text(grant, "policy_id").unwrap());
        let Some(resident) = district.find("resident", "resident_key", key) else { continue };
        let household = text(resident, "household_id");
        let household = household.and_then(|key| district.find("household", "household_id", key));
        let home = district.home(household.and_then(|row| text(row, "dwelling_id")), region);
        let is_here = region.is_empty() || home.is_some();
        // "over" ended yesterday, "p2" ends today.
        let has_ended = text(grant, "state") == Some("ended") || policy == "over" && today >= TODAY;
        let is_open = living.contains(key) && !has_ended;
        let is_of_period = text(grant, "period").unwrap().starts_with(asked.text("period"));
        if is_here && is_of_period && (is_paid(grant) || is_open) {
            groups.entry((policy, text(grant, "match"))).or_default().push(grant);
        }
    }
    let sum = |grants: &[&Row]| {
        grants.iter().filter_map(|grant| number(grant, "amount_fen")).sum::<i64>()
    };
    let rows = groups.iter().map(|((policy, state), grants)| {
        let people: BTreeSet<_> = grants.iter().map(|grant| text(grant, "resident_key")).collect();
        let paid: Vec<_> = grants.iter().copied().filter(|grant| is_paid(grant)).collect();
        let lacks = |paper: &str| {
            grants
                .iter()
                .filter(|grant| texts(grant, "missing").iter().any(|each| each == paper))
                .count()
        };
        let papers = [("id", lacks("id")), ("income", lacks("income"))];
        // The first of the alphabet where both lack as often.
        let most = if papers[1].1 > papers[0].1 { papers[1] } else { papers[0] };
        let name = match *policy {
            "p1" => "Meals",
            "p2" => "Care",
            "over" => "Over",
            other => other,
        };
        vec![
            of(Some(name)),
            of(*state),
            count(grants.len()),
            count(people.len()),
            Value::Int(sum(grants)),
            Value::Int(sum(&paid)),
            count(grants.len() - paid.len()),
            of((most.1 > 0).then_some(most.0)),
        ]
    });
    let all = || groups.values().flatten();
    let people: BTreeSet<_> = all().map(|grant| text(grant, "resident_key")).collect();
    Found {
        rows: rows.collect(),
        facts: vec![
            count(living.len()),
            count(people.len()),
            of(all().filter_map(|grant| text(grant, "period")).max()),
        ],
    }
}
