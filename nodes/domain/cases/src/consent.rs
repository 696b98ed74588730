//! A consent that is withdrawn holds at once: also for what was on its way already.

use crate::raise::MACHINE;
use crate::{Alert, Writer, messages};
use schema::At;
use std::collections::BTreeSet;

/// What somebody is to a case who was given it and is nothing else to it.
const ASSIGNEE: &str = "assignee";
/// What people are to a case without anybody's consent.
pub const OFFICIAL: [&str; 5] = ["volunteer", "grid_worker", "centre", "fallback", ASSIGNEE];
/// The level of who is given a case without having been told of it.
const ASSIGNEE_LEVEL: u32 = 2;

impl Writer<'_> {
    /// Whom a case is about: everybody who lives there, or the one of whom a model found something.
    pub(super) fn residents_of_case<'a>(&'a self, alert: &'a Alert) -> Vec<&'a str> {
        let mut residents = self.homes().occupants(&alert.dwelling_id);
        if residents.is_empty() {
            // A leak in a vacated home still concerns the family.
            residents = self.homes().residents_of_dwelling(&alert.dwelling_id);
        }
        if residents.is_empty() || alert.is_of_one() {
            return vec![alert.resident_key.as_str()];
        }
        residents
    }

    /// The resident of whom somebody hears in a notice: one who lets them know, where that is what they
    /// are to the case.
    pub(super) fn resident_for(&self, alert: &Alert, person: &str, role: &str) -> String {
        let own = alert.resident_key.as_str();
        if OFFICIAL.contains(&role) {
            return own.to_owned();
        }
        let consenting = self.rows.residents_of_relative(person);
        let lets_know = |each: &&str| consenting.iter().any(|other| other == each);
        let of_case = self.residents_of_case(alert);
        let theirs = [own].into_iter().chain(of_case).find(lets_know);
        theirs.unwrap_or(own).to_owned()
    }

    /// Whether a person may hear of a case as what they are to it.
    pub fn may_hear(&self, alert: &Alert, person: &str, role: &str) -> bool {
        if OFFICIAL.contains(&role) {
            return true;
        }
        let residents = self.residents_of_case(alert);
        let consenting = self.rows.residents_of_relative(person);
        consenting
            .iter()
            .any(|each| residents.contains(&each.as_str()) || *each == alert.resident_key)
    }

    /// What somebody is to a case that they are given, and at which level. None for a relative or neighbour
    /// whom nobody lets know, unless it is their work.
    pub fn role_of(&self, alert: &Alert, person: &str) -> Option<(String, u32)> {
        let known = alert.known_as(person).map(|told| (told.role.clone(), told.level));
        let is_official = |role: &str| OFFICIAL.contains(&role);
        if known.as_ref().is_some_and(|(role, _)| is_official(role) && role != ASSIGNEE) {
            return known;
        }
        let own = || (ASSIGNEE.to_owned(), ASSIGNEE_LEVEL);
        if self.is_staff(alert, person) {
            return Some(own());
        }
        let kin = self.kin_of_case(alert).into_iter().find(|(other, _)| other == person);
        let kin = known.clone().filter(|(role, _)| !is_official(role)).or(kin.map(|it| (it.1, 1)));
        match kin {
            Some((role, level)) => self.may_hear(alert, person, &role).then_some((role, level)),
            None => Some(known.unwrap_or_else(own)),
        }
    }

    /// Takes from people what the entry's rows do not let them know any more: notices that wait, their place
    /// among those who are to act, and cases that they have in hand.
    fn bar_from_cases(&mut self, at: At, people: &BTreeSet<String>) {
        let concerns = |alert: &&Alert| {
            let told = alert.told.iter().filter(|told| !told.is_barred);
            let mut named = told.map(|told| &told.person).chain([&alert.assignee]);
            alert.is_open() && named.any(|person| people.contains(person))
        };
        let concerned: Vec<Alert> = self.alerts.iter().filter(concerns).cloned().collect();
        for mut alert in concerned {
            let mut barred = BTreeSet::new();
            for mut told in std::mem::take(&mut alert.told) {
                let is_asked = people.contains(&told.person) && !told.is_barred && told.level > 0;
                if is_asked && !self.may_hear(&alert, &told.person, &told.role) {
                    told.is_barred = true;
                    barred.insert(told.person.clone());
                }
                alert.told.push(told);
            }
            let in_hand = alert.assignee.clone();
            if people.contains(&in_hand) && self.role_of(&alert, &in_hand).is_none() {
                alert.assignee.clear();
                barred.insert(in_hand);
            }
            if !barred.is_empty() {
                let people = barred.into_iter().collect::<Vec<_>>().join(", ");
                let why = messages::told_no_more(people);
                let said = self.said(at, &alert, MACHINE, why);
                alert.note(said);
                self.keep_alert(alert);
            }
        }
    }

    /// Takes notices back that wait for those whose consent the entry's rows do not give.
    pub fn settle_consents(&mut self, at: At, people: &BTreeSet<String>) {
        if people.is_empty() {
            return;
        }
        let of_people = self.casework.outbox.of_people(people);
        let may_not = of_people.filter(|notice| {
            let alert = self.alerts.get(&notice.alert_id).filter(|_| notice.level > 0);
            alert.is_some_and(|alert| !self.may_hear(alert, &notice.person, &notice.role))
        });
        let ids: Vec<String> = may_not.map(|notice| notice.notice_id.clone()).collect();
        for id in ids {
            self.withdraw_notice(at, &id, &messages::notice_without_consent());
        }
        self.bar_from_cases(at, people);
    }
}

/// Whether somebody hears of a case without address and reasons: who is let know by a resident, and who only
/// lives near by.
pub fn hears_the_minimum(role: &str, level: u32) -> bool {
    role != "fallback" && (level <= 1 || !OFFICIAL.contains(&role))
}
