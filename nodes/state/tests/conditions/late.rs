//! Events that come late: they count where they belong, correct what rested on their absence, and wake
//! nobody when they are old.

use super::replays::replay;
use super::street::{DAY_US, HOUR_US, MINUTE_US, SECOND_US, Street};
use rules::{AlertRule, Rules};
use schema::event::REPLAY;
use schema::{Condition, Severity};
use state::Command;

fn rule(count: u32, within_s: u32) -> AlertRule {
    AlertRule::counting(("gas", "found"), 5.0, (count, within_s), (Severity::Major, 1))
}

fn street(rule: AlertRule) -> Street {
    let rules = Rules { alerts: vec![rule], paging_age_s: 7_200, ..Rules::bare() };
    let mut street = Street::new(&rules, 1);
    street.device("a", "", "w0");
    street
}

#[test]
fn a_late_reading_completes_the_count_it_belongs_to() {
    let mut street = street(rule(3, 600));
    let begin_us = street.now_us;
    let first = street.now("a", "gas", 6.0);
    let second = street.now("a", "gas", 6.0);
    // Much later, and far outside the window, another one; then the one that was missing.
    street.wait(HOUR_US);
    street.now("a", "gas", 6.0);
    assert_eq!(street.count(), 0);
    let late = street.at("a", "gas", 6.0, begin_us + MINUTE_US);
    let found = &street.alerts("found")[0];
    assert_eq!(found.evidence, [first, second, late]);
}

#[test]
fn what_is_older_than_the_paging_age_counts_and_wakes_nobody() {
    let mut street = street(rule(3, 600));
    let old_us = street.now_us;
    street.wait(2 * HOUR_US + SECOND_US);
    for second in 0..3 {
        street.at("a", "gas", 6.0, old_us + second);
    }
    assert_eq!(street.count(), 0, "two hours old");
    // It counted all the same: with a younger one of the same window it is three within ten minutes.
    street.at("a", "gas", 6.0, old_us + 5 * MINUTE_US);
    assert_eq!(street.count(), 1);
}

#[test]
fn a_backfill_of_a_week_ago_is_held_against_nothing() {
    let mut street = street(rule(1, 60));
    street.at("a", "gas", 9.0, street.now_us - 8 * DAY_US);
    street.now("a", "gas", 1.0);
    assert_eq!(street.count(), 0);
}

#[test]
fn a_clock_that_runs_ahead_does_not_make_readings_last() {
    let mut street = street(AlertRule { for_s: 600, ..rule(1, 60) });
    street.now("a", "gas", 6.0);
    street.wait(SECOND_US);
    street.at("a", "gas", 6.0, street.now_us + 30 * MINUTE_US);
    assert_eq!(street.count(), 0, "it counts at its receipt");
}

/// One event does not tell a clock that is behind from a replay; three do.
#[test]
fn a_clock_that_stays_behind_is_a_fault_and_a_backfill_is_none() {
    for behind_us in [7 * HOUR_US, 9_000 * DAY_US] {
        let mut street = street(rule(1, 60));
        for n in 0..3 {
            assert_eq!(street.count(), 0, "{n}");
            for _ in 0..5 {
                street.at("a", "heartbeat", 1.0, street.now_us - behind_us);
            }
            street.wait(HOUR_US);
        }
        let fault = &street.alerts("device_fault")[0];
        assert_eq!((fault.dwelling_id.as_str(), fault.evidence[0].as_str()), ("w0", "a"));
        assert!(street.said("device_fault").contains("hours behind"));
        // Its clock is set: over after some days.
        for _ in 0..4 {
            street.now("a", "heartbeat", 1.0);
            street.wait(DAY_US);
        }
        assert_eq!(street.condition("device_fault"), Some(Condition::Cleared));
    }
    // A gateway that was away for two days sends what it kept, in two hours.
    let mut street = street(rule(1, 60));
    let from_us = street.now_us - 2 * DAY_US;
    for n in 0..48 {
        street.at("a", "gas", 9.0, from_us + n * HOUR_US);
        street.wait(150 * SECOND_US);
    }
    assert!(street.alerts("device_fault").is_empty());
}

