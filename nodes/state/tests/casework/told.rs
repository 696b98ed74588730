//! Who is told at which level, and when the turn goes on.

use super::street::{SECOND_US, Street, relation, resident, street};
use cases::{Action, CaseStep, Linkage, Policy, StepDeadlines, Work};
use rules::Rules;
use schema::Severity;
use scores::{ScoreAlert, ScoreRecord};
use state::{Command, Reply};

fn people(waiting: &[(String, String, u32, String)], level: u32) -> Vec<&str> {
    waiting.iter().filter(|each| each.2 == level).map(|each| each.0.as_str()).collect()
}

#[test]
fn gas_is_told_to_the_family_and_the_centre_at_once_and_to_whoever_consents() {
    let mut street = street();
    let alert = street.gas(1, "g");
    let waiting = street.waiting(&alert.alert_id);
    assert_eq!(people(&waiting, 1), ["daughter", "next door"]);
    assert_eq!(people(&waiting, 2), [""; 0]);
    assert_eq!(people(&waiting, 3), ["centre"]);
    assert_eq!((alert.level, alert.turn, alert.work), (3, 1, Work::L1Notified));
    assert!(alert.told_us[0] > 0 && alert.told_us[1] == 0 && alert.told_us[2] > 0);
    let said = &alert.history.last().unwrap().reason;
    assert!(said.contains("level 1: daughter (child), next door (neighbour)"), "{said}");
    assert!(said.contains("fall-back recipient centre"), "{said}");
    assert_eq!(alert.due_us, alert.raised_us + 60 * SECOND_US);
}

#[test]
fn an_unanswered_case_skips_no_level_and_is_then_reminded() {
    let mut street = street();
    let alert = street.fall(1, "f");
    let id = alert.alert_id.clone();
    assert_eq!((alert.level, people(&street.waiting(&id), 1).len()), (1, 2));
    street.deliver_all();
    for (level, person) in [(2, "leader"), (3, "centre")] {
        street.wait_s(300);
        assert_eq!(street.alert(&id).turn, level);
        let waiting = street.waiting(&id);
        assert_eq!(waiting.len(), 1, "{waiting:?}");
        assert_eq!((waiting[0].0.as_str(), waiting[0].3.as_str()), (person, "escalated"));
        street.deliver_all();
    }
    assert_eq!(street.alert(&id).escalations, 2);
    for _ in 0..2 {
        street.wait_s(300);
        assert_eq!(street.waiting(&id)[0].3, "reminder");
        assert_eq!(street.alert(&id).due_us - street.now_us, 300 * SECOND_US);
        street.deliver_all();
    }
    let missed: Vec<String> = street.written("alert_history", "reason");
    assert_eq!(missed.iter().filter(|each| each.starts_with("no ack by")).count(), 4);
    assert_eq!(street.alert(&id).missed, ["ack"]);
}

#[test]
fn gas_that_nobody_answers_is_told_to_the_grid_too() {
    let mut street = street();
    let alert = street.gas(1, "g");
    street.deliver_all();
    street.wait_s(60);
    let waiting = street.waiting(&alert.alert_id);
    assert_eq!(people(&waiting, 2), ["leader"]);
    assert_eq!((street.newest().level, street.newest().turn), (3, 2));
    assert!(street.newest().told_us.iter().all(|us| *us > 0));
}

#[test]
fn an_acknowledgement_that_sends_nobody_counts_no_longer() {
    let mut street = street();
    let id = street.fall(1, "f").alert_id;
    let acked = street.steps(&id, &[Action::Ack]);
    assert_eq!((acked.assignee.as_str(), acked.work), ("wang", Work::L1Ack));
    let dispatch_s = i64::from(Rules::default().major.dispatch_s);
    street.wait_s(dispatch_s - 1);
    assert_eq!(street.alert(&id).work, Work::L1Ack);
    street.wait_s(1);
    let back = street.alert(&id);
    assert_eq!((back.work, back.turn, back.assignee.as_str()), (Work::L1Notified, 2, ""));
    assert_eq!(back.missed, ["dispatch"]);
    // And it goes on from there.
    street.wait_s(300);
    assert_eq!(street.alert(&id).turn, 3);
    street.steps(&id, &[Action::Ack, Action::Dispatch]);
}

