//! A hazard goes on or returns: which case that is, and whom it is told to.

use crate::{Command, Reply, State};
use cases::{
    Action, Alert, CaseStep, Delivery, Linkage, Notice, RULES, Raise, Scope, SilenceWanted, Work,
};
use schema::table::{Cell, encode_row};
use schema::{At, Event, Severity, civil};
use std::sync::Arc;

const SECOND_US: i64 = 1_000_000;
const DONE: [Action; 3] = [Action::Ack, Action::Dispatch, Action::Feedback];

/// The home `w1` and what happens there.
struct Home {
    state: State,
    at: At,
}

/// Detectors `s1` and `s2`, heard by the gateway `g1`, and a door's sensor `d2`, heard by `g2`. At each level
/// there is one to tell.
fn home() -> Home {
    let at = At { index: 0, term: 1, time_us: 1_790_000_000 * SECOND_US };
    let mut home = Home { state: State::founded(), at };
    let fallback = ["daughter", "leader", "centre"].map(str::to_owned);
    home.state.cases.casework.linkage = Arc::new(Linkage { fallback, ..Linkage::default() });
    for (device, source) in [("s1", "g1"), ("s2", "g1"), ("d2", "g2")] {
        let table = civil::table("device").unwrap();
        let mut row = vec![Cell::Null; table.columns.len()];
        row[table.position("device_id").unwrap()] = Cell::text(device);
        row[table.position("dwelling_id").unwrap()] = Cell::text("w1");
        let rows = vec![encode_row(&row).unwrap()];
        home.done(&Command::UpsertRows { table: table.name.to_owned(), rows });
        let event = Event {
            event_id: format!("first of {device}"),
            device_id: device.to_owned(),
            kind: "heartbeat".to_owned(),
            event_time_us: home.at.time_us,
            value: 1.0,
            source: source.to_owned(),
            ..Event::default()
        };
        home.done(&Command::IngestEvents { events: vec![event] });
    }
    home
}

impl Home {
    fn done(&mut self, command: &Command) -> Reply {
        self.at.index += 1;
        let replies = self.state.apply(self.at, &[command.encode()]).unwrap();
        Reply::decode(&replies[0]).unwrap()
    }

    fn wait_s(&mut self, seconds: i64) {
        self.at.time_us += seconds * SECOND_US;
        self.done(&Command::Tick);
    }

    /// A rule fires on the word of these devices, a second after what was before.
    fn fires(&mut self, kind: &str, devices: &[&str]) -> String {
        self.fires_in("w1", kind, devices)
    }

    fn fires_in(&mut self, dwelling: &str, kind: &str, devices: &[&str]) -> String {
        self.wait_s(1);
        let severity = match kind {
            "fall" => Severity::Major,
            "gas_trace" => Severity::Minor,
            _ => Severity::Critical,
        };
        let raise = Raise {
            kind: kind.to_owned(),
            severity,
            level: 1,
            dwelling: dwelling.to_owned(),
            resident: String::new(),
            evidence: vec![format!("e{}", self.at.index)],
            event_us: 0,
            model: RULES.to_owned(),
            version: String::new(),
            reason: schema::Text::default(),
            devices: devices.iter().map(|each| (*each).to_owned()).collect(),
            suppressed_by: String::new(),
        };
        self.state.write_cases(|cases| cases.raise(self.at, raise))
    }

    fn try_step(&mut self, step: CaseStep) {
        let reply = self.done(&Command::StepCase(Box::new(step)));
        assert!(matches!(reply, Reply::Alert(_)), "{reply:?}");
    }

    fn steps(&mut self, id: &str, actions: &[Action]) {
        for action in actions {
            let outcome = if *action == Action::Close { "handled" } else { "" }.to_owned();
            self.try_step(CaseStep { outcome, ..CaseStep::new(id, *action, "wang") });
        }
    }

