//! Telling people: each step that tells somebody puts a notice into the outbox, and what became of its
//! delivery comes back through the log.

use super::duty::Person;
use super::outbox::{Notice, NoticeState, Settled};
use crate::history::with_remarks;
use crate::raise::MACHINE;
use crate::{Alert, Writer, messages};
use schema::{At, Text};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt::Write as _;

/// Longest text of a provider kept, in bytes.
const PROVIDER_BYTES_MAX: usize = 256;

/// What a node says of one attempt to deliver a notice.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delivery {
    pub notice_id: String,
    /// Which attempt it was, counted from 1: a word that comes twice counts once.
    pub attempt: u32,
    /// The provider's own id of the message, where it was taken.
    pub provider_id: Option<String>,
    /// Why it was not taken.
    pub error: Text,
}

/// The channels that the leader chose for a notice. With none, the notice is given up.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Routing {
    pub notice_id: String,
    pub channels: Vec<String>,
    pub reason: Text,
}

/// What people are told, and of whom the line in the history speaks.
#[derive(Clone, Copy, Debug)]
pub struct Telling<'a> {
    pub what: &'a str,
    pub reason: &'a Text,
}

impl Writer<'_> {
    /// Tells everybody who is on duty at a level; the transition that says so has to be noted next.
    /// Gives the words for it.
    pub fn tell_level(
        &mut self,
        at: At,
        alert: &mut Alert,
        level: u32,
        telling: Telling<'_>,
    ) -> Text {
        let duty = self.duty(alert, level);
        let mut people = Vec::new();
        let mut is_told = false;
        for person in &duty.people {
            let is_coming = self.tell_person(at, alert, person, level, telling);
            is_told |= is_coming;
            people.push(person.told_text(is_coming));
        }
        if is_told {
            alert.level = alert.level.max(level);
            if let Some(told_us) = alert.told_us.get_mut(level as usize - 1)
                && *told_us == 0
            {
                *told_us = self.clock_us;
            }
        }
        with_remarks(messages::level_recipients(level, Text::join(people, ", ")), duty.said)
    }

    /// Puts a notice to one person into the outbox; once for one step, whatever they are to the case.
    /// False where there is no room for it: nobody is told then.
    pub fn tell_person(
        &mut self,
        at: At,
        alert: &mut Alert,
        person: &Person,
        level: u32,
        telling: Telling<'_>,
    ) -> bool {
        let step = alert.transitions + 1;
        if self.is_told_now(alert, &person.key) {
            alert.add_told(&person.key, &person.role, level);
            return true;
        }
        // A held notice is dated by its morning, so that the night does not count as a delay.
        let at_us = self.sending_us(alert, telling.what, self.clock_us);
        let notice = Notice {
            notice_id: notice_id(&alert.alert_id, step, &person.key),
            alert_id: alert.alert_id.clone(),
            step,
            level,
            person: person.key.clone(),
            role: person.role.clone(),
            what: telling.what.to_owned(),
            kind: alert.kind.clone(),
            severity: alert.severity,
            work: alert.work.as_str().to_owned(),
            resident_key: match level {
                0 => person.key.clone(),
                _ => self.resident_for(alert, &person.key, &person.role),
            },
            dwelling_id: alert.dwelling_id.clone(),
            region: alert.region.clone(),
            devices: match level {
                0 => crate::check_in::devices_to_ask(self, alert, &person.key),
                _ if alert.is_nowhere() => alert.devices.clone(),
                _ => Vec::new(),
            },
            reason: crate::with_doubt(telling.reason.clone(), crate::doubt_of(alert)),
            raised_us: alert.raised_us,
            due_us: alert.due_us,
            at_us,
            attempts: 0,
            next_us: at_us,
            lines: 0,
            error: Text::default(),
        };
        let is_queued = self.enqueue(at, notice, telling.reason);
        if is_queued {
            alert.add_told(&person.key, &person.role, level);
        }
        is_queued
    }

    /// False if the outbox is full.
    fn enqueue(&mut self, at: At, mut notice: Notice, reason: &Text) -> bool {
        if !self.make_room(at, &notice) {
            self.casework.outbox.refused += 1;
            self.write_notice(
                at,
                &mut notice,
                NoticeState::Refused,
                "",
                &messages::notice_outbox_full(),
            );
            return false;
        }
        self.write_notice(at, &mut notice, NoticeState::Waiting, "", reason);
        self.casework.outbox.put(notice);
        true
    }

    /// Whether somebody hears of the step that is noted next already.
    pub(super) fn is_told_now(&self, alert: &Alert, person: &str) -> bool {
        let notice_id = notice_id(&alert.alert_id, alert.transitions + 1, person);
        self.casework.outbox.get(&notice_id).is_some()
    }

    /// Whether there is room for a notice. In a full outbox the one that would go last makes room for a
    /// graver one.
    fn make_room(&mut self, at: At, notice: &Notice) -> bool {
        if !self.casework.outbox.is_full() {
            return true;
        }
        // That something is over is no reason to keep from somebody that something else is not.
        let last = self.casework.outbox.last().filter(|last| last.severity > notice.severity);
        let last = last.filter(|_| notice.what != "closed").map(|last| last.notice_id.clone());
        let Some(mut last) = last.and_then(|id| self.casework.outbox.take(&id)) else {
            return false;
        };
        self.casework.outbox.refused += 1;
        let why = &messages::notice_displaced();
        self.write_notice(at, &mut last, NoticeState::Refused, "", why);
        self.casework.outbox.remember_ended(last);
        true
    }

    /// What nobody has got yet of a case that is over is not sent any more.
    pub fn withdraw_notices(&mut self, at: At, alert_id: &str, why: &Text) {
        let waiting: Vec<String> =
            self.casework.outbox.of_alert(alert_id).map(|each| each.notice_id.clone()).collect();
        for notice_id in waiting {
            self.withdraw_notice(at, &notice_id, why);
        }
    }

    /// What waits from before would come after the word that people get now, and belie it. Who gets none
    /// now keeps theirs, unless it says that the case is over. The step has to be noted next.
    pub fn withdraw_overtaken(&mut self, at: At, alert: &Alert, why: &Text) {
        let step = alert.transitions + 1;
        let of_alert = || self.casework.outbox.of_alert(&alert.alert_id);
        let now: BTreeSet<&str> =
            of_alert().filter(|each| each.step == step).map(|each| each.person.as_str()).collect();
        let before = of_alert().filter(|each| each.step < step);
        let overtaken = before.filter(|it| it.what == "closed" || now.contains(it.person.as_str()));
        let ids: Vec<String> = overtaken.map(|each| each.notice_id.clone()).collect();
        for id in ids {
            self.withdraw_notice(at, &id, why);
        }
    }

    pub(super) fn withdraw_notice(&mut self, at: At, notice_id: &str, why: &Text) {
        if let Some(mut notice) = self.casework.outbox.take(notice_id) {
            self.casework.outbox.withdrawn += 1;
            self.write_notice(at, &mut notice, NoticeState::Withdrawn, "", why);
            self.casework.outbox.remember_ended(notice);
        }
    }

    /// Each copy is a notice of its own, so it is retried, withdrawn and given up independently of the others.
    pub fn route_notices(&mut self, at: At, routings: &[Routing]) {
        for Routing { notice_id, channels, reason } in routings {
            let Some(mut notice) = self.casework.outbox.take(notice_id) else { continue };
            if channels.is_empty() {
                // That there is no way to ask somebody loses nothing, because the case goes on at once.
                let outbox = &mut self.casework.outbox;
                let is_lost = !notice.is_prompt() || notice.route().1.is_some();
                *(if is_lost { &mut outbox.dead } else { &mut outbox.withdrawn }) += 1;
                self.write_notice(at, &mut notice, NoticeState::Dead, "", &bounded_text(reason));
                let alert_id = notice.alert_id.clone();
                self.casework.outbox.remember_ended(notice);
                crate::unreachable::skip_unreachable(self, at, &alert_id);
                continue;
            }
            self.write_notice(at, &mut notice, NoticeState::Routed, "", &bounded_text(reason));
            for channel in channels {
                self.enqueue(at, notice.copy_for(channel), &notice.reason);
            }
        }
    }

    pub fn record_deliveries(&mut self, at: At, deliveries: &[Delivery]) {
        for delivery in deliveries {
            let Some(known) = self.casework.outbox.get(&delivery.notice_id) else {
                self.arrived_late(at, delivery);
                continue;
            };
            if known.attempts + 1 != delivery.attempt {
                continue;
            }
            let Some(mut notice) = self.casework.outbox.take(&delivery.notice_id) else { continue };
            let delivering = self.casework.linkage.delivering;
            let settled = match delivery.provider_id {
                Some(_) => {
                    notice.attempts += 1;
                    Settled::Delivered
                }
                None => notice.fail(&delivering, self.clock_us),
            };
            if let (Settled::TryAgain, Some(alert)) = (&settled, self.alerts.get(&notice.alert_id))
            {
                notice.next_us = self.sending_us(alert, &notice.what, notice.next_us);
            }
            let provider_id = bounded(delivery.provider_id.as_deref().unwrap_or_default());
            let error = &bounded_text(&delivery.error);
            let outbox = &mut self.casework.outbox;
            let state = match settled {
                Settled::Delivered => {
                    outbox.delivered += 1;
                    self.reached(at, &notice);
                    NoticeState::Delivered
                }
                Settled::TryAgain => {
                    outbox.failures += 1;
                    NoticeState::Failed
                }
                Settled::Dead => {
                    outbox.failures += 1;
                    outbox.dead += 1;
                    NoticeState::Dead
                }
            };
            self.write_notice(at, &mut notice, state, provider_id, error);
            let alert_id = notice.alert_id.clone();
            match settled {
                Settled::Delivered if notice.is_prompt() => {
                    crate::check_in::prompt_taken(self, &notice);
                }
                Settled::Delivered => {}
                Settled::TryAgain => self.casework.outbox.put(notice),
                Settled::Dead => self.casework.outbox.remember_ended(notice),
            }
            crate::unreachable::skip_unreachable(self, at, &alert_id);
        }
    }

    fn reached(&mut self, at: At, notice: &Notice) {
        let Some(mut alert) = self.alerts.get(&notice.alert_id).cloned() else { return };
        // Whether a level can be reached is asked anew in each round.
        let since_us = if self.old_rules.ignores_delivery { 1 } else { alert.opened_us };
        for told in alert.told.iter_mut().filter(|told| told.person == notice.person) {
            if told.reached_us < since_us {
                told.reached_us = self.clock_us;
                alert.log_index = at.index;
            }
        }
        if alert.log_index == at.index {
            self.keep_alert(alert);
        }
    }

    /// A notice was on its way when it was withdrawn or given up, and arrived after all: the record says so,
    /// and who was reached hears the end of it like everybody who was told.
    fn arrived_late(&mut self, at: At, delivery: &Delivery) {
        let Some(provider_id) = delivery.provider_id.as_deref() else { return };
        let Some(mut notice) = self.casework.outbox.take_ended(&delivery.notice_id) else { return };
        notice.attempts = notice.attempts.max(delivery.attempt);
        self.casework.outbox.delivered += 1;
        let why = &"late: it was not to be sent any more".into();
        self.write_notice(at, &mut notice, NoticeState::Delivered, bounded(provider_id), why);
        let Some(mut alert) = self.alerts.get(&notice.alert_id).cloned() else { return };
        let mut is_news = false;
        for told in alert.told.iter_mut().filter(|told| told.person == notice.person) {
            if told.reached_us == 0 {
                told.reached_us = self.clock_us;
                is_news = true;
            }
        }
        let Notice { person, role, level, what, .. } = notice;
        let mut said = messages::reached_late(&person, what);
        // Of one that was merged the other case tells the end, if that is still to come.
        let hears = is_news
            && self.is_over(&alert)
            && self.casework.linkage.tell_closed
            && self.may_hear(&alert, &person, &role);
        if hears {
            let telling = Telling { what: "closed", reason: &said };
            let person = Person { key: person, role };
            if self.tell_person(at, &mut alert, &person, level, telling) {
                said = with_remarks(said, [messages::told_of_own_closing()]);
            }
        }
        let line = self.said(at, &alert, MACHINE, said);
        alert.note(line);
        self.keep_alert(alert);
    }

    /// Gives up what was not delivered in time; called with the other timers.
    pub fn give_notices_up(&mut self, at: At) {
        let give_up_s = self.casework.linkage.delivering.give_up_s;
        let before_us = self.clock_us - i64::from(give_up_s) * 1_000_000;
        while let Some(oldest) = self.casework.outbox.older_than(before_us).map(str::to_owned) {
            let Some(mut notice) = self.casework.outbox.take(&oldest) else { return };
            self.casework.outbox.dead += 1;
            let said = messages::notice_expired(give_up_s);
            self.write_notice(at, &mut notice, NoticeState::Dead, "", &said);
            self.casework.outbox.remember_ended(notice);
        }
    }

    fn write_notice(
        &mut self,
        at: At,
        notice: &mut Notice,
        state: NoticeState,
        provider_id: &str,
        reason: &Text,
    ) {
        notice.lines += 1;
        if !matches!(state, NoticeState::Waiting | NoticeState::Delivered) {
            reason.clone_into(&mut notice.error);
        }
        let row = notice.to_row(state, provider_id, reason, self.clock_us, at.index);
        self.changes.append("notice", row);
    }
}

