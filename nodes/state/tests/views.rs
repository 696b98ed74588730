//! Feature views in the replicated state: pushed, bound, retired, restored.

use features::Status;
use features::backfill::{History, Step};
use schema::event::Event;
use schema::table::{Cell, encode_row};
use schema::{At, Change, EntityKind, Refusal, civil};
use scores::{ModelAction, ModelPush, ModelRecord};
use state::{Command, Level, Reply, State};

const NOW_US: i64 = 1_800_000_000_000_000;
const HOUR_US: i64 = 3_600_000_000;
const NIGHT: &str = "name = 'night'\nentity = 'resident'\nversion = 1\n[[feature]]\n\
                     name = 'unrest'\nkind = 'motion'\naggregate = 'std'\nwindow = '1d'\n";

fn apply(state: &mut State, index: u64, time_us: i64, command: &Command) -> Reply {
    let at = At { index, term: 1, time_us };
    let replies = state.apply(at, &[command.encode()]).unwrap();
    Reply::decode(&replies[0]).unwrap()
}

fn push(text: &str) -> Command {
    Command::PushView { text: text.to_owned(), author: "ann".to_owned() }
}

fn retire(name: &str, version: u32) -> Command {
    Command::RetireView { name: name.to_owned(), version, actor: "ann".to_owned() }
}

fn activate_view(version: u32, actor: &str) -> Command {
    let (name, actor, reason) = ("night".to_owned(), actor.to_owned(), String::new());
    let step = scores::ViewActivation { name, version, actor, reason, four_eyes: true };
    Command::ActivateView(Box::new(step))
}

fn refused(reply: Reply) -> String {
    let Reply::Refused(refusal) = reply else { panic!("taken: {reply:?}") };
    let said = refusal.to_string();
    assert!(!said.contains('\n'), "{said}");
    said
}

fn upsert(table: &str, given: &[(&str, &str)]) -> Command {
    let columns = civil::table(table).unwrap().columns.iter();
    let cell = |name: &str| {
        let found = given.iter().find(|(each, _)| *each == name);
        found.map_or(Cell::Null, |(_, text)| Cell::text(*text))
    };
    let row: Vec<Cell> = columns.map(|column| cell(column.name)).collect();
    Command::UpsertRows { table: table.to_owned(), rows: vec![encode_row(&row).unwrap()] }
}

/// One resident with a motion sensor.
fn home() -> State {
    home_in(State::founded())
}

fn home_in(mut state: State) -> State {
    for (index, command) in (1..).zip([
        upsert("dwelling", &[("dwelling_id", "w")]),
        upsert("household", &[("household_id", "h"), ("dwelling_id", "w")]),
        upsert("resident", &[("resident_key", "r"), ("household_id", "h")]),
        upsert("device", &[("device_id", "d"), ("dwelling_id", "w"), ("kind", "motion")]),
    ]) {
        assert!(matches!(apply(&mut state, index, NOW_US, &command), Reply::Upserted { .. }));
    }
    state
}

fn motion(state: &mut State, index: u64, value: f64) {
    let time_us = NOW_US + index as i64 * HOUR_US;
    let event = Event {
        event_id: index.to_string(),
        device_id: "d".to_owned(),
        kind: "motion".to_owned(),
        event_time_us: time_us,
        value,
        unit: String::new(),
        source: "gw".to_owned(),
        boot_id: 1,
        seq: index,
        ..Event::default()
    };
    apply(state, index, time_us, &Command::IngestEvents { events: vec![event] });
}

fn read(state: &State, view: &str, entity: &str) -> (f32, Status) {
    let view = state.scoring().views.current(view).unwrap();
    assert!(view.entity() == EntityKind::Resident || view.entity() == EntityKind::Dwelling);
    let vector = state.features().read(view, entity, state.clock_us(), state.rows());
    (vector.values[0], vector.statuses[0])
}

