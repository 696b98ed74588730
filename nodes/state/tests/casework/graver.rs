//! A graver hazard comes to an open case: the case is about that from then on, and is called so.

use super::street::{SECOND_US, Street, street};
use cases::{Action, CaseStep, Linkage, Work};
use rules::{AlertRule, RulePush};
use schema::Severity;
use state::Command;

/// What waits for an alert: person and kind.
fn told(street: &Street, id: &str) -> Vec<(String, String)> {
    let waiting = street.state.cases().casework.outbox.of_alert(id);
    let mut told: Vec<_> = waiting.map(|each| (each.person.clone(), each.kind.clone())).collect();
    told.sort();
    told
}

fn each_of(kind: &str) -> Vec<(String, String)> {
    ["centre", "daughter", "next door"].map(|who| (who.to_owned(), kind.to_owned())).to_vec()
}

#[test]
fn a_trace_of_gas_that_becomes_a_leak_is_one_case_and_goes_out_as_a_leak() {
    for delivered in [true, false] {
        let mut street = street();
        let mut rules = street.state.monitor().rules.clone();
        rules.version += 1;
        let trace = ("gas", "gas_trace");
        rules.alerts.push(AlertRule::counting(trace, 3.0, (1, 600), (Severity::Minor, 1)));
        street.done(&Command::PushRules(Box::new(RulePush::new(&rules, "test", ""))));
        street.reads(1, "t", "gas", 4.0);
        let id = street.newest().alert_id;
        assert_eq!(street.alert(&id).kind, "gas_trace");
        if delivered {
            street.deliver_all();
        }
        street.wait_s(10);
        let leak = street.gas(1, "g");
        assert_eq!((street.state.cases().alerts.iter().count(), &leak.alert_id), (1, &id));
        assert_eq!((leak.kind.as_str(), leak.severity), ("gas_leak", Severity::Critical));
        assert_eq!((leak.level, leak.due_us), (3, street.now_us + 60 * SECOND_US));
        // Who has not got the word of the trace yet does not get it after that of the leak.
        assert_eq!(told(&street, &id), each_of("gas_leak"), "{delivered}");
        assert!(leak.history.iter().any(|line| line.reason.contains("no longer gas_trace")));
        street.restart();
        street.deliver_all();
        street.reads(1, "more", "gas", 9.0);
        assert!(told(&street, &id).is_empty(), "the change is told once");
        assert_eq!(street.state.cases().alerts.open_at("gas_leak", "w1").unwrap().alert_id, id);
        assert!(street.state.cases().alerts.open_at("gas_trace", "w1").is_none());
    }
}

#[test]
fn who_is_sent_to_a_fall_hears_that_it_is_an_sos() {
    let mut street = street();
    let group = vec!["sos".to_owned(), "fall".to_owned()];
    street.link(Linkage { version: 1, same_hazard: vec![group], ..Linkage::default() });
    let id = street.fall(1, "f").alert_id;
    street.steps(&id, &[Action::Ack]);
    let sent = CaseStep::new(&id, Action::Dispatch, "wang");
    street.try_step(CaseStep { assignee: "li".to_owned(), ..sent }).unwrap();
    street.deliver_all();
    street.reads(1, "s", "sos", 1.0);
    let sos = street.alert(&id);
    assert_eq!((sos.kind.as_str(), sos.work), ("sos", Work::Dispatched));
    let people: Vec<String> = told(&street, &id).into_iter().map(|each| each.0).collect();
    assert_eq!(people, ["centre", "daughter", "li", "next door"]);
}

#[test]
fn a_case_that_took_a_graver_one_in_by_hand_is_still_found_by_its_old_name() {
    let mut street = street();
    let fall = street.fall(1, "f").alert_id;
    street.reads(1, "s", "sos", 1.0);
    let sos = street.newest().alert_id;
    street.deliver_all();
    let merge = CaseStep { into: fall.clone(), ..CaseStep::new(&sos, Action::Merge, "wang") };
    street.try_step(merge).unwrap();
    assert_eq!(street.alert(&fall).kind, "sos");
    street.restart();
    street.reads(1, "f2", "fall", 1.0);
    street.reads(1, "s2", "sos", 1.0);
    assert_eq!(street.state.cases().alerts.open_count(), 1);
    assert_eq!(street.alert(&fall).evidence, ["f", "s", "f2", "s2"]);
    street.handle(&fall);
    assert_eq!(street.state.cases().alerts.open_count(), 0);
    // There is one open case of a kind at a place: beside another the old name stays.
    street.wait_s(1_000);
    let there = street.fall(2, "g").alert_id;
    street.reads(2, "t", "sos", 1.0);
    street.reads(1, "u", "sos", 1.0);
    let here = street.newest().alert_id;
    let merge = CaseStep { into: there.clone(), ..CaseStep::new(&here, Action::Merge, "wang") };
    street.try_step(merge).unwrap();
    let there = street.alert(&there);
    assert_eq!((there.kind.as_str(), there.severity), ("fall", Severity::Critical));
    assert_eq!(street.state.cases().alerts.open_count(), 2);
}
