//! An alarm gets through: past a level that cannot be reached, a silence, and a case that is taken already.

use super::street::{Street, street, street_at};
use cases::{Action, CaseStep, ReceiptStatus, Scope, SilenceWanted, Work};
use state::{Command, Level, Reply};

#[test]
fn levels_that_no_channel_reaches_are_skipped_at_once() {
    for (level, turns) in [(Level::NEWEST, [2, 3]), (Level::ATTRIBUTION, [1, 1])] {
        let mut street = street_at(level);
        let id = street.fall(1, "f").alert_id;
        for (told, turn) in (1..).zip(turns) {
            street.route(told, &[]);
            assert_eq!(street.alert(&id).turn, turn);
        }
        assert!(street.alert(&id).missed.is_empty());
        assert_eq!(street.waiting(&id).len(), usize::from(level == Level::NEWEST));
    }
}

#[test]
fn a_level_is_skipped_once_the_carrier_has_lost_every_notice() {
    let mut street = street();
    let id = street.fall(1, "f").alert_id;
    let references = ["daughter", "next door"].map(|it| street.reference(&id, it));
    street.route(1, &["c"]);
    street.deliver_all();
    for (reference, turn) in [(&references[0], 1), (&references[0], 1), (&references[1], 2)] {
        assert_eq!(street.report(reference, Some(ReceiptStatus::Failed), None), Reply::Done);
        assert_eq!(street.alert(&id).turn, turn);
    }
    let lines = street.written("alert_history", "reason");
    assert_eq!(lines.iter().filter(|it| *it == "receipt: daughter by c: failed").count(), 1);
}

#[test]
fn a_channel_that_keeps_failing_is_not_waited_for() {
    let mut street = street();
    let id = street.fall(1, "f").alert_id;
    street.route(1, &["c"]);
    let waiting = street.state.cases().casework.outbox.of_alert(&id);
    let notices: Vec<String> = waiting.map(|it| it.notice_id.clone()).collect();
    for (attempt, turn) in [(1, 1), (2, 1), (3, 2)] {
        for notice in &notices {
            street.delivery(notice, attempt, None);
        }
        assert_eq!(street.alert(&id).turn, turn);
    }
}

#[test]
fn a_new_press_on_a_taken_case_rings_until_it_is_acknowledged() {
    for kind in ["sos", "fall"] {
        let mut street = street();
        street.reads(1, "first", kind, 1.0);
        let id = street.newest().alert_id;
        let taken = street.steps(&id, &[Action::Ack, Action::Dispatch]);
        street.deliver_all();
        street.wait_s(120);
        assert!(!street.rings(&id));
        for press in ["second", "third"] {
            street.reads(1, press, kind, 1.0);
        }
        let again = street.alert(&id);
        assert!(street.rings(&id));
        assert_eq!((again.work, again.due_us), (Work::Dispatched, taken.due_us));
        assert_eq!(again.transitions, taken.transitions + 1);
        assert_eq!(again.history.last().unwrap().reason, format!("new alarm: {kind}"));
        assert!(street.waiting(&id).iter().any(|it| it.0 == "wang" && it.3 == "repeated"));
        assert_eq!(street.steps(&id, &[Action::Ack]).work, Work::Dispatched);
        assert!(!street.rings(&id));
        assert!(street.try_step(CaseStep::new(&id, Action::Ack, "wang")).is_err());
    }
}

#[test]
fn a_leak_that_goes_on_is_no_new_alarm() {
    let mut street = street();
    let id = street.gas(1, "g").alert_id;
    street.steps(&id, &[Action::Ack]);
    street.gas(1, "more");
    assert!(!street.rings(&id));
}

#[test]
fn a_fall_is_silenced_for_two_hours_at_most_and_a_new_one_ends_that() {
    let mut street = street();
    let id = street.fall(1, "f").alert_id;
    let silence = |silence_s| CaseStep { silence_s, ..CaseStep::new(&id, Action::Silence, "wang") };
    assert!(street.try_step(silence(7_201)).unwrap_err().contains("7200 seconds"));
    street.try_step(silence(7_200)).unwrap();
    street.wait_s(600);
    assert_eq!(street.fall(1, "again").silent_until_us, 0);
}

fn silence_home(street: &mut Street, kinds: &[&str]) -> Reply {
    let wanted = SilenceWanted::new((Scope::Dwelling, "w1"), 86_400, "wang", "painters");
    let kinds = kinds.iter().map(|it| (*it).to_owned()).collect();
    street.done(&Command::BeginSilence(Box::new(SilenceWanted { kinds, ..wanted })))
}

#[test]
fn a_silence_of_a_home_covers_falls_for_two_hours_only() {
    let mut street = street();
    assert!(matches!(silence_home(&mut street, &["fall"]), Reply::Refused(_)));
    assert!(matches!(silence_home(&mut street, &["fall", "water_leak"]), Reply::Silence(_)));
    street.wait_s(7_200);
    let id = street.fall(1, "f").alert_id;
    assert!(street.rings(&id));
}
