//! Every report of the catalogue against results that plain loops work out over the same rows.

mod about_alerts;
mod about_care;
mod about_danger;
mod about_homes;
mod about_money;
mod about_offices;
mod about_people;
mod about_regions;
mod about_use;
mod district;
mod offices;
mod people;
mod planning;
mod views;

use std::{collections::BTreeMap, path::Path};

use arrow::{
    array::{Array, ArrayRef, AsArray},
    compute::cast,
    datatypes::{DataType, Float64Type, Int64Type, TimeUnit},
    util::display::{ArrayFormatter, FormatOptions},
};
use reports::query::to_cell;
use reports::{Answer, Audience, Binding, Fewest, Kind, Language, Output, Rendered, Report, Value};
use warehouse::Warehouse;

use crate::folder::open;
use district::{District, NOW_US};

/// Names a folder into which each report is written as a page, for people to look at.
const PAGES: &str = "HEARTH_PAGES";
/// Holds the reports that search or foresee against a simulated district, which has places and a year of days.
const SIMULATED: &str = concat!(
    include_str!("../../../../../nodes/testing/cluster/python/planning/test_analyses.py"),
    include_str!("../../../../../nodes/testing/cluster/python/planning/test_projections.py"),
    include_str!("../../../../../nodes/testing/cluster/python/planning/test_oversight.py")
);

/// Runs the reports that only a city can answer.
const IN_A_CITY: &str =
    include_str!("../../../../../nodes/testing/cluster/python/city/test_across.py");

/// A report as it was asked, for the loops: the settled parameters by name.
pub(super) struct Asked(BTreeMap<String, Value>);

impl Asked {
    pub(super) fn text(&self, name: &str) -> &str {
        let Some(Value::Text(text)) = self.0.get(name) else { panic!("no text {name}") };
        text
    }

    pub(super) fn int(&self, name: &str) -> i64 {
        let Some(Value::Int(number)) = self.0.get(name) else { panic!("no number {name}") };
        *number
    }

    pub(super) fn day(&self, name: &str) -> i32 {
        let Some(Value::Date(day)) = self.0.get(name) else { panic!("no date {name}") };
        *day
    }
}

/// What the loops found: rows in any order, and what is said above them.
#[derive(Default)]
pub(super) struct Found {
    pub(super) rows: Vec<Vec<Value>>,
    pub(super) facts: Vec<Value>,
}

pub(super) type Check = fn(&District, &Asked) -> Found;

/// Parameters that are given.
pub(super) type Asking = &'static [(&'static str, &'static str)];

/// Each report with its loops, and how it is asked beside its defaults.
const CHECKS: &[(&str, Check, &[Asking])] = &[
    ("elder-pyramid", about_people::pyramid, &[&[("min_age", "0")], &[("region", "330106002")]]),
    (
        "alone-unguarded",
        about_people::unguarded,
        &[
            &[("min_age", "0"), ("visit_days", "1")],
            &[("as_of", "2026-02-27"), ("region", "330106001001")],
        ],
    ),
    ("hazard-funnel", about_alerts::funnel, &[&[("region", "330106001002")]]),
    ("living-environment", about_homes::environment, &[&[("region", "330106001")]]),
    (
        "alert-response",
        about_alerts::response,
        &[
            &[("target_min", "1")],
            &[("target_min", "100000"), ("since", "2026-02-01"), ("until", "2026-02-28")],
            &[("region", "330106002")],
        ],
    ),
    (
        "alert-sla",
        about_alerts::linkage,
        &[&[("region", "330106001001")], &[("since", "2026-02-28"), ("until", "2026-02-28")]],
    ),
    (
        "false-cases",
        about_alerts::false_cases,
        &[&[("region", "330106001001")], &[("since", "2020-01-01"), ("until", "2026-02-28")]],
    ),
    ("case-thresholds", about_alerts::thresholds, &[&[("region", "330106002")]]),
    (
        "service-gap",
        about_people::services,
        &[&[("per_alone", "0")], &[("region", "330106002"), ("as_of", "2026-02-28")]],
    ),
    ("events-daily", about_homes::events, &[&[("region", "330106001"), ("since", "2026-02-28")]]),
    ("fall-risk", about_people::falls, &[&[("as_of", "2026-02-28")], &[("model", "no-such")]]),
    (
        "device-health",
        about_homes::devices,
        &[&[("battery_below", "0"), ("silent_hours", "1")], &[("as_of", "2026-02-27")]],
    ),
    (
        "subsidy-match",
        about_people::grants,
        &[&[("period", "2026-02")], &[("region", "330106001"), ("period", "2026")]],
    ),
];

fn checks() -> impl Iterator<Item = &'static (&'static str, Check, &'static [Asking])> {
    CHECKS.iter().chain(planning::CHECKS)
}