    fn merge(&mut self, id: &str, into: &str) {
        let into = into.to_owned();
        self.try_step(CaseStep { into, ..CaseStep::new(id, Action::Merge, "wang") });
    }

    fn silence(&mut self, scope: Scope, key: &str, for_s: u32) {
        let mut wanted = SilenceWanted::new((scope, key), for_s, "fitter", "new detector");
        wanted.kinds = ["smoke", "gas_leak", "sos", "fall"].map(str::to_owned).into();
        let reply = self.done(&Command::BeginSilence(Box::new(wanted)));
        assert!(matches!(reply, Reply::Silence(_)), "{reply:?}");
    }

    /// The provider takes everything that waits, or nothing.
    fn answers(&mut self, provider_id: Option<&str>) {
        let waiting = self.state.cases.casework.outbox.ready(i64::MAX);
        let of = |notice: &Arc<Notice>| Delivery {
            notice_id: notice.notice_id.clone(),
            attempt: notice.attempts + 1,
            provider_id: provider_id.map(str::to_owned),
            error: schema::Text::default(),
        };
        let deliveries = waiting.map(of).collect();
        self.done(&Command::RecordDeliveries(deliveries));
    }

    fn alert(&self, id: &str) -> &Alert {
        self.state.cases.alerts.get(id).unwrap()
    }

    /// Who waits to hear what of a case.
    fn waiting<'a>(&'a self, id: &'a str) -> Vec<(&'a str, &'a str)> {
        let waiting = self.state.cases.casework.outbox.of_alert(id);
        let mut waiting: Vec<_> =
            waiting.map(|each| (each.person.as_str(), each.what.as_str())).collect();
        waiting.sort_unstable();
        waiting
    }
}

#[test]
fn what_still_fires_is_told_though_another_sensor_of_the_home_is_silenced() {
    let mut home = home();
    home.silence(Scope::Device, "s1", 600);
    home.silence(Scope::Gateway, "g2", 7_200);
    let id = home.fires("smoke", &["s1"]);
    assert!(home.waiting(&id).is_empty());
    home.wait_s(600);
    assert_eq!(home.waiting(&id), [("centre", "raised"), ("daughter", "raised")]);
    assert_eq!(home.alert(&id).suppressed_by, "");
}

#[test]
fn a_case_of_two_detectors_is_told_when_one_of_them_is_not_silenced_any_more() {
    let mut home = home();
    for (device, for_s) in [("s1", 600), ("s1", 7_200), ("s2", 600)] {
        home.silence(Scope::Device, device, for_s);
    }
    let alone = home.fires("gas_leak", &["s1"]);
    let both = home.fires("smoke", &["s1", "s2"]);
    home.wait_s(600);
    assert!(home.waiting(&alone).is_empty(), "the second silence goes on");
    assert_eq!(home.waiting(&both).len(), 2);
}

#[test]
fn nobody_hears_that_it_is_over_after_it_has_returned() {
    let mut home = home();
    let id = home.fires("gas_leak", &["s1"]);
    home.steps(&id, &[Action::Escalate]);
    home.answers(Some("p"));
    home.steps(&id, &DONE);
    home.steps(&id, &[Action::Close]);
    let all = |what| ["centre", "daughter", "leader"].map(|who| (who, what));
    assert_eq!(home.waiting(&id), all("closed"));
    home.answers(None);
    assert_eq!(home.fires("gas_leak", &["s1"]), id);
    assert_eq!(home.waiting(&id), [("centre", "reopened"), ("daughter", "reopened")]);
    // Who was told before and not now hears the end, once it is one.
    home.answers(Some("p"));
    home.steps(&id, &DONE);
    home.steps(&id, &[Action::Close]);
    assert_eq!(home.waiting(&id), all("closed"));
}

