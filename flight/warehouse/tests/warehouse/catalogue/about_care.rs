//! Reports on whom to see, and how much that is for those who do it.

use std::collections::BTreeMap;

use reports::Value;

use super::about_danger::{has_high_risk, hazards, reasons};
use super::district::{District, Row, midnight, number, text};
use super::people::{Person, count, day_of, int, iso, listed, newest, of, rounded, share};
use super::{Asked, Found};

/// Somebody who is to be seen from time to time.
struct Owed {
    person: Person,
    level: Option<i64>,
    every: i64,
    last_seen: Option<i64>,
    finding: Option<String>,
    due: i64,
}

fn days_of(tier: &str) -> i64 {
    match tier {
        "daily" => 1,
        "weekly" => 7,
        "monthly" => 30,
        _ => 90,
    }
}

fn owed(district: &District, asked: &Asked) -> Vec<Owed> {
    let today = asked.day("on_day");
    let each = |person: Person| {
        let own = district.rows("visit").iter();
        let own: Vec<&Row> =
            own.filter(|row| text(row, "resident_key") == Some(person.key.as_str())).collect();
        let is_made =
            |row: &&&Row| number(row, "done_ts").is_some_and(|done| done < midnight(today + 1));
        let id = |row: &Row| text(row, "visit_id").map(str::to_owned);

        let level = district.level(&person.key, today);
        let alone_from = |age: &str| person.is_alone && person.age >= Some(asked.int(age));
        let by_rule = if level >= Some(4) || alone_from("weekly_alone") {
            Some(7)
        } else if level == Some(3) || alone_from("monthly_alone") {
            Some(30)
        } else {
            (person.age >= Some(asked.int("quarterly_age"))).then_some(90)
        };
        let dated =
            own.iter().filter(|row| number(row, "due").is_some() && text(row, "tier").is_some());
        let by_register = dated.max_by_key(|row| (number(row, "due"), id(row)));
        let by_register = by_register.and_then(|row| text(row, "tier")).map(days_of);
        let every = by_rule.into_iter().chain(by_register).min()?;

        let met = own.iter().filter(is_made);
        let met = met.filter(|row| text(row, "finding") != Some("not_at_home"));
        let last_seen = met.filter_map(|row| number(row, "done_ts")).max();
        let told = own.iter().filter(is_made).filter(|row| text(row, "finding").is_some());
        let told = told.max_by_key(|row| (number(row, "done_ts"), id(row)));
        let open = own.iter().filter(|row| !is_made(row)).filter_map(|row| number(row, "due"));
        let planned = open.filter(|due| last_seen.is_none_or(|seen| *due > day_of(seen))).min();
        let due = match last_seen {
            None => planned.unwrap_or(i64::from(today)),
            Some(seen) => planned.into_iter().chain([day_of(seen) + every]).min().unwrap(),
        };
        let finding = told.and_then(|row| text(row, "finding")).map(str::to_owned);
        Some(Owed { person, level, every, last_seen, finding, due })
    };
    district.people(asked.text("region"), today).into_iter().filter_map(each).collect()
}

/// A visit that is owed, its reasons, and for how many days.
type Late<'a> = (Owed, Vec<&'a str>, i64);

pub(super) fn visits(district: &District, asked: &Asked) -> Found {
    let today = asked.day("on_day");
    let hazards = hazards(district, today);
    let mut grids: BTreeMap<Option<String>, Vec<Late<'_>>> = BTreeMap::new();
    let (mut late, mut never, mut all) = (0, 0, 0);
    for each in owed(district, asked).into_iter().filter(|each| each.due <= i64::from(today)) {
        let home = each.person.home.dwelling.as_str();
        let reasons = reasons(&[
            ("open_alert", hazards.iter().any(|(dwelling, is_open)| *is_open && *dwelling == home)),
            ("needs_help", each.finding.as_deref() == Some("needs_help")),
            ("high_fall_risk", has_high_risk(district, &each.person.key, today)),
            ("dependent", each.level >= Some(4)),
            ("alone", each.person.is_alone),
            ("never_visited", each.last_seen.is_none()),
        ]);
        let over = i64::from(today) - each.due;
        let urgency = reasons.len() as i64 + (over / each.every).min(3);
        all += 1;
        late += usize::from(over > 0);
        never += usize::from(each.last_seen.is_none());
        grids.entry(each.person.home.grid.clone()).or_default().push((each, reasons, urgency));
    }
    let mut rows = Vec::new();
    for (_, mut here) in grids {
        here.sort_by(|(one, _, urgency), (other, _, others)| {
            others
                .cmp(urgency)
                .then((one.due, &one.person.key).cmp(&(other.due, &other.person.key)))
        });
        here.truncate(asked.int("a_day") as usize);
        rows.extend(here.iter().map(|(each, reasons, urgency)| {
            let home = &each.person.home;
            let tier = match each.every {
                1 => "daily",
                7 => "weekly",
                30 => "monthly",
                _ => "quarterly",
            };
            vec![
                of(home.grid.as_deref()),
                district.region_name(home.community.as_deref()),
                of(home.building.as_deref()),
                of(text(&home.row, "unit_no")),
                of(text(&home.row, "room_no")),
                of(text(&each.person.row, "name_mask")),
                of(Some(&each.person.key)),
                int(each.person.age),
                of(Some(tier)),
                iso(Some(each.due)),
                Value::Int(i64::from(today) - each.due),
                each.last_seen.map_or(Value::Null, Value::Time),
                listed(reasons),
                Value::Int(*urgency),
                Value::Int(1),
            ]
        }));
    }
    let listed = count(rows.len());
    let facts =
        vec![count(all), count(late), count(never), listed, newest(district, "visit", "done_ts")];
    Found { rows, facts }
}

