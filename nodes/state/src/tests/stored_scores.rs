//! Scores in the log: repeated, reordered, and taken over from before level 8.

use crate::{Command, Level, State};
use schema::{At, Change, Severity};
use scores::{Basis, ScoreAlert, ScoreBatch, ScoreRecord};

fn record(score: f64, read_index: u64) -> ScoreRecord {
    ScoreRecord {
        resident_key: "r1".to_owned(),
        model: "m".to_owned(),
        version: "1".to_owned(),
        model_sha256: "5".repeat(64),
        score,
        band: "high".to_owned(),
        reasons: vec![("age".to_owned(), 80.0, 0.25)],
        feature_hash: read_index.to_string(),
        read_index,
        scored_us: 1,
        alert: (score > 0.8)
            .then(|| ScoreAlert { kind: "k".to_owned(), severity: Severity::Minor }),
    }
}

fn store(score: f64, read_index: u64) -> Command {
    Command::StoreScores(Box::new(ScoreBatch::of_record(record(score, read_index), String::new())))
}

/// Applies a command, and gives the tables of scores that it appended to.
fn apply(state: &mut State, command: &Command) -> Vec<&'static str> {
    state
        .apply(At { index: state.applied() + 1, term: 1, time_us: 1 }, &[command.encode()])
        .unwrap();
    let appended = state.take_changes().into_iter().filter_map(|change| match change {
        Change::Append { table, .. } => Some(table.name),
        _ => None,
    });
    appended.filter(|table| table.ends_with("score")).collect()
}

/// The stored score after a snapshot and back.
fn restored(state: &State) -> Vec<f64> {
    let again = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
    assert_eq!(again.to_bytes().unwrap(), state.to_bytes().unwrap());
    again.scoring().scores.of("r1").map(|score| score.score()).collect()
}

#[test]
fn a_repeated_or_overtaken_score_is_not_stored_but_its_case_is_raised() {
    let mut state = State::new();
    apply(&mut state, &Command::Found(Level::NEWEST));
    assert_eq!(apply(&mut state, &store(0.25, 7)), ["risk_score", "score"]);
    assert!(apply(&mut state, &store(0.25, 7)).is_empty());
    assert!(apply(&mut state, &store(0.875, 6)).is_empty());
    assert_eq!(restored(&state), [0.25]);
    assert_eq!(state.cases().alerts.open_count(), 1);
}

#[test]
fn scores_from_before_level_8_are_kept() {
    let old = |score, read_index| Command::RecordScores {
        residents: Vec::new(),
        read_index,
        scores: vec![record(score, read_index)],
    };
    let mut state = State::new();
    apply(&mut state, &Command::AgreeOn(Level::DIGESTS));
    assert_eq!(apply(&mut state, &old(0.5, 1)), ["risk_score"]);
    apply(&mut state, &Command::AgreeOn(Level::CITY));
    assert_eq!(restored(&state), [0.5]);
    assert_eq!(apply(&mut state, &old(0.75, 2)), ["risk_score", "score"]);
    assert_eq!(restored(&state), [0.75]);
}

#[test]
fn a_basis_is_written_from_its_level_on_and_survives_a_snapshot() {
    let basis = Basis { measured: 1, features: 4, digest: 7 };
    let mut batch = ScoreBatch::of_record(record(0.25, 8), String::new());
    batch.scores[0].entity = "r0".to_owned();
    batch.set_bases(&[basis]);
    let command = Command::StoreScores(Box::new(batch));
    let mut state = State::new();
    for command in
        [Command::AgreeOn(Level::CITY), store(0.5, 7), Command::AgreeOn(Level::NEWEST), command]
    {
        apply(&mut state, &command);
    }
    let again = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
    let of = |key| again.scoring().scores.latest(key, "m").unwrap().basis();
    assert_eq!((of("r0"), of("r1").coverage()), (basis, None));
}
