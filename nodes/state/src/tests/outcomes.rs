//! Outcomes in the ledger and in the calibration.

use crate::State;
use ledger::{OUTCOME_ID_BYTES_MAX, ObservedRecord};
use schema::At;
use scores::watched::Tenth;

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
