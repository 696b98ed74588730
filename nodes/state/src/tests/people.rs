//! Who is in the register, and who is here.

use crate::{Command, State};
use schema::calendar::DAY_US;
use schema::table::{Cell, encode_row};
use schema::{At, civil};

fn register(state: &mut State, key: &str, more: &[(&str, Cell)]) {
    put(state, "resident", key, more);
}

fn put(state: &mut State, table: &str, key: &str, more: &[(&str, Cell)]) {
    let table = civil::table(table).unwrap();
    let mut row = vec![Cell::Null; table.columns.len()];
    row[0] = Cell::text(key);
    for (name, cell) in more {
        row[table.position(name).unwrap()] = cell.clone();
    }
    let rows = vec![encode_row(&row).unwrap()];
    let command = Command::UpsertRows { table: table.name.to_owned(), rows };
    let at = At { index: state.applied + 1, term: 1, time_us: 20_000 * DAY_US };
    state.apply(at, &[command.encode()]).unwrap();
}

#[test]
fn everybody_comes_by_in_the_order_of_the_register() {
    let mut state = State::founded();
    for key in ["r3", "r1", "r5", "r2", "r4"] {
        register(&mut state, key, &[]);
    }
    let (mut all, mut cursor) = (Vec::new(), crate::Cursor::default());
    loop {
        let some = state.entities().keys_after(schema::EntityKind::Resident, &mut cursor, 2);
        if some.is_empty() {
            break;
        }
        all.extend(some);
        // Who comes in meanwhile has a turn in this round or in the next.
        register(&mut state, "r0", &[]);
    }
    assert_eq!(all, ["r1", "r2", "r3", "r4", "r5"]);
}

#[test]
fn who_has_died_or_left_is_not_here() {
    let mut state = State::founded();
    register(&mut state, "here", &[("status", Cell::text("living"))]);
    register(&mut state, "unsaid", &[]);
    register(&mut state, "dead", &[("status", Cell::text("Deceased"))]);
    register(&mut state, "away", &[("status", Cell::text("迁出"))]);
    register(&mut state, "buried", &[("death_date", Cell::Date(19_999))]);
    register(&mut state, "mistyped", &[("death_date", Cell::Date(20_001))]);
    let here = |key: &&str| state.lives_here(key);
    let all = ["here", "unsaid", "dead", "away", "buried", "mistyped", "unknown"];
    let found: Vec<&str> = all.into_iter().filter(here).collect();
    assert_eq!(found, ["here", "unsaid", "mistyped", "unknown"]);
}

#[test]
fn a_day_of_death_begins_at_local_midnight_once_all_nodes_agree() {
    let mut state = State::new();
    register(&mut state, "r1", &[("death_date", Cell::Date(20_001))]);
    state.clock_us = 20_001 * DAY_US - state.zone().offset_us(0);
    state.level = crate::Level::DIGESTS;
    assert!(state.lives_here("r1"));
    state.level = crate::Level::PRIVACY;
    assert!(!state.lives_here("r1"));
    state.clock_us -= 1;
    assert!(state.lives_here("r1"));
}

#[test]
fn funerals_and_moved_communities_count_once_all_nodes_agree_and_after_a_restore() {
    let mut state = State::new();
    put(&mut state, "death_case", "c1", &[("resident_key", Cell::text("he"))]);
    put(&mut state, "household", "h", &[("dwelling_id", Cell::text("w"))]);
    put(&mut state, "region", "330109002009", &[("parent", Cell::text("330109001000"))]);
    for key in ["he", "she"] {
        register(&mut state, key, &[("household_id", Cell::text("h"))]);
    }
    let facts = |state: &State| {
        let has_moved = state.access().regions.contains("330109001", "330109002009");
        let people = state.population();
        (people.count(), state.homes().occupants("w").len(), people.lives_alone("she"), has_moved)
    };
    assert_eq!(facts(&state), (2, 2, false, false));
    let at = At { index: state.applied + 1, term: 1, time_us: 0 };
    state.apply(at, &[Command::AgreeOn(crate::Level::CITY).encode()]).unwrap();
    let restored = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
    for mut state in [Box::new(state), Box::new(restored)] {
        assert_eq!(facts(&state), (1, 1, true, true));
        put(&mut state, "death_case", "c1", &[("resident_key", Cell::text("another"))]);
        assert_eq!(facts(&state), (2, 2, false, true));
    }
}
