//! An alert's row and its history for the warehouse.

use crate::{Alert, Writer};
use registers::keep_history;
use schema::civil;
use schema::table::Cell;

impl Writer<'_> {
    /// Keeps an alert and writes its row and its new transitions down. However a case comes to be closed, or
    /// the work on it done, here the rules learn of it.
    pub fn keep_alert(&mut self, mut alert: Alert) {
        crate::check_in::settle_check_in(self, &mut alert);
        crate::subjects::record_subjects(self, &alert);
        let old = self.alerts.get(&alert.alert_id);
        let written = old.map_or(0, |old| old.transitions);
        let is_closed_now = old.is_some_and(Alert::is_open) && !alert.is_open();
        let is_done_now =
            old.is_some_and(|old| old.done_us().is_none()) && alert.done_us().is_some();
        let ended = (is_closed_now || is_done_now).then(|| alert.clone());
        if old.is_some_and(|old| old.severity != alert.severity) {
            self.release_held(&alert);
        }
        let fresh = (alert.transitions - written) as usize;
        for (at, transition) in
            alert.history.iter().enumerate().skip(alert.history.len().saturating_sub(fresh))
        {
            let seq = alert.transitions as usize - alert.history.len() + at + 1;
            self.changes.append(
                "alert_history",
                vec![
                    Cell::text(&alert.alert_id),
                    Cell::Int(seq as i64),
                    Cell::text(&transition.from),
                    Cell::text(&transition.to),
                    Cell::text(&transition.actor),
                    Cell::Time(transition.at_us),
                    Cell::text(transition.reason.as_str()),
                    Cell::Int(transition.log_index as i64),
                    text(&transition.actor_role),
                    Cell::Time(transition.event_us),
                ],
            );
        }
        let row = alert.to_row();
        if let Some(table) = civil::table("alert").filter(|_| !self.old_rules.keeps_no_history) {
            let said = (table, alert.alert_id.as_str(), Some(row.as_slice()));
            keep_history(self.changes, (alert.log_index, self.clock_us), said);
        }
        self.changes.upsert_current("alert", &row);
        self.changes.cases.push(row);
        self.alerts.put(alert);
        if let Some(ended) = ended {
            self.watch_on(&ended);
            // Also what it was about before a graver hazard came to it may go on.
            for kind in &ended.once {
                self.watch_on(&Alert { kind: kind.clone(), ..ended.clone() });
            }
        }
    }
}

pub(crate) fn time(us: i64) -> Cell {
    if us == 0 { Cell::Null } else { Cell::Time(us) }
}

pub(crate) fn text(value: &str) -> Cell {
    if value.is_empty() { Cell::Null } else { Cell::text(value) }
}

impl Alert {
    /// The row of the table `alert`.
    pub fn to_row(&self) -> Vec<Cell> {
        let row = vec![
            Cell::text(&self.alert_id),
            text(&self.dwelling_id),
            text(&self.resident_key),
            text(&self.region),
            Cell::text(&self.kind),
            Cell::text(self.severity.as_str()),
            Cell::Int(i64::from(self.level)),
            Cell::Time(self.raised_us),
            Cell::Texts(self.evidence.clone()),
            text(&self.model),
            text(&self.version),
            Cell::text(self.condition.as_str()),
            Cell::text(self.work.as_str()),
            time(self.told_us[0]),
            time(self.told_us[1]),
            time(self.told_us[2]),
            time(self.due_us),
            time(self.closed_us),
            text(&self.outcome),
            text(&self.decision_id),
            Cell::Int(self.log_index as i64),
            Cell::Int(i64::from(self.turn)),
            Cell::Time(self.event_us),
            Cell::Time(self.opened_us),
            time(self.steps.ack_us),
            time(self.steps.dispatch_us),
            time(self.steps.arrive_us),
            time(self.steps.feedback_us),
            time(self.steps.verify_us),
            Cell::Texts(self.missed.clone()),
            Cell::Int(i64::from(self.escalations)),
            Cell::Int(i64::from(self.reopened)),
            text(&self.assignee),
            text(&self.closed_as),
            text(&self.reference),
            text(&self.merged_into),
            text(&self.suppressed_by),
            time(self.silent_until_us),
        ];
        debug_assert!(civil::table("alert").is_some_and(|table| table.check(&row).is_ok()));
        row
    }
}
