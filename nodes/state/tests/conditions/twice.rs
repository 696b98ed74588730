//! One reading that several gateways hear is one, and a detector that speaks once is heard.

use super::replays::replay;
use super::street::{MINUTE_US, SECOND_US, Street};
use rules::{AlertRule, Rules};
use schema::{Condition, Severity};
use state::Command;

fn rules() -> Rules {
    let gas = AlertRule::counting(("gas", "found"), 5.0, (3, 600), (Severity::Critical, 3));
    Rules { alerts: vec![gas], ..Rules::bare() }
}

/// The same reading by as many gateways, each with an id of its own.
fn heard(street: &mut Street, kind: &str, value: f64, gateways: usize) {
    heard_by_clock(street, (kind, value), gateways, 0);
}

/// The same from a device whose clock is wrong by so long.
fn heard_by_clock(street: &mut Street, (kind, value): (&str, f64), gateways: usize, ahead_us: i64) {
    let at_us = street.now_us + ahead_us;
    for n in 0..gateways {
        street.gateway = format!("gw{n}");
        street.at("a", kind, value, at_us);
        street.pause(SECOND_US / 10);
    }
}

#[test]
fn three_gateways_make_no_three_readings() {
    let mut street = Street::new(&rules(), 1);
    street.device("a", "", "w0");
    for _ in 0..2 {
        heard(&mut street, "gas", 6.0, 3);
        street.wait(MINUTE_US);
    }
    assert_eq!(street.count(), 0, "two readings, heard three times each");
    heard(&mut street, "gas", 6.0, 3);
    assert_eq!(street.alerts("found")[0].evidence.len(), 3);
}

#[test]
fn readings_of_a_clock_that_is_ahead_are_as_many_as_they_are() {
    let mut street = Street::new(&rules(), 1);
    street.device("a", "", "w0");
    // All of them count at their receipt, which is one for an entry.
    let ahead_us = street.now_us + 60 * MINUTE_US;
    let events = (0..3).map(|n| street.event("a", "gas", 6.0, ahead_us + n * SECOND_US)).collect();
    street.apply(&Command::IngestEvents { events });
    assert_eq!(street.count(), 1);
}

/// Each counts at its receipt, which is another one for each gateway.
#[test]
fn one_reading_of_a_wrong_clock_is_one_through_three_gateways() {
    for ahead_us in [10 * MINUTE_US, -8 * 60 * MINUTE_US] {
        let mut street = Street::new(&rules(), 1);
        street.device("a", "", "w0");
        // That it is behind has to be known.
        for _ in 0..3 {
            heard_by_clock(&mut street, ("heartbeat", 1.0), 1, ahead_us);
            street.wait(11 * MINUTE_US);
        }
        for _ in 0..2 {
            heard_by_clock(&mut street, ("gas", 6.0), 3, ahead_us);
            street.wait(MINUTE_US);
        }
        assert!(street.alerts("found").is_empty(), "{ahead_us}: {}", street.said("found"));
        heard_by_clock(&mut street, ("gas", 6.0), 3, ahead_us);
        assert_eq!(street.alerts("found")[0].evidence.len(), 3, "{ahead_us}");
    }
}

/// It says the same time of whatever happens.
#[test]
fn readings_of_a_clock_that_stands_still_are_as_many_as_they_are() {
    let mut street = Street::new(&rules(), 1);
    street.device("a", "", "w0");
    let said_us = street.now_us + 60 * MINUTE_US;
    for n in 1..=3 {
        assert!(street.alerts("found").is_empty(), "{n}");
        street.at("a", "gas", 6.0, said_us);
        street.wait(MINUTE_US);
    }
    assert_eq!(street.alerts("found").len(), 1);
}

#[test]
fn one_puff_of_smoke_through_two_gateways_wakes_nobody() {
    let mut street = Street::new(&Rules::default(), 1);
    street.device("a", "", "w0");
    heard(&mut street, "smoke", 1.0, 2);
    street.wait(10 * SECOND_US);
    heard(&mut street, "smoke", 0.0, 2);
    street.wait(10 * MINUTE_US);
    assert_eq!(street.count(), 0, "{}", street.said("smoke"));
}

#[test]
fn a_smoke_detector_that_speaks_once_is_believed_unless_it_takes_it_back() {
    let street = || {
        let mut street = Street::new(&Rules::default(), 1);
        street.device("a", "smoke", "w0");
        street.now("a", "heartbeat", 1.0);
        street.now("a", "smoke", 1.0);
        street
    };
    let mut burns = street();
    burns.wait(60 * SECOND_US - 1);
    assert_eq!(burns.count(), 0);
    burns.restart();
    burns.wait(1);
    let found = burns.alerts("smoke");
    assert_eq!((found.len(), found[0].severity, found[0].level), (1, Severity::Critical, 3));
    burns.now("a", "smoke", 0.0);
    assert_eq!(burns.condition("smoke"), Some(Condition::Cleared));
    for value in [0.0, 0.5] {
        let mut pan = street();
        pan.wait(59 * SECOND_US);
        pan.now("a", "smoke", value);
        pan.wait(10 * MINUTE_US);
        assert_eq!(pan.count(), 0, "{value} after 59 s");
    }
}

#[test]
fn what_a_detector_says_once_no_other_takes_back() {
    let mut street = Street::new(&Rules::default(), 1);
    for device in ["a", "b"] {
        street.device(device, "smoke", "w0");
        street.now(device, "heartbeat", 1.0);
    }
    // History wakes nobody when its minute is over.
    let long_ago_us = street.now_us - 7 * 60 * MINUTE_US;
    replay(&mut street, "b", "smoke", 1.0, long_ago_us);
    street.wait(30 * SECOND_US);
    street.now("a", "smoke", 1.0);
    street.wait(40 * SECOND_US);
    street.now("b", "smoke", 0.0);
    street.wait(20 * SECOND_US - 1);
    assert_eq!(street.count(), 0);
    street.wait(1);
    assert_eq!(street.alerts("smoke").len(), 1);
}

#[test]
fn a_reading_of_two_origins_counts_once_also_after_a_restart() {
    let mut street = Street::new(&rules(), 1);
    street.device("a", "", "w0");
    let at_us = street.now_us;
    let accepted = |street: &mut Street, gateway: &str, value: f64| {
        gateway.clone_into(&mut street.gateway);
        let events = vec![street.event("a", "steps", value, at_us)];
        state::IngestCounts::of(&street.apply(&Command::IngestEvents { events })).unwrap().accepted
    };
    assert_eq!(accepted(&mut street, "gw0", 500.0), 1);
    assert_eq!(accepted(&mut street, "gw0", 500.0), 1, "its sender says that it is another");
    street.restart();
    assert_eq!(accepted(&mut street, "gw1", 500.0), 0);
    assert_eq!(accepted(&mut street, "gw1", 501.0), 1);
}
