//! The shipped models in a simulated district: what they say of it is what their cards promise.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    reason = "a test may stop at once"
)]

#[path = "../examples/zoo_rows/served.rs"]
mod served;

use models::{Loaded, Package, Runtime, ViewColumn, load_package};
use served::Person;
use simulate::{Detail, Plan};
use std::path::{Path, PathBuf};

/// Another district than those that the models were made with.
const SEED: u64 = 20_261_122;
const PEOPLE: u32 = 3_000;

fn zoo(model: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../models/zoo").join(model)
}

/// The share that the card gives in the row that begins with these words.
fn promised(card: &str, row: &str) -> f64 {
    let line = card.lines().find(|line| line.starts_with(&format!("| {row}"))).unwrap();
    let shares = line.split('|').filter_map(|cell| cell.trim().split_once('%'));
    let share = shares.map(|(share, _)| share.parse::<f64>().unwrap()).next();
    share.unwrap() / 100.0
}

#[expect(clippy::disallowed_methods, reason = "a test finds its library where the user put it")]
fn runtime() -> Runtime {
    if let Some(path) = std::env::var_os("ORT_DYLIB_PATH") {
        return Runtime::load(PathBuf::from(path)).unwrap();
    }
    let native = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../.native/lib");
    let mut files = std::fs::read_dir(native).unwrap().flatten().map(|entry| entry.path());
    let library = files.find(|path| path.to_string_lossy().contains("libonnxruntime.so."));
    Runtime::load(library.unwrap()).unwrap()
}

/// A shipped model, and everybody who counts as the view that comes with it gives them.
struct Served {
    loaded: Loaded,
    people: Vec<Person>,
    card: String,
}

impl Served {
    fn new(model: &str, counts: impl Fn(&Person) -> bool) -> Self {
        let plan = Plan { people: PEOPLE, seed: SEED, detail: Detail::Sparse, ..Plan::default() };
        let view = std::fs::read_to_string(zoo(model).join("view.toml")).unwrap();
        let (view, people) = served::people(&plan, &view);
        let people: Vec<_> = people.into_iter().filter(counts).collect();
        let package = Package::read_dir(zoo(model)).unwrap();
        assert_eq!(package.manifest().features, view.names().to_vec());
        let column = |(at, feature): (usize, &features::FeatureDef)| ViewColumn {
            name: feature.name.clone(),
            default: feature.default,
            served: people.iter().map(|person| person.row[at]).collect(),
        };
        let columns: Vec<_> = view.features().iter().enumerate().map(column).collect();
        assert_eq!(package.check_view(&columns), Ok(()), "the rows are those of the training");
        let card = String::from_utf8(package.files()["card.md"].clone()).unwrap();
        Self { loaded: load_package(&runtime(), &package).unwrap(), people, card }
    }

    fn scores(&self, row: impl Fn(&Person) -> Vec<f32>) -> Vec<f32> {
        let rows: Vec<f32> = self.people.iter().flat_map(row).collect();
        self.loaded.model.score(&rows, self.people.len()).unwrap()
    }
}

fn mean(all: impl ExactSizeIterator<Item = f64>) -> f64 {
    let count = all.len() as f64;
    all.sum::<f64>() / count
}

#[track_caller]
fn holds(scores: &[f32], minimum: f32, promised: f64) {
    let share =
        scores.iter().filter(|score| **score >= minimum).count() as f64 / scores.len() as f64;
    // Three standard errors of both districts, and what the card rounds away.
    let room = 4.0 * (promised * (1.0 - promised) / scores.len() as f64).sqrt() + 0.001;
    println!("{minimum} and more: {share:.4} of {}, the card says {promised}", scores.len());
    assert!((share - promised).abs() <= room, "{share} is not {promised} within {room}");
}

#[test]
fn as_many_are_at_risk_of_a_fall_as_the_card_says() {
    for folder in ["fall_risk_2", "fall_risk"] {
        check_shares_at_risk(&Served::new(folder, |_| true));
    }
}

fn check_shares_at_risk(served: &Served) {
    let scores = served.scores(|person| person.row.clone());
    holds(&scores, 0.2, promised(&served.card, "medium or higher"));
    holds(&scores, 0.4, promised(&served.card, "high"));
    let mean_score = mean(scores.iter().map(|score| f64::from(*score)));
    let truth = mean(served.people.iter().map(|person| person.fall_p));
    let fell = mean(served.people.iter().map(|person| f64::from(u8::from(person.falls))));
    assert!((mean_score - truth).abs() < 0.02, "{mean_score}, the truth is {truth}");
    assert!((mean_score - fell).abs() < 0.04, "{mean_score}, and {fell} fell");
}

#[test]
fn an_assessed_level_goes_from_intact_to_lost() {
    let served = Served::new("fall_risk", |person| person.assessed >= 3);
    let place = served.loaded.manifest.features.iter().position(|name| name == "assessed_ability");
    let with_level = |level: f32| {
        let scores = served.scores(|person| {
            let mut row = person.row.clone();
            row[place.unwrap()] = level;
            row
        });
        mean(scores.into_iter().map(f64::from))
    };
    assert!(with_level(5.0) > with_level(1.0), "{} {}", with_level(5.0), with_level(1.0));
}

#[test]
fn as_many_applications_are_pressing_as_the_card_says() {
    let served = Served::new("subsidy_triage", |person| person.row[0] < 2_500.0);
    let scores = served.scores(|person| person.row.clone());
    holds(&scores, 0.6, promised(&served.card, "band `first`"));
    holds(&scores, 0.3, promised(&served.card, "`first` or `soon`"));
}
