//! A graver hazard comes to an open case: from then on the case is about that one, is called so, and who was
//! told of the lesser one hears of it once.

use super::linkage::LEVELS;
use super::notices::Telling;
use crate::duty::Person;
use crate::raise::Hazard;
use crate::{Alert, Told, Writer, messages};
use schema::{At, OUTAGE, Text};

/// Whom an addition to a case makes a difference to.
#[derive(Clone, Copy, Debug)]
pub(super) struct Audience<'a> {
    /// Levels that have to hear of it, where they have not heard of the case.
    pub(super) wanted: &'a [u32],
    /// The case is about another hazard now, a graver one: all who know of it hear that.
    pub(super) is_renamed: bool,
    /// Who knows what came from elsewhere, as far as it has reached them.
    pub(super) informed: &'a [Told],
    pub(super) actor: &'a str,
}

impl Writer<'_> {
    /// Gives a case the severity and the kind of a graver hazard; `merged` is the case that it comes from, if
    /// any. Says so in words for the history, or nothing where the case is as grave as that.
    pub fn take_over(&self, alert: &mut Alert, hazard: Hazard<'_>, merged: &str) -> Option<Text> {
        if hazard.severity >= alert.severity {
            return None;
        }
        alert.severity = hazard.severity;
        // Who silenced the case did not know of this.
        alert.silent_until_us = 0;
        alert.silenced_us = 0;
        // There is one open case of a kind at a place, and an outage is looked for by its name.
        let other = self.alerts.open_at(hazard.kind, alert.subject());
        let is_free = other.is_none_or(|it| it.alert_id == alert.alert_id || it.alert_id == merged);
        let is_outage = [alert.kind.as_str(), hazard.kind].contains(&OUTAGE);
        if hazard.kind == alert.kind || !is_free || is_outage {
            return Some(messages::severity_raised(alert.severity.as_str()));
        }
        let before = std::mem::replace(&mut alert.kind, hazard.kind.to_owned());
        alert.once.retain(|kind| *kind != alert.kind && *kind != before);
        let said = messages::kind_replaced(&alert.kind, &before);
        alert.once.push(before);
        Some(said)
    }

    /// Tells of what came to a case; the transition that says so has to be noted next. The highest level
    /// comes first: who is told at two is told as what they are to the higher.
    pub(super) fn tell_of_addition(
        &mut self,
        at: At,
        alert: &mut Alert,
        audience: Audience<'_>,
        telling: Telling<'_>,
    ) -> Vec<Text> {
        let mut said = Vec::new();
        for level in (1..=LEVELS).rev() {
            let knows = alert.told_us.get(level as usize - 1).is_some_and(|us| *us > 0);
            if audience.is_renamed {
                said.extend(self.tell_again(at, alert, (level, knows), audience, telling));
            }
            if !knows && audience.wanted.contains(&level) {
                said.push(messages::recipients_told(self.tell_level(at, alert, level, telling)));
            }
        }
        if audience.is_renamed {
            self.withdraw_overtaken(at, alert, &messages::notice_case_graver());
        }
        said.reverse();
        said
    }

    /// Who was told of the lesser hazard at a level, or has the case in hand, hears of the graver one.
    fn tell_again(
        &mut self,
        at: At,
        alert: &mut Alert,
        (level, knows): (u32, bool),
        audience: Audience<'_>,
        telling: Telling<'_>,
    ) -> Option<Text> {
        let mut said = Vec::new();
        for told in alert.told.clone().into_iter().filter(|told| told.level == level) {
            let is_theirs = knows || told.person == alert.assignee;
            let mut informed = audience.informed.iter();
            let is_old = informed.any(|it| it.person == told.person && it.reached_us > 0);
            if !is_theirs
                || is_old
                || told.person == audience.actor
                || self.is_told_now(alert, &told.person)
                || !self.may_hear(alert, &told.person, &told.role)
            {
                continue;
            }
            let person = Person { key: told.person, role: told.role };
            let is_coming = self.tell_person(at, alert, &person, level, telling);
            said.push(person.told_text(is_coming));
        }
        (!said.is_empty()).then(|| {
            messages::recipients_told_again(messages::level_recipients(
                level,
                Text::join(said, ", "),
            ))
        })
    }
}
