//! The replicated state as a function of its log: the same entries, the same bits.

use cases::{Action, Alert, CaseStep, Delivery, Work};
use features::Window;
use proptest::prelude::*;
use rules::Rules;
use schema::table::{Cell, encode_row};
use schema::{At, Change, Condition, EntityKind, Event, Kind, civil};
use state::{Command, Reply, State};

const NOW_US: i64 = 1_790_000_000_000_000;
const SECOND_US: i64 = 1_000_000;
const DWELLING: &str = "w1";
const RESIDENT: &str = "r1";

fn at(index: u64, time_us: i64) -> At {
    At { index, term: 1, time_us }
}

/// Applies one command at an index and a time and gives its reply.
fn apply(state: &mut State, index: u64, time_us: i64, command: &Command) -> Reply {
    let replies = state.apply(at(index, time_us), &[command.encode()]).unwrap();
    Reply::decode(&replies[0]).unwrap()
}

fn event(id: &str, kind: &str, value: f64, event_time_us: i64) -> Event {
    Event {
        event_id: id.to_owned(),
        device_id: "d1".to_owned(),
        kind: kind.to_owned(),
        event_time_us,
        value,
        source: "gateway".to_owned(),
        ..Event::default()
    }
}

fn ingest(events: impl IntoIterator<Item = Event>) -> Command {
    Command::IngestEvents { events: events.into_iter().collect() }
}

/// A row of a register with the given cells and nothing else.
fn row(table: &str, cells: &[(&str, Cell)]) -> Command {
    let table = civil::table(table).unwrap();
    let row = table.row(cells).unwrap();
    Command::UpsertRows { table: table.name.to_owned(), rows: vec![encode_row(&row).unwrap()] }
}

/// One resident in one dwelling with one device, at indexes 1 to 6.
fn street() -> State {
    let mut state = State::founded();
    let text = |value: &str| Cell::text(value);
    let rows = [
        row("grid", &[("grid_id", text("g1")), ("community", text("990101001001"))]),
        row("building", &[("building_id", text("b1")), ("grid_id", text("g1"))]),
        row("dwelling", &[("dwelling_id", text(DWELLING)), ("building_id", text("b1"))]),
        row("household", &[("household_id", text("h1")), ("dwelling_id", text(DWELLING))]),
        row("resident", &[("resident_key", text(RESIDENT)), ("household_id", text("h1"))]),
        row("device", &[("device_id", text("d1")), ("dwelling_id", text(DWELLING))]),
    ];
    for (index, command) in (1..).zip(&rows) {
        assert_eq!(apply(&mut state, index, NOW_US, command), Reply::Upserted { rows: 1 });
    }
    state
}

fn gas(state: &mut State, index: u64, id: &str, value: f64) -> Reply {
    let now_us = NOW_US + index as i64 * SECOND_US;
    apply(state, index, now_us, &ingest([event(id, "gas", value, now_us)]))
}

fn act(state: &mut State, index: u64, action: Action, outcome: &str, action_id: &str) -> Reply {
    let alert_id = state.cases().alerts.iter().next().unwrap().alert_id.clone();
    let (outcome, action_id) = (outcome.to_owned(), action_id.to_owned());
    let step = CaseStep { outcome, action_id, ..CaseStep::new(&alert_id, action, "centre") };
    let command = Command::StepCase(Box::new(step));
    apply(state, index, NOW_US + index as i64 * SECOND_US, &command)
}

#[test]
fn three_gas_readings_are_one_case_with_its_home() {
    let mut state = street();
    gas(&mut state, 10, "1", 8.0);
    gas(&mut state, 11, "2", 12.0);
    assert_eq!(state.cases().alerts.iter().count(), 0);
    gas(&mut state, 12, "3", 15.0);
    gas(&mut state, 13, "4", 15.0);
    let alerts: Vec<_> = state.cases().alerts.iter().cloned().collect();
    assert_eq!(alerts.len(), 1, "a hazard is one case");
    let alert = &alerts[0];
    assert_eq!(alert.evidence, ["1", "2", "3", "4"]);
    assert_eq!((alert.kind.as_str(), alert.level), ("gas_leak", 3));
    assert_eq!((alert.dwelling_id.as_str(), alert.resident_key.as_str()), (DWELLING, RESIDENT));
    assert_eq!(alert.region, "990101001001");
    assert_eq!(alert.work, Work::L1Notified);
    gas(&mut state, 14, "5", 0.5);
    assert_eq!(state.cases().alerts.iter().next().unwrap().condition, Condition::Cleared);
}

