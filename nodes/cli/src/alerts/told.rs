//! Where a case is and whom it has reached, for `hearth alert show`.

use crate::terminal::harmless::on_a_line;
use crate::terminal::output::Format;
use crate::terminal::output::print_table;
use proto::hearth::{Alert, Told, Transition};
use std::collections::BTreeMap;
use std::io::{IsTerminal as _, Write as _};

/// Where to go: the home and who lives there, and the devices where that is not known.
pub(crate) fn place_of(alert: &Alert) -> String {
    let or_none = |text: &str| if text.is_empty() { "-".to_owned() } else { text.to_owned() };
    let mut said = format!(
        "resident {}, home {}, region {}",
        or_none(&alert.resident_key),
        or_none(&alert.dwelling_id),
        or_none(&alert.region)
    );
    let is_nowhere = alert.dwelling_id.is_empty() || alert.resident_key.is_empty();
    if is_nowhere && !alert.devices.is_empty() {
        said = format!("{said}, devices {}", alert.devices.join(", "));
    }
    for it in &alert.occupants {
        let (name, key) = (on_a_line(&it.name), on_a_line(&it.resident_key));
        said = format!("{said}\nto call {name}: hearth person reveal {key}");
    }
    for note in &alert.rescue {
        let texts =
            [("key", &note.key_holder), ("advice", &note.advice), ("medical", &note.medical)];
        for (what, text) in texts.into_iter().filter(|(_, text)| !text.is_empty()) {
            said =
                format!("{said}\n{what} of {}: {}", on_a_line(&note.resident_key), on_a_line(text));
        }
    }
    said
}

pub(crate) fn print_told(alert: &Alert, format: Format) {
    print_table!(format, for told in alert.told.iter() => {
        person, role, level, news: news(told),
    });
}

/// Whether the word of a case has reached somebody.
fn news(told: &Told) -> String {
    let said = match (told.reached_us, told.attempts) {
        (0, 0) if told.error.is_empty() => "not reached yet".to_owned(),
        (0, 0) => format!("not reached: {}", told.error),
        (0, 1) => format!("not reached, 1 attempt: {}", told.error),
        (0, attempts) => format!("not reached, {attempts} attempts: {}", told.error),
        (reached_us, _) => format!("reached at {}", crate::terminal::zone::text(reached_us)),
    };
    let said =
        if told.receipt.is_empty() { said } else { format!("{said}; receipt: {}", told.receipt) };
    if told.is_barred { format!("{said}; consent was withdrawn") } else { said }
}

/// How many of those who were to hear of a case did: `1 of 3`.
pub(crate) fn reached(alert: &Alert) -> String {
    let mut people: BTreeMap<&str, bool> = BTreeMap::new();
    for told in &alert.told {
        *people.entry(&told.person).or_default() |= told.reached_us > 0;
    }
    let reached = people.values().filter(|is_reached| **is_reached).count();
    if people.is_empty() { String::new() } else { format!("{reached} of {}", people.len()) }
}

/// For how long nobody has had a case in hand; empty where somebody has.
pub(crate) fn unanswered(alert: &Alert, now_us: i64) -> String {
    if alert.unanswered_since_us == 0 {
        return String::new();
    }
    let minutes = (now_us - alert.unanswered_since_us).max(0) / 60_000_000;
    match minutes / 60 {
        0 => format!("{minutes} min"),
        hours => format!("{hours} h {} min", minutes % 60),
    }
}

/// A line of the history. That notices were written does not say that they arrived: the list of people does.
pub(crate) fn reason_of(step: &Transition) -> String {
    if step.actor_role == "machine" {
        return step.reason.replace("told level ", "notices for level ");
    }
    step.reason.clone()
}

/// Who has a case in hand, and whether they know.
pub(crate) fn in_hand(alert: &Alert, actor: &str) -> String {
    let person = &alert.assignee;
    if person == actor {
        return format!("in hand of {person}");
    }
    if alert.is_assignee_unknown {
        return format!(
            "in hand of {person}, but no account, roster or contact has this name: call them yourself, or reassign the case"
        );
    }
    let theirs = || alert.told.iter().filter(|told| told.person == *person);
    let news = match theirs().max_by_key(|told| told.reached_us) {
        None => "no notice was sent to them",
        Some(told) if told.reached_us > 0 => "reached before, the notice of this is on its way",
        Some(_) => "not reached yet, hearth alert show says when they are",
    };
    format!("in hand of {person}: {news}")
}

/// Asks who is sent, where there is somebody to ask.
pub(crate) fn ask_who(actor: &str) -> std::io::Result<String> {
    if !std::io::stdin().is_terminal() {
        return Ok(String::new());
    }
    eprint!("who is sent? (--to; nothing for {actor}) ");
    std::io::stderr().flush()?;
    let mut line = String::new();
    std::io::stdin().read_line(&mut line)?;
    let name = line.trim();
    Ok(if name.is_empty() { actor } else { name }.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_says_how_many_were_reached_and_since_when_nobody_answers() {
        let told = |person: &str, reached_us| Told {
            person: person.to_owned(),
            reached_us,
            ..Told::default()
        };
        let told = vec![told("li", 0), told("li", 5), told("wang", 0)];
        let alert = Alert { told, unanswered_since_us: 1, ..Alert::default() };
        assert_eq!(reached(&alert), "1 of 2");
        assert_eq!(unanswered(&alert, 20 * 60_000_000 + 1), "20 min");
        assert_eq!(unanswered(&alert, 125 * 60_000_000 + 1), "2 h 5 min");
        assert_eq!(unanswered(&Alert::default(), 9), "");
        assert_eq!(reached(&Alert::default()), "");
    }

    #[test]
    fn who_was_not_reached_is_not_said_to_be_told() {
        let told = |reached_us, attempts, error: &str| {
            news(&Told { reached_us, attempts, error: error.to_owned(), ..Told::default() })
        };
        assert_eq!(told(0, 0, ""), "not reached yet");
        assert_eq!(told(0, 3, "no answer"), "not reached, 3 attempts: no answer");
        assert!(told(1_790_000_000_000_000, 0, "").starts_with("reached at 2026-"));
    }

    #[test]
    fn without_a_home_the_devices_are_named() {
        let devices = vec!["smoke-9".to_owned()];
        let alert = Alert { devices, resident_key: "smoke-9".to_owned(), ..Alert::default() };
        assert!(
            place_of(&alert).contains("home -") && place_of(&alert).contains("devices smoke-9")
        );
        let known = Alert { dwelling_id: "w1".to_owned(), ..alert };
        assert!(!place_of(&known).contains("devices"));
        let occupants = vec![proto::hearth::Occupant {
            resident_key: "r2".to_owned(),
            name: "徐**".to_owned(),
            ..Default::default()
        }];
        assert!(place_of(&Alert { occupants, ..known }).ends_with("徐**: hearth person reveal r2"));
    }
}
