//! The registers and the truth: keys, references, and the same bytes for the same seed.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug, Write as _};

use schema::table::{Cell, Table};
use schema::{Event, civil};
use sha2::{Digest as _, Sha256};

use super::cells::Row;
use super::departments::DEPARTMENTS;
use super::plan::DAY_US;
use super::{Detail, District, Plan, Sink, TRUTH};

fn district(people: u32) -> District {
    District::generate(&Plan { people, ..Plan::default() }).unwrap()
}

/// The texts of a column.
fn column(district: &District, table: &str, column: &str) -> Vec<String> {
    let at = civil::table(table).unwrap().position(column).unwrap();
    let rows = district.rows(table).unwrap();
    rows.iter().map(|row| row[at].as_text().unwrap().to_owned()).collect()
}

fn share(count: usize, of: usize) -> f64 {
    100.0 * count as f64 / of as f64
}

/// The keys of a table, each seen once.
fn keys(table: &Table, rows: &[Row]) -> BTreeSet<Vec<u8>> {
    let keys: BTreeSet<_> = rows.iter().map(|row| table.key_of(row).unwrap()).collect();
    assert_eq!(keys.len(), rows.len(), "two rows of {} have one key", table.name);
    keys
}

#[test]
fn every_row_fits_its_table_and_every_reference_leads_somewhere() {
    let district = district(4_000);
    let mut all = BTreeMap::new();
    for table in District::tables() {
        let rows = district.rows(table.name).unwrap();
        assert!(!rows.is_empty(), "{} is empty", table.name);
        for row in &rows {
            table.check(row).unwrap();
        }
        all.insert(table.name, (table, keys(table, &rows), rows));
    }
    let references = [
        ("region", "parent", "region"),
        ("grid", "community", "region"),
        ("building", "grid_id", "grid"),
        ("dwelling", "building_id", "building"),
        ("household", "dwelling_id", "dwelling"),
        ("resident", "household_id", "household"),
        ("relation", "resident_key", "resident"),
        ("health_summary", "resident_key", "resident"),
        ("assessment", "resident_key", "resident"),
        ("device", "dwelling_id", "dwelling"),
        ("subsidy", "resident_key", "resident"),
        ("payment_leg", "payer_key", "resident"),
        ("tag", "resident_key", "resident"),
        ("organisation", "street", "region"),
        ("organisation_place", "org_id", "organisation"),
        ("org_month", "org_id", "organisation"),
        ("cemetery", "cem_id", "organisation"),
        ("service_record", "resident_key", "resident"),
        ("service_record", "org_id", "organisation"),
        ("meal", "resident_key", "resident"),
        ("meal", "canteen_id", "organisation"),
        ("visit", "resident_key", "resident"),
        ("death_case", "resident_key", "resident"),
        ("death_case", "cemetery_id", "cemetery"),
        ("case_event", "case_id", "death_case"),
        ("case_event", "grid_id", "grid"),
        ("case_event", "unit", "organisation"),
    ];
    for (from, column, to) in references {
        let (table, _, rows) = &all[from];
        let at = table.position(column).unwrap();
        for cell in rows.iter().map(|row| &row[at]).filter(|cell| **cell != Cell::Null) {
            let known = all[to].1.contains(cell.as_text().unwrap().as_bytes());
            assert!(known, "{from}.{column}: {cell:?} is no {to}");
        }
    }
    let leaders: BTreeSet<_> = column(&district, "grid", "leader_key").into_iter().collect();
    for row in &all["relation"].2 {
        let (other, kind) = (row[1].as_text().unwrap(), row[2].as_text().unwrap());
        let resident = all["resident"].1.contains(other.as_bytes());
        match kind {
            // Only a child who lives at home is in the register.
            "child" => assert_eq!(resident, row[5] == Cell::Real(0.0)),
            "grid_worker" => assert!(leaders.contains(other)),
            _ => assert!(resident, "{kind}"),
        }
    }
    let policies: BTreeSet<_> = column(&district, "policy", "policy_id").into_iter().collect();
    assert_eq!(policies.len(), 41);
    assert!(column(&district, "subsidy", "policy_id").iter().all(|each| policies.contains(each)));
}

#[test]
fn people_are_born_before_the_day_of_the_registers_and_are_nobody() {
    let district = district(4_000);
    let births = column(&district, "resident", "birth_ym");
    let (older, younger) = births.split_at(4_000);
    assert!(older.iter().all(|birth| ("1895-01".."1966-02").contains(&birth.as_str())));
    assert!(younger.iter().all(|birth| ("1966-01".."2025-02").contains(&birth.as_str())));
    let keys = column(&district, "resident", "resident_key");
    assert!(
        keys.iter().all(|key| key.len() == 16 && key.bytes().all(|byte| byte.is_ascii_hexdigit()))
    );
    let masks = column(&district, "resident", "id_mask");
    assert!(masks.iter().all(|mask| mask.len() == 18 && mask.starts_with("99**************")));
    let regions = column(&district, "region", "code12");
    assert!(regions.iter().all(|code| code.starts_with("99")));
    for row in district.rows("household").unwrap() {
        // A household of which nobody is left has no income.
        assert_eq!(row[2].as_number().unwrap() < 1.0, row[4] == Cell::Null);
    }
    let (grids, households) = (district.rows("grid").unwrap(), district.households.len());
    assert_eq!(
        grids.iter().map(|row| row[3].as_number().unwrap() as usize).sum::<usize>(),
        households
    );
    assert!(grids.iter().all(|row| (300.0..=500.0).contains(&row[3].as_number().unwrap())));
}

