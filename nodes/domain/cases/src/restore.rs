//! Keeps the cases that were opened after the moment to which a cluster is restored.

use crate::drill::is_drill;
use crate::{Alert, Alerts, Category, Hazard, MACHINE, Triage, Work, Writer, messages};
use schema::{At, OUTAGE};

/// Takes over each case that is open in `later` and was raised, reopened or made graver after the entry `at.index`.
/// `at.time_us` is the time of `later`. Returns these cases, each with whether it was kept. Upkeep and outages are
/// not, because the rules that would end them know nothing of them.
pub fn carry_over<'a>(
    cases: &mut Writer<'_>,
    at: At,
    (later, triage): (&'a Alerts, &Triage),
) -> Vec<(&'a Alert, bool)> {
    cases.clock_us = at.time_us;
    let mut opened = Vec::new();
    for alert in later.changed_after(at.index).filter(|it| it.is_open()) {
        let is_known = cases.alerts.get(&alert.alert_id).is_some_and(|known| {
            known.is_open()
                && (known.opened_us, &known.kind, known.severity)
                    == (alert.opened_us, &alert.kind, alert.severity)
        });
        if !is_known && !is_drill(alert) {
            let is_kept = triage.category(alert) != Category::Upkeep && alert.kind != OUTAGE;
            if is_kept {
                close_predecessor(cases, at, alert);
                keep(cases, at, alert.clone());
            }
            opened.push((alert, is_kept));
        }
    }
    // The id of a notice has the number of its step, and receivers drop an id that they have seen.
    for alert in later.changed_after(at.index) {
        let transitions = alert.transitions;
        if let Some(known) =
            cases.alerts.get(&alert.alert_id).filter(|it| it.transitions < transitions).cloned()
        {
            cases.alerts.put(Alert { transitions, ..known });
        }
    }
    opened
}

/// A hazard has one open case, so an older one whose closing is undone gives way.
fn close_predecessor(cases: &mut Writer<'_>, at: At, alert: &Alert) {
    let open = cases.alerts.open_at(&alert.kind, alert.subject());
    let Some(mut old) = open.filter(|it| it.alert_id != alert.alert_id).cloned() else { return };
    let reason = messages::closed_for_later_case(&alert.alert_id);
    let mut line = cases.said(at, &old, MACHINE, reason);
    Work::Closed.as_str().clone_into(&mut line.to);
    (old.work, old.due_us, old.closed_us) = (Work::Closed, 0, at.time_us);
    (old.closed_as, old.merged_into) = ("duplicate".to_owned(), alert.alert_id.clone());
    old.note(line);
    cases.withdraw_notices(at, &old.alert_id, &messages::notice_case_restored());
    cases.keep_alert(old);
}

fn keep(cases: &mut Writer<'_>, at: At, mut alert: Alert) {
    let written = cases.alerts.get(&alert.alert_id).map_or(0, |known| known.transitions);
    alert.transitions = alert.transitions.max(written);
    for line in &mut alert.history {
        line.log_index = line.log_index.min(at.index);
    }
    let cause = &alert.suppressed_by;
    let is_explained = cases.casework.silences.get(cause).is_some()
        || cases.alerts.get(cause).is_some_and(Alert::is_open);
    if !is_explained && !cause.is_empty() {
        alert.suppressed_by.clear();
        cases.set_due(&mut alert);
    }
    let first = alert.history.first().map_or_default(|line| line.reason.clone());
    let reason = crate::with_doubt(messages::kept_by_restore(&first), crate::doubt_in(&first));
    let line = cases.said(at, &alert, MACHINE, reason);
    alert.note(line);
    if alert.is_unanswered() {
        let kind = alert.kind.clone();
        let hazard = Hazard { kind: &kind, severity: alert.severity, level: alert.level.max(1) };
        cases.tell_at_once(at, &mut alert, hazard, "raised");
    }
    cases.keep_alert(alert);
}
