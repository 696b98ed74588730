//! Danger comes first, upkeep rests at night, and a real alarm can be settled by telephone.

use super::street::{NOW_US, SECOND_US, Street, street_at};
use cases::{Action, Alert, CaseStep, Category};
use rules::{AlertRule, RulePush, Rules};
use schema::Severity::{Critical, Major, Minor};
use state::{Command, Level};

/// The street begins at 22:13:20 local time, and its night ends at 06:00.
const UNTIL_DAWN_S: i64 = 28_000;
const DAWN_US: i64 = NOW_US + UNTIL_DAWN_S * SECOND_US;

/// A site that has its own name for a flat battery.
fn site(level: Level) -> Street {
    let mut street = street_at(level);
    let rule = |kinds, from, severity| AlertRule::counting(kinds, from, (1, 60), (severity, 1));
    let alerts = vec![
        AlertRule { below: true, ..rule(("battery", "charge_me"), 10.0, Major) },
        AlertRule { below: true, ..rule(("battery", "charge_me"), 1.0, Critical) },
        rule(("fall", "fall"), 1.0, Major),
        rule(("water", "water_leak"), 2.0, Minor),
    ];
    let rules = Rules { version: 9, alerts, ..Rules::bare() };
    street.done(&Command::PushRules(Box::new(RulePush::new(&rules, "test", "own kinds"))));
    street
}

fn flat_battery(street: &mut Street) -> String {
    street.reads(1, "b", "battery", 5.0);
    street.newest().alert_id
}

/// The notices that may be sent now.
fn ready(street: &Street) -> Vec<&str> {
    let outbox = &street.state.cases().casework.outbox;
    outbox.ready(street.now_us).map(|notice| notice.what.as_str()).collect()
}

#[test]
fn built_in_and_own_kinds_have_a_category() {
    use Category::{Danger, Other, Upkeep};
    let mut street = site(Level::NEWEST);
    let (fall, triage) = (street.fall(1, "f"), street.state.triage());
    for (kind, severity, model, category, rings) in [
        ("fall", Minor, "rules", Danger, true),
        ("inactivity", Major, "home_hazard", Danger, true),
        ("stove_left_on", Major, "rules", Danger, true),
        ("seizure", Critical, "own_model", Danger, true),
        ("device_fault", Critical, "rules", Danger, true),
        ("battery_low", Critical, "rules", Other, true),
        ("frailty", Major, "own_model", Other, false),
        ("outage", Major, "rules", Other, false),
        ("door_not_opened", Minor, "rules", Other, false),
        ("battery_low", Major, "rules", Upkeep, false),
        ("charge_me", Major, "rules", Upkeep, false),
        ("device_dusty", Major, "own_model", Upkeep, false),
    ] {
        let (kind, model) = (kind.to_owned(), model.to_owned());
        let case = Alert { kind, severity, model, ..fall.clone() };
        assert_eq!((triage.category(&case), triage.rings(&case)), (category, rings), "{case:?}");
    }
}

#[test]
fn a_fall_stays_first_and_is_repeated_however_long_it_waits() {
    let mut street = site(Level::NEWEST);
    let battery = flat_battery(&mut street);
    street.reads(1, "w", "water", 2.0);
    let leak = street.newest().alert_id;
    let first = street.fall(1, "f1").alert_id;
    street.wait_s(200);
    let second = street.fall(2, "f2").alert_id;
    for _ in 0..60 {
        street.wait_s(60);
        let listed = street.state.triage().sorted(street.state.cases().alerts.iter(), None);
        let ids: Vec<&String> = listed.iter().map(|alert| &alert.alert_id).collect();
        assert_eq!(ids, [&first, &second, &leak, &battery]);
        assert!(listed[0].due_us - street.now_us <= 300 * SECOND_US);
    }
    assert_eq!(street.alert(&first).turn, 3);
}

#[test]
fn upkeep_notifies_and_escalates_by_day_only() {
    let mut street = site(Level::NEWEST);
    let id = flat_battery(&mut street);
    assert_eq!(street.alert(&id).due_us, DAWN_US + 300 * SECOND_US);
    street.wait_s(UNTIL_DAWN_S - 1);
    street.restart();
    assert!(ready(&street).is_empty());
    assert_eq!(street.state.cases().casework.outbox.oldest_us(), Some(DAWN_US), "none is late");
    street.wait_s(1);
    assert_eq!(ready(&street), ["raised", "raised"]);
    street.deliver_all();
    street.wait_s(300);
    assert_eq!(ready(&street), ["escalated"]);
    // At 23:05 neither a retry nor a deadline that has passed meanwhile disturbs anybody.
    street.wait_s(17 * 3_600);
    let failing = street.state.cases().casework.outbox.of_alert(&id).next().unwrap().clone();
    street.delivery(&failing.notice_id, 1, None);
    street.wait_s(3_600);
    assert!(ready(&street).is_empty());
    assert_eq!(street.alert(&id).escalations, 1);
}

#[test]
fn a_colleague_or_a_critical_reading_gets_through_at_night() {
    let mut street = site(Level::NEWEST);
    let id = flat_battery(&mut street);
    street.steps(&id, &[Action::Escalate]);
    assert_eq!(ready(&street), ["escalated"]);
    street.reads(1, "empty", "battery", 1.0);
    assert_eq!(ready(&street), ["raised", "raised", "escalated"]);
    assert_eq!(street.alert(&id).due_us, street.now_us + 60 * SECOND_US);
}

fn feedback(street: &mut Street, id: &str, outcome: &str) -> Result<Alert, String> {
    let step = CaseStep::new(id, Action::Feedback, "wang");
    street.try_step(CaseStep { outcome: outcome.to_owned(), ..step })
}

#[test]
fn an_alarm_that_is_settled_by_telephone_is_real_and_has_no_dispatch() {
    let mut street = site(Level::NEWEST);
    let id = street.fall(1, "f").alert_id;
    assert!(feedback(&mut street, &id, "settled_by_telephone").is_err(), "it is taken first");
    street.steps(&id, &[Action::Ack]);
    assert!(feedback(&mut street, &id, "handled").unwrap_err().contains("settled_by_telephone"));
    feedback(&mut street, &id, "settled_by_telephone").unwrap();
    let closed = street.steps(&id, &[Action::Close]);
    assert_eq!([closed.closed_as, closed.outcome], ["handled", "settled_by_telephone"]);
    assert_eq!(closed.steps.dispatch_us, 0);
}

#[test]
fn nothing_that_is_stored_differs_until_all_nodes_agree() {
    let mut street = site(Level::CITY);
    let id = flat_battery(&mut street);
    assert_eq!(ready(&street), ["raised", "raised"]);
    assert_eq!(street.alert(&id).due_us, NOW_US + 300 * SECOND_US);
    street.steps(&id, &[Action::Ack]);
    assert!(feedback(&mut street, &id, "settled_by_telephone").is_err());
}

#[test]
fn a_fall_cannot_be_merged_into_a_flat_battery() {
    let mut street = site(Level::NEWEST);
    let (battery, fall) = (flat_battery(&mut street), street.fall(1, "f").alert_id);
    let merge = |case: &str, into: &str| CaseStep {
        into: into.to_owned(),
        ..CaseStep::new(case, Action::Merge, "wang")
    };
    assert!(street.try_step(merge(&fall, &battery)).is_err());
    assert!(street.try_step(merge(&battery, &fall)).is_ok());
}
