//! A level that no notice can reach has no use for its deadline, so the turn passes on at once.

use crate::linkage::LEVELS;
use crate::notices::Telling;
use crate::receipts::{Receipt, ReceiptStatus};
use crate::{Alert, MACHINE, Told, Work, Writer, messages};
use schema::{At, Text};

/// A channel that has failed so often is no longer waited for, although it is tried on.
const ATTEMPTS_AWAITED: u32 = 3;

/// Called when something has become of a notice of this case.
pub(crate) fn skip_unreachable(cases: &mut Writer<'_>, at: At, alert_id: &str) {
    let Some(alert) = cases.alerts.get(alert_id).filter(|_| !cases.old_rules.ignores_delivery)
    else {
        return;
    };
    if alert.is_checking_in() {
        let mut alert = alert.clone();
        crate::check_in::advance_check_in(cases, at, &mut alert);
        cases.keep_alert(alert);
    } else if is_stuck(cases, alert) {
        let mut alert = alert.clone();
        while is_stuck(cases, &alert) {
            let why = messages::level_unreachable(alert.turn);
            pass_turn(cases, at, &mut alert, why);
        }
        cases.keep_alert(alert);
    }
}

fn is_stuck(cases: &Writer<'_>, alert: &Alert) -> bool {
    let is_waiting = alert.work == Work::L1Notified
        && alert.turn < LEVELS
        && alert.suppressed_by.is_empty()
        && alert.silent_until_us == 0;
    let mut theirs = alert.told.iter().filter(|it| it.level == alert.turn).peekable();
    is_waiting && theirs.peek().is_some() && !theirs.any(|it| may_be_reached(cases, alert, it))
}

fn may_be_reached(cases: &Writer<'_>, alert: &Alert, told: &Told) -> bool {
    let is_coming = cases.casework.outbox.of_alert(&alert.alert_id).any(|notice| {
        // Without channels every level depends on the same webhook.
        let is_awaited = notice.attempts < ATTEMPTS_AWAITED || notice.route().1.is_none();
        notice.person == told.person && is_awaited
    });
    let mut receipts = Receipt::of_round(alert);
    receipts.retain(|it| it.person == told.person);
    let is_lost =
        !receipts.is_empty() && receipts.iter().all(|it| it.status == ReceiptStatus::Failed);
    is_coming || (told.reached_us >= alert.opened_us && !is_lost)
}

/// Gives the turn to the next level, which is notified unless it knows already.
pub(crate) fn pass_turn(cases: &mut Writer<'_>, at: At, alert: &mut Alert, mut reason: Text) {
    alert.turn += 1;
    alert.escalations += 1;
    cases.set_due(alert);
    let level = alert.turn;
    if alert.told_us.get(level as usize - 1) == Some(&0) {
        let told =
            cases.tell_level(at, alert, level, Telling { what: "escalated", reason: &reason });
        reason = messages::recipients_told_because(reason, told);
    }
    let line = cases.said(at, alert, MACHINE, reason);
    alert.note(line);
}
