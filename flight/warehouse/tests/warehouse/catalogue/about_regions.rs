//! Reports on who lives where: regions, groups, lists, and whom to see first.

use std::collections::{BTreeMap, BTreeSet};

use reports::Value;

use super::district::{District, Row, midnight, number, real, text};
use super::people::{Home, Person, count, int, newest, of, rounded, share};
use super::{Asked, Found};

/// How many digits of a code the regions of a level share, from the province down to the community.
const DIGITS: [usize; 5] = [2, 4, 6, 9, 12];
const LEVELS: [&str; 5] = ["province", "city", "district", "street", "community"];

fn part_of(community: Option<&str>, digits: usize) -> Option<String> {
    community.map(|code| format!("{:0<12}", &code[..digits]))
}

pub(super) fn rollup(district: &District, asked: &Asked) -> Found {
    let (region, today) = (asked.text("region"), asked.day("on_day"));
    let people = district.people(region, today);
    let dwellings = district.rows("dwelling").iter();
    let homes: Vec<Home> =
        dwellings.filter_map(|row| district.home(text(row, "dwelling_id"), region)).collect();
    let grids = district.rows("grid").iter().filter_map(|row| text(row, "community"));
    let grids: Vec<&str> = grids.filter(|community| community.starts_with(region)).collect();

    let top = DIGITS.iter().position(|digits| *digits >= region.len()).unwrap();
    // At least the level below the region is told.
    let below = if region.is_empty() { 0 } else { (top + 1).min(4) };
    let last = below.max(asked.int("level") as usize - 1);
    let mut rows = Vec::new();
    for level in top..=last {
        let of_part = |community: Option<&str>| part_of(community, DIGITS[level]);
        let of_people = people.iter().map(|person| of_part(person.home.community.as_deref()));
        let of_homes = homes.iter().map(|home| of_part(home.community.as_deref()));
        let of_grids = grids.iter().map(|community| of_part(Some(community)));
        let codes: BTreeSet<_> = of_people.chain(of_homes).chain(of_grids).collect();
        for code in codes.into_iter().filter(|code| code.is_some() || level == last) {
            let is_here = |community: Option<&str>| of_part(community) == code;
            let people: Vec<&Person> =
                people.iter().filter(|each| is_here(each.home.community.as_deref())).collect();
            let homes: Vec<&Home> =
                homes.iter().filter(|home| is_here(home.community.as_deref())).collect();
            let grids = grids.iter().filter(|community| is_here(Some(community))).count();
            let mut row = vec![of(Some(LEVELS[level])), district.region_name(code.as_deref())];
            row.push(of(code.as_deref()));
            row.extend(of_people_here(district, &people, today));
            row.extend(of_homes_here(district, &people, &homes));
            row.push(count(grids));
            row.push(if level == last { row[4].clone() } else { Value::Null });
            rows.push(row);
        }
    }
    let elders = people.iter().filter(|person| person.age >= Some(60));
    let elsewhere = elders.clone().filter(|person| person.home.community.is_none());
    let facts = vec![
        count(elders.count()),
        count(elsewhere.count()),
        newest(district, "resident", "as_of"),
    ];
    Found { rows, facts }
}

fn has_aid(district: &District, person: &Person) -> bool {
    let class = district.household(&person.row).and_then(|row| text(row, "assist_class"));
    class.is_some_and(|class| class != "none")
}

fn of_people_here(district: &District, people: &[&Person], today: i32) -> Vec<Value> {
    let from = |age: i64| people.iter().filter(move |person| person.age >= Some(age));
    let elders = |is: &dyn Fn(&Person) -> bool| count(from(60).filter(|each| is(each)).count());
    vec![
        count(people.len()),
        count(from(60).count()),
        count(from(80).count()),
        count(from(100).count()),
        elders(&|each| each.is_alone),
        elders(&|each| district.level(&each.key, today) >= Some(3)),
        elders(&|each| number(&each.row, "disab_level") > Some(0)),
        elders(&|each| has_aid(district, each)),
        elders(&|each| number(&each.home.row, "floor") >= Some(4) && !each.home.has_lift),
    ]
}