/// What is known of a grid and of who looks after it.
struct Load<'a> {
    grid: &'a Row,
    worker: String,
    elders: usize,
    visited: usize,
    visits: f64,
    due: usize,
    late: usize,
}

fn load<'a>(
    grid: &'a Row,
    owed: &[Owed],
    people: &[Person],
    district: &District,
    today: i32,
) -> Load<'a> {
    let id = text(grid, "grid_id").unwrap();
    let here: Vec<&Person> =
        people.iter().filter(|each| each.home.grid.as_deref() == Some(id)).collect();
    let owed: Vec<&Owed> =
        owed.iter().filter(|each| each.person.home.grid.as_deref() == Some(id)).collect();
    let weeks = i64::from(today - 28)..i64::from(today);
    let due = district.rows("visit").iter().filter(|row| {
        number(row, "due").is_some_and(|due| weeks.contains(&due))
            && here.iter().any(|each| text(row, "resident_key") == Some(&each.key))
    });
    let due: Vec<&Row> = due.collect();
    let is_late = |row: &&&Row| {
        number(row, "done_ts").is_none_or(|done| Some(day_of(done)) > number(row, "due"))
    };
    let mut workers: BTreeMap<&str, usize> = BTreeMap::new();
    for worker in due.iter().filter_map(|row| text(row, "worker")) {
        *workers.entry(worker).or_default() += 1;
    }
    let most = workers.into_iter().max_by_key(|(worker, visits)| (*visits, *worker));
    let worker = most.map(|(worker, _)| worker).or(text(grid, "leader_key"));
    Load {
        grid,
        worker: worker.unwrap_or_default().to_owned(),
        elders: here.iter().filter(|each| each.age >= Some(60)).count(),
        visited: owed.len(),
        visits: owed.iter().map(|each| 28.0 / each.every as f64).sum(),
        due: due.len(),
        late: due.iter().filter(is_late).count(),
    }
}

pub(super) fn balance(district: &District, asked: &Asked) -> Found {
    let (region, today) = (asked.text("region"), asked.day("on_day"));
    let (owed, people) = (owed(district, asked), district.people(region, today));
    let grids = district.rows("grid").iter();
    let grids = grids.filter(|row| text(row, "community").unwrap().starts_with(region));
    let loads: Vec<Load<'_>> =
        grids.map(|grid| load(grid, &owed, &people, district, today)).collect();
    // A grid without anybody is looked after by somebody nobody knows.
    let is_same = |one: &Load<'_>, other: &Load<'_>| {
        one.worker == other.worker && !one.worker.is_empty()
            || text(one.grid, "grid_id") == text(other.grid, "grid_id")
    };
    let all: f64 = loads.iter().map(|load| load.visits).sum();
    let first =
        |(at, load): &(usize, &Load<'_>)| !loads[..*at].iter().any(|other| is_same(load, other));
    let workers = loads.iter().enumerate().filter(first).count();
    let fair = all / workers as f64;
    let (least, most) = (asked.int("least"), asked.int("most"));
    let households = |load: &Load<'_>| number(load.grid, "households");
    let row = |load: &Load<'_>| {
        let own: Vec<&Load<'_>> = loads.iter().filter(|other| is_same(load, other)).collect();
        let sum: f64 = own.iter().map(|load| load.visits).sum();
        let size = households(load).map(|households| match households {
            few if few < least => "too_small",
            many if many > most => "too_large",
            _ => "fits",
        });
        vec![
            of(text(load.grid, "grid_id")),
            district.region_name(text(load.grid, "community")),
            of(Some(load.worker.as_str()).filter(|worker| !worker.is_empty())),
            count(own.len()),
            int(households(load)),
            of(size),
            count(load.elders),
            count(load.visited),
            rounded(load.visits, 1e1),
            rounded(sum, 1e1),
            Value::Real(sum / fair),
            share(load.late, load.due),
        ]
    };
    let misfits = loads.iter().filter_map(households).filter(|many| !(least..=most).contains(many));
    let facts = vec![
        count(loads.len()),
        count(workers),
        count(misfits.count()),
        rounded(fair, 1e1),
        newest(district, "visit", "done_ts"),
    ];
    Found { rows: loads.iter().map(row).collect(), facts }
}
