//! A step holds only for the case as its actor saw it, and a case keeps whom it was about.

use super::street::{Street, device, resident, row, street, street_at};
use cases::{Action, Alert, Call, CallResult, CaseStep, Handover, Linkage, Work, possible};
use schema::table::Cell;
use state::{Command, DeskStep, Level, Reply};

fn outcome(reply: Reply) -> Result<Alert, String> {
    match reply {
        Reply::Alert(alert) => Ok(*alert),
        Reply::Refused(refusal) => Err(refusal.to_string()),
        other => panic!("{other:?}"),
    }
}

fn step(case: &Alert, action: Action, actor: &str) -> CaseStep {
    let outcome = if action == Action::Feedback { "false_alarm" } else { "" };
    CaseStep { outcome: outcome.to_owned(), ..CaseStep::new(&case.alert_id, action, actor) }
}

/// A step of `wang`, decided on this copy of the case.
fn on(street: &mut Street, seen: &Alert, action: Action) -> Result<Alert, String> {
    let step = CaseStep { revision: Some(seen.transitions), ..step(seen, action, "wang") };
    outcome(street.done(&Command::StepCase(Box::new(step))))
}

fn press(street: &mut Street, id: &str) -> Alert {
    street.wait_s(5);
    street.reads(1, id, "sos", 1.0);
    street.newest()
}

fn call(street: &mut Street, case: &Alert, whom: &str) -> Result<Alert, String> {
    let call = Call { whom: whom.to_owned(), result: CallResult::Reached, note: String::new() };
    let [alert_id, actor, action_id] = [case.alert_id.as_str(), "li", "c1"].map(str::to_owned);
    let step = DeskStep::LogCall { alert_id, actor, action_id, call };
    outcome(street.done(&Command::StepDesk(Box::new(step))))
}

#[test]
fn calls_deadlines_and_own_steps_outdate_nothing() {
    let mut street = street();
    let seen = street.fall(1, "f");
    street.deliver_all();
    call(&mut street, &seen, "daughter").unwrap();
    street.wait_s(301);
    assert_eq!(street.newest().turn, 2);
    for action in [Action::Ack, Action::Feedback, Action::Close] {
        on(&mut street, &seen, action).unwrap();
    }
    assert_eq!(street.newest().closed_as, "false_alarm");
}

#[test]
fn a_graver_kind_a_colleague_and_a_new_round_outdate_a_step() {
    let mut street = street();
    let same_hazard = vec![vec!["sos".to_owned(), "fall".to_owned()]];
    street.link(Linkage { version: 1, same_hazard, ..Linkage::default() });
    let fall = street.fall(1, "f");
    let sos = press(&mut street, "s");
    assert!(on(&mut street, &fall, Action::Ack).unwrap_err().contains("graver"));
    assert!(street.rings(&sos.alert_id));
    let taken = street.try_step(step(&sos, Action::Ack, "li")).unwrap();
    assert!(on(&mut street, &sos, Action::Feedback).unwrap_err().contains("colleague"));
    let done = on(&mut street, &taken, Action::Feedback).unwrap();
    press(&mut street, "s2");
    assert!(on(&mut street, &done, Action::Ack).unwrap_err().contains("new alarm"));
    let ahead = Alert { transitions: 1_000, ..done };
    assert!(on(&mut street, &ahead, Action::Ack).is_err());
    assert!(street.rings(&sos.alert_id));
}

#[test]
fn a_new_alarm_rings_until_somebody_who_knows_of_it_acknowledges_it() {
    let mut street = street();
    let other = street.fall(2, "f").alert_id;
    let first = press(&mut street, "s1");
    let taken = on(&mut street, &first, Action::Ack).unwrap();
    let again = press(&mut street, "s2");
    assert!(on(&mut street, &taken, Action::Ack).unwrap_err().contains("new alarm"));
    for action in [Action::Feedback, Action::Silence, Action::Merge] {
        let blind = CaseStep { into: other.clone(), ..step(&again, action, "wang") };
        assert!(street.try_step(blind).unwrap_err().contains("ack it first"));
        assert!(on(&mut street, &again, action).is_err() && !possible(&again).contains(&action));
    }
    assert!(street.try_step(step(&again, Action::Ack, "li")).unwrap_err().contains("revision"));
    assert!(street.rings(&again.alert_id));
    street.try_step(step(&again, Action::Ack, "wang")).unwrap();
    assert_eq!(on(&mut street, &again, Action::Feedback).unwrap().work, Work::Feedback);
}

#[test]
fn another_press_outdates_a_step_on_a_case_that_nobody_has_taken() {
    let mut street = street();
    let seen = press(&mut street, "s1");
    let waiting = street.waiting(&seen.alert_id);
    let again = press(&mut street, "s2");
    assert!(on(&mut street, &seen, Action::Ack).unwrap_err().contains("new alarm"));
    assert_eq!(street.waiting(&seen.alert_id), waiting);
    // Somebody who presses on and on must not keep the desk from taking the case.
    press(&mut street, "s3");
    for action in [Action::Ack, Action::Feedback] {
        on(&mut street, &again, action).unwrap();
    }
}

#[test]
fn a_second_detector_is_a_new_alarm_once() {
    let mut street = street();
    street.done(&device("bedroom", "w1"));
    let leak = street.gas(1, "g");
    let taken = on(&mut street, &leak, Action::Ack).unwrap();
    street.wait_s(5);
    street.reads(1, "kitchen again", "gas", 30.0);
    assert_eq!(street.newest().new_alarm_us(), None);
    street.reads_of("bedroom", "b1", "gas", 30.0);
    assert!(on(&mut street, &taken, Action::Feedback).unwrap_err().contains("new alarm"));
    let spread = street.newest();
    assert_eq!(spread.devices, ["d1", "bedroom"]);
    assert!(street.waiting(&leak.alert_id).iter().any(|it| it.3 == "repeated"));
    on(&mut street, &spread, Action::Ack).unwrap();
    street.wait_s(120);
    street.reads_of("bedroom", "b2", "gas", 30.0);
    on(&mut street, &spread, Action::Feedback).unwrap();
}

