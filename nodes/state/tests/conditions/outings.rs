//! Who leaves by the front door at night, and who comes back.

use super::street::{DAY_US, HOUR_US, MINUTE_US, SECOND_US, Street};
use rules::{DeviceClass, OutingRule, Rules, When};
use schema::{Condition, Severity};
use state::Command;

const GONE: &str = "gone";

fn rules() -> Rules {
    let outing = OutingRule {
        alert: GONE.to_owned(),
        away_s: 1_800,
        ring_s: None,
        habit_times: None,
        when: When::Night,
        severity: Severity::Major,
        level: 1,
    };
    Rules { outings: vec![outing], ..Rules::bare() }
}

/// Two in the morning, in a home with a front door, a motion sensor and a bed.
fn at_two(rules: &Rules) -> Street {
    let mut street = Street::new(rules, 1);
    for (device, class) in [("pir", "motion"), ("front", "door"), ("mat", "bed")] {
        street.device(device, class, "w0");
    }
    street.wait(16 * HOUR_US);
    street.now("pir", "motion", 1.0);
    street.wait(MINUTE_US);
    street
}

#[test]
fn who_leaves_at_night_is_missed_after_half_an_hour_and_until_they_are_seen_indoors() {
    let mut street = at_two(&rules());
    street.now("front", "door", 1.0);
    street.wait(30 * MINUTE_US - SECOND_US);
    assert_eq!(street.count(), 0);
    street.wait(2 * SECOND_US);
    assert_eq!(street.condition(GONE), Some(Condition::Firing));
    assert!(street.said(GONE).contains("02:01 local time"), "{}", street.said(GONE));
    street.restart();
    // The door alone may be a neighbour who looks in.
    street.now("front", "door", 1.0);
    assert_eq!(street.condition(GONE), Some(Condition::Firing));
    street.wait(20 * SECOND_US);
    street.now("pir", "motion", 1.0);
    assert_eq!(street.condition(GONE), Some(Condition::Cleared));
    street.wait(2 * HOUR_US);
    assert_eq!(street.count(), 1);
}

#[test]
fn who_is_back_in_time_or_in_bed_or_leaves_by_day_is_not_missed() {
    let mut street = at_two(&rules());
    street.now("front", "door", 1.0);
    street.wait(20 * MINUTE_US);
    street.now("front", "door", 1.0);
    street.wait(MINUTE_US);
    street.now("pir", "motion", 1.0);
    street.wait(HOUR_US);
    street.now("front", "door", 1.0);
    street.wait(5 * SECOND_US);
    street.now("mat", "bed", 1.0);
    street.wait(6 * HOUR_US);
    street.now("front", "door", 1.0);
    street.wait(12 * HOUR_US);
    assert_eq!(street.count(), 0);
}

#[test]
fn of_several_doors_the_last_one_counts_in_whatever_order_they_come() {
    let mut street = at_two(&rules());
    let first_us = street.now_us;
    street.wait(10 * MINUTE_US);
    street.now("front", "door", 1.0);
    street.at("front", "door", 1.0, first_us);
    street.wait(29 * MINUTE_US);
    assert_eq!(street.count(), 0);
    street.wait(2 * MINUTE_US);
    assert_eq!(street.count(), 1);
}

#[test]
fn a_movement_that_comes_late_corrects_what_was_told() {
    let mut street = at_two(&rules());
    street.now("front", "door", 1.0);
    let in_us = street.now_us + MINUTE_US;
    street.wait(31 * MINUTE_US);
    assert_eq!(street.condition(GONE), Some(Condition::Firing));
    street.at("pir", "motion", 1.0, in_us);
    assert_eq!(street.condition(GONE), Some(Condition::Cleared));
    assert!(street.said(GONE).contains("corrected:"), "{}", street.said(GONE));
}

#[test]
fn who_is_still_out_when_the_case_is_closed_is_missed_once_more() {
    let mut street = at_two(&rules());
    street.now("front", "door", 1.0);
    street.wait(31 * MINUTE_US);
    street.close(GONE);
    street.wait(29 * MINUTE_US);
    assert_eq!(street.condition(GONE), Some(Condition::Firing));
    let open = |street: &Street| {
        street.alerts(GONE).iter().filter(|alert| alert.work != cases::Work::Closed).count()
    };
    assert_eq!(open(&street), 0);
    street.wait(2 * MINUTE_US);
    assert_eq!(open(&street), 1);
    street.close(GONE);
    street.now("front", "door", 1.0);
    street.now("pir", "motion", 1.0);
    street.wait(DAY_US / 4);
    assert_eq!(open(&street), 0);
}

#[test]
fn nobody_is_missed_whose_sensors_cannot_be_heard_or_on_the_word_of_a_recording() {
    let class = DeviceClass {
        class: "gateway".to_owned(),
        heartbeat_s: 600,
        missed: 2,
        battery_low: 0.0,
        battery_critical: 0.0,
        low_days: 0,
        life_years: 0.0,
        offline: None,
    };
    let mut street = at_two(&Rules { devices: vec![class], ..rules() });
    street.device("gw", "gateway", "w0");
    street.now("gw", "heartbeat", 1.0);
    street.now("front", "door", 1.0);
    street.wait(5 * HOUR_US);
    assert_eq!(street.alerts(GONE).len(), 0);
    let mut street = at_two(&rules());
    let mut event = street.event("front", "door", 1.0, street.now_us);
    event.attributes.insert(schema::event::REPLAY.to_owned(), "true".to_owned());
    street.apply(&Command::IngestEvents { events: vec![event] });
    street.wait(2 * HOUR_US);
    assert_eq!(street.count(), 0);
}
