//! The resident, then the family, then the desk.

use super::street::{SECOND_US, Street, relation, row, street};
use cases::{Action, Answer, CaseStep, Linkage, ReceiptStatus, Work};
use schema::personal::Erasure;
use schema::table::Cell;
use schema::{EntityKind, Event, Severity};
use scores::{EntityScore, Finding, ScoreAlert, ScoreBatch};
use state::{CheckInStep, Command, Reply};

const POLICY: &str = "
    fall = { resident_s = 50, family_s = 30 }
    stillness = { resident_s = 900, family_s = 840 }";

fn step(street: &mut Street, step: CheckInStep) -> Reply {
    street.done(&Command::StepCheckIn(Box::new(step)))
}

pub(super) fn set_policy(street: &mut Street, table: &str) -> Reply {
    let version = street.state.cases().casework.linkage.version + 1;
    let linkage: Box<Linkage> =
        toml::from_str(&format!("version = {version}\n[check_in]\n{table}")).unwrap();
    street.done(&Command::SetLinkage { linkage, actor: "a".to_owned() })
}

pub(super) fn consent(street: &mut Street, agrees: bool) {
    let (resident, texts) = ("r1".to_owned(), Default::default());
    let note = CheckInStep::SetRescueNote { resident, texts, check_in: Some(agrees) };
    assert_eq!(step(street, note), Reply::Done);
}

/// `r1` has agreed, and wears `watch`.
pub(super) fn site() -> Street {
    let mut street = street();
    let cells =
        [("device_id", "watch"), ("dwelling_id", "w1"), ("kind", "wear"), ("wearer_key", "r1")];
    street.done(&row("device", &cells.map(|(name, text)| (name, Cell::text(text)))));
    assert_eq!(set_policy(&mut street, POLICY), Reply::Done);
    consent(&mut street, true);
    street
}

/// A model's finding about the watch, or about the home.
pub(super) fn find(street: &mut Street, kind: &str) -> String {
    let (entity_kind, entity) =
        if kind == "fall" { (EntityKind::Device, "watch") } else { (EntityKind::Dwelling, "w1") };
    let score = EntityScore {
        entity: entity.to_owned(),
        score: 0.9,
        read_index: street.state.applied(),
        scored_us: street.now_us,
        finding: Some(Finding::default()),
        ..EntityScore::default()
    };
    street.done(&Command::StoreScores(Box::new(ScoreBatch {
        site_entity: None,
        model: format!("{kind}_model"),
        version: "1".to_owned(),
        model_sha256: String::new(),
        entity_kind,
        alert: Some(ScoreAlert { kind: kind.to_owned(), severity: Severity::Major }),
        names: vec!["high".to_owned()],
        scores: vec![score],
    })));
    street.newest().alert_id
}

/// A finding whose prompt has reached the resident, and the prompt's reference.
pub(super) fn asked(street: &mut Street, kind: &str) -> (String, String) {
    let id = find(street, kind);
    let reference = street.reference(&id, "r1");
    street.route(0, &["c"]);
    street.deliver_all();
    (id, reference)
}

pub(super) fn whom(street: &Street, id: &str) -> Vec<String> {
    street.waiting(id).into_iter().map(|it| format!("{} {}", it.0, it.3)).collect()
}

fn send(street: &mut Street, event: Event) {
    let event_id = street.state.applied().to_string();
    let event = Event { event_id, device_id: "watch".to_owned(), source: "g".to_owned(), ..event };
    street.done(&Command::IngestEvents { events: vec![event] });
}

