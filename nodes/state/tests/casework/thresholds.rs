//! A model has one threshold to ask and one to ring, and the cluster chooses for each person and moment.

use super::check_in::{consent, set_policy, site};
use super::detectors::{ASK, RING, activate, reaches};
use super::street::{Street, street};
use cases::Answer;

const KINDS: [&str; 2] = ["fall", "inactivity"];
/// The street's clock shows 22:13.
const QUIET: &str = r#"
    fall = { resident_s = 50, family_s = 30, quiet = ["22:00", "23:00"] }
    stillness = { resident_s = 900, family_s = 840, quiet = ["22:00", "23:00"] }"#;

fn scored_site() -> Street {
    let mut street = site();
    activate(&mut street);
    street
}

fn no_channel_reaches_anybody(street: &mut Street) {
    street.route(0, &[]);
    street.route(1, &[]);
}

#[test]
fn a_new_cluster_asks_whoever_has_agreed() {
    let mut street = street();
    activate(&mut street);
    reaches(&mut street, "inactivity", ASK);
    assert!(street.cases().is_empty());
    consent(&mut street, true);
    reaches(&mut street, "inactivity", ASK);
    assert_eq!(street.cases(), ["inactivity asks"]);
}

#[test]
fn without_consent_only_the_higher_threshold_opens_a_case() {
    for kind in KINDS {
        let mut street = scored_site();
        consent(&mut street, false);
        reaches(&mut street, kind, ASK);
        assert!(street.cases().is_empty());
        reaches(&mut street, kind, RING);
        assert!(street.rings(&street.newest().alert_id));
    }
}

#[test]
fn a_prompt_that_is_not_answered_rings() {
    for kind in KINDS {
        let mut street = scored_site();
        reaches(&mut street, kind, ASK);
        street.route(0, &["c"]);
        street.deliver_all();
        street.run_minutes(30);
        assert!(street.rings(&street.newest().alert_id));
    }
}

#[test]
fn a_prompt_that_reaches_nobody_is_withdrawn_and_hides_no_later_case() {
    for kind in KINDS {
        let mut street = scored_site();
        reaches(&mut street, kind, ASK);
        no_channel_reaches_anybody(&mut street);
        assert_eq!(street.cases(), [format!("{kind} withdrawn")]);
        assert!(street.waiting(&street.newest().alert_id).is_empty());
        reaches(&mut street, kind, RING);
        no_channel_reaches_anybody(&mut street);
        assert!(street.rings(&street.newest().alert_id));
    }
}

#[test]
fn a_score_that_rises_during_a_prompt_rings_although_nobody_is_reached() {
    let mut street = scored_site();
    reaches(&mut street, "fall", ASK);
    street.restart();
    reaches(&mut street, "fall", RING);
    no_channel_reaches_anybody(&mut street);
    assert_eq!(street.cases(), ["fall open"]);
}

#[test]
fn the_walk_of_one_of_a_couple_cancels_no_postponed_prompt() {
    for is_couple in [false, true] {
        let mut street = scored_site();
        if is_couple {
            street.done(&super::street::resident("partner", "h1"));
        }
        set_policy(&mut street, QUIET);
        reaches(&mut street, "inactivity", ASK);
        street.sends("watch", "steps", 40.0);
        street.run_minutes(47);
        assert_eq!(street.cases(), if is_couple { &["inactivity asks"][..] } else { &[] });
    }
}

#[test]
fn quiet_hours_postpone_a_prompt_about_stillness_until_they_end_or_somebody_moves() {
    for moves in [false, true] {
        let mut street = scored_site();
        set_policy(&mut street, QUIET);
        for kind in KINDS {
            reaches(&mut street, kind, ASK);
        }
        street.restart();
        street.sends("d1", "motion", f64::from(u8::from(moves)));
        street.run_minutes(46);
        assert!(street.cases().is_empty());
        street.run_minutes(1);
        assert_eq!(street.cases(), if moves { &[][..] } else { &["inactivity asks"] });
    }
    let mut street = scored_site();
    set_policy(&mut street, QUIET);
    reaches(&mut street, "inactivity", RING);
    assert!(street.rings(&street.newest().alert_id));
}

#[test]
fn a_prompt_does_not_reopen_the_case_that_the_desk_has_just_closed() {
    let mut street = scored_site();
    reaches(&mut street, "inactivity", RING);
    street.handle(&street.newest().alert_id);
    reaches(&mut street, "inactivity", ASK);
    assert_eq!(street.cases(), ["inactivity handled", "inactivity asks"]);
    let reference = street.reference(&street.newest().alert_id, "r1");
    street.report(&reference, None, Some(Answer::Help));
    assert!(street.rings(&street.newest().alert_id));
}

#[test]
fn the_stillness_that_a_device_reports_itself_never_waits() {
    let mut street = scored_site();
    street.sends("d1", "inactivity.alarm", 1.0);
    assert!(street.rings(&street.newest().alert_id));
    let mut street = scored_site();
    reaches(&mut street, "inactivity", ASK);
    street.sends("d1", "inactivity.alarm", 1.0);
    assert_eq!(street.cases(), ["inactivity open"]);
}
