//! A critical case that nobody takes is repeated until somebody does.

use super::street::{SECOND_US, street};
use cases::{Action, Linkage};

#[test]
fn a_critical_case_that_nobody_takes_is_repeated_within_minutes_however_seldom_the_linkage_reminds()
{
    let mut street = street();
    street.link(Linkage { version: 1, reminder_s: 3_600, ..Linkage::default() });
    let raised = street.gas(1, "g");
    let id = raised.alert_id.clone();
    street.deliver_all();
    let mut reminders = 0;
    while street.now_us - raised.raised_us < 6 * 3_600 * SECOND_US {
        let left_us = street.alert(&id).due_us - street.now_us;
        assert!(left_us <= 180 * SECOND_US, "{} s of silence", left_us / SECOND_US);
        street.wait_s(left_us / SECOND_US);
        let waiting = street.waiting(&id);
        reminders += waiting.iter().filter(|each| each.3 == "reminder").count();
        assert_eq!(waiting.len(), 1, "{waiting:?}");
        street.deliver_all();
    }
    assert!(reminders > 100, "{reminders}");
    let alert = street.alert(&id);
    assert_eq!(alert.history[0].reason, raised.history[0].reason, "why it was raised stays");
    let lines = street.written("alert_history", "seq").len();
    assert_eq!(lines, alert.transitions as usize, "the table has every line");
    // Who takes it ends that.
    street.steps(&id, &[Action::Ack, Action::Dispatch]);
    street.wait_s(300);
    assert!(street.waiting(&id).is_empty(), "{:?}", street.waiting(&id));
}

#[test]
fn who_has_not_got_the_first_word_gets_no_heap_of_reminders() {
    let mut street = street();
    let id = street.gas(1, "g").alert_id;
    street.wait_s(60);
    street.wait_s(60);
    for _ in 0..100 {
        street.wait_s(180);
        let waiting = street.waiting(&id);
        let centre: Vec<_> = waiting.iter().filter(|each| each.0 == "centre").collect();
        assert_eq!((waiting.len(), centre.len()), (4, 1), "{waiting:?}");
        assert_eq!(centre[0].3, "reminder");
    }
}

#[test]
fn a_case_says_since_when_nobody_has_it_in_hand() {
    let mut street = street();
    let raised = street.fall(1, "f");
    let id = raised.alert_id.clone();
    street.wait_s(30);
    assert_eq!(street.alert(&id).unanswered_since_us(), raised.raised_us);
    assert_eq!(street.steps(&id, &[Action::Ack]).unanswered_since_us(), 0);
    let lapses_us = street.alert(&id).due_us;
    street.wait_s((lapses_us - street.now_us) / SECOND_US + 1);
    assert_eq!(street.alert(&id).work.as_str(), "l1_notified", "nobody was sent");
    assert_eq!(street.alert(&id).unanswered_since_us(), street.now_us);
    assert_eq!(street.handle(&id).unanswered_since_us(), 0);
}