#[test]
fn points_of_an_assessment_lie_in_the_band_of_its_level() {
    let rows = district(2_000).rows("assessment").unwrap();
    let mut levels = BTreeSet::new();
    for row in rows {
        let (Cell::Ints(items), Cell::Int(total), Cell::Int(level)) = (&row[3], &row[4], &row[5])
        else {
            panic!("{row:?}");
        };
        assert_eq!((items.len(), items.iter().sum::<i64>()), (26, *total));
        assert!(
            items
                .iter()
                .zip(super::health::ITEMS)
                .all(|(points, most)| (0..=most).contains(points))
        );
        let (low, high) = super::health::BANDS[*level as usize - 1];
        assert!((low..=high).contains(total));
        levels.insert(*level);
    }
    assert!(levels.len() >= 4);
}

#[test]
fn truth_names_real_people_and_differs_from_what_was_granted() {
    let district = district(4_000);
    let residents: BTreeSet<_> =
        column(&district, "resident", "resident_key").into_iter().collect();
    for table in TRUTH {
        let rows = district.truth(table.name).unwrap();
        for row in &rows {
            table.check(row).unwrap();
        }
        keys(table, &rows);
        assert!(civil::table(table.name).is_none() && district.rows(table.name).is_none());
        if let Some(at) = table.position("resident_key") {
            assert!(rows.iter().all(|row| residents.contains(row[at].as_text().unwrap())));
        }
    }
    let pairs = |rows: Vec<Row>, person: usize, policy: usize| -> BTreeSet<(String, String)> {
        let text = |row: &Row, at: usize| row[at].as_text().unwrap().to_owned();
        rows.iter().map(|row| (text(row, person), text(row, policy))).collect()
    };
    let entitled = pairs(district.truth("eligible_true").unwrap(), 0, 1);
    let granted = pairs(district.rows("subsidy").unwrap(), 1, 2);
    let reached = share(entitled.intersection(&granted).count(), entitled.len());
    assert!((70.0..85.0).contains(&reached), "{reached}");
    assert!(granted.difference(&entitled).count() > 0);
}

/// Everything that was written, as text by table or day.
#[derive(Default)]
struct Parts(BTreeMap<String, String>);

impl Parts {
    fn add(&mut self, name: String, mut items: impl Iterator<Item = impl Debug>) -> fmt::Result {
        let text = self.0.entry(name).or_default();
        items.try_for_each(|item| writeln!(text, "{item:?}"))
    }
}

impl Sink for Parts {
    type Error = fmt::Error;

    fn table(&mut self, table: &'static Table, rows: &[Row]) -> fmt::Result {
        self.add(format!("tables/{}", table.name), rows.iter())
    }

    fn truth(&mut self, table: &'static Table, rows: &[Row]) -> fmt::Result {
        self.add(format!("truth/{}", table.name), rows.iter())
    }

    fn events(&mut self, day: u32, events: &mut dyn Iterator<Item = Event>) -> fmt::Result {
        self.add(format!("events/{day}"), events)
    }
}

/// The hashes of everything that a plan makes.
fn sums(plan: &Plan) -> BTreeMap<String, Vec<u8>> {
    let mut parts = Parts::default();
    District::generate(plan).unwrap().write(&mut parts).unwrap();
    parts.0.into_iter().map(|(name, text)| (name, Sha256::digest(text).to_vec())).collect()
}

#[test]
fn the_same_seed_makes_the_same_bytes() {
    for (people, days) in [(50, 3), (10_000, 0)] {
        let plan = Plan { people, days, detail: Detail::Thin, ..Plan::default() };
        let (first, second) = std::thread::scope(|scope| {
            let second = scope.spawn(|| sums(&plan));
            (sums(&plan), second.join().unwrap())
        });
        assert_eq!(first.len(), District::tables().count() + TRUTH.len() + days as usize);
        assert_eq!(first, second);
    }
}

#[test]
fn another_seed_makes_another_district() {
    let plan = Plan { people: 300, days: 1, detail: Detail::Sparse, ..Plan::default() };
    let (first, other) = (sums(&plan), sums(&Plan { seed: 2, ..plan }));
    // An empty file is like another empty file.
    let empty = &Sha256::digest("").to_vec();
    let same = first.iter().filter(|each| each.1 != empty && other.get(each.0) == Some(each.1));
    // The only community fills its street, which is always the same square.
    assert_eq!(same.map(|each| each.0).collect::<Vec<_>>(), ["tables/region_outline"]);
}