fn restored(state: &State) -> State {
    let restored = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
    assert_eq!(restored.to_bytes().unwrap(), state.to_bytes().unwrap());
    restored
}

#[test]
fn a_view_is_in_force_from_its_entry_on_and_in_a_snapshot() {
    let mut state = home();
    motion(&mut state, 10, 3.0);
    assert!(state.scoring().views.current("night").is_none());
    assert_eq!(apply(&mut state, 11, NOW_US + 11 * HOUR_US, &push(NIGHT)), Reply::Done);
    let hash = state.features().hash();
    // Once more changes nothing.
    assert_eq!(apply(&mut state, 12, NOW_US + 11 * HOUR_US, &push(NIGHT)), Reply::Done);
    assert_eq!(state.features().hash(), hash);
    for index in 13..=14 {
        motion(&mut state, index, index as f64);
    }
    assert_eq!(read(&state, "night", "r"), (0.5_f32.sqrt(), Status::Partial));
    let mut state = restored(&state);
    for index in 15..=80 {
        motion(&mut state, index, 1.0);
    }
    assert_eq!(read(&state, "night", "r"), (0.0, Status::Present));
    let mut other = restored(&state);
    for state in [&mut state, &mut other] {
        motion(state, 81, 2.0);
    }
    assert_eq!(state.to_bytes().unwrap(), other.to_bytes().unwrap());
}

#[test]
fn a_backfill_starts_at_its_level_and_survives_a_snapshot() {
    let mut state = home_in(State::new());
    motion(&mut state, 10, 3.0);
    apply(&mut state, 11, NOW_US, &push(NIGHT));
    assert!(state.features().backfill().is_none());
    apply(&mut state, 12, NOW_US, &Command::AgreeOn(Level::NEWEST));
    motion(&mut state, 13, 5.0);
    let mut state = restored(&state);
    let mut history = History::for_backfill(state.features()).unwrap();
    let recorded = features::Reading { at_us: NOW_US + 10 * HOUR_US, value: 3_000_000 };
    history.add((EntityKind::Resident, "r"), "motion", recorded.into(), 0);
    let (chunk, _) = history.chunks().next().unwrap();
    let step = |step| Command::Backfill { through: 12, step };
    refused(apply(&mut state, 14, NOW_US, &step(Step::Fill { chunk: vec![7, 1], percent: 0 })));
    apply(&mut state, 15, NOW_US, &step(Step::Fill { chunk, percent: 90 }));
    motion(&mut state, 16, 7.0);
    assert_eq!(read(&state, "night", "r"), (2.0, Status::Partial));
    apply(&mut state, 17, NOW_US, &step(Step::Finish));
    assert_eq!(read(&restored(&state), "night", "r"), (2.0, Status::Present));
}

#[test]
fn without_events_there_is_nothing_to_backfill() {
    let mut state = home();
    apply(&mut state, 11, NOW_US, &push(NIGHT));
    assert!(state.features().backfill().is_none());
    assert!(state.features().has_history(state.scoring().views.current("night").unwrap()));
}

