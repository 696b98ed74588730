//! Every alarm ends in one recorded result: a case, a hold or a fault.

use super::street::{SECOND_US, Street, device, row, street};
use cases::{Action, CaseStep, Scope, SilenceMode, SilenceWanted};
use proptest::prelude::*;
use schema::calendar::{DAY_US, HOUR_US, MINUTE_US};
use schema::table::Cell;
use schema::{Condition, Event, Severity, marks};
use state::{Command, UnreadableMessage};
use std::collections::BTreeSet;

fn event(street: &Street, device: &str, kind: &str, ago_us: i64) -> Event {
    Event {
        event_id: format!("e{}-{device}-{kind}-{ago_us}", street.state.applied()),
        device_id: device.to_owned(),
        kind: kind.to_owned(),
        event_time_us: street.now_us - ago_us,
        value: 1.0,
        source: "gateway".to_owned(),
        ..Event::default()
    }
}

fn marked(event: Event, mark: &str) -> Event {
    Event { attributes: [(mark.to_owned(), "no valid value".to_owned())].into(), ..event }
}

fn send(street: &mut Street, events: Vec<Event>) {
    street.done(&Command::IngestEvents { events });
}

fn open_cases(street: &Street) -> usize {
    street.state.cases().alerts.iter().filter(|it| it.is_open()).count()
}

#[test]
fn alarms_in_a_backlog_open_late_cases() {
    for kind in ["sos", "fall", "gas.alarm", "heart_high.alarm", "water.alarm"] {
        for (ago_us, late) in
            [(HOUR_US, "1 h 0 min late"), (7 * HOUR_US, "7 h 0 min late"), (30 * DAY_US, "clock")]
        {
            let mut street = street();
            let events = vec![
                event(&street, "d1", kind, ago_us),
                event(&street, "d1", "heartbeat", ago_us / 2),
            ];
            send(&mut street, events);
            let case = street.newest();
            assert!(cases::doubt_of(&case).unwrap().contains(late), "{kind} {ago_us}: {case:?}");
            assert_eq!(street.written("alarm_result", "alert_id"), [case.alert_id]);
        }
    }
}

#[test]
fn an_old_revocation_clears_the_late_case_and_an_older_one_does_not() {
    for (ago_us, condition) in
        [(8 * HOUR_US, Condition::Cleared), (10 * HOUR_US, Condition::Firing)]
    {
        let mut street = street();
        let over = Event { value: 0.0, ..event(&street, "d1", "gas.alarm", ago_us) };
        let events = vec![event(&street, "d1", "gas.alarm", 9 * HOUR_US), over];
        send(&mut street, events);
        assert_eq!(street.newest().condition, condition);
        assert!(street.rings(&street.newest().alert_id));
    }
}

#[test]
fn a_replay_is_no_alarm_and_a_faint_press_is_one() {
    let mut street = street();
    let replay = marked(event(&street, "d1", "sos", HOUR_US), "replay");
    send(&mut street, vec![replay]);
    assert_eq!(open_cases(&street), 0);
    let faint = Event { value: 0.5, ..event(&street, "d1", "sos", 0) };
    send(&mut street, vec![faint]);
    assert_eq!(street.written("alarm_result", "result"), ["case"]);
}

#[test]
fn a_flood_of_doubtful_alarms_is_one_case_and_hides_no_other_alarm() {
    let mut street = street();
    let flood = (0..500).map(|n| marked(event(&street, &format!("x{n}"), "sos", 0), marks::DOUBT));
    let flood = flood.collect();
    send(&mut street, flood);
    let case = street.state.cases().alerts.open_at("device_fault", "gateway:gateway").unwrap();
    assert!(street.rings(&case.alert_id));
    assert_eq!(open_cases(&street), 11);
    let results = street.written("alarm_result", "result");
    assert_eq!((results.len(), results.iter().filter(|it| *it == "fault").count()), (500, 490));
    street.restart();
    let doubtful = |street: &Street, device| marked(event(street, device, "sos", 0), marks::DOUBT);
    let events =
        vec![doubtful(&street, "d1"), event(&street, "sound", "sos", 0), doubtful(&street, "y")];
    send(&mut street, events);
    assert_eq!(open_cases(&street), 13, "a known home and a sound alarm get their own");
    street.wait_s(601);
    let after_pause = doubtful(&street, "z");
    send(&mut street, vec![after_pause]);
    assert_eq!(open_cases(&street), 14);
}

