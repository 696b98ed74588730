//! A device's own alarms, levels that stand, self-tests, positions, and data that cannot work.

use super::street::{DAY_US, HOUR_US, MINUTE_US, SECOND_US, Street};
use rules::Rules;
use schema::{Condition, Event, Kind, marks};
use state::{Command, Level};

pub(super) const BRIDGE: (&str, &str) = (marks::ONLY_CHANGES, "");
pub(super) const STATE: (&str, &str) = (marks::STATE, "");
pub(super) const TEST: (&str, &str) = (marks::SELF_TEST, "");

pub(super) fn home(rules: &Rules, class: &str) -> Street {
    let mut street = Street::new(rules, 1);
    street.device("d", class, "w0");
    street
}

pub(super) fn send(street: &mut Street, kind: &str, value: f64, attributes: &[(&str, &str)]) {
    send_late(street, 0, kind, value, attributes);
}

pub(super) fn send_late(
    street: &mut Street,
    late_us: i64,
    kind: &str,
    value: f64,
    attributes: &[(&str, &str)],
) {
    street.wait(SECOND_US);
    let attributes = attributes.iter().map(|it| (it.0.to_owned(), it.1.to_owned())).collect();
    let event = Event { attributes, ..street.event("d", kind, value, street.now_us - late_us) };
    street.apply(&Command::IngestEvents { events: vec![event] });
    street.restart();
}

pub(super) fn open(street: &Street, kind: &str) -> usize {
    street.alerts(kind).iter().filter(|it| it.is_open()).count()
}

#[test]
fn an_own_alarm_opens_its_case_under_any_rules_and_holds_until_it_is_revoked() {
    for (rules, (_, alarm)) in [Rules::bare(), Rules::default()]
        .iter()
        .flat_map(|it| std::iter::repeat(it).zip(Kind::device_alarms()))
    {
        let mut street = home(rules, "other");
        send(&mut street, alarm.name, 1.0, &[]);
        for (kind, value) in [("gas", 0.0), ("co", 0.0), ("smoke", 0.0), ("respiration", 16.0)] {
            send(&mut street, kind, value, &[]);
        }
        street.wait(HOUR_US);
        if alarm.case == "battery_low" {
            assert_eq!((street.count(), street.signs().len()), (0, 1));
            continue;
        }
        assert_eq!(street.condition(alarm.case), Some(Condition::Firing), "{alarm:?}");
        send(&mut street, alarm.name, 0.0, &[]);
        assert_eq!(
            (street.condition(alarm.case), street.count()),
            (Some(Condition::Cleared), 1),
            "{alarm:?}"
        );
    }
}

#[test]
fn a_level_stands_if_the_device_reports_only_changes() {
    for (attributes, after, cases) in
        [(&[BRIDGE][..], None, 1), (&[BRIDGE], Some(0.0), 0), (&[], None, 0)]
    {
        let mut street = home(&Rules::default(), "gas");
        for value in [6.0].into_iter().chain(after) {
            send(&mut street, "gas", value, attributes);
        }
        street.wait(2 * MINUTE_US);
        assert_eq!(open(&street, "gas_leak"), cases, "{attributes:?} {after:?}");
    }
    let mut street = home(&Rules::default(), "gas");
    send(&mut street, "gas", 15.0, &[]);
    street.wait(MINUTE_US);
    assert_eq!(open(&street, "gas_leak"), 1);
}

#[test]
fn a_cached_alarm_reopens_nothing_but_becomes_a_repair_and_a_new_one_reopens() {
    for (kind, value, case) in
        [("smoke", 1.0, "smoke"), ("gas.alarm", 1.0, "gas_leak"), ("gas", 25.0, "gas_leak")]
    {
        let mut street = home(&Rules::default(), "other");
        send(&mut street, kind, value, &[BRIDGE]);
        street.close(case);
        for _ in 0..5 {
            street.wait(5 * HOUR_US);
            send(&mut street, kind, value, &[BRIDGE]);
        }
        assert_eq!((open(&street, case), open(&street, "device_fault")), (0, 1), "{kind}");
        assert_eq!(street.count(), 2, "{kind}");
        send(&mut street, kind, 0.0, &[BRIDGE]);
        send(&mut street, kind, value, &[BRIDGE]);
        street.close(case);
        // The revocation is lost.
        street.wait(DAY_US);
        send(&mut street, kind, value, &[BRIDGE]);
        assert_eq!((open(&street, case), street.alerts(case).len()), (1, 3), "{kind}");
    }
}