/// A home with a button.
fn button() -> Street {
    button_at(state::Level::NEWEST)
}

fn button_at(level: state::Level) -> Street {
    let sos = AlertRule::counting(("sos", "sos"), 1.0, (1, 60), (Severity::Critical, 3));
    let mut street = Street::at_level(level, &Rules { alerts: vec![sos], ..Rules::bare() }, 1);
    street.device("p", "sos", "w0");
    street
}

/// Set to the wrong zone, or fallen back to its first day.
#[test]
fn who_presses_a_button_whose_clock_is_known_to_be_behind_is_heard() {
    for behind_us in [8 * HOUR_US, 9_000 * DAY_US] {
        let mut street = button();
        // It was right until a moment ago.
        street.now("p", "heartbeat", 1.0);
        for _ in 0..3 {
            street.wait(11 * MINUTE_US);
            street.at("p", "heartbeat", 1.0, street.now_us - behind_us);
        }
        street.restart();
        street.wait(MINUTE_US);
        assert!(street.alerts("sos").is_empty());
        let press = street.at("p", "sos", 1.0, street.now_us - behind_us);
        let found = street.alerts("sos");
        assert_eq!(found.len(), 1, "{}", street.said("device_fault"));
        assert_eq!((found[0].level, found[0].dwelling_id.as_str()), (3, "w0"));
        assert_eq!((&found[0].evidence, found[0].event_us), (&vec![press], street.now_us));
        assert!(street.said("sos").contains("hours behind"), "{}", street.said("sos"));
        // What it kept from the days before comes in a rush, and is of the past.
        let steps = |street: &Street| {
            let alerts = street.state.cases().alerts.iter();
            alerts.map(|alert| alert.transitions).collect::<Vec<_>>()
        };
        let before = steps(&street);
        for n in 0..200 {
            street.at("p", "sos", 1.0, street.now_us - behind_us - 2 * DAY_US + n * 10 * MINUTE_US);
        }
        assert_eq!(steps(&street), before);
    }
}

#[test]
fn an_alarm_from_before_the_clock_was_known_is_told_with_the_clock() {
    let mut street = button();
    street.at("p", "sos", 1.0, street.now_us - 8 * HOUR_US);
    assert_eq!(street.alerts("sos").len(), 1);
    assert!(street.said("sos").contains("the device's clock says"), "{}", street.said("sos"));

    // A log from before level 9 has a fault in its place, once the clock is known to be wrong.
    let mut street = button_at(state::Level::DIGESTS);
    for kind in ["sos", "heartbeat", "heartbeat"] {
        assert_eq!(street.count(), 0);
        street.at("p", kind, 1.0, street.now_us - 8 * HOUR_US);
        street.wait(DAY_US);
    }
    let fault = &street.alerts("device_fault")[0];
    assert_eq!((fault.severity, fault.level), (Severity::Critical, 3));
    assert!(street.said("device_fault").contains("call the home"));
}

/// At the pace of life old presses stay behind by the same time, as those of a wrong clock do.
#[test]
fn a_replay_at_the_pace_of_life_calls_nobody_if_it_is_marked() {
    for is_marked in [true, false] {
        let mut street = button();
        for _ in 0..12 {
            if !is_marked {
                // The button itself goes on speaking, in time.
                street.now("p", "heartbeat", 1.0);
            }
            let mut press = street.event("p", "sos", 1.0, street.now_us - 2 * DAY_US);
            if is_marked {
                press.attributes.insert(REPLAY.to_owned(), "1".to_owned());
            }
            street.apply(&Command::IngestEvents { events: vec![press] });
            street.wait(20 * MINUTE_US);
        }
        assert_eq!(street.alerts("sos").len(), usize::from(!is_marked));
        assert!(!is_marked || street.count() == 0);
    }
}

