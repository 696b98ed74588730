//! The movement that ends a suspicion, and the movement that does not.

use super::check_in::{asked, site};
use super::street::{Street, device, resident};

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
