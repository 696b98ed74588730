//! The columns that `device` gained with level 17, beside rows and declarations from before.

use registers::{FeedRow, ToldRow};
use schema::personal::Erasure;
use schema::site::{Change, SiteColumn, TEXT, ValueType};
use schema::table::{Cell, encode_row};
use schema::{At, Class};
use state::{Command, Level, Reply, State};

use super::{BEGIN_US, spec};

fn apply(state: &mut State, command: &Command) {
    let at = At { index: state.applied() + 1, term: 1, time_us: BEGIN_US };
    let reply = Reply::decode(&state.apply(at, &[command.encode()]).unwrap()[0]).unwrap();
    assert!(!matches!(reply, Reply::Refused(_)), "{reply:?}");
}

/// The ten released columns, and then these.
fn device(dwelling: &str, more: &[&str]) -> Vec<u8> {
    let texts = ["d", dwelling].into_iter().chain([""; 8]).chain(more.iter().copied());
    let cells = texts.map(|it| if it.is_empty() { Cell::Null } else { Cell::text(it) });
    encode_row(&cells.collect::<Vec<_>>()).unwrap()
}

fn load(row: Vec<u8>) -> Command {
    Command::UpsertRows { table: "device".to_owned(), rows: vec![row] }
}

fn send(state: &mut State, feed: &str, seq: u64, row: Vec<u8>) {
    apply(state, &Command::DeclareFeed(Box::new(spec(feed, "vendor", "device", &[]))));
    let rows = vec![ToldRow::whole(FeedRow { seq, time_us: BEGIN_US, row })];
    apply(
        state,
        &Command::TellRows { feed: feed.to_owned(), rows, rejected: 0, letters: Vec::new() },
    );
}

#[test]
fn wearers_outlast_a_load_that_does_not_know_them() {
    let named = load(device("w", &["her", "", "", ""]));
    let mut state = State::founded();
    for (row, kept) in
        [(device("w", &[]), 1), (device("other", &[]), 0), (device("w", &[""; 4]), 0)]
    {
        apply(&mut state, &named);
        apply(&mut state, &load(row));
        assert_eq!(state.homes().devices_naming("her").len(), kept);
    }
}

#[test]
fn a_sites_own_room_keeps_its_values_across_the_level() {
    let mut state = State::new();
    apply(&mut state, &Command::AgreeOn(Level::CITY));
    let (name, title) = ("room".to_owned(), "房间".to_owned());
    let column = SiteColumn {
        name,
        title,
        kind: ValueType::Text,
        class: Class::Internal,
        headings: Vec::new(),
    };
    let change = Box::new(Change::Column { table: "device".to_owned(), column });
    apply(&mut state, &Command::ChangeSite { change, actor: "li".to_owned() });
    let value = |state: &State| state.rows().scan("site_value").next().unwrap()[TEXT].clone();
    send(&mut state, "f", 1, device("w", &["kitchen"]));
    assert_eq!(value(&state), Cell::text("kitchen"));
    assert_eq!(state.rows().text("device", "d", "wearer_key"), None);
    apply(&mut state, &Command::AgreeOn(Level::NEWEST));
    send(&mut state, "f", 2, device("w", &["her", "", "", "", "hall"]));
    assert_eq!(
        (value(&state), state.homes().devices_naming("her")),
        (Cell::text("hall"), vec!["d"])
    );
}

#[test]
fn an_erasure_finds_a_former_wearer_behind_a_newer_feeds_row() {
    let mut state = State::founded();
    send(&mut state, "old", 1, device("w", &["her", "", "", ""]));
    send(&mut state, "new", 2, device("w", &["him", "", "", ""]));
    let table = schema::civil::table("device").unwrap();
    let has_her = |state: &State| {
        let values = state.rows().standing(table, b"d").unwrap().into_values(table);
        values.iter().any(|it| it.cell == Cell::text("her"))
    };
    assert!(has_her(&state));
    let erasure =
        Erasure { key: "her".to_owned(), reason: "her request".to_owned(), ..Erasure::default() };
    apply(&mut state, &Command::Erase(Box::new(erasure)));
    send(&mut state, "old", 3, device("w", &["her", "", "", ""]));
    assert!(!has_her(&state));
    assert_eq!(state.homes().devices_naming("him"), ["d"]);
}
