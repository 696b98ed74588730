//! A hazard that comes back while its case is still open: whom it is told to.

use super::street::{SECOND_US, Street, device, street};
use cases::{Action, CaseStep, Linkage, Scope, SilenceWanted, Work};
use rules::{AlertRule, RulePush, Rules};
use schema::{Condition, Severity};
use state::Command;

const DONE: [Action; 4] = [Action::Ack, Action::Dispatch, Action::Arrive, Action::Feedback];

fn whats(street: &Street, id: &str) -> Vec<String> {
    street.waiting(id).into_iter().map(|each| each.3).collect()
}

fn silence(street: &mut Street, kinds: &[&str], for_s: u32) {
    let kinds = if kinds.is_empty() { &["gas_leak", "gas_trace", "sos", "fall"] } else { kinds };
    let kinds = kinds.iter().map(|kind| (*kind).to_owned()).collect();
    let plain = SilenceWanted::new((Scope::Dwelling, "w1"), for_s, "fitter", "new detector");
    let wanted = SilenceWanted { kinds, ..plain };
    street.done(&Command::BeginSilence(Box::new(wanted)));
}

#[test]
fn who_presses_the_button_again_after_feedback_is_heard_again() {
    for verify in [false, true] {
        let mut street = street();
        street.reads(1, "s1", "sos", 1.0);
        let id = street.newest().alert_id;
        street.deliver_all();
        street.steps(&id, &DONE[..3]);
        street.wait_s(1);
        street.reads(1, "s2", "sos", 1.0);
        assert!(street.waiting(&id).is_empty(), "somebody is there");
        street.steps(&id, &[Action::Ack]);
        street.steps(&id, &DONE[3..]);
        if verify {
            street.steps(&id, &[Action::Verify]);
        }
        street.wait_s(60);
        street.reads(1, "s3", "sos", 1.0);
        let again = street.alert(&id);
        assert_eq!((again.work, again.reopened, again.turn), (Work::L1Notified, 1, 1));
        assert_eq!(again.due_us, street.now_us + 60 * SECOND_US);
        assert_eq!(whats(&street, &id), ["reopened"; 3], "family, neighbour and centre");
        assert_eq!(again.evidence, ["s1", "s2", "s3"]);
        street.restart();
        street.deliver_all();
        street.wait_s(1);
        street.reads(1, "s4", "sos", 1.0);
        assert!(street.waiting(&id).is_empty(), "once a round");
        assert_eq!(street.state.cases().alerts.iter().count(), 1);
    }
}

/// One late reading of the old leak is no new one; what would raise a case by itself is.
#[test]
fn gas_that_returns_after_feedback_needs_what_its_rule_asks_for() {
    for clears in [false, true] {
        let mut street = street();
        let id = street.gas(1, "g").alert_id;
        street.deliver_all();
        street.steps(&id, &DONE);
        street.wait_s(1);
        if clears {
            street.reads(1, "clear", "gas", 0.0);
            assert_eq!(street.alert(&id).condition, Condition::Cleared);
        }
        for n in 0..2 {
            street.reads(1, &format!("h-{n}"), "gas", 9.0);
            assert_eq!(street.alert(&id).work, Work::Feedback);
        }
        street.reads(1, "h-2", "gas", 9.0);
        let again = street.alert(&id);
        assert_eq!(
            (again.work, again.condition),
            (Work::L1Notified, Condition::Firing),
            "{clears}"
        );
        assert_eq!(whats(&street, &id), ["reopened"; 3]);
    }
}

/// A detector that speaks only when something changes says it once, however long it burns.
#[test]
fn a_fire_after_feedback_need_not_be_said_twice() {
    let mut street = street();
    let once = AlertRule::counting(("smoke", "smoke"), 1.0, (1, 60), (Severity::Critical, 3));
    let smoke = AlertRule { for_s: 60, for_cap_s: 60, ..once };
    let rules = Rules { version: 2, alerts: vec![smoke], ..Rules::bare() };
    street.done(&Command::PushRules(Box::new(RulePush::new(&rules, "test", "smoke"))));
    street.done(&device("other", "w1"));
    // The first value of a device proves nothing.
    street.reads(1, "s0", "heartbeat", 1.0);
    street.reads(1, "s1", "smoke", 1.0);
    street.wait_s(60);
    let id = street.newest().alert_id;
    street.deliver_all();
    street.steps(&id, &DONE);
    // A puff that is taken back is none, and that it is over is seen.
    street.wait_s(3_600);
    street.reads(1, "s2", "smoke", 1.0);
    street.wait_s(59);
    street.reads(1, "s3", "smoke", 0.0);
    street.wait_s(600);
    let puff = street.alert(&id);
    assert_eq!((puff.work, puff.condition), (Work::Feedback, Condition::Cleared));
    for round in 1..=2 {
        street.reads(1, &format!("f{round}"), "smoke", 1.0);
        street.restart();
        street.wait_s(30);
        street.reads_of("other", &format!("o{round}"), "smoke", 0.0);
        street.wait_s(29);
        assert_eq!(street.alert(&id).work, Work::Feedback, "{round}");
        street.wait_s(1);
        let again = street.alert(&id);
        assert_eq!((again.work, again.reopened), (Work::L1Notified, round));
        assert_eq!(whats(&street, &id), ["reopened"; 3]);
        street.deliver_all();
        // Nobody takes it back this time: the next is held against a rule that fires still.
        street.steps(&id, &DONE);
        street.wait_s(3_600);
        assert_eq!(street.alert(&id).reopened, round, "once a round");
    }
}