#[test]
fn a_version_never_changes_and_a_refusal_says_what_to_do() {
    let mut state = home();
    apply(&mut state, 10, NOW_US, &push(NIGHT));
    let other = NIGHT.replace("1d", "7d");
    let said = refused(apply(&mut state, 11, NOW_US, &push(&other)));
    assert!(said.contains("push this one as version 2"), "{said}");
    let device = other.replace("resident", "device").replace("version = 1", "version = 2");
    assert!(refused(apply(&mut state, 12, NOW_US, &push(&device))).contains("another name"));
    let wrong = NIGHT.replace("std", "sdt");
    assert!(refused(apply(&mut state, 13, NOW_US, &push(&wrong))).contains("feature unrest"));
    let second = other.replace("version = 1", "version = 2");
    assert_eq!(apply(&mut state, 14, NOW_US, &push(&second)), Reply::Done);
    assert_eq!(apply(&mut state, 15, NOW_US, &activate_view(2, "li")), Reply::Done);
    assert_eq!(state.scoring().views.current("night").unwrap().version(), 2);
    let named = |text: &str| state.scoring().views.named(text).map(|view| view.version());
    assert_eq!(["night", "night@1", "night@v1", "night@2"].map(named), [2, 1, 1, 2].map(Some));
    assert_eq!(["night@3", "night@", "night@one", "day@1"].map(named), [None; 4]);
    assert_eq!(apply(&mut state, 16, NOW_US, &retire("night", 2)), Reply::Done);
    assert_eq!(state.scoring().views.current("night").unwrap().version(), 1);
    assert!(refused(apply(&mut state, 17, NOW_US, &retire("day", 1))).contains("hearth view list"));
    let known: Vec<_> =
        state.scoring().views.versions("night").map(|each| each.record.retired).collect();
    assert_eq!(known, [false, true]);
}

fn push_model(name: &str) -> Command {
    let record = ModelRecord {
        detector: None,
        name: name.to_owned(),
        version: "1".to_owned(),
        digests: registry::Digests { model: "00".repeat(32), package: "11".repeat(32) },
        blob: [1; 32],
        size_bytes: 1,
        format: "onnx".to_owned(),
        entity: "resident".to_owned(),
        view: "night".to_owned(),
        features: vec!["unrest".to_owned()],
        author: "ann".to_owned(),
    };
    let gates = registry::Gates::default();
    Command::PushModel(Box::new(ModelPush { record, gates, pinned_view: None }))
}

/// The commands that push, validate, approve and activate version 1 of a model.
pub(crate) fn activation(name: &str) -> impl Iterator<Item = Command> {
    let verdict = registry::Verdict {
        outcome: registry::Outcome::Ready,
        said: String::new(),
        checked_by: String::new(),
        golden_rows: 0,
        took_ms: 0,
        row_ns: 0,
        footprint: None,
        at_us: 0,
    };
    let report = scores::ModelReport {
        name: name.into(),
        version: "1".into(),
        blob: [1; 32],
        node: 1,
        verdict,
        voters: [1].into(),
    };
    let steps = [ModelAction::Approve, ModelAction::Activate].map(|action| {
        Command::StepModel(Box::new(scores::ModelStep {
            name: name.into(),
            version: "1".into(),
            action,
            actor: "li".into(),
            reason: String::new(),
            share: 0,
            forced: false,
            four_eyes: false,
            gates: registry::Gates::default(),
        }))
    });
    [push_model(name), Command::ReportModel(Box::new(report))].into_iter().chain(steps)
}

fn activate(state: &mut State, name: &str) {
    for command in activation(name) {
        let (index, now_us) = (state.applied() + 1, state.clock_us() + 1);
        assert_eq!(apply(state, index, now_us, &command), Reply::Done);
    }
}

#[test]
fn an_upgrade_keeps_the_model_that_fed_the_fall_risk_and_no_later_one_takes_over() {
    let mut state = State::new();
    apply(&mut state, 1, NOW_US, &Command::AgreeOn(Level::CITY));
    apply(&mut state, 2, NOW_US, &push(NIGHT));
    for name in ["fall_risk", "fall_own", "sleep"] {
        activate(&mut state, name);
    }
    apply(&mut state, 20, NOW_US, &Command::AgreeOn(Level::ATTRIBUTION));
    activate(&mut state, "falls");
    let mut state = restored(&state);
    apply(&mut state, 30, NOW_US, &Command::AgreeOn(Level::NEWEST));
    assert_eq!(state.scoring().assigned(scores::Purpose::FallRisk), "fall_own");
}

