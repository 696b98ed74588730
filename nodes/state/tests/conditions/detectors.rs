//! Detectors and bridges whose reports could hide a danger.

use super::device_alarms::{BRIDGE, STATE, TEST, home, open, send, send_late};
use super::street::{DAY_US, HOUR_US, MINUTE_US, Street};
use rules::Rules;
use schema::{Condition, marks};
use state::{Command, Level};

const RETAINED: [(&str, &str); 5] = [
    BRIDGE,
    (marks::STATE, marks::CACHED),
    (marks::RECEIVED, ""),
    (marks::DELIVERY, "retained"),
    (schema::event::REPLAY, "1"),
];

#[test]
fn a_detector_that_never_reports_its_own_kind_is_a_fault_until_it_does() {
    for (class, own) in [
        ("smoke", "smoke"),
        ("烟感", "heat.alarm"),
        ("gas", "gas.alarm"),
        ("co", "co"),
        ("water", "water.alarm"),
        ("fall", "fall"),
        ("resp", "respiration.alarm"),
    ] {
        let mut street = home(&Rules::default(), class);
        for hours in [25, 12, 2] {
            send_late(&mut street, hours * HOUR_US, "battery", 90.0, &[]);
        }
        assert_eq!(open(&street, "device_fault"), 0, "{class}");
        send(&mut street, "heartbeat", 1.0, &[]);
        assert!(street.said("device_fault").contains("has never sent a reading"), "{class}");
        send(&mut street, own, 0.0, &[]);
        assert_eq!(street.condition("device_fault"), Some(Condition::Cleared), "{class}");
    }
}

#[test]
fn a_button_and_a_detector_that_has_reported_once_are_no_faults() {
    for (class, first, level) in [
        ("sos", "heartbeat", Level::NEWEST),
        ("smoke", "smoke", Level::NEWEST),
        ("smoke", "smoke", Level::V1),
    ] {
        let mut street = Street::at_level(level, &Rules::default(), 1);
        street.device("d", class, "w0");
        send(&mut street, first, 0.0, &[]);
        street.apply(&Command::AgreeOn(Level::NEWEST));
        for _ in 0..5 {
            street.pause(DAY_US / 2);
            send(&mut street, "battery", 90.0, &[]);
        }
        assert_eq!(open(&street, "device_fault"), 0, "{class} {level:?}");
    }
}

#[test]
fn the_fault_of_an_unread_alarm_names_its_field() {
    let mut street = home(&Rules::default(), "smoke");
    send(&mut street, "fault.alarm", 1.0, &[(marks::FAULT, "fire_7")]);
    send(&mut street, "fault.alarm", 0.0, &[]);
    assert!(street.said("device_fault").contains("fire_7"));
    assert_eq!(street.condition("device_fault"), Some(Condition::Firing));
}

#[test]
fn two_sensors_that_disagree_and_do_not_change_are_no_movement() {
    let mut street = home(&Rules::default(), "other");
    for _ in 0..48 {
        for (name, value) in [("occupancy", 0.0), ("presence", 1.0)] {
            send(&mut street, "motion", value, &[BRIDGE, (marks::SENSOR, name)]);
        }
        street.wait(HOUR_US);
    }
    assert_eq!(street.condition("inactivity"), Some(Condition::Firing));
    for value in [1.0, 0.0, 1.0] {
        send(&mut street, "motion", value, &[BRIDGE, (marks::SENSOR, "occupancy")]);
    }
    assert_eq!(street.condition("inactivity"), Some(Condition::Cleared));
}

#[test]
fn a_retained_message_clears_no_alarm_and_hides_neither_its_end_nor_the_next() {
    let live = [BRIDGE, (marks::STATE, marks::CACHED)];
    for next in [0.0, 1.0] {
        let mut street = home(&Rules::default(), "smoke");
        send(&mut street, "smoke", 1.0, &live);
        send(&mut street, "smoke", 0.0, &RETAINED);
        street.wait(10 * MINUTE_US);
        assert_eq!(street.condition("smoke"), Some(Condition::Firing));
        if next > 0.0 {
            street.close("smoke");
        }
        send(&mut street, "smoke", next, &live);
        let expected = if next > 0.0 { Condition::Firing } else { Condition::Cleared };
        assert_eq!((open(&street, "smoke"), street.condition("smoke")), (1, Some(expected)));
    }
}

#[test]
fn smoke_under_a_test_flag_rings_after_five_minutes_however_it_is_reported() {
    for (attributes, repeats) in
        [(&[STATE, TEST][..], false), (&[BRIDGE, STATE, TEST], false), (&[TEST], true)]
    {
        let mut street = home(&Rules::default(), "smoke");
        send(&mut street, "smoke", 0.0, &attributes[..attributes.len() - 1]);
        for minute in 0..8 {
            if repeats || minute == 0 {
                send(&mut street, "smoke", 1.0, attributes);
            }
            assert!(minute > 4 || street.count() == 0, "{attributes:?} {minute}");
            street.wait(MINUTE_US);
        }
        assert_eq!(open(&street, "smoke"), 1, "{attributes:?}");
    }
}

#[test]
fn a_test_that_ends_and_a_tested_button_ring_never() {
    let mut street = home(&Rules::default(), "smoke");
    for _ in 0..3 {
        send(&mut street, "smoke", 1.0, &[STATE, TEST]);
        send(&mut street, "sos", 1.0, &[TEST]);
        street.wait(3 * MINUTE_US);
        send(&mut street, "smoke", 0.0, &[STATE]);
    }
    street.wait(HOUR_US);
    assert_eq!(street.count(), 0);
}

#[test]
fn measured_breathing_keeps_the_bed_occupied_until_it_says_otherwise() {
    for (bed, leaves, cases) in [(true, false, 1), (false, false, 1), (true, true, 0)] {
        let mut street = home(&Rules::default(), "resp");
        if bed {
            send_late(&mut street, 26 * HOUR_US, "bed", 1.0, &[]);
        }
        for hours in (1..26).rev() {
            send_late(&mut street, hours * HOUR_US, "respiration", 14.0, &[]);
        }
        if leaves {
            send(&mut street, "bed", 0.0, &[]);
        }
        send(&mut street, "respiration", 0.0, &[]);
        assert_eq!(open(&street, "no_breath"), cases, "{bed} {leaves}");
    }
}

#[test]
fn a_position_keeps_the_time_of_its_fix() {
    let mut street = home(&Rules::default(), "wear");
    let fixed_us = street.now_us - 7 * DAY_US;
    let time = (marks::POSITION_TIME, &*fixed_us.to_string());
    send(&mut street, "sos", 1.0, &[("latitude", "31.2"), ("longitude", "121.4"), time]);
    assert_eq!(street.state.desk().positions.values().next().unwrap().at_us, fixed_us);
}