#[test]
fn what_returns_in_a_silence_is_told_at_its_end() {
    let mut street = street();
    street.reads(1, "s1", "sos", 1.0);
    let id = street.newest().alert_id;
    street.deliver_all();
    street.steps(&id, &DONE);
    street.wait_s(1);
    silence(&mut street, &[], 600);
    street.reads(1, "s2", "sos", 1.0);
    let silent = street.alert(&id);
    assert_eq!(
        (silent.work, silent.due_us, silent.suppressed_by.is_empty()),
        (Work::New, 0, false)
    );
    assert!(street.waiting(&id).is_empty());
    street.wait_s(600);
    let told = street.alert(&id);
    assert_eq!((told.work, told.suppressed_by.as_str()), (Work::L1Notified, ""));
    assert_eq!(street.waiting(&id).len(), 3);
}

#[test]
fn a_live_hazard_is_not_buried_in_a_silenced_case() {
    let mut street = street();
    silence(&mut street, &["water_leak"], 3_600);
    street.reads(1, "w", "water", 3.0);
    let leak = street.newest().alert_id;
    assert!(!street.alert(&leak).suppressed_by.is_empty());
    street.reads(1, "s1", "sos", 1.0);
    let sos = street.newest().alert_id;
    let merge = CaseStep { into: leak.clone(), ..CaseStep::new(&sos, Action::Merge, "wang") };
    street.try_step(merge).unwrap();
    let into = street.alert(&leak);
    assert_eq!((into.suppressed_by.as_str(), into.severity), ("", Severity::Critical));
    assert!(into.due_us > 0);
    assert_eq!(street.waiting(&leak).len(), 3, "family, neighbour and centre");
}

#[test]
fn one_hazard_of_a_case_is_silenced_and_the_other_is_heard() {
    let mut street = street();
    let group = vec!["fall".to_owned(), "sos".to_owned()];
    street.link(Linkage { version: 1, same_hazard: vec![group], ..Linkage::default() });
    silence(&mut street, &["fall"], 3_600);
    let fall = street.fall(1, "f").alert_id;
    assert!(street.waiting(&fall).is_empty());
    street.reads(1, "f2", "fall", 1.0);
    assert!(street.waiting(&fall).is_empty());
    street.reads(1, "s", "sos", 1.0);
    let both = street.alert(&fall);
    assert_eq!((both.suppressed_by.as_str(), both.severity), ("", Severity::Critical));
    assert_eq!(street.waiting(&fall).len(), 3);
}

#[test]
fn a_case_that_is_opened_by_hand_says_of_the_hazard_what_the_sensor_does() {
    let mut street = street();
    let id = street.gas(1, "g").alert_id;
    street.reads(1, "clear", "gas", 0.0);
    street.handle(&id);
    let open = street.steps(&id, &[Action::Reopen]);
    assert_eq!((open.condition, open.work), (Condition::Cleared, Work::L1Notified));
    assert_eq!(street.waiting(&id).iter().filter(|each| each.3 == "reopened").count(), 3);
}

#[test]
fn no_case_is_opened_again_beside_another_of_the_same_hazard() {
    let mut street = street();
    let fall = street.fall(1, "f").alert_id;
    street.handle(&fall);
    street.reads(1, "s", "sos", 1.0);
    let sos = street.newest().alert_id;
    let group = vec!["fall".to_owned(), "sos".to_owned()];
    street.link(Linkage { version: 1, same_hazard: vec![group], ..Linkage::default() });
    let said = street.try_step(CaseStep::new(&fall, Action::Reopen, "wang")).unwrap_err();
    assert!(said.contains(&sos), "{said}");
}
