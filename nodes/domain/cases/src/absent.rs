//! What a new case says about occupants who are away.

use crate::{Alert, Writer, messages};
use schema::Text;

/// Files a home's case under somebody who is there. Returns what responders must know, to end its reason.
pub(super) fn allow_for_absences(cases: &Writer<'_>, alert: &mut Alert) -> Option<Text> {
    let is_away = |resident: &str| cases.homes().is_away(resident, cases.clock_us);
    if alert.is_of_one() {
        return is_away(&alert.resident_key).then(messages::case_person_away);
    }
    let occupants = cases.homes().occupants(&alert.dwelling_id);
    let (away, present): (Vec<&str>, Vec<&str>) = occupants.into_iter().partition(|it| is_away(it));
    match present.first() {
        _ if away.is_empty() => None,
        None => Some(messages::case_occupants_away()),
        Some(first) => {
            if away.contains(&alert.resident_key.as_str()) {
                (*first).clone_into(&mut alert.resident_key);
            }
            Some(messages::case_occupant_away())
        }
    }
}