#[test]
fn without_an_answer_the_family_is_asked_and_then_the_desk_rings() {
    for (kind, resident_s, family_s) in [("fall", 50, 30), ("inactivity", 900, 840)] {
        let mut street = site();
        let (id, reference) = asked(&mut street, kind);
        street.report(&reference, Some(ReceiptStatus::PickedUp), None);
        street.wait_s(resident_s - 1);
        street.restart();
        assert!(whom(&street, &id).is_empty() && !street.rings(&id));
        street.wait_s(1);
        assert_eq!(whom(&street, &id), ["daughter check_in", "next door check_in"]);
        street.route(1, &["c"]);
        street.deliver_all();
        street.wait_s(family_s - 1);
        assert!(!street.rings(&id));
        street.wait_s(1);
        assert!(street.rings(&id));
        assert_eq!(whom(&street, &id), ["daughter raised", "leader escalated", "next door raised"]);
        assert_eq!(street.written("check_in", "result"), ["unanswered"]);
    }
}

#[test]
fn a_cluster_that_stood_still_rings_as_soon_as_it_runs_again() {
    let mut street = site();
    let (id, _) = asked(&mut street, "fall");
    street.restart();
    street.wait_s(81);
    assert!(street.rings(&id));
}

#[test]
fn well_closes_the_case_and_the_next_finding_is_asked_about_anew() {
    let mut street = site();
    let (id, reference) = asked(&mut street, "fall");
    for _ in 0..2 {
        assert_eq!(street.report(&reference, None, Some(Answer::Well)), Reply::Done);
    }
    let closed = street.alert(&id);
    assert_eq!((closed.closed_as.as_str(), closed.outcome.as_str()), ("false_alarm", "well"));
    assert!(whom(&street, &id).is_empty());
    assert_eq!(street.written("check_in", "actor"), ["r1"]);
    street.wait_s(100);
    let (next, _) = asked(&mut street, "fall");
    assert!(next != id && street.alert(&next).is_checking_in());
}

#[test]
fn help_rings_at_once_in_time_late_or_after_well() {
    for before in ["", "wait", "take", "well"] {
        let mut street = site();
        let (id, reference) = asked(&mut street, "fall");
        match before {
            "wait" => street.wait_s(100),
            "take" => drop(street.steps(&id, &[Action::Ack])),
            "well" => drop(street.report(&reference, None, Some(Answer::Well))),
            _ => {}
        }
        street.report(&reference, None, Some(Answer::Help));
        let case = street.newest();
        assert!(street.rings(&case.alert_id) && case.severity == Severity::Critical, "{before}");
        assert!(whom(&street, &case.alert_id).contains(&"centre raised".to_owned()), "{before}");
    }
}

#[test]
fn a_late_well_is_shown_and_ends_nothing() {
    let mut street = site();
    let (id, _) = asked(&mut street, "fall");
    street.wait_s(100);
    street.reads_of("watch", "cancel", "fall", 0.0);
    let last = street.alert(&id).history.pop().unwrap().reason;
    assert_eq!(last, "check-in: late answer well, from watch by device");
    assert!(street.rings(&id));
    assert_eq!(street.written("check_in", "late"), ["Bool(false)", "Bool(true)"]);
}

#[test]
fn a_device_answers_by_a_cancel_or_an_attribute_but_not_by_its_state() {
    for (kind, attribute, value, work) in [
        ("fall", "by", "button", Work::Closed),
        ("fall", schema::marks::STATE, "1", Work::New),
        ("heartbeat", "check_in", "well", Work::Closed),
        ("heartbeat", "check_in", "help", Work::L1Notified),
        ("steps", "check_in", "perhaps", Work::New),
    ] {
        let mut street = site();
        let (id, _) = asked(&mut street, "fall");
        let attributes = [(attribute.to_owned(), value.to_owned())].into_iter().collect();
        let (event_time_us, value) = (street.now_us, if kind == "fall" { 0.0 } else { 1.0 });
        send(
            &mut street,
            Event { kind: kind.to_owned(), event_time_us, value, attributes, ..Event::default() },
        );
        assert_eq!(street.alert(&id).work, work, "{kind} {attribute}");
    }
}

