//! The views on what holds today, against the clock that they read.

use std::time::SystemTime;

use arrow::util::pretty::pretty_format_batches;
use schema::table::Cell;
use warehouse::Warehouse;

use super::district::{DAY_US, District, HOUR_US, LOCAL_US, midnight};
use super::people::{age, date_of};
use crate::folder::{ask, open};

fn today() -> i32 {
    let since = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_micros() as i64;
    (since + LOCAL_US).div_euclid(DAY_US) as i32
}

fn t(text: &str) -> Cell {
    Cell::text(text)
}

fn dates(today: i32) -> [Cell; 3] {
    [today - 1, today, today + 1].map(Cell::Date)
}

fn born(day: i32, years: i64) -> String {
    let (year, month, day) = date_of(day);
    format!("{:04}-{month:02}-{day:02}", year - years)
}

/// Births whose day was yesterday, is today, and will be tomorrow; and a month of which the day is unknown.
fn births(today: i32) -> [String; 4] {
    let months = born(today, 70)[..7].to_owned();
    [born(today - 1, 80), born(today, 80), born(today + 1, 80), months]
}

fn district(today: i32) -> District {
    let mut rows = District::empty();
    let [yesterday, now, tomorrow] = dates(today);
    for (at, birth) in births(today).iter().enumerate() {
        rows.add(
            "resident",
            [
                ("resident_key", t(&format!("r{at}"))),
                ("birth_ym", t(birth)),
                ("household_id", t("h")),
            ],
        );
    }
    rows.add(
        "resident",
        [("resident_key", t("dead")), ("death_date", now.clone()), ("household_id", t("h"))],
    );
    rows.add("household", [("household_id", t("h")), ("dwelling_id", t("d"))]);
    for (code, ver, from, to) in [
        ("ended", 1, Cell::Null, Cell::Null),
        ("ended", 2, Cell::Null, yesterday.clone()),
        ("last_day", 1, Cell::Null, now.clone()),
        ("begins", 1, now.clone(), Cell::Null),
        ("later", 1, Cell::Null, Cell::Null),
        ("later", 2, tomorrow.clone(), Cell::Null),
        ("not_yet", 1, tomorrow, Cell::Null),
    ] {
        let key = ("resident_key", t("r0"));
        let tag = [key, ("tag_code", t(code)), ("ver", Cell::Int(ver)), ("from", from), ("to", to)];
        rows.add("tag", tag);
    }
    grants_and_visits(&mut rows, today);
    devices_and_assessments(&mut rows, today);
    rows
}

fn grants_and_visits(rows: &mut District, today: i32) {
    let [yesterday, now, _] = dates(today);
    for (policy, to) in [("gone", yesterday), ("held", now)] {
        rows.add("policy", [("policy_id", t(policy)), ("ver", Cell::Int(1)), ("to", to)]);
    }
    for (id, who, policy, state) in [
        ("g1", "r0", "gone", "review"),
        ("g2", "r0", "held", "review"),
        ("g3", "r0", "held", "ended"),
        ("g4", "dead", "held", "review"),
    ] {
        let grant = [
            ("grant_id", t(id)),
            ("resident_key", t(who)),
            ("policy_id", t(policy)),
            ("state", t(state)),
            ("match", t("full")),
        ];
        rows.add("subsidy", grant);
    }
    for (id, who) in [("v1", "r0"), ("v2", "dead")] {
        rows.add(
            "visit",
            [("visit_id", t(id)), ("resident_key", t(who)), ("due", Cell::Date(today + 5))],
        );
    }
    // An hour before midnight is a day ago.
    let evening = Cell::Time(midnight(today) - HOUR_US);
    rows.add("visit", [("visit_id", t("v3")), ("resident_key", t("r1")), ("done_ts", evening)]);
}

fn devices_and_assessments(rows: &mut District, today: i32) {
    let [yesterday, ..] = dates(today);
    for (id, health) in [("x1", "weak"), ("x2", "removed"), ("x3", "ok")] {
        let device = [
            ("device_id", t(id)),
            ("dwelling_id", t("d")),
            ("kind", t("gas")),
            ("health", t(health)),
        ];
        rows.add("device", device);
    }
    for (id, date, valid_to) in [("a1", today - 400, Cell::Null), ("a2", today - 300, yesterday)] {
        let assessment = [
            ("assess_id", t(id)),
            ("resident_key", t("r0")),
            ("level1_5", Cell::Int(4)),
            ("date", Cell::Date(date)),
            ("valid_to", valid_to),
        ];
        rows.add("assessment", assessment);
    }
}

async fn listed(warehouse: &Warehouse, sql: &str) -> Vec<String> {
    let text = pretty_format_batches(&ask(warehouse, sql).await.unwrap()).unwrap().to_string();
    let cells = text.lines().skip(3).filter(|line| line.starts_with('|'));
    cells.map(|line| line.trim_matches(['|', ' ']).to_owned()).collect()
}

const QUESTIONS: [&str; 5] = [
    "SELECT age::VARCHAR FROM v_portrait_head WHERE birth_ym IS NOT NULL ORDER BY resident_key",
    "SELECT tag_code FROM v_tags_active ORDER BY 1",
    "SELECT DISTINCT id FROM v_next_actions ORDER BY 1",
    "SELECT id FROM v_next_actions WHERE resident_key = 'dead'",
    "SELECT name || ' ' || \"value\"::VARCHAR FROM v_indicators ORDER BY 1",
];

#[tokio::test]
async fn what_has_run_out_is_in_no_view_of_today() {
    // Once more where midnight came between.
    let (day, answers) = loop {
        let day = today();
        let folder = tempfile::tempdir().unwrap();
        let warehouse = open(folder.path());
        district(day).record(&warehouse);
        let mut answers = Vec::new();
        for question in QUESTIONS {
            answers.push(listed(&warehouse, question).await);
        }
        if today() == day {
            break (day, answers);
        }
    };
    let lived = births(day).map(|birth| age(&birth, day).unwrap().to_string());
    assert_eq!(lived, ["80", "80", "79", "70"]);
    assert_eq!(answers[0], lived);
    assert_eq!(answers[1], ["begins", "last_day", "later"]);
    assert_eq!(answers[2], ["g2", "v1", "x1"]);
    assert!(answers[3].is_empty(), "the dead have no next actions: {:?}", answers[3]);
    assert_eq!(answers[4], ["days_since_visit 1.0"]);
}

#[tokio::test]
async fn times_are_told_by_the_clock_of_the_place() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = open(folder.path());
    let sql = "SELECT local_time(ts)::VARCHAR AS a, hour(local_time(ts)) AS b, local_day(ts)::VARCHAR AS c, \
               local_day(now()) = local_day() AS d, local_day(NULL) AS e \
               FROM (SELECT TIMESTAMP '2026-01-01 17:30' AS ts)";
    let shown = pretty_format_batches(&ask(&warehouse, sql).await.unwrap()).unwrap().to_string();
    let row = "| 2026-01-02 01:30:00 | 1 | 2026-01-02 | true |   |";
    assert!(shown.contains(row), "{shown}");
}