fn values(column: &ArrayRef) -> Vec<Value> {
    let all = |value: &dyn Fn(usize) -> Value| {
        (0..column.len())
            .map(|row| if column.is_null(row) { Value::Null } else { value(row) })
            .collect()
    };
    match column.data_type() {
        DataType::Timestamp(..) => {
            let micros = cast(column, &DataType::Timestamp(TimeUnit::Microsecond, None)).unwrap();
            let micros = cast(&micros, &DataType::Int64).unwrap();
            all(&|row| Value::Time(micros.as_primitive::<Int64Type>().value(row)))
        }
        DataType::Boolean => all(&|row| Value::Bool(column.as_boolean().value(row))),
        kind if kind.is_integer() => {
            let numbers = cast(column, &DataType::Int64).unwrap();
            all(&|row| Value::Int(numbers.as_primitive::<Int64Type>().value(row)))
        }
        kind if kind.is_numeric() => {
            let numbers = cast(column, &DataType::Float64).unwrap();
            all(&|row| Value::Real(numbers.as_primitive::<Float64Type>().value(row)))
        }
        _ => {
            let texts = ArrayFormatter::try_new(column, &FormatOptions::default()).unwrap();
            all(&|row| Value::Text(texts.value(row).to_string()))
        }
    }
}

async fn answer(warehouse: &Warehouse, report: &Report, binding: &Binding) -> Answer {
    answer_for(Audience::All, warehouse, report, binding).await
}

async fn answer_for(
    audience: Audience,
    warehouse: &Warehouse,
    report: &Report,
    binding: &Binding,
) -> Answer {
    let parameters = binding.values.iter().map(to_cell).collect();
    let answered = warehouse.reader().query(report.sql_for(audience), parameters).await;
    let answered = answered.unwrap_or_else(|error| panic!("{}: {error}", report.id));
    let (log_index, schema) = (answered.log_index, answered.schema.clone());
    let mut rows = Vec::new();
    for batch in answered.collect().await.unwrap() {
        let columns: Vec<Vec<Value>> = batch.columns().iter().map(values).collect();
        let row = |row: usize| columns.iter().map(|column| column[row].clone()).collect();
        rows.extend((0..batch.num_rows()).map(row));
    }
    let columns = schema.fields().iter().map(|field| (field.name().clone(), Kind::Real)).collect();
    Answer { columns, rows, facts: Vec::new(), log_index, asked_us: NOW_US }.with_facts()
}

/// Equal numbers are equal texts, whole or not.
fn shown(row: &[Value]) -> String {
    let cell = |value: &Value| match value {
        Value::Null => "-".to_owned(),
        Value::Text(text) => text.clone(),
        value => value
            .as_number()
            .map_or_else(|| format!("{value:?}"), |number| format!("{:.5}", number + 0.0)),
    };
    row.iter().map(cell).collect::<Vec<_>>().join(" | ")
}

fn sorted(rows: &[Vec<Value>]) -> Vec<String> {
    let mut rows: Vec<String> = rows.iter().map(|row| shown(row)).collect();
    rows.sort();
    rows
}

#[expect(
    clippy::disallowed_methods,
    reason = "whoever wants to look at the pages says where they go"
)]
async fn holds(id: &str) {
    let (_, check, askings) = checks().find(|(name, ..)| *name == id).unwrap();
    let report = reports::find(id).unwrap();
    for seed in 1..=2 {
        let district = District::new(seed);
        let folder = tempfile::tempdir().unwrap();
        let warehouse = open(folder.path());
        district.record(&warehouse);
        let plain: Asking = &[];
        for asking in std::iter::once(&plain).chain(*askings) {
            let given = asking.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
            let binding = report.bind(&given, NOW_US, &schema::Zone::DEFAULT).unwrap();
            let answer = answer(&warehouse, report, &binding).await;
            let names = report.parameters.iter().map(|each| each.name.clone());
            let mut found = check(&district, &Asked(names.zip(binding.values.clone()).collect()));
            if report.columns.last().is_some_and(|column| column.name == "address") {
                // This district has no addresses: test_population.py has.
                found.rows.iter_mut().for_each(|row| row.push(Value::Null));
            }
            let (got, want) = (sorted(&answer.rows), sorted(&found.rows));
            let only = |all: &[String], others: &[String]| {
                all.iter().filter(|row| !others.contains(row)).take(8).cloned().collect::<Vec<_>>()
            };
            let names: Vec<&str> = answer.columns.iter().map(|(name, _)| name.as_str()).collect();
            assert!(
                got == want,
                "{id} {asking:?}, seed {seed}: {} rows, not {}\n{}\nonly the report: {:#?}\nonly the loops: {:#?}",
                got.len(),
                want.len(),
                names.join(" | "),
                only(&got, &want),
                only(&want, &got)
            );
            let facts = &answer.facts[..report.facts.len()];
            assert_eq!(shown(facts), shown(&found.facts), "{id} {asking:?}, seed {seed}");
            let page = Rendered::new(report, &binding, &answer, Language::En).unwrap();
            let page = page.write(Output::Html).unwrap();
            assert!(page.starts_with(b"<!doctype html>"));
            if let Some(folder) = std::env::var_os(PAGES).filter(|_| seed == 1 && asking.is_empty())
            {
                std::fs::write(Path::new(&folder).join(format!("{id}.html")), page).unwrap();
            }
        }
    }
}

