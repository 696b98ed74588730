//! Cases that nobody is told of, because something larger explains them or people work there: an outage,
//! a silence. They are recorded, seen, and told when that is over and they are not.

use crate::check_in::begin_check_in;
use crate::history::with_remarks;
use crate::raise::{Hazard, MACHINE, Raise};
use crate::{Work, Writer, messages};
use schema::At;

impl Writer<'_> {
    /// An outage explains the case: no deadline runs and nobody is told while that lasts. What people
    /// have in hand already stays with them.
    pub fn suppress(&mut self, at: At, alert_id: &str, parent_id: &str) {
        let is_waiting = |work| matches!(work, Work::New | Work::L1Notified);
        let open = self.alerts.get(alert_id).filter(|open| is_waiting(open.work));
        let Some(mut alert) = open.filter(|open| open.suppressed_by.is_empty()).cloned() else {
            return;
        };
        parent_id.clone_into(&mut alert.suppressed_by);
        alert.due_us = 0;
        let said = self.said(at, &alert, MACHINE, messages::case_suppressed(parent_id));
        alert.note(said);
        self.withdraw_notices(at, alert_id, &messages::notice_case_suppressed());
        self.keep_alert(alert);
    }

    /// What explained the case is over and the case is not.
    pub fn lift(&mut self, at: At, alert_id: &str, hazard: Hazard<'_>) {
        let Some(mut alert) = self.alerts.get(alert_id).filter(|each| each.is_open()).cloned()
        else {
            return;
        };
        if std::mem::take(&mut alert.suppressed_by).is_empty() {
            return;
        }
        let graver = self.take_over(&mut alert, hazard, "");
        let said =
            self.said(at, &alert, MACHINE, with_remarks(messages::suppression_lifted(), graver));
        alert.note(said);
        if matches!(alert.work, Work::New | Work::L1Notified) {
            // Nobody could be quick before it was told.
            alert.opened_us = self.clock_us;
            let is_first_finding = hazard.kind == alert.kind
                && alert.told.is_empty()
                && alert.once.iter().all(|it| *it == alert.kind)
                && self.casework.check_ins.get(alert_id).is_none();
            if !(is_first_finding && begin_check_in(self, at, &mut alert, hazard.level)) {
                self.tell_at_once(at, &mut alert, hazard, "raised");
            }
        } else {
            self.set_due(&mut alert);
        }
        self.keep_alert(alert);
    }

    /// The machine sees a hazard on the word of these devices, which belongs to a case: told after all,
    /// unless this very hazard is silenced, whatever the case is called.
    pub fn speak_up(&mut self, at: At, alert_id: &str, hazard: Hazard<'_>, devices: &[String]) {
        let open = self.alerts.get(alert_id).filter(|open| !open.suppressed_by.is_empty());
        let Some(open) = open else { return };
        if self.silence_over((hazard, true), open.place(), devices).is_none() {
            self.lift(at, alert_id, hazard);
        }
    }

    /// More of an open case that people know of, seen by what is silenced: it wakes nobody anew.
    pub fn add_in_silence(&mut self, at: At, alert_id: &str, raise: &Raise, silence: &str) {
        let Some(mut alert) = self.alerts.get(alert_id).cloned() else { return };
        alert.condition = schema::Condition::Firing;
        alert.add_evidence(raise.evidence.iter().cloned());
        let finding = messages::finding_added(&raise.kind, &raise.reason);
        let why = with_remarks(finding, [messages::case_in_silence(silence)]);
        let said = self.said(at, &alert, MACHINE, why);
        alert.note(said);
        self.keep_alert(alert);
    }
}
