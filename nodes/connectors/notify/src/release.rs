//! Which of the notices that a restore held back still go out once they are released.
//!
//! The backup is older than the disaster: what waited in it may have been sent since, and its cases may be
//! over. So nobody hears of what is over, each hears of a case once, by the newest word, and relatives and
//! neighbours only of what is fresh. Whose work it is hears of every case that is still open here.

use crate::hold::{Hold, Restored};
use cases::{Alert, Notice, hears_the_minimum};
use schema::Condition;
use state::State;
use std::collections::BTreeSet;

/// Relatives and neighbours do not hear for the first time of a case that is older than this.
const FRESH_US: i64 = 3_600_000_000;

/// What waits, and what of it goes out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Going {
    pub(super) waiting: u64,
    pub(super) sending: u64,
    pub(super) people: u64,
    pub(super) cases: u64,
}

pub(super) fn going(state: &State, released_us: i64, only_new: bool) -> Going {
    let outbox = &state.cases().casework.outbox;
    let (mut people, mut cases) = (BTreeSet::new(), BTreeSet::new());
    let mut sending = 0;
    for notice in outbox.ready(i64::MAX).filter(|it| still_goes(state, it, released_us, only_new)) {
        sending += 1;
        people.insert(notice.person.as_str());
        cases.insert(notice.alert_id.as_str());
    }
    Going {
        waiting: outbox.len() as u64,
        sending,
        people: people.len() as u64,
        cases: cases.len() as u64,
    }
}

/// Whether a notice may be sent now, in a cluster that comes from this restore.
pub(super) fn goes(state: &State, notice: &Notice, restored: &Restored, hold: &Hold) -> bool {
    if restored.exempts(notice.at_us) {
        return true;
    }
    if !restored.is_held() {
        return still_goes(state, notice, restored.released_us, restored.only_new);
    }
    let Some(alert) = state.cases().alerts.get(&notice.alert_id).filter(|_| restored.sends_new)
    else {
        return false;
    };
    let mut renewed = hold.renewed.lock();
    if is_renewed(alert, restored) {
        renewed.insert(alert.alert_id.clone());
    }
    renewed.contains(&alert.alert_id) && still_goes(state, notice, restored.restored_us, false)
}

/// An alarm that joins an unanswered case makes no notice, and at most a line of its history, because people are
/// taken to know of the case. Here nobody has been reached since the restore.
fn is_renewed(alert: &Alert, restored: &Restored) -> bool {
    let last_line = alert.history.last().map_or(0, |it| it.log_index);
    let has_new_line =
        alert.last_new_alarm().is_some_and(|it| it.log_index > restored.restored_index);
    alert.condition == Condition::Firing
        && (has_new_line || alert.log_index > last_line.max(restored.restored_index))
        && alert.told.iter().all(|it| it.reached_us < restored.restored_us)
}

/// Whether a notice is still worth sending after a release at this time.
fn still_goes(state: &State, notice: &Notice, released_us: i64, only_new: bool) -> bool {
    if notice.at_us >= released_us {
        return true;
    }
    let Some(alert) = state.cases().alerts.get(&notice.alert_id).filter(|alert| alert.is_open())
    else {
        return false;
    };
    let of_case = state.cases().casework.outbox.of_alert(&notice.alert_id);
    let theirs = of_case.filter(|other| other.person == notice.person);
    let is_newest = theirs.map(|other| other.step).max() == Some(notice.step);
    if only_new || !is_newest || !alert.suppressed_by.is_empty() {
        return false;
    }
    let told = alert.told.iter().filter(|told| told.person == notice.person);
    let reached_us = told.map(|told| told.reached_us).max().unwrap_or(0);
    let is_work = !hears_the_minimum(&notice.role, notice.level) || alert.assignee == notice.person;
    if is_work {
        // What went out since the release was newer than this.
        return reached_us < released_us;
    }
    reached_us == 0 && released_us - alert.opened_us <= FRESH_US
}

#[cfg(test)]
mod tests {
    use super::*;
    use cases::{Action, CaseStep, Delivery};
    use rules::{AlertRule, RulePush, Rules};
    use schema::table::{Cell, encode_row};
    use schema::{At, Event, Severity, civil};
    use state::Command;

    const NOW_US: i64 = 1_790_000_000_000_000;
    const MINUTE_US: i64 = 60_000_000;

    /// A home with a resident whose daughter may know, and a button that was pressed.
    struct Home {
        state: State,
        index: u64,
        now_us: i64,
    }

