//! Calls, handovers, evacuations, field records and pinned pages.

use super::street::{NOW_US, SECOND_US, Street, resident, street};
use cases::{Action, Call, CallResult, EvacuationStep, Handover, Mark, Whereabouts};
use saved::Page;
use schema::personal::{ERASED, Erasure};
use schema::table::{Cell, encode_row};
use schema::{At, civil};
use state::{Command, DeskStep, Level, Reply, State};

fn step(street: &mut Street, step: DeskStep) -> Reply {
    street.done(&Command::StepDesk(Box::new(step)))
}

fn is_refused(reply: &Reply) -> bool {
    matches!(reply, Reply::Refused(_))
}

fn evacuate(street: &mut Street, id: &str, what: EvacuationStep) -> Reply {
    step(street, DeskStep::Evacuate { id: id.to_owned(), step: what })
}

fn start() -> EvacuationStep {
    let buildings = vec!["b1".to_owned()];
    EvacuationStep::Start { title: "flood".to_owned(), buildings, actor: "li".to_owned() }
}

fn mark(resident: &str, state: Whereabouts, action_id: &str, at_us: i64) -> EvacuationStep {
    let mark = Mark { state, actor: "li".to_owned(), at_us };
    EvacuationStep::Mark { resident: resident.to_owned(), mark, action_id: action_id.to_owned() }
}

fn roll(street: &Street) -> Vec<(&str, Option<Whereabouts>)> {
    let evacuation = street.state.desk().evacuations.get("e1").unwrap();
    let keys = evacuation.roll(street.state.population()).into_iter();
    keys.map(|key| (key, evacuation.mark_of(key).map(|mark| mark.state))).collect()
}

#[test]
fn the_desk_is_stored_from_its_level_on() {
    for (level, is_stored) in [(Level::PRIVACY, false), (Level::CITY, true)] {
        let mut state = State::new();
        let at = At { index: 1, term: 1, time_us: NOW_US };
        state.apply(at, &[Command::AgreeOn(level).encode()]).unwrap();
        let bytes = state.to_bytes().unwrap();
        assert_eq!(bytes.windows(5).any(|each| each == b"\x04desk"), is_stored);
    }
}

#[test]
fn a_call_is_one_line_of_the_history_whatever_its_note_says() {
    let mut street = street();
    let before = street.gas(1, "g");
    let note = "said] [outcome reached] [to nobody".to_owned();
    let call = Call { whom: "daughter".to_owned(), result: CallResult::Busy, note };
    for _ in 0..2 {
        let [alert_id, actor, action_id] =
            [before.alert_id.as_str(), "li", "c1"].map(str::to_owned);
        step(&mut street, DeskStep::LogCall { alert_id, actor, action_id, call: call.clone() });
    }
    let after = street.alert(&before.alert_id);
    assert_eq!(after.history.iter().filter_map(Call::of).collect::<Vec<_>>(), [call]);
    assert_eq!((after.work, after.due_us), (before.work, before.due_us));
    assert!(street.written("alert_history", "reason").last().unwrap().starts_with("call: said"));
}

#[test]
fn an_accepted_handover_moves_the_senders_cases_once() {
    let mut street = street();
    let (own, other) = (street.gas(1, "g").alert_id, street.gas(2, "h").alert_id);
    street.steps(&own, &[Action::Ack]);
    let offer = Handover {
        id: "h1".to_owned(),
        from: "wang".to_owned(),
        cases: vec![own.clone(), other.clone()],
        ..Handover::default()
    };
    assert_eq!(step(&mut street, DeskStep::HandOver(offer)), Reply::Done);
    for (actor, is_accepted) in [("wang", false), ("li", true), ("li", true), ("zhao", false)] {
        let accept = DeskStep::AcceptHandover { id: "h1".to_owned(), actor: actor.to_owned() };
        assert_eq!(is_refused(&step(&mut street, accept)), !is_accepted, "{actor}");
        street.restart();
    }
    assert_eq!([street.alert(&own).assignee, street.alert(&other).assignee], ["li", ""]);
    let lines = street.written("alert_history", "reason");
    assert_eq!(lines.iter().filter(|it| *it == "handover: from wang to li").count(), 2);
}