#[test]
fn who_answers_is_not_pressed_again_and_lower_notices_still_go_out() {
    let mut street = street();
    let id = street.gas(1, "g").alert_id;
    let centre = CaseStep::new(&id, Action::Ack, "centre");
    let acked = street.try_step(centre).unwrap();
    assert_eq!(acked.history.last().unwrap().actor_role, "fallback");
    assert_eq!(people(&street.waiting(&id), 1), ["daughter", "next door"]);
    street.wait_s(60);
    assert_eq!(street.alert(&id).turn, 1, "an acknowledged case is not escalated for want of one");
}

#[test]
fn rosters_are_found_up_the_tree_with_substitutes_and_bands() {
    let mut street = street();
    let linkage: Linkage = toml::from_str(
        r#"version = 1
        [[bands]]
        name = "night"
        from = "22:00"
        until = "06:00"
        [[bands]]
        name = "day"
        from = "06:00"
        until = "22:00""#,
    )
    .unwrap();
    street.link(linkage);
    // From 2026-09-21T22:13:20+08:00, a Monday, to the next morning.
    street.wait_s(8 * 3_600);
    let roster = |version: u32, absence: &str| {
        format!(
            r#"level = 2
            region = "990101001000"
            version = {version}
            [[shifts]]
            name = "day"
            bands = ["day"]
            people = ["li"]
            substitutes = ["zhao"]
            [[shifts]]
            name = "night"
            bands = ["night"]
            people = ["sun"]
            {absence}"#
        )
    };
    assert_eq!(street.roster(&roster(1, "")), Reply::Done);
    let told = |street: &mut Street, id: &str| {
        let alert = street.fall(2, id);
        street.wait_s(300);
        let told = street.alert(&alert.alert_id);
        let second: Vec<String> = told
            .told
            .iter()
            .filter(|each| each.level == 2)
            .map(|each| each.person.clone())
            .collect();
        let reason = told.history.last().unwrap().reason.clone();
        street.handle(&alert.alert_id);
        street.wait_s(3_600);
        (second, reason)
    };
    assert_eq!(told(&mut street, "f1").0, ["li"]);
    street.wait_s(15 * 3_600);
    assert_eq!(told(&mut street, "f2").0, ["sun"], "it is night");
    let absence = r#"
            [[absences]]
            person = "sun"
            from = "2026-09-21T00:00:00+08:00"
            until = "2026-09-23T00:00:00+08:00""#;
    assert_eq!(street.roster(&roster(2, absence)), Reply::Done);
    let (people, said) = told(&mut street, "f3");
    assert_eq!(people, ["leader"], "nobody of the roster is there, the grid's leader is");
    assert!(said.contains("sun is absent and nobody stands in"), "{said}");
    assert!(matches!(street.roster(&roster(2, "")), Reply::Refused(_)), "not a later version");
    assert_eq!(street.roster(&roster(2, absence)), Reply::Done, "the same again");
    let unknown = roster(3, "").replace("bands = [\"day\"]", "bands = [\"noon\"]");
    assert!(matches!(street.roster(&unknown), Reply::Refused(_)));
    assert_eq!(street.written("roster", "name").len(), 4);
    street.restart();
    assert_eq!(street.state.cases().casework.rosters.iter().count(), 1);
}

