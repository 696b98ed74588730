//! The inactivity rules apply to a home only while no model scores it.

use super::detectors::{RING, activate, reaches, score, step_model};
use super::street::{Street, street};
use scores::ModelAction;

/// A home with this score that has been still for an hour longer than its rule allows.
fn still_home(band: &str, value: f32) -> Street {
    let mut street = street();
    let mut rules = rules::Rules { version: 2, ..rules::Rules::default() };
    rules.inactivity.truncate(1);
    (rules.inactivity[0].first_week_h, rules.inactivity[0].at_night) = (6.0, true);
    street.done(&state::Command::PushRules(Box::new(rules::RulePush::new(&rules, "test", ""))));
    activate(&mut street);
    street.sends("d1", "motion", 1.0);
    score(&mut street, "inactivity", value, band, None);
    street.run_minutes(7 * 60);
    street
}

#[test]
fn the_rules_take_over_within_a_minute_when_the_model_no_longer_scores_a_home() {
    let changes: [&dyn Fn(&mut Street); 2] =
        [&|it| step_model(it, "inactivity", ModelAction::Kill), &|it| {
            score(it, "inactivity", 0.0, "unknown", None);
        }];
    for change in changes {
        let mut street = still_home("low", 0.0);
        assert!(street.cases().is_empty());
        street.restart();
        change(&mut street);
        street.run_minutes(1);
        assert_eq!(
            (street.cases(), street.newest().model.as_str()),
            (vec!["inactivity open".into()], "rules")
        );
    }
}

#[test]
fn a_silence_that_has_ended_is_not_reported_when_the_model_is_switched_off() {
    let mut street = still_home("low", 0.0);
    street.sends("d1", "motion", 1.0);
    step_model(&mut street, "inactivity", ModelAction::Kill);
    street.run_minutes(5);
    assert!(street.cases().is_empty());
}

#[test]
fn the_rules_stand_in_for_a_model_that_has_opened_no_case_when_it_should_have() {
    assert_eq!(still_home("unknown", 0.0).cases(), ["inactivity open"]);
    assert_eq!(still_home("high", RING).cases(), ["inactivity open"], "its first score was high");
    let mut street = still_home("low", 0.0);
    street.run_minutes(29 * 60 - 1);
    assert!(street.cases().is_empty());
    street.run_minutes(3);
    assert_eq!(street.cases(), ["inactivity open"], "it has stopped scoring");
}

#[test]
fn the_rules_add_no_second_case_to_the_one_that_the_model_opened() {
    let mut street = still_home("low", 0.0);
    reaches(&mut street, "inactivity", RING);
    street.run_minutes(5);
    street.handle(&street.newest().alert_id);
    street.run_minutes(12 * 60);
    assert_eq!(street.cases(), ["inactivity handled"]);
    street.run_minutes(25 * 60);
    assert_eq!(
        street.cases(),
        ["inactivity handled", "inactivity open"],
        "nor do they wait for ever"
    );
}

#[test]
fn the_stillness_that_a_device_reports_itself_is_not_left_to_the_model() {
    let mut street = still_home("low", 0.0);
    street.sends("d1", "inactivity.alarm", 1.0);
    assert_eq!(street.cases(), ["inactivity open"]);
}

#[test]
fn the_rules_watch_a_home_in_which_the_model_takes_a_flapping_sensor_for_movement() {
    let mut street = still_home("low", 0.0);
    // The first changes count as movement, and the sensor goes on for longer than the rule allows.
    for change in 0..7 * 60 * 60 {
        street.wait_s(1);
        street.sends("d1", "contact", f64::from(change % 2));
    }
    assert_eq!(street.cases(), ["inactivity open"]);
}