#[test]
fn a_self_test_opens_no_case_and_its_cached_flag_hides_no_fire() {
    let mut street = home(&Rules::default(), "smoke");
    for (value, attributes) in [
        (0.0, &[BRIDGE][..]),
        (1.0, &[BRIDGE, TEST]),
        (0.0, &[BRIDGE]),
        (1.0, &[BRIDGE, TEST]),
        (0.0, &[BRIDGE, TEST]),
    ] {
        send(&mut street, "smoke", value, attributes);
        street.wait(if value > 0.0 { 4 * MINUTE_US } else { HOUR_US });
    }
    assert_eq!(street.count(), 0);
    send(&mut street, "smoke", 1.0, &[BRIDGE, TEST]);
    assert_eq!(open(&street, "smoke"), 1);
}

#[test]
fn a_cached_test_flag_explains_one_alarm_also_when_that_is_retained() {
    let mut street = home(&Rules::default(), "smoke");
    for value in [1.0, 0.0, 1.0] {
        assert_eq!(street.count(), 0);
        send(&mut street, "smoke", value, &[BRIDGE, TEST]);
    }
    assert_eq!(open(&street, "smoke"), 1);

    let mut street = home(&Rules::default(), "smoke");
    send(&mut street, "smoke", 0.0, &[BRIDGE]);
    send(&mut street, "smoke", 1.0, &[BRIDGE, TEST]);
    street.wait(4 * MINUTE_US);
    send(
        &mut street,
        "smoke",
        1.0,
        &[
            BRIDGE,
            TEST,
            (marks::RECEIVED, ""),
            (marks::DELIVERY, "retained"),
            (schema::event::REPLAY, "true"),
        ],
    );
    assert_eq!(street.count(), 0);
}

#[test]
fn an_alarm_that_begins_under_a_test_flag_opens_a_case_if_it_lasts() {
    for (kind, value, case) in [("smoke", 1.0, "smoke"), ("gas", 25.0, "gas_leak")] {
        for ends in [false, true] {
            let mut street = home(&Rules::default(), "other");
            for value in [0.0, value].into_iter().chain(ends.then_some(0.0)) {
                send(&mut street, kind, value, &[BRIDGE, TEST]);
            }
            assert_eq!(street.count(), 0);
            street.wait(2 * MINUTE_US);
            assert_eq!(open(&street, case), usize::from(!ends), "{kind} {ends}");
            send(&mut street, kind, 0.0, &[BRIDGE, TEST]);
            street.wait(HOUR_US);
            assert_eq!(street.condition(case), (!ends).then_some(Condition::Cleared), "{kind}");
        }
    }
}

#[test]
fn a_first_report_with_a_test_flag_opens_a_case_unless_it_ends_in_five_minutes() {
    for ends in [false, true] {
        let mut street = home(&Rules::default(), "other");
        send(&mut street, "gas.alarm", 1.0, &[BRIDGE, TEST]);
        street.wait(4 * MINUTE_US);
        assert_eq!(street.count(), 0);
        if ends {
            send(&mut street, "gas.alarm", 0.0, &[BRIDGE, TEST]);
        }
        street.wait(2 * MINUTE_US);
        assert_eq!(open(&street, "gas_leak"), usize::from(!ends));
    }
}

#[test]
fn two_sensors_of_a_device_neither_hide_nor_clear_each_other() {
    let mut street = home(&Rules::default(), "other");
    let sensor = |name| [BRIDGE, (marks::STATE, marks::CACHED), (marks::SENSOR, name)];
    send(&mut street, "gas.alarm", 1.0, &sensor("kitchen"));
    send(&mut street, "gas.alarm", 0.0, &sensor("hall"));
    assert_eq!(street.condition("gas_leak"), Some(Condition::Firing));
    street.close("gas_leak");
    send(&mut street, "gas.alarm", 1.0, &sensor("kitchen"));
    assert_eq!(open(&street, "gas_leak"), 0);
    send(&mut street, "gas.alarm", 1.0, &sensor("hall"));
    assert_eq!(open(&street, "gas_leak"), 1);
    for (name, condition) in [("hall", Condition::Firing), ("kitchen", Condition::Cleared)] {
        send(&mut street, "gas.alarm", 0.0, &sensor(name));
        assert_eq!(street.condition("gas_leak"), Some(condition));
    }
}