#[test]
fn movement_in_the_home_ends_a_check_in() {
    for kind in ["inactivity", "fall"] {
        let mut street = site();
        let (id, _) = asked(&mut street, kind);
        street.reads(1, "nothing", "motion", 0.0);
        street.reads(2, "next door", "motion", 1.0);
        assert!(street.alert(&id).is_checking_in());
        street.reads(1, "here", "motion", 1.0);
        assert_eq!(street.alert(&id).outcome, "moved");
    }
}

#[test]
fn a_home_that_stays_still_after_well_is_asked_again() {
    for moves in [false, true] {
        let mut street = site();
        let (id, reference) = asked(&mut street, "inactivity");
        street.report(&reference, None, Some(Answer::Well));
        street.reads(1, "m", "motion", f64::from(u8::from(moves)));
        street.wait_s(12 * 3_600 - 1);
        street.reads(1, "beat", "heartbeat", 1.0);
        assert_eq!(street.newest().alert_id, id);
        street.wait_s(1);
        assert_eq!(street.newest().is_checking_in(), !moves);
        street.wait_s(25 * 3_600);
        assert!(street.state.cases().casework.check_ins.is_empty());
    }
}

#[test]
fn certain_alarms_never_wait_and_end_the_wait_of_others() {
    for kind in ["sos", "fall"] {
        let mut street = site();
        street.reads_of("watch", "own", kind, 1.0);
        assert!(street.rings(&street.newest().alert_id));
        for finding in ["fall", "inactivity"] {
            let mut street = site();
            let (id, _) = asked(&mut street, finding);
            street.reads_of("watch", "own", kind, 1.0);
            assert!(street.rings(&id), "{kind} after {finding}");
        }
    }
}

#[test]
fn stillness_that_outlasts_a_silence_is_asked_about_before_it_rings() {
    let mut street = site();
    let wanted = cases::SilenceWanted::new((cases::Scope::Dwelling, "w1"), 600, "fitter", "repair");
    let wanted = cases::SilenceWanted { kinds: vec!["inactivity".to_owned()], ..wanted };
    street.done(&Command::BeginSilence(Box::new(wanted)));
    let id = find(&mut street, "inactivity");
    assert!(whom(&street, &id).is_empty());
    street.wait_s(600);
    assert!(street.alert(&id).is_checking_in() && !street.rings(&id));
    assert_eq!(whom(&street, &id).len(), 1);
    street.wait_s(1_800);
    assert!(street.rings(&id));
}

#[test]
fn the_family_of_somebody_who_has_refused_meanwhile_is_not_asked() {
    let mut street = site();
    let (id, _) = asked(&mut street, "inactivity");
    consent(&mut street, false);
    street.wait_s(900);
    assert!(street.rings(&id));
    assert!(
        whom(&street, &id).iter().all(|it| !it.ends_with("check_in")),
        "{:?}",
        whom(&street, &id)
    );
}

#[test]
fn who_may_not_be_asked_rings_at_once() {
    // The street's clock shows 22:13.
    let quiet = r#"fall = { resident_s = 50, family_s = 30, quiet = ["22:00", "07:00"] }"#;
    let changes: [&dyn Fn(&mut Street); 3] =
        [&|it| consent(it, false), &|it| drop(set_policy(it, quiet)), &|it| {
            it.link(Linkage { version: 9, ..Linkage::default() });
        }];
    for change in changes {
        let mut street = site();
        change(&mut street);
        let id = find(&mut street, "fall");
        assert!(street.rings(&id));
        assert_eq!(whom(&street, &id), ["daughter raised", "next door raised"]);
    }
}

#[test]
fn consent_is_presumed_only_where_the_policy_says_so() {
    for (setting, is_asked) in [("", false), ("consent = 'presumed'", true)] {
        let mut street = street();
        set_policy(&mut street, &format!("{setting}\n{POLICY}"));
        let id = find(&mut street, "inactivity");
        assert_eq!(street.alert(&id).is_checking_in(), is_asked);
    }
}

