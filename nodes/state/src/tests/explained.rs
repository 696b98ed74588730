//! What an outage explains.

use crate::{Command, State};
use cases::{Action, CaseStep, Raise, Work};
use schema::{At, Condition, Severity};

const NOW_US: i64 = 1_790_000_000_000_000;

fn raise(place: &str, parent: &str) -> Raise {
    Raise {
        kind: "offline".to_owned(),
        severity: Severity::Major,
        level: 1,
        dwelling: String::new(),
        resident: place.to_owned(),
        evidence: vec![format!("e-{place}")],
        event_us: 0,
        model: String::new(),
        version: String::new(),
        reason: "no heartbeat".into(),
        devices: Vec::new(),
        suppressed_by: parent.to_owned(),
    }
}

#[test]
fn what_an_outage_explains_tells_nobody_until_the_outage_is_over() {
    let mut state = State::founded();
    let at = |index| At { index, term: 1, time_us: NOW_US };
    state.apply(at(1), &[Command::Tick.encode()]).unwrap();
    let parent = state.write_cases(|cases| cases.raise(at(2), raise("building:b1", "")));
    let told = state.cases.casework.outbox.len();
    let over = state.write_cases(|cases| cases.raise(at(2), raise("d1", &parent)));
    let firing = state.write_cases(|cases| cases.raise(at(2), raise("d2", &parent)));
    let late = state.write_cases(|cases| cases.raise(at(2), raise("d3", "")));
    assert_eq!(state.cases.casework.outbox.len(), told + 1);
    state.write_cases(|cases| cases.suppress(at(3), &late, &parent));
    assert_eq!(state.cases.casework.outbox.len(), told, "what was not sent yet is withdrawn");
    state.write_cases(|cases| cases.set_condition(at(3), &over, Condition::Cleared));
    state.write_cases(|cases| {
        cases.correct(at(3), &firing, (Condition::Firing, NOW_US - 1), "a late heartbeat");
    });
    let day = At { time_us: NOW_US + 86_000_000_000, ..at(4) };
    state.apply(day, &[Command::Tick.encode()]).unwrap();
    for id in [&over, &firing, &late] {
        let alert = state.cases.alerts.get(id).unwrap();
        assert_eq!((alert.due_us, alert.told.len() <= 1, alert.turn), (0, true, 1), "{id}");
    }
    let actions = [Action::Ack, Action::Dispatch, Action::Feedback, Action::Close];
    for (index, action) in (5..).zip(actions) {
        let step = CaseStep {
            outcome: "handled".to_owned(),
            ..CaseStep::new(&parent, action, "electrician")
        };
        let step = Command::StepCase(Box::new(step));
        let later = At { time_us: NOW_US + 86_000_000_000, ..at(index) };
        state.apply(later, &[step.encode()]).unwrap();
    }
    let alert = |id: &str| state.cases.alerts.get(id).unwrap();
    assert_eq!(alert(&parent).work, Work::Closed);
    assert_eq!(
        (alert(&over).work, alert(&over).merged_into.as_str()),
        (Work::Closed, parent.as_str())
    );
    for id in [&firing, &late] {
        assert_eq!((alert(id).suppressed_by.as_str(), alert(id).work), ("", Work::L1Notified));
        assert!(alert(id).due_us > state.clock_us);
    }
    let lines = &alert(&firing).history;
    let corrected = lines.iter().find(|line| line.reason.starts_with("corrected")).unwrap();
    assert_eq!((corrected.event_us, corrected.at_us), (NOW_US - 1, NOW_US));
}