#[test]
fn readings_too_far_apart_or_too_low_raise_nothing() {
    let mut state = street();
    let day_us = 86_400 * SECOND_US;
    for (index, days) in (10..).zip([0, 2, 4, 6]) {
        let now_us = NOW_US + days * day_us;
        let reading = event(&format!("{index}"), "gas", 9.0, now_us);
        apply(&mut state, index, now_us, &ingest([reading]));
    }
    for index in 20..30 {
        gas(&mut state, index, &format!("low{index}"), 4.9);
    }
    assert_eq!(state.cases().alerts.iter().count(), 0);
}

#[test]
fn history_pages_nobody() {
    let mut state = street();
    let old_us = NOW_US - 8 * 86_400 * SECOND_US;
    let readings = (0..5).map(|n| Event {
        attributes: [(schema::event::REPLAY.to_owned(), "1".to_owned())].into(),
        ..event(&format!("old{n}"), "gas", 20.0, old_us + n)
    });
    let reply = apply(&mut state, 10, NOW_US, &ingest(readings));
    assert_eq!(reply, Reply::Ingested { accepted: 5, duplicates: 0 });
    assert_eq!(state.cases().alerts.iter().count(), 0);
    let recorded = state.take_changes();
    let Some(Change::Events(events)) = recorded.last() else { panic!("{recorded:?}") };
    assert_eq!(events.len(), 5, "it still is history");
}

#[test]
fn an_event_counts_once_however_often_it_comes() {
    let mut state = street();
    let now_us = NOW_US + 20 * SECOND_US;
    let door = || event("door-1", "door", 1.0, now_us);
    let reply = apply(&mut state, 20, now_us, &ingest([door(), door()]));
    assert_eq!(reply, Reply::Ingested { accepted: 1, duplicates: 1 });
    let reply = apply(&mut state, 21, now_us + 1, &ingest([door()]));
    assert_eq!(reply, Reply::Ingested { accepted: 0, duplicates: 1 });
    let doors = state.features().summary(
        EntityKind::Resident,
        RESIDENT,
        Some(Kind::Door),
        Some(Window::H1),
        now_us,
    );
    assert_eq!(doors.unwrap().count, 1);
}

#[test]
fn a_case_is_closed_only_through_feedback_and_a_repeat_changes_nothing() {
    let mut state = street();
    for (index, id) in (10..).zip(["1", "2", "3"]) {
        gas(&mut state, index, id, 9.0);
    }
    assert!(matches!(act(&mut state, 20, Action::Close, "handled", ""), Reply::Refused(_)));
    assert!(matches!(act(&mut state, 21, Action::Dispatch, "", ""), Reply::Refused(_)));
    let Reply::Alert(first) = act(&mut state, 22, Action::Ack, "", "x1") else { panic!("refused") };
    let Reply::Alert(again) = act(&mut state, 23, Action::Ack, "", "x1") else { panic!("refused") };
    assert_eq!(first, again);
    for (index, action) in (24..).zip([Action::Dispatch, Action::Arrive, Action::Feedback]) {
        assert!(matches!(act(&mut state, index, action, "", ""), Reply::Alert(_)));
    }
    assert!(
        matches!(act(&mut state, 28, Action::Close, "", ""), Reply::Refused(_)),
        "an outcome is needed"
    );
    let Reply::Alert(closed) = act(&mut state, 29, Action::Close, "pipe_replaced", "") else {
        panic!("refused")
    };
    assert_eq!((closed.work, closed.outcome.as_str()), (Work::Closed, "pipe_replaced"));
    assert_eq!(state.cases().alerts.open_count(), 0);
    // The next leak in the same home is the same case again, and later one of its own.
    for (index, id) in (30..).zip(["4", "5", "6"]) {
        gas(&mut state, index, id, 9.0);
    }
    assert_eq!((state.cases().alerts.iter().count(), state.cases().alerts.open_count()), (1, 1));
    let actions = [Action::Ack, Action::Dispatch, Action::Feedback];
    for (index, action) in (40..).zip(actions) {
        assert!(matches!(act(&mut state, index, action, "", ""), Reply::Alert(_)));
    }
    assert!(matches!(act(&mut state, 50, Action::Close, "handled", ""), Reply::Alert(_)));
    for (index, id) in (2_000..).zip(["7", "8", "9"]) {
        gas(&mut state, index, id, 9.0);
    }
    assert_eq!((state.cases().alerts.iter().count(), state.cases().alerts.open_count()), (2, 1));
}

