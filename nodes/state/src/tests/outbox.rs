//! An outbox that is full.

use crate::State;
use cases::{Notice, Raise, WAITING_MAX};
use schema::{At, Severity};

fn raise(place: &str, severity: Severity) -> Raise {
    Raise {
        kind: "sos".to_owned(),
        severity,
        level: 1,
        dwelling: String::new(),
        resident: place.to_owned(),
        evidence: Vec::new(),
        event_us: 0,
        model: String::new(),
        version: String::new(),
        reason: schema::Text::default(),
        devices: Vec::new(),
        suppressed_by: String::new(),
    }
}

#[test]
fn a_full_outbox_has_room_for_what_is_graver_and_never_says_told_of_who_was_not() {
    let mut state = State::founded();
    state.clock_us = 1_790_000_000_000_000;
    let at = At { index: 1, term: 1, time_us: state.clock_us };
    let first = state.write_cases(|cases| cases.raise(at, raise("r1", Severity::Minor)));
    let notice = state.cases.casework.outbox.of_alert(&first).next().unwrap().clone();
    for n in state.cases.casework.outbox.len()..WAITING_MAX {
        state.cases.casework.outbox.put(Notice { notice_id: format!("a.2.{n}"), ..notice.clone() });
    }
    let minor = state.write_cases(|cases| cases.raise(at, raise("r2", Severity::Minor)));
    let minor = state.cases.alerts.get(&minor).unwrap();
    assert_eq!((minor.level, minor.told.len(), minor.told_us), (0, 0, [0; 3]));
    let said = &minor.history.last().unwrap().reason;
    assert!(said.contains("centre (fallback) not told, the outbox is full"), "{said}");
    assert!(minor.due_us > 0, "the next level is tried in its time");
    let grave = state.write_cases(|cases| cases.raise(at, raise("r3", Severity::Critical)));
    assert_eq!(state.cases.casework.outbox.of_alert(&grave).count(), 1);
    assert_eq!(state.cases.casework.outbox.len(), WAITING_MAX);
    let grave = state.cases.alerts.get(&grave).unwrap();
    assert!(!grave.history.last().unwrap().reason.contains("not told"));
}
