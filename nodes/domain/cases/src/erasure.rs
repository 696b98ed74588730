//! Takes an erased person out of cases, notices and silences.

use crate::raise::MACHINE;
use crate::{Action, Alert, CaseStep, Writer, history, messages};
use registers::Homes;
use schema::personal::{blank_mention, mentions};
use schema::{At, Severity};
use std::collections::BTreeSet;

impl Alert {
    /// Whether the case stays open without the resident that it names: it is about a home, and critical or
    /// also about others.
    pub fn outlasts_erasure(&self, homes: Homes<'_>) -> bool {
        let is_shared = || {
            homes.residents_of_dwelling(&self.dwelling_id).iter().any(|it| *it != self.resident_key)
        };
        self.is_open()
            && !self.is_of_one()
            && !self.dwelling_id.is_empty()
            && (self.severity == Severity::Critical || self.kind == schema::OUTAGE || is_shared())
    }

    /// Removes a person from a case. One that was filed under them loses all free texts.
    pub fn erase(&mut self, key: &str) {
        if self.resident_key == key {
            for text in [&mut self.resident_key, &mut self.outcome, &mut self.reference] {
                text.clear();
            }
            for step in &mut self.history {
                step.reason = messages::case_line_erased();
            }
            self.told.retain(|told| !told.is_barred);
        }
        self.told.retain(|told| told.person != key);
        for step in &mut self.history {
            blank_mention(&mut step.actor, key);
            history::blank_mention(&mut step.reason, key);
        }
        for text in [&mut self.assignee, &mut self.outcome, &mut self.reference] {
            blank_mention(text, key);
        }
    }
}

impl crate::Alerts {
    /// Drops the cases that were closed before a time, unless they are spared.
    pub fn expire(&mut self, before_us: i64, is_spared: impl Fn(&Alert) -> bool) {
        for alert in self.clone().iter() {
            if !alert.is_open() && alert.closed_us < before_us && !is_spared(alert) {
                self.remove(alert);
            }
        }
    }
}

/// `places` are the dwellings and devices that the person had alone.
pub fn erase(cases: &mut Writer<'_>, at: At, key: &str, places: &[String]) {
    reopen_merged(cases, at, key);
    cases.alerts.erase_subject(key);
    let mut own = BTreeSet::new();
    for old in cases.alerts.clone().iter() {
        let mut alert = old.clone();
        alert.erase(key);
        if old.resident_key != key {
            if alert != *old {
                cases.alerts.put(alert);
            }
            continue;
        }
        own.insert(old.alert_id.clone());
        if old.outlasts_erasure(cases.homes()) {
            let others = cases.homes().residents_of_dwelling(&alert.dwelling_id);
            alert.resident_key.extend(others.first().copied());
            let step = cases.said(at, &alert, MACHINE, messages::case_resident_erased());
            alert.note(step);
            cases.keep_alert(alert);
        } else {
            cases.alerts.remove(old);
            if old.is_open() {
                cases.watch_on(old);
            }
        }
    }
    let alerts = &*cases.alerts;
    cases.casework.check_ins.erase(key, |id| own.contains(id));
    cases.casework.outbox.retain(|notice| {
        if notice.resident_key == key || own.contains(&notice.alert_id) {
            let Some(alert) = alerts.get(&notice.alert_id) else { return false };
            notice.resident_key.clone_from(&alert.resident_key);
            notice.reason.clear();
        }
        history::blank_mention(&mut notice.reason, key);
        notice.person != key
    });
    cases
        .casework
        .silences
        .blank_reasons(|it| places.contains(&it.key) || mentions(&it.reason, key));
}

/// Cases about others that were merged into an open case which is about to be deleted still need somebody.
fn reopen_merged(cases: &mut Writer<'_>, at: At, key: &str) {
    let open = cases.alerts.iter().filter(|it| it.resident_key == key && it.is_open());
    let mut deleted: Vec<&Alert> = open.filter(|it| !it.outlasts_erasure(cases.homes())).collect();
    let mut steps = Vec::new();
    while let Some(into) = deleted.pop() {
        for merged in cases.alerts.merged_into(&into.alert_id) {
            if merged.resident_key == key {
                deleted.push(merged);
            } else {
                let note = "the case that it was merged into was erased".to_owned();
                steps.push(CaseStep {
                    note,
                    ..CaseStep::new(&merged.alert_id, Action::Reopen, MACHINE.name)
                });
            }
        }
    }
    for step in steps {
        // Refused if the home has another open case of the kind.
        drop(cases.step_case(at, &step));
    }
}