fn of_homes_here(district: &District, people: &[&Person], homes: &[&Home]) -> Vec<Value> {
    let elders = people.iter().filter(|each| each.age >= Some(60));
    let lived_in: BTreeSet<&str> = elders
        .map(|each| each.home.dwelling.as_str())
        .filter(|dwelling| !dwelling.is_empty())
        .collect();
    let is_watched = |home: &&&Home| {
        district.rows("device").iter().any(|device| {
            text(device, "dwelling_id") == Some(home.dwelling.as_str())
                && !matches!(text(device, "health"), Some("removed" | "retired"))
        })
    };
    let buildings: BTreeSet<&str> =
        homes.iter().filter_map(|home| home.building.as_deref()).collect();
    vec![
        count(homes.len()),
        count(lived_in.len()),
        count(homes.iter().filter(is_watched).count()),
        count(buildings.len()),
    ]
}

/// What a person is, in each of nine ways.
fn groups(district: &District, person: &Person, today: i32) -> [(&'static str, String); 9] {
    let row = &person.row;
    let age = person.age.unwrap();
    let sex = match text(row, "sex") {
        Some("M" | "男") => "male",
        Some("F" | "女") => "female",
        _ => "not_stated",
    };
    let age = if age >= 100 {
        "100+".to_owned()
    } else {
        format!("{}–{}", age / 10 * 10, age / 10 * 10 + 9)
    };
    let disability = match number(row, "disab_level") {
        Some(1..) => text(row, "disab_type").unwrap_or("not_stated"),
        _ => "no_certificate",
    };
    let ethnic = match text(row, "ethnic_code") {
        None => "not_stated",
        Some("01") => "han",
        Some(_) => "minority",
    };
    let class = district.household(row).and_then(|row| text(row, "assist_class"));
    let living = match text(row, "living").or_else(|| text(district.household(row)?, "type")) {
        _ if person.is_alone => "alone",
        Some(_) => "not_alone",
        None => "not_stated",
    };
    let ability = district.level(&person.key, today);
    let has_lost_child = number(row, "bereaved_only_child") == Some(1);
    [
        ("sex", sex.to_owned()),
        ("age", age),
        ("living", living.to_owned()),
        ("marital", text(row, "marital").unwrap_or("not_stated").to_owned()),
        ("ability", ability.map_or("not_assessed".to_owned(), |level| format!("level_{level}"))),
        ("disability", disability.to_owned()),
        ("aid", class.filter(|class| *class != "none").unwrap_or("no_aid").to_owned()),
        ("ethnic", ethnic.to_owned()),
        ("only_child", if has_lost_child { "lost_only_child" } else { "not_lost" }.to_owned()),
    ]
}

pub(super) fn who(district: &District, asked: &Asked) -> Found {
    let today = asked.day("on_day");
    let mut people = district.people(asked.text("region"), today);
    people.retain(|person| person.age >= Some(asked.int("min_age")));
    let mut counts: BTreeMap<&str, BTreeMap<String, usize>> = BTreeMap::new();
    for person in &people {
        for (what, part) in groups(district, person, today) {
            *counts.entry(what).or_default().entry(part).or_default() += 1;
        }
    }
    let least = asked.int("least") as usize;
    let (mut rows, mut hidden) = (Vec::new(), 0);
    for (what, parts) in counts {
        let mut parts: Vec<(usize, String)> =
            parts.into_iter().map(|(part, people)| (people, part)).collect();
        parts.sort();
        // From the smallest up, until those that are not told are together as many as one that is.
        let mut untold = 0;
        for (people_here, part) in parts {
            let is_hidden = people_here < least || (1..least).contains(&untold);
            untold += people_here;
            hidden += usize::from(is_hidden);
            let (number, part_of_all) = if is_hidden {
                (Value::Null, Value::Null)
            } else {
                (count(people_here), share(people_here, people.len()))
            };
            rows.push(vec![of(Some(what)), of(Some(&part)), number, part_of_all]);
        }
    }
    let facts = vec![count(people.len()), count(hidden), newest(district, "resident", "as_of")];
    Found { rows, facts }
}

pub(super) fn list(district: &District, asked: &Asked) -> Found {
    let today = asked.day("on_day");
    let mut people = district.people(asked.text("region"), today);
    people.retain(|person| person.age.is_none_or(|age| age >= asked.int("min_age")));
    let given: Vec<&str> = asked.text("keys").split(',').filter(|key| !key.is_empty()).collect();
    let listed: BTreeSet<&str> = given.iter().copied().collect();
    let row = |gap: &str, key: &str, resident: Option<&Row>, person: Option<&Person>| {
        let home = person.map(|person| &person.home);
        vec![
            of(Some(gap)),
            of(Some(key)),
            of(resident.and_then(|row| text(row, "name_mask"))),
            int(person.and_then(|person| person.age)),
            district.region_name(home.and_then(|home| home.community.as_deref())),
            of(home.and_then(|home| home.building.as_deref())),
            of(home.and_then(|home| text(&home.row, "unit_no"))),
            of(home.and_then(|home| text(&home.row, "room_no"))),
            Value::Int(1),
        ]
    };
    let (mut rows, mut fits, mut wrong) = (Vec::new(), 0, 0);
    for key in &listed {
        let person = people.iter().find(|person| person.key == *key);
        let resident = district.find("resident", "resident_key", key);
        let is_twice = given.iter().filter(|each| *each == key).count() > 1;
        fits += usize::from(person.is_some());
        wrong += usize::from(person.is_none());
        let gap = match (person, resident) {
            (Some(_), _) if is_twice => "listed_twice",
            (Some(_), _) => continue,
            (None, None) => "unknown",
            (None, Some(row)) if district.lives(row, today) => "elsewhere",
            (None, Some(_)) => "deceased",
        };
        rows.push(row(gap, key, resident, person));
    }
    let missing =
        people.iter().filter(|each| !given.is_empty() && !listed.contains(each.key.as_str()));
    let missing: Vec<&Person> = missing.collect();
    rows.extend(
        missing.iter().map(|each| row("not_listed", &each.key, Some(&each.row), Some(each))),
    );
    let facts = vec![
        count(listed.len()),
        count(fits),
        count(wrong),
        count(missing.len()),
        newest(district, "resident", "as_of"),
    ];
    Found { rows, facts }
}

pub(super) fn reach(district: &District, asked: &Asked) -> Found {
    let today = asked.day("on_day");
    let mut people = district.people(asked.text("region"), today);
    people.retain(|person| person.age.unwrap_or(0) >= asked.int("min_age"));
    let mut scores: Vec<(f64, &str)> = Vec::new();
    let mut latest = Vec::new();
    for person in &people {
        let own = district.rows("risk_score").iter().filter(|row| {
            text(row, "resident_key") == Some(person.key.as_str())
                && text(row, "model").unwrap().starts_with(asked.text("model"))
                && number(row, "ts").unwrap() < midnight(today + 1)
        });
        let last = own.max_by_key(|row| (number(row, "log_index"), number(row, "ts")));
        latest.extend(last);
        scores.extend(last.map(|row| (real(row, "p").unwrap(), person.key.as_str())));
    }
    scores.sort_by(|one, other| other.0.total_cmp(&one.0).then(one.1.cmp(other.1)));
    let all: f64 = scores.iter().map(|score| score.0).sum();
    // Ten parts, of which the first ones have one more where it does not come out even.
    let (mut rows, mut seen) = (Vec::new(), 0);
    for part in 0..10_usize.min(scores.len()) {
        seen += scores.len() / 10 + usize::from(part < scores.len() % 10);
        let falls: f64 = scores[..seen].iter().map(|score| score.0).sum();
        rows.push(vec![
            Value::Real((part + 1) as f64 / 10.0),
            count(seen),
            Value::Real(scores[seen - 1].0),
            rounded(falls, 1e3),
            Value::Real(falls / all),
        ]);
    }
    let facts = vec![
        count(people.len()),
        count(scores.len()),
        if scores.is_empty() { Value::Null } else { rounded(all, 1e1) },
        newest(district, "risk_score", "ts"),
        count(latest.iter().filter(|row| text(row, "band") == Some("unknown")).count()),
        super::about_people::mean_coverage(latest.into_iter()),
    ];
    Found { rows, facts }
}
