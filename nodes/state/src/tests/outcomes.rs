//! Outcomes in the ledger and in the calibration.

use crate::{Command, State, privacy};
use ledger::{OUTCOME_ID_BYTES_MAX, ObservedRecord};
use schema::At;
use schema::personal::Erasure;
use scores::watched::Tenth;
use scores::{ServedInputs, ServedScore};

const AT: At = At { index: 1, term: 1, time_us: 5 };

fn of(entity: &str, observed: f64, observed_us: i64) -> ObservedRecord {
    ObservedRecord {
        entity: entity.to_owned(),
        model: "m".to_owned(),
        version: "1".to_owned(),
        score: 0.5,
        scored_us: 7,
        observed,
        observed_us,
        source: "office".to_owned(),
        ..ObservedRecord::default()
    }
}

fn say(state: &mut State, id: &str, observed: ObservedRecord) -> u64 {
    let groups = [("sex".to_owned(), "2".to_owned())];
    state.record_outcome(AT, id, observed, &groups).unwrap().seq
}

fn counted(state: &State) -> (Tenth, u64, u64) {
    let version = state.scoring.watched.version("m", "1").unwrap();
    let group = &version.groups[&("sex".to_owned(), "2".to_owned())];
    (version.calibration[5], group.outcomes, group.positives)
}

#[test]
fn an_outcome_counts_once() {
    let mut state = State::founded();
    assert_eq!(say(&mut state, "", of("r1", 1.0, 10)), 1);
    let once = counted(&state);
    assert_eq!((once.0.outcomes, once.1, once.2), (1, 1, 1));
    // Another clock time is no other outcome; another source, person or score is one.
    assert_eq!(say(&mut state, "", of("r1", 1.0, 11)), 1);
    assert_eq!(counted(&state), once);
    let other = ObservedRecord { source: "clinic".to_owned(), ..of("r1", 1.0, 10) };
    assert_eq!(say(&mut state, "", other), 2);
    assert_eq!(say(&mut state, "", of("r2", 1.0, 10)), 3);
    assert_eq!(say(&mut state, "", ObservedRecord { scored_us: 8, ..of("r1", 1.0, 10) }), 4);
    assert_eq!(counted(&state).0.outcomes, 4);
}

#[test]
fn an_id_holds_although_a_newer_score_was_found() {
    let mut state = State::founded();
    assert_eq!(say(&mut state, "fall-17", of("r1", 1.0, 10)), 1);
    let newer = ObservedRecord { scored_us: 9, score: 0.9, ..of("r1", 1.0, 10) };
    assert_eq!(say(&mut state, "fall-17", newer), 1);
    assert_eq!(say(&mut state, "fall-18", of("r1", 1.0, 10)), 2);
    let long = "x".repeat(OUTCOME_ID_BYTES_MAX + 1);
    let refused = state.record_outcome(AT, &long, of("r1", 1.0, 10), &[]);
    assert!(refused.is_err());
}

#[test]
fn a_correction_is_an_entry_and_takes_the_others_place() {
    let mut state = State::founded();
    assert_eq!(say(&mut state, "", of("r1", 1.0, 10)), 1);
    assert_eq!(say(&mut state, "", of("r1", 0.0, 12)), 2);
    assert_eq!(say(&mut state, "", of("r1", 0.0, 12)), 2);
    let mut right = State::founded();
    say(&mut right, "", of("r1", 0.0, 12));
    assert_eq!(counted(&state), counted(&right));
}

#[test]
fn an_outcome_keeps_its_request_in_a_command_and_in_a_snapshot() {
    let row = |index| ObservedRecord {
        request: Some(ledger::RequestRow { id: "pay-1".to_owned(), index }),
        ..of("", 1.0, 10)
    };
    let observed = Box::new(row(3));
    let command =
        Command::RecordOutcome { outcome_id: String::new(), observed, groups: Vec::new() };
    assert_eq!(Command::decode(&command.encode()).unwrap(), command);

    let mut state = State::founded();
    let retried = ObservedRecord { scored_us: 8, ..row(0) };
    assert_eq!([row(0), row(1), retried].map(|it| say(&mut state, "", it)), [1, 2, 1]);
    let again = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
    let entry = again.ledger().entry(2).unwrap();
    assert_eq!(ledger::link(&entry.previous_hash, &entry.content_digest()), entry.hash);
    let (table, cells) = ledger::row_of(entry);
    assert_eq!(ledger::entry_of(table, &cells).unwrap(), **entry);
}

#[test]
fn a_row_that_waited_during_an_erasure_keeps_nothing_of_the_person() {
    let mut state = State::founded();
    for entity in ["resident", "dwelling", "site:card"] {
        let record = scores::ModelRecord {
            name: entity.to_owned(),
            version: "1".to_owned(),
            digests: registry::Digests { model: String::new(), package: String::new() },
            blob: [0; 32],
            size_bytes: 0,
            format: String::new(),
            entity: entity.to_owned(),
            view: String::new(),
            features: Vec::new(),
            author: String::new(),
            detector: None,
        };
        state.scoring.models.insert((entity.to_owned(), "1".to_owned()), record.into());
    }
    let erasure = Erasure { key: "7".to_owned(), reason: "asked".to_owned(), ..Erasure::default() };
    privacy::erase(&mut state, At { index: 5, ..AT }, erasure).unwrap();
    let has_inputs = |model: &str, entity: &str, read_index| {
        let request = ledger::RequestRow { id: "q".to_owned(), index: 0 };
        let [features, request_values] = ["{}"; 2].map(str::to_owned);
        let inputs = ServedInputs { request, read_index, features, request_values, capture: None };
        let inputs = Some(Box::new(inputs));
        let [model, version, entity] = [model, "1", entity].map(str::to_owned);
        let score = ServedScore { model, version, entity, at_us: 0, score: 0.5, inputs };
        let mut command = Command::decode(&Command::RecordServed(vec![score]).encode()).unwrap();
        privacy::withhold(&state, &mut command).unwrap();
        let Command::RecordServed(kept) = command else { unreachable!() };
        kept.first().map(|it| it.inputs.is_some())
    };
    assert_eq!(has_inputs("resident", "7", 4), None);
    assert_eq!(has_inputs("resident", "8", 4), Some(true));
    assert_eq!(has_inputs("site:card", "7", 4), Some(true));
    assert_eq!(has_inputs("dwelling", "d", 4), Some(false));
    assert_eq!(has_inputs("dwelling", "d", 5), Some(true));
}
