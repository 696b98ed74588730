//! Register rows among the events of their entry.

use crate::{Command, State};
use schema::table::{Cell, encode_row};
use schema::{At, Change, Event, civil};

#[test]
fn a_change_says_how_many_events_of_its_entry_came_before() {
    let table = civil::table("resident").unwrap();
    let resident = |household: &str| {
        let mut row = vec![Cell::Null; table.columns.len()];
        row[0] = Cell::text("r");
        row[table.position("household_id").unwrap()] = Cell::text(household);
        let rows = vec![encode_row(&row).unwrap()];
        Command::UpsertRows { table: table.name.to_owned(), rows }.encode()
    };
    let events = |ids: &[&str]| {
        let event = |id: &&str| Event {
            event_id: (*id).to_owned(),
            device_id: "d".to_owned(),
            kind: "door".to_owned(),
            source: "g".to_owned(),
            event_time_us: 1_790_000_000_000_000,
            ..Event::default()
        };
        Command::IngestEvents { events: ids.iter().map(event).collect() }.encode()
    };
    let mut state = State::founded();
    let at = At { index: 4, term: 1, time_us: 1_790_000_000_000_000 };
    let entry = [resident("h1"), events(&["a", "b", "a"]), resident("h1"), resident("h2")];
    state.apply(at, &entry).unwrap();
    let told: Vec<(Cell, Cell, Cell)> = state
        .take_changes()
        .into_iter()
        .flat_map(|change| match change {
            Change::Append { table, rows } if table.name == "register_history" => {
                rows.decoded().collect()
            }
            _ => Vec::new(),
        })
        .map(|row| (row[3].clone(), row[4].clone(), row[6].clone()))
        .collect();
    let said = |household: &str| {
        Cell::Text(format!(r#"{{"household_id":"{household}","resident_key":"r"}}"#))
    };
    let want = [(Cell::Int(0), Cell::Int(0), said("h1")), (Cell::Int(1), Cell::Int(2), said("h2"))];
    assert_eq!(told, want);
}