#[test]
fn rows_can_be_made_in_any_order() {
    let district = district(500);
    for table in [
        "resident",
        "relation",
        "subsidy",
        "household",
        "device",
        "org_month",
        "visit",
        "case_event",
    ] {
        let maker = District::maker(table).unwrap();
        let entities = (maker.entities)(&district);
        let mut pieces: Vec<_> =
            (0..entities).rev().map(|each| district.make(maker, each..each + 1)).collect();
        pieces.reverse();
        assert_eq!(pieces.concat(), district.rows(table).unwrap());
    }
}

#[test]
fn fifty_people_have_a_monitored_home_of_somebody_alone() {
    for seed in 0..20 {
        let plan = Plan { people: 50, seed, homes_monitored: 0.01, ..Plan::default() };
        let district = District::generate(&plan).unwrap();
        assert!(district.homes[0].alone && district.people[0].age() >= 80.0);
        assert_eq!(district.people.iter().filter(|each| each.age() >= 60.0).count(), 50);
    }
    let none = Plan { people: 50, homes_monitored: 0.0, ..Plan::default() };
    let district = District::generate(&none).unwrap();
    assert!(district.homes.is_empty() && district.events(0..5).next().is_none());
    assert!(district.rows("device").unwrap().is_empty());
}

#[test]
fn the_registers_do_not_depend_on_the_days_of_events() {
    let plan = Plan { people: 300, days: 2, ..Plan::default() };
    let [short, long] = [2, 30].map(|days| {
        let plan = Plan { days, ..plan }.until(plan.today());
        District::generate(&plan).unwrap()
    });
    for table in District::tables() {
        assert_eq!(short.rows(table.name), long.rows(table.name), "{}", table.name);
    }
}

#[test]
fn all_departments_send_rows_that_say_how_old_they_are() {
    let district = district(4_000);
    let end_us = district.plan.end_us();
    let mut seen = BTreeSet::new();
    for table in District::tables() {
        let [department, as_of] = ["src_dept", "as_of"].map(|name| table.position(name).unwrap());
        for row in district.rows(table.name).unwrap() {
            seen.insert(row[department].as_text().unwrap().to_owned());
            let Cell::Time(as_of_us) = row[as_of] else { panic!("{row:?}") };
            let days = if table.name == "service_record" { 91 } else { 60 };
            assert!((end_us - days * DAY_US..=end_us).contains(&as_of_us));
        }
    }
    assert!(seen.iter().map(String::as_str).eq(DEPARTMENTS), "{seen:?}");
}

#[test]
fn a_death_is_in_the_registers_of_those_who_have_heard_of_it() {
    let district = district(10_000);
    let today = district.plan.today();
    let residents = district.rows("resident").unwrap();
    let (mut heard, mut unheard) = (0, 0);
    for (index, person) in (0_u32..).zip(&district.people) {
        let died = district.life(index).died;
        assert_eq!(died.is_none(), person.lives());
        let row = &residents[index as usize];
        match row[16] {
            Cell::Null => unheard += u32::from(died.is_some()),
            Cell::Date(day) => {
                assert_eq!((died, row[15].as_text()), (Some(day), Some("deceased")));
                heard += 1;
            }
            _ => panic!("{row:?}"),
        }
        assert!(died.is_none_or(|day| (district.plan.first_day()..today).contains(&day)));
    }
    assert!(heard > 5 * unheard && unheard > 0, "{heard} {unheard}");
}
#[test]
fn partners_have_each_other_and_the_same_children() {
    let district = district(4_000);
    let mut relations: BTreeMap<(String, String), BTreeSet<String>> = BTreeMap::new();
    for row in district.rows("relation").unwrap() {
        let [one, other, kind] = [0, 1, 2].map(|at| row[at].as_text().unwrap().to_owned());
        relations.entry((one, kind)).or_default().insert(other);
    }
    let of = |key: &str, kind: &str| relations.get(&(key.to_owned(), kind.to_owned()));
    let mut couples = 0;
    for row in &district.rows("resident").unwrap()[..4_000] {
        let (key, marital) = (row[0].as_text().unwrap(), row[9].as_text().unwrap());
        let Some(partner) = of(key, "spouse").and_then(BTreeSet::first) else {
            assert_ne!(marital, "married", "{row:?}");
            continue;
        };
        assert!(of(partner, "spouse").unwrap().contains(key));
        assert_eq!(of(partner, "child"), of(key, "child"));
        assert!(["married", "widowed"].contains(&marital));
        couples += 1;
    }
    assert!(couples > 1_000);
    for person in district.rows("resident").unwrap() {
        // Whoever has lost the only child has none.
        let key = person[0].as_text().unwrap();
        assert!(person[13] != Cell::Bool(true) || of(key, "child").is_none());
    }
}