#[test]
fn who_cannot_be_asked_is_not_waited_for() {
    let mut street = site();
    let id = find(&mut street, "inactivity");
    street.route(0, &[]);
    street.route(1, &[]);
    assert!(street.rings(&id));
    assert_eq!(street.written("check_in", "result"), ["unreachable"]);

    let mut street = site();
    let (id, reference) = asked(&mut street, "fall");
    street.report(&reference, Some(ReceiptStatus::Failed), None);
    assert_eq!(whom(&street, &id), ["daughter check_in", "next door check_in"]);
    // No leader sends these.
    street.wait_s(15);
    assert!(street.rings(&id));
}

#[test]
fn a_relative_answers_only_with_consent() {
    let mut street = site();
    let id = find(&mut street, "fall");
    street.route(0, &[]);
    let [daughter, neighbour] = ["daughter", "next door"].map(|it| street.reference(&id, it));
    street.done(&relation("r1", "next door", "neighbour", false));
    assert!(matches!(street.report(&neighbour, None, Some(Answer::Well)), Reply::Refused(_)));
    street.report(&daughter, None, Some(Answer::Well));
    assert!(!street.alert(&id).is_open());
}

#[test]
fn staff_may_take_or_escalate_a_case_that_is_checking_in_but_not_silence_it() {
    for (action, work) in [(Action::Ack, Work::L1Ack), (Action::Escalate, Work::L1Notified)] {
        let mut street = site();
        let id = find(&mut street, "fall");
        assert!(street.try_step(CaseStep::new(&id, Action::Silence, "wang")).is_err());
        let case = street.steps(&id, &[action]);
        assert!(
            case.work == work && case.turn == 1 && case.due_us > street.now_us + 90 * SECOND_US
        );
        assert!(!whom(&street, &id).contains(&"r1 check_in".to_owned()));
        assert_eq!(street.written("check_in", "result"), ["overtaken"]);
    }
}

#[test]
fn a_number_is_called_within_the_carriers_limits() {
    let mut street = site();
    let mut calls = |number: &str, pause_s| {
        street.wait_s(pause_s);
        street.restart();
        step(&mut street, CheckInStep::ReserveCall { number: number.to_owned() }) == Reply::Done
    };
    assert_eq!(
        [0, 59, 1, 60, 60].map(|pause_s| calls("a", pause_s)),
        [true, false, true, true, false]
    );
    assert!(calls("b", 0));
    assert_eq!((0..28).filter(|_| calls("a", 86_400)).count(), 7);
    assert!(calls("a", 2 * 86_400));
}

#[test]
fn a_policy_cannot_wait_longer_than_is_promised() {
    for table in [
        "fall = { resident_s = 61, family_s = 30 }",
        "stillness = { resident_s = 1801, family_s = 0 }",
    ] {
        assert!(matches!(set_policy(&mut street(), table), Reply::Refused(_)));
    }
}

#[test]
fn the_samples_around_a_fall_are_kept_once_and_an_erasure_leaves_no_check_in() {
    let mut street = site();
    let second = |street: &mut Street| {
        let (kind, values) = ("acceleration".to_owned(), [0.0, 0.0, 9.5].repeat(20));
        let event_time_us = street.now_us;
        street.wait_s(1);
        send(
            street,
            Event { kind, event_time_us, interval_us: 50_000, values, ..Event::default() },
        );
    };
    second(&mut street);
    let (_, reference) = asked(&mut street, "fall");
    second(&mut street);
    street.report(&reference, None, Some(Answer::Well));
    let kept = format!("{:?}", Cell::Ints(vec![9_500_000; 20]));
    assert_eq!(street.written("check_in_sample", "z"), [kept.as_str(); 2]);
    let erasure = Erasure {
        key: "r1".into(),
        actor: "a".into(),
        reason: "asked".into(),
        ..Erasure::default()
    };
    assert_eq!(street.done(&Command::Erase(Box::new(erasure))), Reply::Done);
    assert!(street.state.cases().casework.check_ins.is_empty());
    assert_eq!(street.state.rows().count("rescue_note"), 0);
}