#[test]
fn a_night_shift_is_of_the_day_on_which_the_night_began() {
    let mut street = street();
    let linkage = "version = 1\n[[bands]]\nname = \"night\"\nfrom = \"22:00\"\nuntil = \"06:00\"";
    street.link(toml::from_str(linkage).unwrap());
    let shift = |people: &str, day: u8| {
        format!(
            "[[shifts]]\nname = \"{people}\"\nbands = [\"night\"]\ndays = [{day}]\npeople = [\"{people}\"]\n"
        )
    };
    let roster = format!("level = 1\nversion = 1\n{}{}", shift("monday", 1), shift("tuesday", 2));
    assert_eq!(street.roster(&roster), Reply::Done);
    // From 2026-09-21T22:13:20+08:00, a Monday.
    let on_duty = |street: &mut Street, id: &str| {
        let alert = street.fall(2, id).alert_id;
        let told = street.waiting(&alert).into_iter().map(|each| each.0).collect::<Vec<_>>();
        street.handle(&alert);
        told
    };
    assert_eq!(on_duty(&mut street, "f1"), ["monday"]);
    street.wait_s(4 * 3_600);
    assert_eq!(on_duty(&mut street, "f2"), ["monday"], "a quarter past two on Tuesday");
    street.wait_s(4 * 3_600);
    assert_eq!(on_duty(&mut street, "f3"), ["centre"], "it is day");
    street.wait_s(16 * 3_600);
    assert_eq!(on_duty(&mut street, "f4"), ["tuesday"]);
}

#[test]
fn a_relative_hears_of_whom_they_are_a_relative() {
    let mut street = street();
    street.done(&resident("r1b", "h1"));
    street.done(&relation("r1b", "nephew", "child", true));
    let alert = street.fall(1, "f");
    let of = |person: &str| {
        let mut waiting = street.state.cases().casework.outbox.of_alert(&alert.alert_id);
        waiting.find(|each| each.person == person).unwrap().resident_key.clone()
    };
    assert_eq!((alert.resident_key.as_str(), of("daughter").as_str()), ("", "r1"));
    assert_eq!(of("nephew"), "r1b");
}

/// A home of two, each of whom lets other people know.
fn street_of_two() -> Street {
    let mut street = street();
    street.done(&resident("r1b", "h1"));
    street.done(&relation("r1b", "nephew", "child", true));
    street
}

/// A model finds something of a resident, by features that were not seen before.
fn find(street: &mut Street, kind: &str, resident: &str, features: &str) {
    let alert = ScoreAlert { kind: kind.to_owned(), severity: Severity::Minor };
    let score = ScoreRecord {
        resident_key: resident.to_owned(),
        model: "fall_risk".to_owned(),
        version: "1".to_owned(),
        model_sha256: "m".to_owned(),
        score: 0.9,
        band: "high".to_owned(),
        reasons: Vec::new(),
        feature_hash: features.to_owned(),
        read_index: 1,
        scored_us: street.now_us,
        alert: Some(alert),
    };
    let residents = vec![resident.to_owned()];
    street.done(&Command::RecordScores { residents, read_index: 1, scores: vec![score] });
}

#[test]
fn what_a_model_finds_about_one_is_not_told_to_the_relatives_of_another() {
    let mut street = street_of_two();
    find(&mut street, "fall_risk", "r1b", "f");
    let alert = street.newest();
    assert_eq!((alert.kind.as_str(), alert.resident_key.as_str()), ("fall_risk", "r1b"));
    assert_eq!(people(&street.waiting(&alert.alert_id), 1), ["nephew"]);
}

#[test]
fn what_a_model_finds_about_one_hides_nothing_about_another() {
    let mut street = street_of_two();
    find(&mut street, "fall_risk", "r1", "f1");
    let first = street.newest().alert_id;
    find(&mut street, "fall_risk", "r1b", "f2");
    let second = street.newest();
    assert_ne!(second.alert_id, first, "a case of their own");
    assert_eq!(second.resident_key, "r1b");
    assert_eq!(people(&street.waiting(&first), 1), ["daughter", "next door"]);
    assert_eq!(people(&street.waiting(&second.alert_id), 1), ["nephew"]);
    // The same of either again is no news, also after a restart.
    street.restart();
    find(&mut street, "fall_risk", "r1", "f3");
    find(&mut street, "fall_risk", "r1b", "f4");
    assert_eq!(street.state.cases().alerts.iter().count(), 2);
    // Nor does it open the case of the other again.
    street.handle(&first);
    find(&mut street, "fall_risk", "r1b", "f5");
    assert_eq!(
        (street.alert(&first).work, street.state.cases().alerts.open_count()),
        (Work::Closed, 1)
    );
}

