//! Upkeep wakes nobody: its notices wait for the morning, and its deadlines run by day only.

use crate::{Alert, Category, Notice, Writer};

impl Writer<'_> {
    fn rests_at_night(&self, alert: &Alert) -> bool {
        self.watchers.triage().is_some_and(|triage| triage.category(alert) == Category::Upkeep)
    }

    /// The first time from `at_us` on at which a case may disturb somebody.
    pub(crate) fn waking_us(&self, alert: &Alert, at_us: i64) -> i64 {
        if self.rests_at_night(alert) { self.watchers.dawn_us(at_us) } else { at_us }
    }

    /// When a notice that is ready at `at_us` goes out. What a colleague asks of somebody is never held.
    pub(crate) fn sending_us(&self, alert: &Alert, what: &str, at_us: i64) -> i64 {
        let is_request = matches!(what, "dispatched" | "reassigned" | "informed")
            // A deadline escalates by day only, so a new escalation at night is a colleague's.
            || (what == "escalated" && at_us == self.clock_us);
        if is_request { at_us } else { self.waking_us(alert, at_us) }
    }

    /// The end of a deadline that starts now.
    pub(crate) fn deadline_us(&self, alert: &Alert, wait_s: u32) -> i64 {
        let wait_us = i64::from(wait_s) * 1_000_000;
        if self.rests_at_night(alert) {
            self.watchers.after_daytime_us(self.clock_us, wait_us)
        } else {
            self.clock_us + wait_us
        }
    }

    /// Sends the held notices of a case that is no longer upkeep.
    pub(crate) fn release_held(&mut self, alert: &Alert) {
        let now_us = self.clock_us;
        let waiting = self.casework.outbox.of_alert(&alert.alert_id);
        let held: Vec<Notice> = waiting.filter(|notice| notice.at_us > now_us).cloned().collect();
        if held.is_empty() || self.rests_at_night(alert) {
            return;
        }
        for notice in held {
            let (severity, due_us) = (alert.severity, alert.due_us);
            self.casework.outbox.put(Notice {
                severity,
                due_us,
                at_us: now_us,
                next_us: now_us,
                ..notice
            });
        }
    }
}
