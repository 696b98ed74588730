//! Absences and outages pause the monitoring of stillness, for rules and models alike.

use super::street::{DAY_US, HOUR_US, MINUTE_US, Street};
use cases::{Action, CaseStep};
use registers::AbsenceStep;
use rules::Rules;
use schema::table::{Cell, encode_row};
use schema::{Condition, EntityKind, Severity};
use scores::{EntityScore, Finding, ScoreAlert, ScoreBatch};
use state::{Command, DeskStep, Reply};
use std::ops::Range;

/// Homes with a sensor d0, d1... that sends no heartbeats, at 10 o'clock after four ordinary days.
fn street(homes: usize) -> Street {
    let mut street = Street::new(&Rules::default(), homes);
    for home in 0..homes {
        street.device(&format!("d{home}"), "", &format!("w{home}"));
    }
    live(&mut street, 0..homes, 4 * 24);
    assert_eq!(street.count(), 0);
    street
}

/// Hours pass. In these homes somebody moves twice an hour from 7 to 22, and uses the door at 11.
fn live(street: &mut Street, homes: Range<usize>, hours: i64) {
    for _ in 0..hours * 60 {
        street.pause(MINUTE_US);
        let minute = (street.now_us / MINUTE_US + 8 * 60) % (24 * 60);
        if minute % 30 == 0 && (7 * 60..=22 * 60).contains(&minute) {
            let kind = if minute == 11 * 60 { "door" } else { "motion" };
            for home in homes.clone() {
                street.now(&format!("d{home}"), kind, 1.0);
            }
        }
    }
}

fn command(resident: &str, step: AbsenceStep) -> Command {
    let (resident, actor) = (resident.to_owned(), "li".to_owned());
    Command::StepDesk(Box::new(DeskStep::Absence { resident, actor, step }))
}

/// Records an absence between two hours from now.
fn away(street: &mut Street, resident: &str, hours: Range<i64>) {
    let [from_us, until_us] = [hours.start, hours.end].map(|it| street.now_us + it * HOUR_US);
    let step = AbsenceStep::Record { from_us, until_us: Some(until_us), reason: "hospital".into() };
    assert!(matches!(street.apply(&command(resident, step)), Reply::Upserted { .. }));
}

fn model_finds_stillness(street: &mut Street, home: usize) {
    let score = EntityScore {
        entity: format!("w{home}"),
        read_index: street.state.applied(),
        scored_us: street.now_us,
        finding: Some(Finding::default()),
        ..EntityScore::default()
    };
    street.apply(&Command::StoreScores(Box::new(ScoreBatch {
        site_entity: None,
        model: "home_hazard".to_owned(),
        version: "1".to_owned(),
        model_sha256: String::new(),
        entity_kind: EntityKind::Dwelling,
        alert: Some(ScoreAlert { kind: "inactivity".to_owned(), severity: Severity::Major }),
        names: vec!["high".to_owned()],
        scores: vec![score],
    })));
}

fn still(street: &Street) -> Vec<String> {
    street.alerts("inactivity").into_iter().map(|it| it.dwelling_id).collect()
}

fn is_paused(street: &Street, home: &str) -> bool {
    let row = street.state.rows().get("monitoring_pause", home.as_bytes());
    row.is_some_and(|row| row[1] == Cell::Bool(true))
}

#[test]
fn an_empty_home_raises_only_hazards_and_is_watched_again_with_its_old_habit() {
    let mut street = street(1);
    away(&mut street, "r0", 0..21 * 24);
    assert!(is_paused(&street, "w0"));
    live(&mut street, 0..0, 5 * 24 + 13);
    // A visitor sits on the bed at night and leaves. Days later a curtain moves.
    for (kind, value) in [("motion", 1.0), ("bed", 1.0), ("bed", 0.0), ("door", 1.0)] {
        street.now("d0", kind, value);
        street.pause(MINUTE_US);
    }
    live(&mut street, 0..0, 5 * 24 - 13);
    street.restart();
    street.now("d0", "motion", 1.0);
    live(&mut street, 0..0, 24);
    model_finds_stillness(&mut street, 0);
    live(&mut street, 0..0, 10 * 24 - 1);
    assert_eq!(street.count(), 0);
    for (kind, value, alert) in [
        ("gas", 30.0, "gas_leak"),
        ("smoke", 1.0, "smoke"),
        ("sos", 1.0, "sos"),
        ("fall", 1.0, "fall"),
    ] {
        street.now("d0", kind, value);
        street.now("d0", kind, value);
        let said: String = [alert, "gas_leak", "sos"].map(|it| street.said(it)).concat();
        assert!(said.contains(kind) && said.contains("recorded as away"), "{kind}: {said}");
    }
    live(&mut street, 0..1, 4);
    assert!(!is_paused(&street, "w0"));
    live(&mut street, 0..0, 5);
    assert!(still(&street).is_empty());
    live(&mut street, 0..0, 2);
    assert_eq!(still(&street), ["w0"]);
}