#[test]
fn what_a_model_finds_in_a_home_that_was_told_already_is_a_line_of_that_case() {
    let mut street = street_of_two();
    let fall = street.fall(1, "f").alert_id;
    street.deliver_all();
    for features in ["f1", "f2"] {
        find(&mut street, "fall", "r1b", features);
    }
    assert_eq!(street.state.cases().alerts.iter().count(), 1);
    assert!(street.waiting(&fall).is_empty(), "everybody there has heard of it");
    let history = street.alert(&fall).history;
    let lines = history.iter().filter(|line| line.reason.starts_with("found of r1b: score 0.9"));
    assert_eq!(lines.count(), 1);
}

#[test]
fn deadlines_are_those_of_kind_severity_and_level() {
    let mut street = street();
    let deadlines = StepDeadlines {
        ack_s: [10, 20, 30],
        dispatch_s: [40; 3],
        arrive_s: [50; 3],
        feedback_s: [60; 3],
        verify_s: [70; 3],
    };
    let policy = Policy {
        kinds: vec!["fall".to_owned()],
        severities: vec![Severity::Major],
        bands: Vec::new(),
        tell_at_once: vec![1, 2],
        deadlines: Some(deadlines),
    };
    street.link(Linkage { version: 1, policies: vec![policy], ..Linkage::default() });
    let id = street.fall(1, "f").alert_id;
    let due_s = |street: &Street| (street.alert(&id).due_us - street.now_us) / SECOND_US;
    assert_eq!((due_s(&street), street.alert(&id).level), (10, 2));
    street.wait_s(10);
    assert_eq!(due_s(&street), 20);
    street.wait_s(20);
    assert_eq!(due_s(&street), 30);
    for (action, seconds) in [
        (Action::Ack, 40),
        (Action::Dispatch, 50),
        (Action::Depart, 50),
        (Action::Arrive, 60),
        (Action::Feedback, 70),
        (Action::Verify, 70),
    ] {
        street.steps(&id, &[action]);
        assert_eq!(due_s(&street), seconds, "after {action:?}");
    }
    let closed = street.steps(&id, &[Action::Close]);
    assert_eq!(closed.due_us, 0);
    assert_eq!(street.written("linkage_policy", "version"), ["1"]);
}

#[test]
fn a_relative_who_withdraws_consent_is_told_no_more() {
    let mut street = street();
    street.done(&relation("r1", "daughter", "child", false));
    let alert = street.fall(1, "f");
    assert_eq!(people(&street.waiting(&alert.alert_id), 1), ["next door"]);
}

#[test]
fn the_centre_hears_where_it_is_also_where_nobody_else_is_told() {
    let mut street = street();
    let notices = |street: &Street| {
        let outbox = &street.state.cases().casework.outbox;
        outbox.of_alert(&street.newest().alert_id).cloned().collect::<Vec<_>>()
    };
    street.reads(2, "s", "sos", 1.0);
    let told = notices(&street);
    assert_eq!((told.len(), told[0].person.as_str(), told[0].level), (1, "centre", 3));
    assert_eq!((told[0].dwelling_id.as_str(), told[0].devices.len()), ("w2", 0));
    // Nobody is known to live there: the device says where to go, and so it does where no home is known.
    street.done(&super::street::device("d3", "w3"));
    for (device, home) in [("d3", "w3"), ("stray", "")] {
        street.reads_of(device, device, "sos", 1.0);
        let told = notices(&street);
        assert_eq!((told.len(), told[0].dwelling_id.as_str()), (1, home));
        assert_eq!(told[0].devices, [device]);
        assert_eq!(street.newest().devices, [device]);
    }
}
