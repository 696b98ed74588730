//! A case's history in Chinese.

use super::street::street;
use cases::{Action, CaseStep, Transition};
use schema::personal::Erasure;
use schema::text::Language;
use state::Command;

fn chinese(history: &[Transition]) -> Vec<String> {
    history.iter().map(|line| line.reason.render(Language::Chinese)).collect()
}

#[test]
fn the_history_of_a_case_has_no_english_but_what_an_officer_wrote() {
    const NOTE: &str = "no ack by noon: told level 2; doubtful: it has an unknown field";
    let mut street = street();
    let id = street.gas(1, "g").alert_id;
    for _ in 0..2 {
        street.deliver_all();
        street.wait_s(60);
    }
    street.steps(&id, &[Action::Ack]);
    let step = |action| CaseStep::new(&id, action, "wang");
    street.try_step(CaseStep { assignee: "leader".to_owned(), ..step(Action::Dispatch) }).unwrap();
    street.steps(&id, &[Action::Arrive]);
    let (note, outcome) = (NOTE.to_owned(), "pipe_replaced".to_owned());
    street.try_step(CaseStep { note, outcome, ..step(Action::Feedback) }).unwrap();
    street.steps(&id, &[Action::Verify, Action::Close]);
    street.restart();

    let history = chinese(&street.alert(&id).history).join("\n");
    let feedback = format!("反馈结果 · {NOTE} · 结果 已更换管道");
    let told = "通知第1级：\u{2068}daughter\u{2069}\u{2068}（子女）\u{2069}";
    for part in ["燃气读数达到或高于", told, "仍未确认，通知第2级", &feedback] {
        assert!(history.contains(part), "{part} in {history}");
    }
    let own = [NOTE, "daughter", "next door", "leader"];
    let rest = own.iter().fold(history, |rest, words| rest.replace(words, ""));
    assert!(!rest.contains(|it: char| it.is_ascii_lowercase()), "{rest}");
    let table = street.written("alert_history", "reason");
    assert!(table.contains(&format!("feedback: {NOTE} [outcome pipe_replaced]")), "{table:?}");
}

#[test]
fn a_note_that_is_an_encoded_message_stays_as_it_was_written() {
    let mut street = street();
    let alert = street.gas(1, "g");
    let note = alert.history[1].reason.encode();
    let step =
        CaseStep { note: note.clone(), ..CaseStep::new(&alert.alert_id, Action::Ack, "wang") };
    street.try_step(step).unwrap();
    street.restart();
    let last = chinese(&street.alert(&alert.alert_id).history).pop();
    assert_eq!(last, Some(format!("确认受理 · {note}")));
}

#[test]
fn a_pasted_note_cannot_mark_a_person() {
    let mut street = street();
    let id = street.gas(1, "g").alert_id;
    let note = "asked \u{2068}daughter\u{2069}".to_owned();
    street.try_step(CaseStep { note, ..CaseStep::new(&id, Action::Ack, "wang") }).unwrap();
    assert_eq!(chinese(&street.alert(&id).history).pop().unwrap(), "确认受理 · asked daughter");
}

#[test]
fn an_erasure_takes_a_key_out_of_every_language() {
    let mut street = street();

    let id = street.gas(1, "g").alert_id;
    let note = "r2 called".to_owned();
    street.try_step(CaseStep { note, ..CaseStep::new(&id, Action::Ack, "wang") }).unwrap();
    let [key, actor, reason] = ["r2", "li", "asked for it"].map(str::to_owned);
    street.done(&Command::Erase(Box::new(Erasure { key, actor, reason, ..Erasure::default() })));
    let history = street.alert(&id).history;
    assert!(history.iter().all(|line| !line.reason.encode().contains("r2")), "{history:?}");
    assert_eq!(chinese(&history).pop().unwrap(), "[已删除]");
}