#[test]
fn a_footprint_is_stored_with_its_version() {
    let mut state = State::founded();
    apply(&mut state, 2, NOW_US, &push(NIGHT));
    let footprint =
        registry::Footprint { load_bytes: 7, batch_ms: 3, ..registry::Footprint::default() };
    for (index, mut command) in (3..).zip(activation("sleep")) {
        if let Command::ReportModel(report) = &mut command {
            report.verdict.footprint = Some(footprint);
        }
        assert_eq!(apply(&mut state, index, NOW_US, &command), Reply::Done);
    }
    assert_eq!(restored(&state).scoring().registry.footprints(), [("sleep", "1", 1, footprint)]);
}

#[test]
fn a_version_that_a_model_reads_stays() {
    let mut state = home();
    apply(&mut state, 10, NOW_US, &push(NIGHT));
    assert_eq!(apply(&mut state, 11, NOW_US, &push_model("unrest")), Reply::Done);
    // The same names, other numbers: the model stays with what it was made for.
    let second = NIGHT.replace("1d", "7d").replace("version = 1", "version = 2");
    apply(&mut state, 12, NOW_US, &push(&second));
    let bound =
        |state: &State| state.scoring().views.of_model("night", "unrest", "1").unwrap().version();
    assert_eq!(bound(&state), 1);
    let said = refused(apply(&mut state, 13, NOW_US, &retire("night", 1)));
    assert!(said.contains("is read by model unrest 1: retire that first"), "{said}");
    assert_eq!(apply(&mut state, 14, NOW_US, &retire("night", 2)), Reply::Done);
    assert_eq!(bound(&restored(&state)), 1);
}

fn next(state: &mut State, command: &Command) -> Reply {
    let index = state.applied() + 1;
    apply(state, index, NOW_US, command)
}

fn push_night(state: &mut State, version: u32) {
    let text = NIGHT.replace("version = 1", &format!("version = {version}"));
    assert_eq!(next(state, &push(&text)), Reply::Done);
}

/// The states of the versions of `night`, after a snapshot.
fn states(state: &State) -> Vec<&'static str> {
    let state = restored(state);
    let scoring = state.scoring();
    scoring.views.versions("night").map(|known| scoring.view_state(known)).collect()
}

#[test]
fn a_changed_view_waits_for_a_second_person() {
    let mut state = home();
    push_night(&mut state, 1);
    push_night(&mut state, 2);
    assert_eq!(states(&state), ["current", "waiting"]);
    assert!(refused(next(&mut state, &activate_view(2, "ann"))).contains("another person"));
    assert_eq!(next(&mut state, &push_model("unrest")), Reply::Done);
    assert_eq!(state.scoring().views.of_model("night", "unrest", "1").unwrap().version(), 1);
    next(&mut state, &activate_view(2, "li"));
    assert_eq!(states(&state), ["in_force", "current"]);
    next(&mut state, &activate_view(1, "ann"));
    assert_eq!(states(&state), ["current", "in_force"]);
    refused(next(&mut state, &activate_view(3, "li")));
}

#[test]
fn retiring_a_view_does_not_spare_its_successor_the_activation() {
    let mut state = home();
    push_night(&mut state, 1);
    next(&mut state, &retire("night", 1));
    push_night(&mut state, 2);
    assert_eq!(states(&state), ["retired", "waiting"]);
    assert_eq!(state.scoring().views.entity_of("night"), Some(EntityKind::Resident));
}

#[test]
fn a_view_that_was_pushed_before_the_upgrade_is_current() {
    let mut state = State::new();
    next(&mut state, &Command::AgreeOn(Level::V1));
    push_night(&mut state, 1);
    push_night(&mut state, 2);
    next(&mut state, &Command::AgreeOn(Level::NEWEST));
    push_night(&mut state, 3);
    assert_eq!(states(&state), ["in_force", "current", "waiting"]);
}

