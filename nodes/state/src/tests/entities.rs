//! Entities of every register, and features over cases and over another entity's rows.

use crate::{Affected, Command, Cursor, Level, Place, State};
use features::FeatureView;
use schema::calendar::DAY_US;
use schema::table::{Cell, encode_row};
use schema::{At, EntityKind, Event, civil};

const NOW_US: i64 = 1_800_000_000_000_000;

fn apply(state: &mut State, time_us: i64, command: &Command) {
    state.apply(At { index: state.applied() + 1, term: 1, time_us }, &[command.encode()]).unwrap();
}

/// A row from its first text cells; an empty text is an empty cell.
fn row(table: &str, texts: &[&str]) -> Vec<Cell> {
    let cell = |text: &&str| if text.is_empty() { Cell::Null } else { Cell::text(*text) };
    let mut row: Vec<Cell> = texts.iter().map(cell).collect();
    row.resize(civil::table(table).unwrap().columns.len(), Cell::Null);
    row
}

fn upsert(table: &str, row: &[Cell]) -> Command {
    let rows = vec![encode_row(civil::table(table).unwrap().trimmed(row)).unwrap()];
    Command::UpsertRows { table: table.to_owned(), rows }
}

/// One service a day up to yesterday, of which only the first is a bath.
fn service(number: i64) -> Vec<Cell> {
    let kind = if number == 0 { "bathing" } else { "errand" };
    let mut row = row("service_record", &[&format!("s{number:02}"), "r", "o", kind]);
    row[4] = Cell::Time(NOW_US - (100 - number) * DAY_US);
    row
}

fn district(level: Level) -> State {
    let mut state = State::new();
    apply(&mut state, NOW_US, &Command::Found(level));
    for (table, texts) in [
        ("grid", &["g", "990101001001"][..]),
        ("building", &["b", "g"]),
        ("dwelling", &["w", "b"]),
        ("household", &["h", "w"]),
        ("resident", &["r", "", "", "", "", "", "", "h"]),
        ("device", &["d1", "w"]),
        ("device", &["d2", "w"]),
        ("device", &["d3", "w"]),
        ("organisation", &["o"]),
        ("service_record", &["planned", "r", "o"]),
        ("service_record", &["orphan"]),
    ] {
        apply(&mut state, NOW_US, &upsert(table, &row(table, texts)));
    }
    for number in 0..100 {
        apply(&mut state, NOW_US, &upsert("service_record", &service(number)));
    }
    state
}

fn sos(state: &mut State, device: &str, event_time_us: i64) {
    let [event_id, device_id, kind, source] = [device, device, "sos", "gw"].map(str::to_owned);
    let event =
        Event { event_id, device_id, kind, source, event_time_us, value: 1.0, ..Event::default() };
    apply(state, event_time_us, &Command::IngestEvents { events: vec![event] });
}

fn text(entity: &str, feature: &str) -> String {
    format!(
        "name = 'v'\nentity = '{entity}'\nversion = 1\nfeature = [{{ name = 'x', default = -1, {feature} }}]"
    )
}

fn value(state: &State, (entity, key): (&str, &str), feature: &str) -> i32 {
    let view = FeatureView::parse(&text(entity, feature)).unwrap();
    state.features().read(&view, key, 0, state.rows()).values[0] as i32
}

const SERVICES: &str = "rows = 'service_record', of = 'ts', aggregate = 'count'";
const CASES: &str =
    "rows = 'alert', of = 'raised_ts', aggregate = 'count', where = { kind = 'sos' }";

#[test]
fn a_record_reads_the_earlier_rows_of_its_provider() {
    let state = district(Level::NEWEST);
    assert_eq!(value(&state, ("organisation", "o"), SERVICES), 100);
    let via = format!("{SERVICES}, via = 'service_record.org_id'");
    for (key, want) in [("s00", 0), ("s07", 7), ("s99", 64), ("planned", 64), ("orphan", -1)] {
        assert_eq!(value(&state, ("service_record", key), &via), want, "{key}");
    }
    let baths = format!("{via}, where = {{ kind = 'bathing' }}");
    assert_eq!(value(&state, ("service_record", "s99"), &baths), 1, "filtered before the limit");
}

