//! The movement that ends a suspicion, and the movement that does not.

use super::check_in::{asked, site};
use super::street::{Street, device, resident, row};
use schema::table::Cell;
use schema::{Event, Severity};
use state::Command;

/// Whether these events, after those `before` a finding, end its check-in.
fn is_ended(
    mut street: Street,
    kind: &str,
    before: &[(&str, &str, f64)],
    after: &[(&str, &str, f64)],
) -> bool {
    street.done(&device("kitchen", "w1"));
    street.sends("watch", "heart_rate", 70.0);
    for (device, kind, value) in before {
        street.sends(device, kind, *value);
    }
    street.wait_s(20);
    let (id, _) = asked(&mut street, kind);
    for (device, kind, value) in after {
        street.restart();
        street.wait_s(5);
        street.sends(device, kind, *value);
    }
    street.alert(&id).outcome == "moved"
}

fn couple() -> Street {
    let mut street = site();
    street.done(&resident("partner", "h1"));
    street
}

#[test]
fn another_room_or_a_door_ends_a_fall_of_somebody_who_lives_alone() {
    let there = [("d1", "motion", 1.0)];
    assert!(!is_ended(site(), "fall", &there, &[there[0], there[0]]), "they may lie in that room");
    assert!(
        !is_ended(site(), "fall", &there, &[("kitchen", "door", 0.0)]),
        "a door has fallen shut"
    );
    for kind in ["motion", "door", "contact"] {
        assert!(is_ended(site(), "fall", &there, &[("kitchen", kind, 1.0)]), "{kind}");
        assert!(!is_ended(couple(), "fall", &there, &[("kitchen", kind, 1.0)]), "{kind}");
    }
}

#[test]
fn a_watch_that_walks_on_ends_a_fall_by_steps_that_are_all_from_after_it() {
    let walk = ("watch", "steps", 40.0);
    assert!(is_ended(couple(), "fall", &[], &[walk]));
    assert!(!is_ended(couple(), "fall", &[walk], &[walk]), "it counts the way to the fall");
    assert!(is_ended(couple(), "fall", &[walk], &[walk, walk]));
    assert!(!is_ended(site(), "fall", &[], &[("watch", "steps", 6.0); 3]), "an arm struggles");
    assert!(!is_ended(couple(), "fall", &[], &[("kitchen", "steps", 40.0)]), "another's watch");
}

#[test]
fn the_walk_of_one_of_a_couple_does_not_end_the_stillness_of_their_home() {
    let walk = [("watch", "steps", 40.0)];
    assert!(is_ended(site(), "inactivity", &[], &walk));
    assert!(!is_ended(couple(), "inactivity", &[], &walk));
    assert!(is_ended(couple(), "inactivity", &[], &[("d1", "motion", 1.0)]));
}

fn with_built_in_rules() -> Street {
    let mut street = site();
    street.use_built_in_rules();
    street
}

#[test]
fn a_leak_or_a_flapping_sensor_ends_no_stillness() {
    let ends =
        |before: &[_], after| is_ended(with_built_in_rules(), "inactivity", before, &[after]);
    assert!(ends(&[], ("kitchen", "water", 1.0)));
    assert!(!ends(&[], ("kitchen", "water", 2.0)));
    let changes = [("kitchen", "contact", 1.0), ("kitchen", "contact", 0.0)];
    assert!(ends(&changes, changes[0]));
    assert!(!ends(&changes.repeat(30), changes[0]));
}

#[test]
fn the_first_air_pressure_of_a_watch_ends_no_stillness_and_that_of_a_mat_does() {
    for (kind, ends) in [("wear", false), ("bed", true)] {
        let mut street = with_built_in_rules();
        let cells = [("device_id", "new"), ("kind", kind), ("dwelling_id", "w1")];
        street.done(&row("device", &cells.map(|(name, text)| (name, Cell::text(text)))));
        assert_eq!(is_ended(street, "inactivity", &[], &[("new", "pressure", 101_325.0)]), ends);
    }
}

#[test]
fn an_answer_of_help_rings_from_a_device_that_was_not_asked() {
    for is_asking in [false, true] {
        let mut street = with_built_in_rules();
        let asking = is_asking.then(|| asked(&mut street, "inactivity").0);
        let event = Event {
            event_id: "help".into(),
            device_id: "d1".into(),
            kind: "heartbeat".into(),
            event_time_us: street.now_us,
            attributes: [("check_in".into(), "help".into())].into(),
            ..Event::default()
        };
        street.done(&Command::IngestEvents { events: vec![event] });
        let call = street.newest();
        assert_eq!((call.kind.as_str(), call.severity), ("sos", Severity::Critical));
        assert!(asking.iter().chain([&call.alert_id]).all(|it| street.rings(it)));
    }
}
