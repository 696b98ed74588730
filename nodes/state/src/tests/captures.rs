//! The rows that `Decide` captures wait in every node until the log of served scores has them.

use crate::{Command, State, ingest_bytes, privacy};
use schema::personal::Erasure;
use schema::{At, Event, EventRef};
use scores::{Capture, LoggedAs, ServedInputs, ServedScore};

const NOW_US: i64 = 1_800_000_000_000_000;
const VIEW: &str = "name = 'v'\nentity = 'device'\nversion = 1\n\
    feature = [{ name = 'n', kind = 'motion', aggregate = 'count', window = '1h' }]";

fn next(state: &State) -> At {
    At { index: state.applied() + 1, term: 1, time_us: NOW_US }
}

fn apply(state: &mut State, command: &Command) {
    state.apply(next(state), &[command.encode()]).unwrap();
}

fn started() -> State {
    let mut state = State::founded();
    apply(&mut state, &Command::PushView { text: VIEW.to_owned(), author: "test".into() });
    state
}

fn decide(id: u128, is_logged: bool) -> Command {
    let text = format!(
        r#"{{"event_id": "{id}", "source": "s", "device_id": "7", "kind": "motion", "value": 1, "event_time_us": {}}}"#,
        NOW_US - 1_000_000 * id as i64
    );
    let event = serde_json::from_str::<Event>(&text).unwrap().filled();
    let [model_version, view, entity] = ["1", "v", "7"].map(str::to_owned);
    let (request, log) = (Vec::new(), is_logged.then(LoggedAs::default));
    let capture = Capture { id, model_version, view, view_version: 1, entity, request, log };
    let events = ingest_bytes::encode(&[EventRef::from(&event)]);
    Command::IngestAndCapture { events, capture: Box::new(capture) }
}

fn record(capture: u128) -> Command {
    let request = ledger::RequestRow { id: "q".to_owned(), index: 0 };
    let [features, request_values, model, version, entity] =
        ["{}", "{}", "m", "1", "7"].map(str::to_owned);
    let inputs =
        ServedInputs { request, read_index: 2, features, request_values, capture: Some(capture) };
    let inputs = Some(Box::new(inputs));
    Command::RecordServed(vec![ServedScore {
        model,
        version,
        entity,
        at_us: 0,
        score: 0.5,
        inputs,
    }])
}

fn unlogged(state: &State) -> Vec<u128> {
    state.captures().unlogged.through(u64::MAX).iter().map(|row| row.capture.id).collect()
}

#[test]
fn a_row_waits_until_it_is_logged_or_released_and_a_retry_does_not_bring_it_back() {
    let mut state = started();
    for command in [decide(1, true), decide(2, false), decide(3, true)] {
        apply(&mut state, &command);
    }
    assert_eq!((unlogged(&state), state.captures().unlogged.oldest_index()), (vec![1, 3], Some(2)));
    apply(&mut state, &record(1));
    apply(&mut state, &decide(1, true));
    assert_eq!((unlogged(&state), state.captures().unlogged.oldest_index()), (vec![3], Some(4)));
    apply(&mut state, &Command::ReleaseCaptures(vec![3]));
    assert_eq!(state.captures().unlogged.oldest_index(), None);
    assert!(state.captures().get(1).is_some(), "retries still find their row");
}

#[test]
fn a_node_without_the_row_ends_in_the_same_state() {
    let mut state = started();
    apply(&mut state, &decide(1, true));
    let mut restored = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
    assert_eq!((unlogged(&state), unlogged(&restored)), (vec![1], Vec::new()));
    for node in [&mut state, &mut restored] {
        apply(node, &record(1));
    }
    assert!(state.to_bytes().unwrap() == restored.to_bytes().unwrap());
}

#[test]
fn a_row_outlasts_an_erasure_and_is_released_by_a_record_that_is_withheld() {
    let mut state = started();
    apply(&mut state, &decide(1, true));
    let erasure = Erasure { key: "7".to_owned(), reason: "asked".to_owned(), ..Erasure::default() };
    let at = next(&state);
    privacy::erase(&mut state, at, erasure).unwrap();
    assert_eq!((unlogged(&state), state.captures().get(1).is_some()), (vec![1], false));
    apply(&mut state, &record(1));
    assert_eq!(state.captures().unlogged.oldest_index(), None);
}