    impl Home {
        fn that_called() -> Self {
            let mut home = Self { state: State::founded(), index: 0, now_us: NOW_US };
            let sos = AlertRule::counting(("sos", "sos"), 1.0, (1, 60), (Severity::Critical, 3));
            let rules = Rules { alerts: vec![sos], ..Rules::bare() };
            home.done(&Command::PushRules(Box::new(RulePush::new(&rules, "test", "one rule"))));
            let text = |value: &str| Cell::text(value);
            let lives = ("dwelling_id", text("w1"));
            home.put("dwelling", std::slice::from_ref(&lives));
            home.put("household", &[("household_id", text("h1")), lives.clone()]);
            home.put("resident", &[("resident_key", text("r1")), ("household_id", text("h1"))]);
            home.put("device", &[("device_id", text("b1")), lives]);
            let daughter = [
                ("resident_key", text("r1")),
                ("other_key", text("daughter")),
                ("kind", text("child")),
                ("consent", Cell::Bool(true)),
            ];
            home.put("relation", &daughter);
            let event = Event {
                event_id: "1".to_owned(),
                device_id: "b1".to_owned(),
                kind: "sos".to_owned(),
                event_time_us: NOW_US,
                value: 1.0,
                source: "gateway".to_owned(),
                ..Event::default()
            };
            home.done(&Command::IngestEvents { events: vec![event] });
            home
        }

        fn done(&mut self, command: &Command) {
            self.index += 1;
            let at = At { index: self.index, term: 1, time_us: self.now_us };
            self.state.apply(at, &[command.encode()]).unwrap();
        }

        fn put(&mut self, table: &str, cells: &[(&str, Cell)]) {
            let table = civil::table(table).unwrap();
            let rows = vec![encode_row(&table.row(cells).unwrap()).unwrap()];
            self.done(&Command::UpsertRows { table: table.name.to_owned(), rows });
        }

        fn wait(&mut self, minutes: i64) {
            for _ in 0..minutes {
                self.now_us += MINUTE_US;
                self.done(&Command::Tick);
            }
        }

        /// Whom a release now calls.
        fn called(&self, only_new: bool) -> Vec<&str> {
            let waiting = self.state.cases().casework.outbox.ready(i64::MAX);
            let goes = waiting.filter(|it| still_goes(&self.state, it, self.now_us + 1, only_new));
            let mut called: Vec<&str> = goes.map(|notice| notice.person.as_str()).collect();
            called.sort_unstable();
            called
        }

        fn deliver(&mut self) {
            let waiting = self.state.cases().casework.outbox.ready(i64::MAX);
            let deliveries = waiting.map(|notice| Delivery {
                notice_id: notice.notice_id.clone(),
                attempt: notice.attempts + 1,
                provider_id: Some("p".to_owned()),
                error: schema::Text::default(),
            });
            let deliveries = deliveries.collect();
            self.done(&Command::RecordDeliveries(deliveries));
        }
    }

    #[test]
    fn each_hears_once_of_what_is_open_and_the_family_only_of_what_is_fresh() {
        let mut home = Home::that_called();
        home.wait(2);
        assert!(home.state.cases().casework.outbox.len() > 2, "several for the centre");
        assert_eq!(home.called(false), ["centre", "daughter"]);
        assert!(home.called(true).is_empty());
        let found = going(&home.state, home.now_us + 1, false);
        assert_eq!((found.sending, found.people, found.cases), (2, 2, 1));
        home.wait(60);
        assert_eq!(home.called(false), ["centre"]);
        // What comes after the release is none of its business.
        let newest = home.state.cases().casework.outbox.ready(i64::MAX).next().unwrap();
        assert!(still_goes(&home.state, newest, 0, true));
    }

    #[test]
    fn who_was_told_before_is_called_again_only_where_it_is_their_work() {
        let mut home = Home::that_called();
        home.deliver();
        home.wait(5);
        assert_eq!(home.called(false), ["centre"], "nobody has taken it");
        let id = home.state.cases().alerts.iter().next().unwrap().alert_id.clone();
        for action in [Action::Ack, Action::Feedback, Action::Close] {
            let outcome = "false_alarm".to_owned();
            let step = CaseStep { outcome, ..CaseStep::new(&id, action, "li") };
            home.done(&Command::StepCase(Box::new(step)));
        }
        assert!(!home.state.cases().casework.outbox.is_empty(), "they would hear that it is over");
        assert!(home.called(false).is_empty());
    }
}