#[test]
fn every_report_of_the_catalogue_is_checked() {
    for report in reports::catalogue() {
        let is_checked = checks().any(|(id, ..)| *id == report.id);
        let is_asked = SIMULATED.contains(&format!("planning.{}(", report.table_name()));
        let is_of_city = IN_A_CITY.contains(&format!("report_id=\"{}\"", report.id));
        assert!(is_checked || is_asked || is_of_city, "nothing checks {}", report.id);
    }
}

macro_rules! checked {
    ($($test:ident $id:literal),* $(,)?) => {
        $(#[tokio::test]
        async fn $test() {
            holds($id).await;
        })*

        #[test]
        fn every_check_is_run() {
            assert!(checks().all(|(id, ..)| [$($id),*].contains(id)));
        }
    };
}

checked! {
    the_pyramid_counts_the_living_by_whole_years "elder-pyramid",
    who_lives_alone_is_unguarded_without_a_live_device_or_a_visit "alone-unguarded",
    the_funnel_has_each_case_once "hazard-funnel",
    a_building_has_the_hazards_of_its_homes "living-environment",
    overdue_is_what_is_overdue "alert-response",
    a_community_has_its_own_linkage_times "alert-sla",
    false_cases_are_counted_without_upkeep_and_tests "false-cases",
    a_case_without_a_score_is_at_no_threshold "case-thresholds",
    services_are_held_against_what_is_due_to_the_same_people "service-gap",
    events_are_counted_by_local_days "events-daily",
    who_has_no_score_is_counted_too "fall-risk",
    a_device_that_spoke_is_not_silent "device-health",
    what_was_paid_stays_paid "subsidy-match",
    regions_add_up_to_the_one_above "region-rollup",
    small_groups_are_not_told "people-groups",
    a_list_is_held_against_the_people "list-check",
    the_highest_risks_reach_most_falls "fall-reach",
    who_is_owed_a_visit_is_on_the_list "visits-due",
    the_load_is_that_of_the_worker "grid-balance",
    a_home_has_the_dangers_of_its_people "home-danger",
    nobody_is_left_in_a_building "evacuation",
    need_without_aid_is_found "hardship-unasked",
    who_is_entitled_and_gets_nothing_is_counted "take-up",
    three_books_are_held_against_each_other "contribution-check",
    an_inspection_has_its_reasons "inspection-list",
    dormant_organisations_come_last "organisation-activity",
    few_marks_say_little "provider-quality",
    seats_are_held_against_guests "canteen-use",
    workers_are_counted_at_once "service-use",
    graves_last_as_long_as_they_are_sold "cemetery-runway",
    steps_are_counted_from_the_death "funeral-steps",
}

#[tokio::test]
async fn who_gets_figures_only_has_the_same_rows_counted() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = open(folder.path());
    District::new(1).record(&warehouse);
    let audience = Audience::Figures(Fewest::new(5).unwrap());
    let mut with_rows = 0;
    for report in reports::open_to(audience) {
        let binding =
            report.bind_for(audience, &BTreeMap::new(), NOW_US, &schema::Zone::DEFAULT).unwrap();
        let all = answer(&warehouse, report, &binding).await;
        let counted = answer_for(audience, &warehouse, report, &binding).await;
        let more = counted.columns.len() - all.columns.len();
        assert_eq!(counted.columns[more..], all.columns, "{}", report.id);
        let rows: Vec<Vec<Value>> = counted.rows.iter().map(|row| row[more..].to_vec()).collect();
        assert_eq!(sorted(&rows), sorted(&all.rows), "{}", report.id);
        let is_counted = |row: &Vec<Value>| !row[..more].contains(&Value::Null);
        with_rows += usize::from(!rows.is_empty());
        assert!(counted.rows.iter().all(is_counted), "{}", report.id);
        let page =
            reports::render(report, &binding, &counted, audience, Language::En, Output::Markdown);
        let page = String::from_utf8(page.unwrap().bytes).unwrap();
        assert!(page.contains("Cells not shown: "), "{page}");
    }
    assert!(with_rows >= 12, "only {with_rows} reports have rows in this district");
}

#[tokio::test]
async fn a_list_that_is_cut_says_how_many_there_are() {
    let folder = tempfile::tempdir().unwrap();
    let warehouse = open(folder.path());
    District::new(1).record(&warehouse);
    let report = reports::find("alone-unguarded").unwrap();
    let ask = async |rows: &str| {
        let given = [("min_age", "0"), ("rows", rows)].map(|(k, v)| (k.to_owned(), v.to_owned()));
        let binding = report.bind(&given.into(), NOW_US, &schema::Zone::DEFAULT).unwrap();
        answer(&warehouse, report, &binding).await
    };
    let (all, three) = (ask("50000").await, ask("3").await);
    assert_eq!(three.rows, all.rows[..3], "the gravest stay");
    assert_eq!(three.facts[..report.facts.len()], all.facts[..report.facts.len()]);
    assert_eq!((report.left_out(&three), report.left_out(&all)), (all.rows.len() as u64 - 3, 0));
    assert_eq!(all.facts[1], Value::Int(all.rows.len() as i64));
}