#[test]
fn activity_on_two_days_ends_an_absence_and_the_next_stillness_is_found() {
    let mut street = street(1);
    away(&mut street, "r0", 0..30 * 24);
    // Somebody cleans for three hours, once a week.
    for _ in 0..2 {
        live(&mut street, 0..1, 3);
        live(&mut street, 0..0, 7 * 24 - 3);
    }
    live(&mut street, 0..1, 20);
    assert!(is_paused(&street, "w0"));
    street.restart();
    live(&mut street, 0..1, 4);
    assert!(!is_paused(&street, "w0") && !street.state.homes().is_away("r0", street.now_us));
    live(&mut street, 0..0, 8);
    assert_eq!(still(&street), ["w0"]);
}

#[test]
fn the_partner_who_stays_is_watched_and_named_though_the_absent_one_walks() {
    let mut street = street(1);
    street.row("resident", &[("resident_key", "r9"), ("household_id", "h0")]);
    street.row("device", &[("device_id", "watch"), ("dwelling_id", "w0"), ("wearer_key", "r0")]);
    away(&mut street, "r0", 0..240);
    for _ in 0..7 {
        street.now("watch", "steps", 200.0);
        live(&mut street, 0..0, 1);
    }
    assert_eq!(street.alerts("inactivity")[0].resident_key, "r9");
    away(&mut street, "r9", 0..240);
    assert_eq!(street.condition("inactivity"), Some(Condition::Cleared));
    street.row("resident", &[("resident_key", "lodger"), ("household_id", "h0")]);
    assert!(is_paused(&street, "w0"));
    street.pause(MINUTE_US);
    assert!(!is_paused(&street, "w0"));
}

#[test]
fn stillness_counts_from_the_end_of_an_absence_however_it_ends() {
    let mut street = street(3);
    away(&mut street, "r0", 0..3);
    away(&mut street, "r1", 0..240);
    live(&mut street, 0..0, 3);
    street.apply(&command("r1", AbsenceStep::End { id: String::new() }));
    live(&mut street, 0..0, 1);
    away(&mut street, "r2", -4..-1);
    model_finds_stillness(&mut street, 0);
    street.restart();
    live(&mut street, 0..0, 2);
    assert!(still(&street).is_empty());
    live(&mut street, 0..0, 2);
    assert_eq!(still(&street), ["w0"], "the model's case has waited for four hours");
    live(&mut street, 0..0, 2);
    assert_eq!(still(&street).len(), 3);
}

#[test]
fn a_department_cannot_leave_an_absence_open() {
    let mut street = Street::new(&Rules::default(), 2);
    for (resident, until, days) in
        [("r0", Cell::Null, 30), ("r1", Cell::Time(street.now_us + 900 * DAY_US), 90)]
    {
        let mut row = vec![Cell::text(resident), Cell::text(resident), Cell::Null];
        row.extend([Cell::Time(street.now_us), until, Cell::Null, Cell::Null, Cell::Null]);
        let load =
            Command::UpsertRows { table: "absence".into(), rows: vec![encode_row(&row).unwrap()] };
        street.apply(&load);
        let end_us = street.now_us + days * DAY_US;
        assert_eq!(
            [end_us - 1, end_us].map(|it| street.state.homes().is_away(resident, it)),
            [true, false]
        );
    }
}

#[test]
fn silent_homes_are_one_outage_and_one_that_stays_still_gets_its_case() {
    let mut street = street(12);
    live(&mut street, 0..0, 2);
    (0..12).for_each(|home| model_finds_stillness(&mut street, home));
    street.restart();
    live(&mut street, 0..0, 70);
    assert_eq!((street.alerts("outage").len(), street.count()), (1, 1));
    assert!(is_paused(&street, "w11"));
    live(&mut street, 1..12, 6);
    assert_eq!((street.condition("outage"), street.count()), (Some(Condition::Cleared), 1));
    live(&mut street, 2..12, 1);
    assert_eq!(still(&street), ["w0"]);
    live(&mut street, 2..12, 20);
    assert_eq!(still(&street), ["w0", "w1"], "the outage was not learnt as a habit");
}

#[test]
fn a_night_is_no_outage_and_hides_nobody() {
    let mut street = street(12);
    live(&mut street, 0..12, 8);
    live(&mut street, 1..12, 9);
    // At 3 o'clock one home has been still since 18, and the others since 22.
    (0..3).for_each(|home| model_finds_stillness(&mut street, home));
    assert_eq!(still(&street), ["w0"]);
    live(&mut street, 2..12, 5);
    assert_eq!(still(&street), ["w0", "w1"]);
    assert!(street.alerts("outage").is_empty());
}

#[test]
fn an_outage_that_is_closed_too_early_comes_again_and_snapshots_change_nothing() {
    let ends = [false, true].map(|restarts| {
        let mut street = street(11);
        away(&mut street, "r0", 2..30);
        for hour in 0..48 {
            live(&mut street, 0..0, 1);
            if hour == 23 {
                let id = street.alerts("outage")[0].alert_id.clone();
                for (action, outcome) in [
                    (Action::Ack, ""),
                    (Action::Feedback, "false_alarm"),
                    (Action::Close, "false_alarm"),
                ] {
                    let step =
                        CaseStep { outcome: outcome.into(), ..CaseStep::new(&id, action, "li") };
                    street.apply(&Command::StepCase(Box::new(step)));
                }
            }
            if restarts {
                street.restart();
            }
        }
        assert_eq!(street.said("outage").matches("fell silent together").count(), 2);
        street.state.to_bytes().unwrap()
    });
    assert!(ends[0] == ends[1]);
}