/// Alert, step and person; what no HTTP header carries is written as `%E6`.
fn notice_id(alert_id: &str, step: u32, person: &str) -> String {
    let mut id = format!("{alert_id}.{step}.");
    for byte in person.bytes() {
        if byte.is_ascii_alphanumeric() || b"-_.@+:".contains(&byte) {
            id.push(char::from(byte));
        } else {
            let _ = write!(id, "%{byte:02X}");
        }
    }
    id
}

fn bounded(text: &str) -> &str {
    &text[..text.floor_char_boundary(PROVIDER_BYTES_MAX)]
}

fn bounded_text(text: &Text) -> Text {
    let mut text = text.clone();
    text.truncate(PROVIDER_BYTES_MAX);
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_fits_into_a_header_and_two_people_never_share_one() {
        assert_eq!(notice_id("a1-1", 2, "wang.li"), "a1-1.2.wang.li");
        assert_eq!(notice_id("a1-1", 2, "王"), "a1-1.2.%E7%8E%8B");
        assert_ne!(notice_id("a1", 2, "a%20"), notice_id("a1", 2, "a "));
    }

    #[test]
    fn a_providers_text_is_cut_between_letters() {
        assert_eq!(bounded("short"), "short");
        let long = "王".repeat(PROVIDER_BYTES_MAX);
        assert!(bounded(&long).len() <= PROVIDER_BYTES_MAX);
    }
}