#[test]
fn cases_count_from_the_upgrade_on_survive_a_snapshot_and_expire() {
    let mut state = district(Level::DIGESTS);
    sos(&mut state, "d1", NOW_US);
    assert_eq!(state.rows().count("alert"), 0, "an older program would store none");
    apply(&mut state, NOW_US, &Command::AgreeOn(Level::NEWEST));
    let mut state = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
    assert_eq!(value(&state, ("dwelling", "w"), CASES), 1);
    assert_eq!(value(&state, ("resident", "r"), CASES), 1);
    let first = state.rows().keys("alert").next().unwrap().to_owned();
    sos(&mut state, "elsewhere", NOW_US + 373 * DAY_US);
    assert_eq!(value(&state, ("dwelling", "w"), CASES), 0);
    assert!(!state.rows().has("alert", first.as_bytes()));
}

#[test]
fn pages_list_each_entity_once_while_events_arrive() {
    let mut state = district(Level::NEWEST);
    sos(&mut state, "d2", NOW_US);
    sos(&mut state, "unregistered", NOW_US);
    let mut cursor = Cursor::default();
    let mut page = |state: &State| state.entities().keys_after(EntityKind::Device, &mut cursor, 3);
    assert_eq!(page(&state), ["d2", "unregistered", "d1"]);
    sos(&mut state, "d3", NOW_US);
    assert_eq!(page(&state), ["d3"]);
    assert!(page(&state).is_empty());
}

#[test]
fn a_place_follows_the_registers() {
    let state = district(Level::NEWEST);
    let place = |kind, key| state.entities().place(kind, key);
    let [resident, dwelling, building, grid, region] =
        ["r", "w", "b", "g", "990101001001"].map(Some);
    assert_eq!(
        place(EntityKind::ServiceRecord, "s01"),
        Place { resident, dwelling, building, grid, region }
    );
    assert_eq!(place(EntityKind::ServiceRecord, "orphan"), Place::default());
    assert_eq!(place(EntityKind::Grid, "g").case_site().unwrap(), "grid:g");
    assert_eq!(place(EntityKind::Device, "d1").case_site().unwrap(), "w");
}

#[test]
fn a_changed_row_leads_back_to_its_readers() {
    let state = district(Level::NEWEST);
    let affected = |entity, feature: &str, table, row: Vec<Cell>| {
        let view = FeatureView::parse(&text(entity, feature)).unwrap();
        assert!(view.reads_table(table) && !view.reads_table("meal"));
        match state.entities().affected(&view, civil::table(table).unwrap(), [row]) {
            Affected::Keys(keys) => keys.join(" "),
            Affected::All => "all".to_owned(),
        }
    };
    let via = format!("{SERVICES}, via = 'service_record.org_id'");
    assert_eq!(
        affected("service_record", &via, "service_record", service(97)),
        "s97 s99 s98 planned"
    );
    assert_eq!(affected("organisation", SERVICES, "service_record", service(97)), "o");
    assert_eq!(
        affected("organisation", SERVICES, "service_record", vec![Cell::text("s97")]),
        "all"
    );
    assert_eq!(affected("dwelling", CASES, "alert", row("alert", &["a", "w", "r"])), "w");
    let lift =
        "column = 'resident.household_id>household.dwelling_id>dwelling.building_id>building.lift'";
    assert_eq!(affected("resident", lift, "dwelling", row("dwelling", &["w"])), "r");
    assert_eq!(affected("resident", lift, "building", row("building", &["b"])), "r");
    let amount = "column = 'subsidy.amount_fen'";
    assert_eq!(affected("application", amount, "benefit_claim", row("benefit_claim", &["c"])), "c");
}

#[test]
fn a_wrong_via_or_where_names_the_cause() {
    for (more, want) in [
        ("via = 'service_record.kind'", "end at a resident_key"),
        ("via = 'meal.resident_key'", "begin in table service_record"),
        ("where = { kind = 'errand' }", "`via` reads the rows of another"),
        ("where = { knd = 'errand' }", "nearest is \"kind\""),
        ("where = { minutes = '5' }", "service_record.minutes holds Int"),
        ("where = { kind = [] }", "list of 1 to 32"),
        ("where = {}", "names no column"),
    ] {
        let error = FeatureView::parse(&text("service_record", &format!("{SERVICES}, {more}")));
        let error = error.unwrap_err().to_string();
        assert!(error.contains(want), "{more}: {error}");
    }
}