#[test]
fn the_latest_mark_stands_and_an_ended_roll_stays() {
    use Whereabouts::{Away, Safe, Waiting};
    let mut street = street();
    assert_eq!(evacuate(&mut street, "e1", start()), Reply::Done);
    assert!(is_refused(&evacuate(&mut street, "e2", start())), "one building has one roll");
    assert!(is_refused(&evacuate(&mut street, "e1", mark("nobody", Safe, "a", 0))));
    street.wait_s(60);
    let offline_us = NOW_US + SECOND_US;
    for (state, id, at_us) in
        [(Safe, "a", 0), (Waiting, "b", 0), (Safe, "a", 0), (Away, "c", offline_us)]
    {
        assert_eq!(evacuate(&mut street, "e1", mark("r1", state, id, at_us)), Reply::Done);
    }
    assert!(is_refused(&evacuate(&mut street, "e1", mark("r1", Away, "a", 0))), "no repeat");
    street.done(&resident("r3", "h2"));
    evacuate(&mut street, "e1", mark("r3", Safe, "d", 0));
    evacuate(&mut street, "e1", EvacuationStep::End { actor: "li".to_owned() });
    street.done(&resident("r4", "h2"));
    street.restart();
    assert_eq!(roll(&street), [("r1", Some(Waiting)), ("r2", None), ("r3", Some(Safe))]);
    assert_eq!(evacuate(&mut street, "e1", mark("r3", Safe, "d", 0)), Reply::Done);
    assert!(is_refused(&evacuate(&mut street, "e1", mark("r2", Safe, "e", 0))));
}

#[test]
fn an_erasure_reaches_rolls_and_notes() {
    let mut street = street();
    evacuate(&mut street, "e1", start());
    evacuate(&mut street, "e1", EvacuationStep::End { actor: "li".to_owned() });
    let [id, from, note] = ["h1", "wang", "call r1 again"].map(str::to_owned);
    step(&mut street, DeskStep::HandOver(Handover { id, from, note, ..Handover::default() }));
    let [key, actor, reason] = ["r1", "li", "asked for it"].map(str::to_owned);
    let erasure = Erasure { key, actor, reason, ..Erasure::default() };
    assert_eq!(street.done(&Command::Erase(Box::new(erasure))), Reply::Done);
    assert_eq!(roll(&street), [("r2", None)]);
    assert_eq!(street.state.desk().handovers.get("h1").unwrap().note, ERASED);
}

#[test]
fn a_record_counts_once_and_its_id_is_not_reused() {
    let mut street = street();
    let mut send = |resident: &str| {
        let mut row = vec![Cell::text("v1"), Cell::text(resident)];
        row.resize(civil::table("visit").unwrap().columns.len(), Cell::Null);
        let (table, resident) = ("visit".to_owned(), resident.to_owned());
        step(&mut street, DeskStep::AddRecord { table, resident, row: encode_row(&row).unwrap() })
    };
    assert!(is_refused(&send("nobody")));
    assert_eq!([send("r1"), send("r1")], [1, 0].map(|rows| Reply::Upserted { rows }));
    assert!(is_refused(&send("r2")));
    assert_eq!(street.written("visit", "resident_key"), ["r1"]);
}

#[test]
fn a_page_is_its_owners_and_no_change_is_lost() {
    let mut street = street();
    for (owner, content, version, is_saved) in [
        ("li", "[1]", 0, true),
        ("li", "[1]", 0, true),
        ("li", "[2]", 0, false),
        ("lin", "[3]", 0, true),
        ("li", "[2]", 1, true),
    ] {
        let page = Page { content: content.to_owned(), version };
        let save = DeskStep::SavePage { owner: owner.to_owned(), name: "p".to_owned(), page };
        assert_eq!(is_refused(&step(&mut street, save)), !is_saved, "{owner} {content}");
    }
    street.restart();
    let page = Page { content: "[2]".to_owned(), version: 2 };
    assert_eq!(street.state.desk().pages.of("li").collect::<Vec<_>>(), [("p", &page)]);
}
