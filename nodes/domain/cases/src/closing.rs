//! Who was told of a case hears that it is over, also of what was merged into it.

use super::notices::Telling;
use crate::duty::Person;
use crate::raise::Actor;
use crate::{Alert, Writer, messages};
use schema::{At, Text};
use std::collections::BTreeSet;

/// Who has heard that it is over, and for which resident.
type Heard = BTreeSet<(String, String)>;

impl Writer<'_> {
    /// Whom the news of a case has reached hears that it is over; the others need neither. The transition
    /// that says so has to be noted next.
    pub fn tell_closed(&mut self, at: At, alert: &mut Alert, actor: Actor<'_>, reason: &Text) {
        self.withdraw_notices(at, &alert.alert_id, &messages::notice_case_closed());
        if !self.casework.linkage.tell_closed {
            return;
        }
        let mut heard = Heard::new();
        self.tell_end(at, alert, (actor.name, reason), &mut heard);
        let mut ended = vec![alert.clone()];
        while let Some(into) = ended.pop() {
            // Of what was merged before a case was opened again they heard at its first end.
            let merged = self.alerts.merged_into(&into.alert_id);
            let merged = merged.filter(|each| self.taken_in_by(each).is_some());
            for mut each in merged.cloned().collect::<Vec<Alert>>() {
                let count = heard.len();
                self.tell_end(at, &mut each, (actor.name, reason), &mut heard);
                if heard.len() > count {
                    let said = messages::told_of_closing(&alert.alert_id);
                    let line = self.said(at, &each, actor, said);
                    each.note(line);
                    self.keep_alert(each.clone());
                }
                ended.push(each);
            }
        }
    }

    fn tell_end(
        &mut self,
        at: At,
        alert: &mut Alert,
        (actor, reason): (&str, &Text),
        heard: &mut Heard,
    ) {
        let reached = alert.told.iter().filter(|told| told.reached_us > 0);
        let people: BTreeSet<String> = reached.map(|told| told.person.clone()).collect();
        for key in people.into_iter().filter(|key| key != actor) {
            let Some(known) = alert.known_as(&key) else { continue };
            let (role, level) = (known.role.clone(), known.level);
            let resident = self.resident_for(alert, &key, &role);
            if !self.may_hear(alert, &key, &role)
                || heard.contains(&(key.clone(), resident.clone()))
            {
                continue;
            }
            let person = Person { key, role };
            if self.tell_person(at, alert, &person, level, Telling { what: "closed", reason }) {
                heard.insert((person.key, resident));
            }
        }
    }

    /// Whether a case is closed, and so is what it was merged into.
    pub(super) fn is_over(&self, alert: &Alert) -> bool {
        let into = |each: &&Alert| self.alerts.get(&each.merged_into);
        std::iter::successors(Some(alert), into).all(|each| !each.is_open())
    }
}