#[test]
fn a_press_after_a_merge_into_another_home_opens_its_own_case() {
    let mut street = street();
    street.reads(2, "neighbour", "sos", 1.0);
    let there = street.newest();
    let here = press(&mut street, "s1");
    let merge = CaseStep { into: there.alert_id.clone(), ..step(&here, Action::Merge, "wang") };
    street.try_step(merge).unwrap();
    let again = press(&mut street, "s2");
    assert_eq!((again.dwelling_id.as_str(), again.is_open()), ("w1", true));
    assert!(
        street.rings(&again.alert_id)
            && !street.alert(&there.alert_id).evidence.contains(&"s2".into())
    );
}

#[test]
fn a_retry_with_other_content_is_refused() {
    let mut street = street();
    let case = street.fall(1, "f");
    let ack = CaseStep { action_id: "a1".to_owned(), ..step(&case, Action::Ack, "wang") };
    street.try_step(ack.clone()).unwrap();
    let logged = call(&mut street, &case, "daughter").unwrap();
    street.restart();
    for other in [
        CaseStep { note: "more".to_owned(), ..ack.clone() },
        CaseStep { action: Action::Dispatch, ..ack.clone() },
        CaseStep { actor: "li".to_owned(), ..ack.clone() },
    ] {
        assert!(street.try_step(other).unwrap_err().contains("new id"));
    }
    assert!(call(&mut street, &case, "119").unwrap_err().contains("new id"));
    assert_eq!(call(&mut street, &case, "daughter").unwrap(), logged);
    assert_eq!(street.try_step(ack).unwrap(), logged);
}

#[test]
fn a_log_of_level_18_replays_as_it_was_and_its_ids_are_still_known_afterwards() {
    let mut street = street_at(Level::V1);
    let case = press(&mut street, "s1");
    street.try_step(step(&case, Action::Ack, "wang")).unwrap();
    press(&mut street, "s2");
    street.try_step(step(&case, Action::Feedback, "wang")).unwrap();
    let logged = call(&mut street, &case, "daughter").unwrap();
    assert_eq!(call(&mut street, &case, "119").unwrap(), logged);
    assert_eq!(logged.action_ids, ["c1"]);
    assert!(street.state.cases().alerts.subjects.is_empty());
    let close = CaseStep { revision: Some(1), ..step(&case, Action::Close, "wang") };
    let seen = Command::StepCase(Box::new(close));
    assert!(!Level::V1.allows(&seen.encode()));
    street.done(&Command::AgreeOn(Level::NEWEST));
    assert_eq!(call(&mut street, &case, "daughter").unwrap(), logged);
}

#[test]
fn whoever_sent_somebody_follows_the_case_until_they_hand_it_over() {
    let mut street = street();
    let case = street.fall(1, "f");
    assert_eq!(case.followed_by(), "");
    street.try_step(step(&case, Action::Ack, "wang")).unwrap();
    let sent = CaseStep { assignee: "ma".to_owned(), ..step(&case, Action::Dispatch, "wang") };
    assert_eq!(street.try_step(sent).unwrap().followed_by(), "wang");
    let (id, cases) = ("h1".to_owned(), vec![case.alert_id]);
    let offer = Handover { id: id.clone(), from: "wang".to_owned(), cases, ..Handover::default() };
    let mut desk = |step| street.done(&Command::StepDesk(Box::new(step)));
    desk(DeskStep::HandOver(offer.clone()));
    let other = DeskStep::HandOver(Handover { cases: Vec::new(), ..offer });
    assert!(matches!(desk(other), Reply::Refused(_)));
    desk(DeskStep::AcceptHandover { id, actor: "li".to_owned() });
    let passed = street.newest();
    assert_eq!((passed.followed_by(), passed.assignee.as_str()), ("li", "ma"));
}

#[test]
fn a_case_keeps_its_people_and_its_place() {
    let mut street = street();
    let texts = |table, cells: &[(&'static str, &str)]| {
        row(table, &cells.iter().map(|it| (it.0, Cell::text(it.1))).collect::<Vec<_>>())
    };
    street.done(&resident("r3", "h1"));
    street.done(&texts("address", &[("dwelling_id", "w1"), ("text", "杏园1幢101室")]));
    let id = press(&mut street, "s").alert_id;
    let dead = [("resident_key", "r3"), ("household_id", "h1"), ("status", "deceased")];
    street.done(&texts("resident", &dead));
    street.handle(&id);
    street.done(&resident("r1", "h2"));
    street.done(&resident("r4", "h1"));
    street.done(&texts("address", &[("dwelling_id", "w1"), ("text", "杏园9幢909室")]));
    let closed = street.alert(&id);
    call(&mut street, &closed, "daughter").unwrap();
    street.restart();
    let kept = &street.state.cases().alerts.subjects[&id];
    assert_eq!(kept.people.keys, ["r1", "r3"]);
    assert_eq!(kept.place.address, "杏园1幢101室");
    let (key, actor, reason) = ("r3".to_owned(), "li".to_owned(), "asked".to_owned());
    let erasure = schema::personal::Erasure { key, actor, reason, ..Default::default() };
    assert_eq!(street.done(&Command::Erase(Box::new(erasure))), Reply::Done);
    assert_eq!(street.state.cases().alerts.subjects[&id].people.keys, ["r1"]);
}
