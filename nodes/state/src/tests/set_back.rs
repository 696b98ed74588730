//! The log's time is a year ahead, and is set back.

use crate::{Command, Level, State};
use schema::calendar::{DAY_US, MINUTE_US};
use schema::{At, Event};

const NOW_US: i64 = 1_800_000_000_000_000;
const AHEAD_US: i64 = NOW_US + 365 * DAY_US;

fn apply(state: &mut State, time_us: i64, commands: &[Command]) {
    let commands: Vec<Vec<u8>> = commands.iter().map(Command::encode).collect();
    state.apply(At { index: state.applied() + 1, term: 1, time_us }, &commands).unwrap();
}

fn send(state: &mut State, time_us: i64, device: &str, kind: &str, value: f64) {
    let event = Event {
        event_id: format!("e{}", state.applied()),
        source: "gateway".to_owned(),
        device_id: device.to_owned(),
        kind: kind.to_owned(),
        event_time_us: time_us,
        value,
        ..Event::default()
    };
    apply(state, time_us, &[Command::IngestEvents { events: vec![event] }]);
}

fn ahead(level: Level) -> State {
    let mut state = State::new();
    apply(&mut state, NOW_US, &[Command::Found(level)]);
    send(&mut state, NOW_US, "kitchen", "gas", 0.0);
    send(&mut state, AHEAD_US, "kitchen", "gas", 0.0);
    send(&mut state, AHEAD_US, "button", "sos", 1.0);
    state
}

fn bytes(state: &State) -> Vec<u8> {
    let mut bytes = Vec::new();
    state.freeze().write(&mut bytes).unwrap();
    bytes
}

#[test]
fn deadlines_and_notices_keep_their_time_and_a_restored_node_goes_on_alike() {
    let mut live = ahead(Level::V2);
    let case = |state: &State, kind: &str| {
        state.cases().alerts.iter().find(|it| it.kind == kind).cloned().unwrap()
    };
    let left_us = case(&live, "sos").due_us - AHEAD_US;
    let mut restored = State::from_reader(&mut bytes(&live).as_slice()).unwrap();
    let back_us = NOW_US + MINUTE_US;
    for state in [&mut live, &mut restored] {
        apply(state, back_us, &[]);
        assert_eq!((state.clock_us(), case(state, "sos").due_us), (back_us, back_us + left_us));
        let outbox = &state.cases().casework.outbox;
        assert!(!outbox.is_empty() && outbox.ready(back_us).count() == outbox.len());
        apply(state, back_us + left_us, &[Command::Tick]);
        assert_eq!(case(state, "sos").escalations, 1);
        send(state, back_us + left_us + 1, "kitchen", "gas", 40.0);
        assert_eq!(case(state, "gas_leak").raised_us, back_us + left_us + 1);
    }
    assert_eq!(bytes(&live), bytes(&restored));
}

#[test]
fn no_entry_with_commands_sets_it_back_and_none_before_all_nodes_can() {
    for (level, commands) in [(Level::V2, vec![Command::Tick]), (Level::V1, Vec::new())] {
        let mut state = ahead(level);
        apply(&mut state, NOW_US, &commands);
        assert_eq!(state.clock_us(), AHEAD_US);
    }
}
