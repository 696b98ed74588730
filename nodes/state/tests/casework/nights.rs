//! The front door at night, against the home's own last weeks and through the check-in.

use super::check_in::{consent, set_policy, site};
use super::minor_signs::signs;
use super::street::{SECOND_US, Street};
use cases::Answer;

const DAY_S: i64 = 86_400;

/// At 22:13, in a home whose resident can be asked, and whose quiet hours have begun.
fn home(can_be_asked: bool) -> Street {
    let mut street = site();
    street.use_built_in_rules();
    set_policy(
        &mut street,
        r#"stillness = { resident_s = 900, family_s = 0, quiet = ["22:00", "07:00"] }"#,
    );
    consent(&mut street, can_be_asked);
    street
}

fn leave(street: &mut Street) {
    street.sends("d1", "motion", 1.0);
    street.wait_s(10);
    street.sends("d1", "door", 1.0);
}

fn come_in(street: &mut Street) {
    street.wait_s(1);
    street.sends("d1", "door", 1.0);
    street.wait_s(10);
    street.sends("d1", "motion", 1.0);
}

/// Lives on until 22:13 of the next day.
fn next_night(street: &mut Street) {
    let into_s = (street.now_us - super::street::NOW_US) / SECOND_US % DAY_S;
    for _ in 0..(DAY_S - into_s) / 3_600 {
        street.wait_s(3_600);
        street.sends("d1", "motion", 1.0);
    }
    street.wait_s((DAY_S - into_s) % 3_600);
}

fn pace(street: &mut Street, times: usize) {
    for _ in 0..times {
        come_in(street);
        street.run_minutes(2);
    }
}

fn open_cases(street: &Street) -> Vec<String> {
    street.cases().into_iter().filter(|it| it.ends_with("open") || it.ends_with("asks")).collect()
}

#[test]
fn who_is_out_at_night_is_asked_after_half_an_hour_and_coming_home_answers() {
    let mut street = home(true);
    leave(&mut street);
    street.run_minutes(29);
    assert!(street.cases().is_empty());
    street.run_minutes(1);
    street.route(0, &["c"]);
    street.deliver_all();
    street.sends("watch", "steps", 300.0);
    assert_eq!(street.cases(), ["gone_at_night asks"]);
    come_in(&mut street);
    street.run_minutes(180);
    assert_eq!((street.cases().len(), street.newest().outcome.as_str()), (1, "moved"));
}

#[test]
fn who_stays_out_rings_after_two_hours_whatever_became_of_the_prompt_and_although_the_watch_walks()
{
    for prompt in ["refused", "unreachable", "well"] {
        let mut street = home(prompt != "refused");
        leave(&mut street);
        street.run_minutes(30);
        if prompt == "well" {
            let reference = street.reference(&street.newest().alert_id, "r1");
            street.report(&reference, None, Some(Answer::Well));
        }
        street.sends("watch", "steps", 300.0);
        street.restart();
        street.run_minutes(89);
        assert!(open_cases(&street).is_empty(), "{prompt}: {:?}", street.cases());
        street.run_minutes(3);
        assert_eq!(open_cases(&street), ["gone_at_night open"], "{prompt}");
    }
}

#[test]
fn an_outing_becomes_a_habit_the_second_time_and_twice_as_long_is_still_missed() {
    let mut street = home(false);
    for (minutes, is_case) in [(150, true), (150, true), (290, false), (310, true)] {
        leave(&mut street);
        street.run_minutes(minutes);
        assert_eq!(
            open_cases(&street).len(),
            usize::from(is_case),
            "{minutes}: {:?}",
            street.cases()
        );
        come_in(&mut street);
        if is_case {
            street.handle(&street.newest().alert_id);
        }
        street.restart();
        next_night(&mut street);
    }
}

#[test]
fn a_home_without_a_sensor_indoors_is_not_taken_for_empty() {
    let mut street = home(true);
    street.sends("d1", "door", 1.0);
    street.run_minutes(180);
    assert!(street.cases().is_empty());
}

#[test]
fn wandering_is_asked_about_or_else_a_task_unless_it_is_usual() {
    for (usual, can_be_asked) in [(0, true), (0, false), (3, true)] {
        let mut street = home(can_be_asked);
        for _ in 0..8 {
            come_in(&mut street);
            pace(&mut street, usual);
            next_night(&mut street);
        }
        assert!(street.cases().is_empty() && signs(&street).is_empty());
        pace(&mut street, 4);
        // No leader sends a prompt, so that the case is withdrawn.
        let is_asked = street.cases() == ["wandering withdrawn"];
        assert_eq!(is_asked, usual == 0 && can_be_asked, "{:?}", street.cases());
        pace(&mut street, 4);
        assert_eq!(signs(&street), if usual == 0 { &["wandering@d1 1"][..] } else { &[] });
    }
}

#[test]
fn replayed_outings_of_three_weeks_ago_are_the_habit_of_a_home() {
    for is_replay in [false, true] {
        let mut street = home(true);
        let mut events = Vec::new();
        for days in [21, 20] {
            for (kind, after_s) in [("motion", 0), ("door", 10), ("door", 3_000), ("motion", 3_010)]
            {
                events.push(schema::Event {
                    event_id: format!("{days}-{after_s}"),
                    device_id: "d1".into(),
                    kind: kind.into(),
                    value: 1.0,
                    event_time_us: street.now_us - (days * DAY_S - after_s) * SECOND_US,
                    attributes: is_replay
                        .then(|| ("replay".into(), "1".into()))
                        .into_iter()
                        .collect(),
                    ..schema::Event::default()
                });
            }
        }
        street.done(&state::Command::IngestEvents { events });
        leave(&mut street);
        street.run_minutes(45);
        assert_eq!(street.cases().is_empty(), is_replay, "{:?}", street.cases());
    }
}