#[test]
fn a_deadline_fires_once_at_the_logs_own_time() {
    let mut state = street();
    let fall_us = NOW_US + 10 * SECOND_US;
    apply(&mut state, 10, fall_us, &ingest([event("f", "fall", 1.0, fall_us)]));
    let alert = state.cases().alerts.iter().next().unwrap().clone();
    assert_eq!(alert.level, 1);
    let due_us = alert.due_us;
    assert_eq!(due_us, fall_us + i64::from(Rules::default().major.ack_s) * SECOND_US);
    apply(&mut state, 11, due_us - 1, &Command::Tick);
    assert_eq!(state.cases().alerts.iter().next().unwrap().level, 1);
    apply(&mut state, 12, due_us, &Command::Tick);
    assert_eq!(state.cases().alerts.iter().next().unwrap().level, 2);
    // A clock that runs back fires nothing again.
    apply(&mut state, 13, due_us - 10 * SECOND_US, &Command::Tick);
    assert_eq!(state.clock_us(), due_us);
    assert_eq!(state.cases().alerts.iter().next().unwrap().transitions, alert.transitions + 1);
}

#[test]
fn a_row_that_does_not_fit_leaves_its_whole_batch_out() {
    let mut state = street();
    let good = encode_row(&state.rows().get("device", b"d1").unwrap()).unwrap();
    let before: Vec<_> = state.rows().scan("device").collect();
    let mut other = state.rows().get("device", b"d1").unwrap();
    other[0] = Cell::text("d2");
    let rows = vec![encode_row(&other).unwrap(), encode_row(&[Cell::Null]).unwrap(), good];
    let reply =
        apply(&mut state, 10, NOW_US, &Command::UpsertRows { table: "device".to_owned(), rows });
    assert!(matches!(reply, Reply::Refused(_)), "{reply:?}");
    assert_eq!(state.rows().scan("device").collect::<Vec<_>>(), before);
}

#[test]
fn a_proposal_that_is_repeated_does_not_put_an_old_row_over_a_newer_one() {
    let mut state = street();
    let moved = |id, dwelling: &str| {
        let cells = [("device_id", Cell::text("d1")), ("dwelling_id", Cell::text(dwelling))];
        Command::Once { id, command: Box::new(row("device", &cells)) }
    };
    let first = apply(&mut state, 7, NOW_US, &moved(1, "w2"));
    assert_eq!(first, Reply::Upserted { rows: 1 });
    assert_eq!(apply(&mut state, 8, NOW_US, &moved(2, "w3")), first);
    assert_eq!(apply(&mut state, 9, NOW_US, &moved(1, "w2")), first);
    assert_eq!(state.homes().dwelling_of_device("d1"), Some("w3"));
    // Also after a snapshot.
    let mut again = State::from_reader(&mut state.to_bytes().unwrap().as_slice()).unwrap();
    assert_eq!(apply(&mut again, 10, NOW_US, &moved(1, "w2")), first);
    assert_eq!(again.homes().dwelling_of_device("d1"), Some("w3"));
}

/// A command of a small world, so that ids, places and times meet often.
fn any_command() -> impl Strategy<Value = Command> {
    let kinds = prop::sample::select(vec!["gas", "door", "smoke", "respiration", "sos", "battery"]);
    let events = prop::collection::vec((0_u32..40, kinds, -2.0..30.0_f64, -900_i64..900), 1..8);
    let acts = prop::sample::select(vec![
        Action::Ack,
        Action::Dispatch,
        Action::Feedback,
        Action::Close,
        Action::Reopen,
    ]);
    prop_oneof![
        6 => events.prop_map(|all| ingest(all.into_iter().map(|(id, kind, value, ago)| Event {
            device_id: format!("d{}", 1 + id % 3),
            ..event(&format!("{kind}{id}"), kind, value, NOW_US + ago * SECOND_US)
        }))),
        2 => (1_u64..60, acts).prop_map(|(index, action)| Command::StepCase(Box::new(CaseStep {
            outcome: "handled".to_owned(), ..CaseStep::new(&format!("a{index:012}-1"), action, "a")
        }))),
        2 => any_step(),
        2 => any_move(),
        1 => Just(Command::Tick),
    ]
}

