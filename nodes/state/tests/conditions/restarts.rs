//! Devices that forget their counter or clock, and bridges that send state again.

use super::street::{DAY_US, HOUR_US, MINUTE_US, Street};
use rules::Rules;
use schema::{Event, marks};
use state::{Command, IngestCounts, Level};

const YEAR_2000_US: i64 = 946_684_800_000_000;

fn home(level: Level) -> Street {
    let mut street = Street::at_level(level, &Rules { version: 2, ..Rules::default() }, 1);
    street.device("d", "other", "w0");
    street
}

/// Accepted events, and id conflicts among them.
fn send(street: &mut Street, event: &Event) -> (u32, u32) {
    let reply = street.apply(&Command::IngestEvents { events: vec![event.clone()] });
    let counts = IngestCounts::of(&reply).unwrap();
    (counts.accepted, counts.id_conflicts)
}

fn doubt(street: &Street, kind: &str) -> Option<String> {
    street.alerts(kind).first().map(|alert| cases::doubt_of(alert).unwrap_or_default().to_string())
}

#[test]
fn an_id_that_is_used_for_ever_counts_each_content_once() {
    let mut street = home(Level::NEWEST);
    let first =
        Event { event_id: "门".repeat(42), ..street.event("d", "motion", 1.0, street.now_us) };
    assert_eq!(send(&mut street, &first), (1, 0));
    let others: Vec<Event> = (1..100).map(|seq| Event { seq, ..first.clone() }).collect();
    assert!(others.iter().all(|event| send(&mut street, event) == (1, 1)));
    street.restart();
    assert!(others.iter().chain([&first]).all(|event| send(&mut street, event) == (0, 0)));
}

#[test]
fn ids_from_before_the_upgrade_stay_known_and_hide_no_alarm() {
    let mut street = home(Level::DIGESTS);
    let beat = street.event("d", "heartbeat", 1.0, street.now_us);
    let sos =
        Event { kind: "sos".into(), event_time_us: street.now_us + MINUTE_US, ..beat.clone() };
    assert_eq!((send(&mut street, &beat), send(&mut street, &sos)), ((1, 0), (0, 0)));
    street.apply(&Command::AgreeOn(Level::NEWEST));
    street.wait(MINUTE_US);
    street.restart();
    assert_eq!((send(&mut street, &beat), send(&mut street, &sos)), ((0, 0), (1, 1)));
    assert_eq!(doubt(&street, "sos").unwrap(), "its id was used before");
}

#[test]
fn one_smoke_reading_after_a_restart_raises_a_doubtful_case_whatever_its_clock_says() {
    for behind_us in [0, -8 * HOUR_US, HOUR_US, 8 * HOUR_US, 30 * DAY_US, 9_000 * DAY_US] {
        let mut street = home(Level::NEWEST);
        street.now("d", "smoke", 0.0);
        street.wait(MINUTE_US);
        street.boot += 1;
        street.at("d", "smoke", 1.0, street.now_us - behind_us);
        street.restart();
        street.wait(2 * MINUTE_US);
        assert!(doubt(&street, "smoke").is_some_and(|it| it.contains("restart")), "{behind_us}");
    }
}

#[test]
fn an_equal_alarm_without_a_clock_is_a_retry_for_a_minute_and_new_after_two() {
    let mut street = home(Level::NEWEST);
    let sos = street.event("d", "sos", 1.0, YEAR_2000_US);
    for counts in [(1, 0), (0, 0), (1, 1), (0, 0)] {
        assert_eq!(send(&mut street, &sos), counts);
        street.wait(MINUTE_US);
    }
}

#[test]
fn repeated_state_does_not_hide_that_nobody_moves() {
    for (kind, first, mark, is_missed) in [
        ("contact", 0.0, "none", true),
        ("motion", 0.0, "none", true),
        ("motion", 1.0, "none", false),
        ("motion", 1.0, marks::ONLY_CHANGES, true),
    ] {
        let mut street = home(Level::NEWEST);
        street.now("d", kind, first);
        for _ in 0..50 {
            let mut event = street.event("d", kind, 1.0, street.now_us);
            event.attributes.insert(mark.to_owned(), String::new());
            send(&mut street, &event);
            street.restart();
            street.wait(HOUR_US);
        }
        assert_eq!(
            street.alerts("inactivity").len(),
            usize::from(is_missed),
            "{kind} {first} {mark}"
        );
    }
}

#[test]
fn a_leak_is_found_although_the_clock_has_stopped() {
    for behind_us in [0, HOUR_US, 9 * HOUR_US] {
        for (values, apart_us) in [([8.0; 3], MINUTE_US), ([8.0, 9.0, 10.0], MINUTE_US / 60)] {
            let mut street = home(Level::NEWEST);
            let stopped_us = street.now_us - behind_us;
            for value in values {
                assert_eq!(doubt(&street, "gas_leak"), None);
                // The second is a copy from another gateway.
                street.at("d", "gas", value, stopped_us);
                street.at("d", "gas", value, stopped_us);
                street.wait(apart_us);
            }
            assert_eq!(street.alerts("gas_leak").len(), 1, "{behind_us} {values:?}");
        }
    }
}

#[test]
fn only_a_repeat_of_the_newest_time_shows_a_stopped_clock() {
    let mut street = home(Level::NEWEST);
    let first_us = street.now_us;
    for at_us in [first_us, first_us + MINUTE_US, first_us] {
        street.at("d", "gas", 8.0, at_us);
        street.wait(MINUTE_US);
    }
    assert_eq!(doubt(&street, "gas_leak"), None);
    street.at("d", "gas", 8.0, first_us + MINUTE_US);
    assert_eq!(doubt(&street, "gas_leak").unwrap(), "the device's clock has stopped");
}