#[test]
fn a_late_reading_shows_that_it_did_not_last() {
    let mut street = street(AlertRule { for_s: 600, ..rule(1, 60) });
    let begin_us = street.now_us;
    for _ in 0..3 {
        street.now("a", "gas", 6.0);
        street.wait(5 * MINUTE_US);
    }
    assert_eq!(street.condition("found"), Some(Condition::Firing));
    // One that was low before all of it changes nothing.
    street.at("a", "gas", 1.0, begin_us - MINUTE_US);
    assert_eq!(street.condition("found"), Some(Condition::Firing));
    let late = street.at("a", "gas", 1.0, begin_us + 7 * MINUTE_US);
    assert_eq!(street.condition("found"), Some(Condition::Cleared));
    let said = street.said("found");
    assert!(said.contains("corrected") && said.contains(&late), "{said}");
    // The run after it goes on and may fire by itself.
    street.now("a", "gas", 6.0);
    street.wait(5 * MINUTE_US);
    street.now("a", "gas", 6.0);
    assert_eq!(street.condition("found"), Some(Condition::Firing));
    assert_eq!(street.count(), 1);
}

#[test]
fn late_readings_thin_out_k_of_n() {
    let mut street = street(AlertRule { of: 3, ..rule(2, 60) });
    let begin_us = street.now_us;
    street.now("a", "gas", 6.0);
    street.wait(5 * MINUTE_US);
    street.now("a", "gas", 6.0);
    assert_eq!(street.condition("found"), Some(Condition::Firing));
    street.at("a", "gas", 1.0, begin_us + MINUTE_US);
    assert_eq!(street.condition("found"), Some(Condition::Firing), "two of three still");
    let late = street.at("a", "gas", 1.0, begin_us + 2 * MINUTE_US);
    assert_eq!(street.condition("found"), Some(Condition::Cleared));
    assert!(street.said("found").contains(&late));
}

/// Five days of a home that nobody has heard of, sent at once: learned from, held against what it says,
/// and told to nobody.
#[test]
fn a_replay_of_the_last_days_pages_nobody() {
    let mut rules = Rules::default();
    rules.alerts.retain(|rule| rule.kind != "gas");
    let mut street = Street::new(&rules, 2);
    for (device, class) in [
        ("d", "door"),
        ("s", "smoke"),
        ("g", "gas"),
        ("m", "motion"),
        ("b", "bed"),
        ("box", "gateway"),
    ] {
        street.device(device, class, "w0");
    }
    let begin_us = street.now_us - 5 * DAY_US;
    for hour in 0..96 {
        let at_us = begin_us + hour * HOUR_US;
        replay(&mut street, "box", "heartbeat", 1.0, at_us);
        replay(&mut street, "d", "door", 1.0, at_us);
        replay(&mut street, "m", "motion", 1.0, at_us);
        replay(&mut street, "s", "battery", 5.0, at_us);
        replay(&mut street, "b", "bed", if hour % 2 == 0 { 1.0 } else { 0.0 }, at_us);
        for second in 0..20 {
            let value = if second % 2 == 0 { 9.0 } else { 0.0 };
            replay(&mut street, "g", "gas", value, at_us + second * SECOND_US);
            replay(&mut street, "s", "smoke", value, at_us + second * SECOND_US);
        }
    }
    street.wait(2 * DAY_US);
    assert_eq!(street.count(), 0, "{:?}", street.state.cases().alerts.iter().next());
    // Live from here on: the battery is low, and who falls silent now is missed.
    street.now("s", "battery", 5.0);
    street.now("m", "motion", 1.0);
    assert_eq!(street.alerts("battery_low").len(), 1);
    street.wait(4 * DAY_US);
    assert_eq!(street.alerts("device_offline").len(), 1);
    assert!(!street.alerts("inactivity").is_empty());
}