#[test]
fn the_newest_state_by_the_devices_clock_decides_the_condition() {
    for (kind, case) in [("gas.alarm", "gas_leak"), ("smoke", "smoke")] {
        for (reports, condition) in [
            (&[(8 * HOUR_US, 1.0), (8 * HOUR_US, 0.0)][..], Condition::Cleared),
            (&[(10 * DAY_US, 1.0), (10 * DAY_US, 0.0)], Condition::Cleared),
            // The last three have the same time.
            (&[(0, 1.0), (0, 0.0), (SECOND_US, 1.0), (2 * SECOND_US, 0.0)], Condition::Cleared),
            (&[(0, 0.0), (20 * SECOND_US, 1.0)], Condition::Cleared),
            (&[(-200 * SECOND_US, 0.0), (0, 1.0)], Condition::Firing),
            (&[(0, 1.0), (8 * HOUR_US, 0.0)], Condition::Firing),
            (&[(0, 0.0), (8 * HOUR_US, 1.0)], Condition::Firing),
            (&[(8 * HOUR_US, 1.0), (7 * HOUR_US, 0.0), (MINUTE_US, 1.0)], Condition::Firing),
        ] {
            let mut street = home(&Rules::default(), "other");
            for (late_us, value) in reports {
                send_late(&mut street, *late_us, kind, *value, &[STATE]);
            }
            street.wait(10 * MINUTE_US);
            assert_eq!(street.condition(case), Some(condition), "{kind} {reports:?}");
        }
    }
}

#[test]
fn every_device_that_can_raise_danger_is_watched_for_battery_and_silence() {
    for class in [
        "sos",
        "help",
        "fall",
        "gas",
        "co",
        "resp",
        "heart_rate",
        "bed",
        "wear",
        "紧急按钮",
        "light",
    ] {
        let mut street = home(&Rules::default(), class);
        send(&mut street, "battery", 2.0, &[]);
        street.wait(3 * DAY_US + HOUR_US);
        // A watch runs low before every charge.
        assert_eq!(street.signs().len(), usize::from(class == "wear"), "{class}");
        assert_eq!(
            [open(&street, "battery_low") + street.signs().len(), open(&street, "device_offline")],
            [usize::from(class != "light"); 2],
            "{class}"
        );
    }
}

#[test]
fn a_position_lasts_as_long_as_its_case() {
    let mut street = home(&Rules::default(), "wear");
    let latitudes = |street: &Street| {
        street.state.desk().positions.values().map(|it| it.latitude).collect::<Vec<_>>()
    };
    for (degrees, expected) in
        [("0", vec![]), ("31.2", vec![31.2]), ("NaN", vec![31.2]), ("31.3", vec![31.3])]
    {
        send(&mut street, "sos", 1.0, &[("latitude", degrees), ("longitude", degrees)]);
        assert_eq!(latitudes(&street), expected);
    }
    street.close("sos");
    assert!(latitudes(&street).is_empty());
}

#[test]
fn a_stuck_pulse_is_a_fault_until_it_changes() {
    let mut street = home(&Rules::default(), "wear");
    for _ in 0..160 {
        send(&mut street, "heart_rate", 72.0, &[]);
        street.wait(5 * MINUTE_US);
    }
    assert_eq!(street.condition("device_fault"), Some(Condition::Firing));
    send(&mut street, "heart_rate", 73.0, &[]);
    assert_eq!(street.condition("device_fault"), Some(Condition::Cleared));
}

#[test]
fn nothing_of_this_happens_before_all_nodes_know_it() {
    let mut street = Street::at_level(Level::ATTRIBUTION, &state::released_rule_sets()[0], 1);
    send(&mut street, "gas.alarm", 1.0, &[]);
    send(&mut street, "gas", 15.0, &[BRIDGE]);
    street.wait(HOUR_US);
    assert_eq!((street.count(), street.state.events_total()), (0, 1));
}

#[test]
fn unknown_device_ids_are_bounded_and_their_alarms_still_open_cases() {
    let mut street = home(&Rules::default(), "other");
    let ids: Vec<_> = (0..state::UNKNOWN_DEVICES_MAX + 5_000).map(|it| format!("x{it}")).collect();
    for part in ids.chunks(5_000) {
        let events = part.iter().map(|id| street.event(id, "light", 1.0, street.now_us)).collect();
        street.apply(&Command::IngestEvents { events });
    }
    assert_eq!(state::unknown_devices(&street.state), state::UNKNOWN_DEVICES_MAX);
    assert_eq!(street.state.events_total(), ids.len() as u64);
    street.device("late", "door", "w0");
    let readings = [("late", "door", 1.0), ("y1", "gas", 40.0), ("y2", "sos", 1.0)];
    let events = readings.map(|(id, kind, value)| street.event(id, kind, value, street.now_us));
    street.apply(&Command::IngestEvents { events: events.into() });
    assert_eq!((open(&street, "gas_leak"), open(&street, "sos")), (1, 1));
    assert!(street.state.features().find(schema::EntityKind::Device, "late").is_some());
}