#[test]
fn an_upload_of_history_is_one_case_that_lists_the_homes_devices() {
    let mut street = street();
    let old =
        ["d1", "d2"].map(|device| marked(event(&street, device, "sos", 40 * DAY_US), marks::BULK));
    send(&mut street, old.into());
    assert_eq!(open_cases(&street), 1);
    assert_eq!(street.written("alarm_result", "dwelling_id"), ["w1", "w2"]);
    assert!(street.newest().history.iter().any(|it| it.reason.ends_with("d2: sos")));
}

#[test]
fn an_unreadable_message_is_a_fault_of_its_home_or_else_of_its_source() {
    let mut street = street();
    let mut report = |id: &str, device: &str, is_urgent| {
        let (source, id, device_id) = ("gw".to_owned(), id.to_owned(), device.to_owned());
        street.done(&Command::ReportUnreadable(vec![UnreadableMessage {
            source,
            id,
            device_id,
            is_urgent,
        }]));
        let case = street.newest();
        (case.subject().to_owned(), case.severity)
    };
    assert_eq!(report("a", "d1", false), ("w1".to_owned(), Severity::Minor));
    assert_eq!(report("b", "", false), ("gateway:gw".to_owned(), Severity::Minor));
    assert_eq!(report("c", "nobody's", true), ("gateway:gw".to_owned(), Severity::Critical));
    assert!(street.rings(&street.newest().alert_id));
    assert_eq!(street.written("alarm_result", "result"), ["fault"; 3]);
}

const HOMES: usize = 4;
/// Kinds of events with the kinds of their cases.
const ALARMS: [(&str, &str); 4] =
    [("sos", "sos"), ("fall", "fall"), ("gas.alarm", "gas_leak"), ("heat.alarm", "smoke")];

#[derive(Clone, Debug)]
enum Step {
    Alarm {
        home: usize,
        kind: usize,
        ago_us: i64,
        is_flawed: bool,
        in_backlog: bool,
        is_revoked: bool,
    },
    /// The last request comes again.
    Retry,
    Silence {
        home: usize,
        kind: Option<usize>,
        is_test: bool,
    },
    /// An officer closes every open case that has rung.
    Close,
    Wait(i64),
    Restart,
}

fn any_step() -> impl Strategy<Value = Step> {
    let ago_us = prop::sample::select(vec![
        -2 * HOUR_US,
        0,
        0,
        MINUTE_US,
        3 * HOUR_US,
        7 * HOUR_US,
        3 * DAY_US,
        20 * DAY_US,
        9_000 * DAY_US,
    ]);
    let alarm = (0..HOMES, 0..ALARMS.len(), ago_us, any::<[bool; 3]>()).prop_map(
        |(home, kind, ago_us, [is_flawed, in_backlog, is_revoked])| Step::Alarm {
            home,
            kind,
            ago_us,
            is_flawed,
            in_backlog,
            is_revoked,
        },
    );
    let silence = (0..HOMES, prop::option::of(0..ALARMS.len()), any::<bool>())
        .prop_map(|(home, kind, is_test)| Step::Silence { home, kind, is_test });
    prop_oneof![
        6 => alarm,
        2 => silence,
        1 => Just(Step::Retry),
        2 => Just(Step::Close),
        2 => prop::sample::select(vec![1, 90, 1_000, 90_000]).prop_map(Step::Wait),
        1 => Just(Step::Restart),
    ]
}