#[test]
fn only_a_view_that_came_in_a_package_is_activated_with_its_model() {
    for (is_new, expected) in [(true, ["in_force", "current"]), (false, ["current", "waiting"])] {
        let mut state = home();
        push_night(&mut state, 1);
        push_night(&mut state, 2);
        for mut command in activation("sleep") {
            assert_eq!(states(&state), ["current", "waiting"]);
            if let Command::PushModel(push) = &mut command {
                push.pinned_view = Some(scores::PinnedView { version: 2, is_new });
            }
            assert_eq!(next(&mut state, &command), Reply::Done);
        }
        assert_eq!(states(&state), expected);
        assert_eq!(state.scoring().views.of_model("night", "sleep", "1").unwrap().version(), 2);
    }
}

#[test]
fn tags_and_aliases_are_checked_and_stored() {
    let label = |label| {
        let (name, version, actor) = ("sleep".to_owned(), "1".to_owned(), "li".to_owned());
        let change = scores::ModelLabel { name, version, label, actor, reason: String::new() };
        Command::LabelModel(Box::new(change))
    };
    let alias = |name: &str| label(scores::Label::Alias(name.to_owned()));
    let tag =
        |key: &str, value: &str| label(scores::Label::Tags([(key.into(), value.into())].into()));
    let mut state = home();
    push_night(&mut state, 1);
    for (step, command) in activation("sleep").enumerate() {
        // The third is the approval.
        assert_eq!(next(&mut state, &alias("champion")) == Reply::Done, step > 2);
        next(&mut state, &command);
    }
    for wrong in [alias("2"), alias("a b"), tag("", "x"), tag("run_id", &"x".repeat(2_000))] {
        refused(next(&mut state, &wrong));
    }
    let taken = (0..40).filter(|at| next(&mut state, &tag(&format!("k{at}"), "v")) == Reply::Done);
    assert_eq!(taken.count(), 32);
    assert_eq!(next(&mut state, &tag("k0", "")), Reply::Done);
    let state = restored(&state);
    assert_eq!(state.scoring().registry.resolve("sleep", "champion").unwrap().tags.len(), 31);
    assert_eq!(state.scoring().alias_rows(), [["sleep", "champion", "1"].map(Cell::text)]);
}

#[test]
fn the_table_lists_every_version() {
    let mut state = home();
    let rows = |state: &mut State| -> Vec<Vec<Cell>> {
        let rows = state.take_changes().into_iter().flat_map(|change| match change {
            Change::Upsert { table, rows } if table.name == "feature_view" => {
                rows.decoded().collect()
            }
            _ => Vec::new(),
        });
        rows.collect()
    };
    let first = rows(&mut state);
    assert_eq!(first.len(), features::builtin::VIEW_TEXTS.len());
    apply(&mut state, 10, NOW_US, &push(NIGHT));
    apply(&mut state, 11, NOW_US, &retire("night", 1));
    let states: Vec<Cell> = rows(&mut state).into_iter().map(|row| row[5].clone()).collect();
    assert_eq!(states, [Cell::text("current"), Cell::text("retired")]);
}

#[test]
fn a_dwelling_has_windows_where_a_view_asks_for_them() {
    let mut state = home();
    let view = "name = 'home'\nentity = 'dwelling'\nversion = 1\n[[feature]]\n\
                name = 'n'\nkind = 'any'\naggregate = 'count'\nwindow = '1d'\n";
    apply(&mut state, 10, NOW_US, &push(view));
    for index in 11..14 {
        motion(&mut state, index, 1.0);
    }
    assert_eq!(read(&state, "home", "w").0.to_bits(), 3.0_f32.to_bits());
}

#[test]
fn what_is_too_much_is_refused() {
    let mut state = home();
    let filler = "#".repeat(200_000);
    let mut last = Reply::Done;
    for version in 1..60 {
        let text = NIGHT.replace("version = 1", &format!("version = {version}"));
        last = apply(&mut state, 10 + version, NOW_US, &push(&format!("{text}{filler}\n")));
        if last != Reply::Done {
            break;
        }
    }
    assert!(matches!(last, Reply::Refused(Refusal::Exhausted(_))), "{last:?}");
}