/// Anything that a person may try, and what a provider may say.
fn any_step() -> impl Strategy<Value = Command> {
    let actions: Vec<Action> =
        Action::WORDS.iter().filter_map(|word| Action::parse(word)).collect();
    let words = prop::sample::select(vec!["", "handled", "false_alarm", "pipe_replaced"]);
    let alerts = (10_u64..40, 10_u64..40);
    (alerts, prop::sample::select(actions), words, 0_u32..3).prop_map(
        |((index, into), action, outcome, number)| {
            let alert_id = format!("a{index:012}-1");
            if number == 2 {
                let notice_id = format!("{alert_id}.2.centre");
                let provider_id = (into % 2 == 0).then(String::new);
                let error = schema::Text::default();
                let delivery = Delivery { notice_id, attempt: 1, provider_id, error };
                return Command::RecordDeliveries(vec![delivery]);
            }
            Command::StepCase(Box::new(CaseStep {
                outcome: outcome.to_owned(),
                assignee: if number == 1 { "li".to_owned() } else { String::new() },
                into: format!("a{into:012}-2"),
                ..CaseStep::new(&alert_id, action, "wang")
            }))
        },
    )
}

/// Somebody or something moves, so that what is known of places must be looked up again.
fn any_move() -> impl Strategy<Value = Command> {
    let moves = prop::sample::select(vec![
        ("device", "device_id", "d", "dwelling_id", "w"),
        ("resident", "resident_key", "r", "household_id", "h"),
        ("household", "household_id", "h", "dwelling_id", "w"),
    ]);
    (moves, 1_u8..4, 1_u8..4).prop_map(|((table, key, who, column, place), one, other)| {
        let cell = |name: &str, number: u8| Cell::text(format!("{name}{number}"));
        row(table, &[(key, cell(who, one)), (column, cell(place, other))])
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, ..ProptestConfig::default() })]

    /// Equal entries make equal states at every index, also of one that went through its bytes on the way.
    #[test]
    fn two_states_are_bit_equal(commands in prop::collection::vec(any_command(), 1..40), cut in 0_usize..40) {
        let (mut one, mut two) = (street(), street());
        let rows = |state: &mut State| format!("{:?}", state.take_changes());
        prop_assert_eq!(rows(&mut one), rows(&mut two));
        for (step, command) in commands.iter().enumerate() {
            let (index, time_us) = (10 + step as u64, NOW_US + step as i64 * 20 * SECOND_US);
            let first = apply(&mut one, index, time_us, command);
            if step == cut {
                two = State::from_reader(&mut two.to_bytes().unwrap().as_slice()).unwrap();
            }
            let second = apply(&mut two, index, time_us, command);
            prop_assert_eq!(first, second);
            prop_assert_eq!(one.hash(), two.hash());
            prop_assert_eq!(rows(&mut one), rows(&mut two));
        }
        prop_assert_eq!(one.to_bytes().unwrap(), two.to_bytes().unwrap());
    }

    /// A frozen state says what the state was, whatever is applied afterwards.
    #[test]
    fn a_frozen_state_stays(commands in prop::collection::vec(any_command(), 1..40), cut in 0_usize..40) {
        let mut state = street();
        let mut frozen = None;
        for (step, command) in commands.iter().enumerate() {
            if step == cut {
                frozen = Some((state.to_bytes().unwrap(), state.freeze()));
            }
            apply(&mut state, 10 + step as u64, NOW_US + step as i64 * 20 * SECOND_US, command);
        }
        if let Some((bytes, frozen)) = frozen {
            let mut later = Vec::new();
            frozen.write(&mut later).unwrap();
            prop_assert_eq!(bytes, later);
        }
    }

    /// However readings come, a place or a person has at most one open case of a kind.
    #[test]
    fn one_open_case_a_hazard(commands in prop::collection::vec(any_command(), 1..40)) {
        let mut state = street();
        for (step, command) in commands.iter().enumerate() {
            apply(&mut state, 10 + step as u64, NOW_US + step as i64 * 20 * SECOND_US, command);
            // Whoever has moved in since gets a case of their own.
            let place = |alert: &Alert| (alert.kind.clone(), alert.subject().to_owned());
            let mut open: Vec<_> = state.cases().alerts.iter().filter(|alert| alert.is_open()).map(place).collect();
            let count = open.len();
            open.sort();
            open.dedup();
            prop_assert_eq!(open.len(), count);
            prop_assert_eq!(state.cases().alerts.open_count(), count);
        }
    }
}

#[test]
fn a_newer_snapshot_or_command_is_refused_with_text() {
    let mut bytes = street().to_bytes().unwrap();
    bytes[0] = 99;
    let newer = format!("version {}", bytes[0]);
    let said = State::from_reader(&mut bytes.as_slice()).unwrap_err().to_string();
    assert!(said.contains(&newer), "{said}");
    let mut command = Command::Tick.encode();
    command[0] = 9;
    let said = Command::decode(&command).unwrap_err().to_string();
    assert!(said.contains("version 9"), "{said}");
}
