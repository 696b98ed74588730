//! A case is for now, and a task is for today.

use super::street::{Street, row, street, street_at};
use super::tasks::tasks;
use cases::tasks::{Outcome, TaskStep};
use schema::table::Cell;
use state::{Command, DeskStep, Level};

fn home(mut street: Street) -> Street {
    let rules = rules::Rules {
        version: 2,
        outings: Vec::new(),
        wandering: None,
        ..rules::Rules::default()
    };
    street.done(&Command::PushRules(Box::new(rules::RulePush::new(&rules, "test", ""))));
    for kind in ["door", "bed", "smoke"] {
        let cells = [("device_id", kind), ("kind", kind), ("dwelling_id", "w1")];
        street.done(&row("device", &cells.map(|(name, text)| (name, Cell::text(text)))));
    }
    street
}

fn flap(street: &mut Street, kind: &str, high: f64) {
    for change in 0..32 {
        street.wait_s(1);
        street.sends(kind, kind, high * f64::from(change % 2));
    }
}

fn leave_bed(street: &mut Street) {
    for value in [1.0, 0.0] {
        street.sends("bed", "bed", value);
        street.run_minutes(31);
    }
}

/// The signs of each task.
pub(super) fn signs(street: &Street) -> Vec<String> {
    let all = tasks(street).into_iter().filter(|it| it.kind == "home_signs");
    all.map(|it| {
        it.reasons.iter().map(|it| format!("{} {}", it.0, it.1)).collect::<Vec<_>>().join(", ")
    })
    .collect()
}

#[test]
fn what_can_wait_is_one_task_for_the_home_which_repeats_join() {
    let mut street = home(street());
    leave_bed(&mut street);
    leave_bed(&mut street);
    flap(&mut street, "door", 1.0);
    street.restart();
    street.sends("door", "battery", 5.0);
    street.sends("smoke", "battery", 18.0);
    street.sends("d1", "battery.alarm", 1.0);
    assert!(street.cases().is_empty(), "{:?}", street.cases());
    let all = "out_of_bed@bed 2, flapping@door 1, battery_low@door 1, battery_low@smoke 1, battery_low@d1 1";
    assert_eq!(signs(&street), [all]);
    let task = tasks(&street).remove(0);
    assert_eq!((task.entity.as_str(), task.resident_key.as_str(), task.signs), ("w1", "r1", 6));
    assert_eq!(street.written("alarm_result", "result"), ["fault"]);
}

#[test]
fn a_door_that_stays_closed_is_a_task() {
    let mut street = home(street());
    street.sends("d1", "door", 1.0);
    for _ in 0..49 {
        street.sends("d1", "motion", 1.0);
        street.run_minutes(60);
    }
    assert!(street.cases().is_empty(), "{:?}", street.cases());
    assert_eq!(signs(&street), ["door_not_opened 1"]);
}

#[test]
fn a_danger_detector_that_goes_blind_is_a_case() {
    let mut street = home(street());
    street.sends("smoke", "battery", 5.0);
    flap(&mut street, "smoke", 1.0);
    assert_eq!(street.cases(), ["battery_low open", "smoke open", "device_fault open"]);
    assert!(signs(&street).is_empty());
}

#[test]
fn an_empty_battery_that_joins_the_case_of_another_is_named_in_the_task() {
    let mut street = home(street());
    street.sends("smoke", "battery", 5.0);
    street.sends("bed", "battery", 3.0);
    assert_eq!(street.cases(), ["battery_low open"]);
    assert_eq!(signs(&street), ["battery_low@bed 1"]);
}

#[test]
fn a_sign_that_was_dealt_with_rests_and_another_does_not() {
    let mut street = home(street());
    leave_bed(&mut street);
    let step = TaskStep::Close { outcome: Outcome::Done, answer: String::new() };
    let id = tasks(&street).remove(0).task_id;
    street.done(&Command::StepDesk(Box::new(DeskStep::Task { id, actor: "li".into(), step })));
    leave_bed(&mut street);
    street.sends("door", "battery", 15.0);
    assert_eq!(signs(&street), ["out_of_bed@bed 1", "battery_low@door 1"]);
}

#[test]
fn a_battery_that_is_charged_or_replaced_takes_its_sign_back() {
    let mut street = home(street());
    for percent in [15.0, 100.0] {
        street.sends("door", "battery", percent);
    }
    assert!(!tasks(&street)[0].is_open());
    leave_bed(&mut street);
    for percent in [15.0, 100.0] {
        street.sends("door", "battery", percent);
    }
    assert_eq!(signs(&street)[1], "out_of_bed@bed 1");
}

#[test]
fn these_are_cases_until_the_upgrade_is_finished() {
    let mut street = home(street_at(Level::V1));
    street.sends("door", "battery", 15.0);
    assert_eq!(street.cases(), ["battery_low open"]);
    street.done(&Command::AgreeOn(Level::V2));
    leave_bed(&mut street);
    assert_eq!(signs(&street), ["out_of_bed@bed 1"]);
}