#[test]
fn a_new_round_tells_nobody_twice_and_leaves_nobody_out() {
    let mut home = home();
    let id = home.fires("gas_leak", &["s1"]);
    home.steps(&id, &[Action::Escalate]);
    home.answers(None);
    home.steps(&id, &DONE);
    assert_eq!(home.fires("gas_leak", &["s1"]), id);
    let told = [("centre", "reopened"), ("daughter", "reopened"), ("leader", "escalated")];
    assert_eq!(home.waiting(&id), told);
}

#[test]
fn what_was_merged_is_of_the_same_case_until_that_is_closed() {
    for (into, merged) in [("sos", "fall"), ("fall", "sos")] {
        let mut home = home();
        let id = home.fires(into, &["s1"]);
        let other = home.fires(merged, &["s1"]);
        home.merge(&other, &id);
        home.steps(&id, &DONE);
        for _ in 0..3 {
            assert_eq!(home.fires("fall", &["s1"]), id, "{merged} into {into}");
        }
        assert_eq!((home.alert(&id).reopened, home.alert(&id).work), (1, Work::L1Notified));
        home.steps(&id, &DONE);
        home.steps(&id, &[Action::Close]);
        home.wait_s(1);
        home.steps(&id, &[Action::Reopen]);
        assert_ne!(home.fires("fall", &["s1"]), id, "opened again it stands for nothing else");
    }
}

#[test]
fn what_was_merged_in_a_silence_is_one_case_after_it() {
    let mut home = home();
    home.silence(Scope::Device, "s1", 600);
    let id = home.fires("sos", &["s1"]);
    let fall = home.fires("fall", &["s1"]);
    home.merge(&fall, &id);
    home.wait_s(600);
    assert_eq!(home.alert(&id).work, Work::L1Notified);
    assert_eq!(home.fires("fall", &["s1"]), id);
}

#[test]
fn a_trace_that_returns_as_a_leak_is_the_same_case() {
    let mut home = home();
    let id = home.fires("gas_trace", &["s1"]);
    home.steps(&id, &DONE);
    home.steps(&id, &[Action::Close]);
    home.wait_s(600);
    assert_eq!(home.fires("gas_leak", &["s1"]), id);
    assert_eq!((home.alert(&id).kind.as_str(), home.alert(&id).reopened), ("gas_leak", 1));
    assert!(home.state.cases.alerts.closed_last_at("gas_trace", "w1").is_none(), "it is open");
    home.steps(&id, &DONE);
    home.steps(&id, &[Action::Close]);
    home.wait_s(600);
    let trace = home.fires("gas_trace", &["s1"]);
    assert_ne!(trace, id, "nobody is called out for the leak again");
    assert_eq!(home.alert(&trace).severity, Severity::Minor);
}

/// Smoke in two homes is one fire, until the other home is told of alone.
#[test]
fn another_round_in_another_home_hides_nothing_here() {
    let mut home = home();
    let there = home.fires_in("w2", "smoke", &[]);
    let here = home.fires("smoke", &["s1"]);
    home.merge(&here, &there);
    assert_eq!(home.state.open_case("smoke", "w1").as_ref(), Some(&there));
    home.steps(&there, &DONE);
    assert_eq!(home.fires_in("w2", "smoke", &[]), there);
    assert_eq!(home.state.open_case("smoke", "w1"), None);
    let again = home.fires("smoke", &["s1"]);
    assert_ne!(again, there);
    assert_eq!(home.waiting(&again).len(), 2);
}

#[test]
fn a_late_line_of_an_old_case_makes_it_no_newer() {
    let mut home = home();
    let mut closed = || {
        home.wait_s(1_000);
        let id = home.fires("smoke", &["s1"]);
        home.steps(&id, &DONE);
        home.steps(&id, &[Action::Close]);
        id
    };
    let (old, new) = (closed(), closed());
    assert_ne!(old, new);
    let late = home.alert(&old).clone();
    home.state.write_cases(|cases| cases.keep_alert(late));
    assert_eq!(home.fires("smoke", &["s1"]), new);
}
