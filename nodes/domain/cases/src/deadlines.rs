//! Deadlines that pass, at the log's own time: each is told once, by the entry whose time has passed it.
//! Upkeep wakes nobody: its notices wait for the morning, and its deadlines run by day only.

use crate::notices::Telling;
use crate::raise::MACHINE;
use crate::{Alert, Category, Notice, Transition, Work, Writer, messages};
use schema::{At, Severity};

/// The highest level there is to climb to.
const LEVEL_MAX: u32 = 3;
/// How often, in seconds, the highest level hears of a ringing case that nobody has in hand, however
/// seldom the linkage reminds.
const CRITICAL_REMINDER_S: u32 = 180;
/// Lines in a row that say so and stay in memory.
const NOT_ANSWERED_MAX: usize = 4;

/// The step that is waited for in a state of work.
pub fn awaited(work: Work) -> &'static str {
    match work {
        Work::New | Work::L1Notified => "ack",
        Work::L1Ack => "dispatch",
        Work::Dispatched | Work::EnRoute => "arrive",
        Work::OnSite => "feedback",
        Work::Feedback => "verify",
        Work::Verified => "close",
        Work::Closed => "",
    }
}

impl Writer<'_> {
    /// Fires every timer that is due at the log's clock; called before each entry's commands.
    pub fn fire_timers(&mut self, at: At) {
        self.end_silences(at);
        while let Some(overdue) = self.alerts.overdue(self.clock_us) {
            let mut alert = overdue.clone();
            let waking_us = self.waking_us(&alert, self.clock_us);
            if alert.is_checking_in() {
                crate::check_in::advance_check_in(self, at, &mut alert);
                self.keep_alert(alert);
            } else if alert.silent_until_us > 0 {
                self.end_silence(at, alert);
            } else if waking_us > self.clock_us {
                self.keep_alert(Alert { due_us: waking_us, log_index: at.index, ..alert });
            } else {
                self.miss_deadline(at, alert);
            }
        }
        self.give_notices_up(at);
    }

    fn end_silence(&mut self, at: At, mut alert: Alert) {
        alert.silent_until_us = 0;
        self.set_due(&mut alert);
        let said = self.said(at, &alert, MACHINE, messages::case_silence_ended());
        alert.note(said);
        self.keep_alert(alert);
    }

    /// The turn goes to the next level; at the last one it is a reminder. An acknowledgement that
    /// nobody was sent after counts no longer.
    fn miss_deadline(&mut self, at: At, mut alert: Alert) {
        let (from, step) = (alert.work, awaited(alert.work));
        let due = self.casework.linkage.zone.or_utc().text(alert.due_us);
        let missed = messages::step_overdue(step, due);
        alert.miss(step);
        if alert.work == Work::L1Ack {
            alert.work = Work::L1Notified;
            alert.assignee.clear();
        }
        let is_last = alert.turn >= LEVEL_MAX;
        let what = if is_last { "reminder" } else { "escalated" };
        if !is_last {
            alert.turn += 1;
            alert.escalations += 1;
        }
        self.set_due(&mut alert);
        let is_critical = alert.severity == Severity::Critical;
        let rings = self.triage().map_or(is_critical, |triage| triage.rings(&alert));
        let is_pressing =
            !self.old_rules.reminds_slowly && is_last && rings && alert.is_unanswered();
        if is_last {
            let usual_s = self.casework.linkage.reminder_s;
            let reminder_s = if is_pressing { usual_s.min(CRITICAL_REMINDER_S) } else { usual_s };
            alert.due_us = alert.due_us.max(self.deadline_us(&alert, reminder_s));
        }
        let level = alert.turn;
        let told = self.tell_level(at, &mut alert, level, Telling { what, reason: &missed });
        if is_pressing {
            // While nothing gets through, one notice a person waits, and not one for every few minutes.
            self.withdraw_overtaken(at, &alert, &messages::notice_reminded());
            make_one_of_many(&mut alert);
        }
        let line = Transition {
            from: from.as_str().to_owned(),
            ..self.said(at, &alert, MACHINE, messages::recipients_told_because(missed, told))
        };
        alert.note(line);
        self.keep_alert(alert);
    }

    fn rests_at_night(&self, alert: &Alert) -> bool {
        self.triage().is_some_and(|triage| triage.category(alert) == Category::Upkeep)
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

/// Reminders every few minutes would drive out of memory why the case was raised: the newest stands for
/// those before it. The table `alert_history` has them all.
fn make_one_of_many(alert: &mut Alert) {
    let is_one = |line: &&Transition| {
        line.actor_role == MACHINE.role && line.is("step_overdue", "ack", "no ack by ")
    };
    let newest = alert.history.iter().rev().take(NOT_ANSWERED_MAX);
    if newest.filter(is_one).count() == NOT_ANSWERED_MAX {
        alert.history.pop();
    }
}