fn close_all(street: &mut Street) {
    let open =
        street.state.cases().alerts.iter().filter(|it| it.is_open() && it.suppressed_by.is_empty());
    for id in open.map(|it| it.alert_id.clone()).collect::<Vec<_>>() {
        for action in [Action::Ack, Action::Feedback, Action::Close] {
            let outcome = if action == Action::Ack { "" } else { "false_alarm" }.to_owned();
            street.try_step(CaseStep { outcome, ..CaseStep::new(&id, action, "wang") }).unwrap();
        }
    }
}

/// Checks the result of the alarm that was just sent, and returns its case.
fn check_result(street: &Street, alarm: &Event, kind: &str) -> String {
    let last = |column| street.written("alarm_result", column).pop().unwrap();
    assert_eq!(last("event_id"), alarm.event_id);
    let case = street.alert(&last("alert_id"));
    assert!(case.is_open(), "{alarm:?} ended in {case:?}");
    match last("result").as_str() {
        "held" => {
            let silence = street.state.cases().casework.silences.get(&last("held_by")).unwrap();
            assert_eq!(silence.wanted.kinds, [kind]);
        }
        "case" => assert!(case.kind == kind && street.rings(&case.alert_id), "{case:?}"),
        _ => assert!(case.kind == "device_fault" && street.rings(&case.alert_id), "{case:?}"),
    }
    case.alert_id
}

fn live_through(steps: Vec<Step>) {
    let mut street = street();
    for home in 3..=HOMES {
        street.done(&row("dwelling", &[("dwelling_id", Cell::Text(format!("w{home}")))]));
        street.done(&device(&format!("d{home}"), &format!("w{home}")));
    }
    let (mut last, mut sent, mut cases) = (Vec::new(), 0, BTreeSet::new());
    for step in steps {
        street.now_us += SECOND_US;
        match step {
            Step::Alarm { home, kind, ago_us, is_flawed, in_backlog, is_revoked } => {
                let (device, (kind, case)) = (format!("d{}", home + 1), ALARMS[kind]);
                let alarm = event(&street, &device, kind, ago_us);
                let alarm = if is_flawed { marked(alarm, marks::DOUBT) } else { alarm };
                let after_us = ago_us - ago_us.clamp(1, HOUR_US);
                last = vec![alarm.clone()];
                last.extend(in_backlog.then(|| event(&street, &device, "heartbeat", after_us)));
                last.extend(
                    is_revoked
                        .then(|| Event { value: 0.0, ..event(&street, &device, kind, after_us) }),
                );
                send(&mut street, last.clone());
                sent += 1;
                cases.insert(check_result(&street, &alarm, case));
            }
            // Without a clock, an equal message counts as a new press after a minute or two.
            Step::Retry
                if last.iter().all(|it| it.event_time_us > street.now_us - 100 * DAY_US) =>
            {
                send(&mut street, last.clone());
            }
            Step::Retry => {}
            Step::Silence { home, kind, is_test } => {
                let wanted = SilenceWanted {
                    kinds: kind.map(|it| ALARMS[it].1.to_owned()).into_iter().collect(),
                    mode: if is_test { SilenceMode::Test } else { SilenceMode::Maintenance },
                    ..SilenceWanted::new(
                        (Scope::Dwelling, &format!("w{}", home + 1)),
                        600,
                        "li",
                        "work",
                    )
                };
                street.done(&Command::BeginSilence(Box::new(wanted)));
            }
            Step::Close => close_all(&mut street),
            Step::Wait(seconds) => street.wait_s(seconds),
            Step::Restart => street.restart(),
        }
        assert_eq!(street.written("alarm_result", "result").len(), sent);
    }
    street.wait_s(600);
    let notified = street.written("notice", "alert_id");
    for case in cases.iter().map(|id| street.alert(id)) {
        let is_instant = ["sos", "fall"].contains(&case.kind.as_str());
        let was_test =
            case.closed_as == "test" && (is_instant || case.condition == Condition::Cleared);
        assert!(was_test || notified.contains(&case.alert_id), "nobody was notified of {case:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 200,
        rng_seed: proptest::test_runner::RngSeed::Fixed(1),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn every_alarm_has_one_result_and_somebody_is_notified(
        steps in prop::collection::vec(any_step(), 1..40),
    ) {
        live_through(steps);
    }
}
