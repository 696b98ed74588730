//! Cases when the log's time is set back: deadlines, notices and silences keep the time that is left of them.

use crate::{Alert, Writer};
use schema::At;
use schema::calendar::SetBack;

pub fn set_back(cases: &mut Writer<'_>, at: At, back: SetBack) {
    cases.casework.outbox.retain(|it| {
        for at_us in [&mut it.raised_us, &mut it.due_us, &mut it.at_us, &mut it.next_us] {
            back.shift(at_us);
        }
        true
    });
    cases.casework.silences.set_back(back);
    cases.casework.check_ins.set_back(back);
    let changed =
        cases.alerts.iter().filter_map(|old| Some(shifted(old, back)).filter(|it| it != old));
    for alert in changed.collect::<Vec<_>>() {
        cases.keep_alert(Alert { log_index: at.index, ..alert });
    }
}

fn shifted(alert: &Alert, back: SetBack) -> Alert {
    let mut alert = alert.clone();
    let steps = &mut alert.steps;
    let of_steps = [
        &mut steps.ack_us,
        &mut steps.dispatch_us,
        &mut steps.arrive_us,
        &mut steps.feedback_us,
        &mut steps.verify_us,
    ];
    let own = [
        &mut alert.raised_us,
        &mut alert.opened_us,
        &mut alert.due_us,
        &mut alert.closed_us,
        &mut alert.silenced_us,
        &mut alert.silent_until_us,
    ];
    let reached = alert.told.iter_mut().map(|it| &mut it.reached_us);
    for at_us in own.into_iter().chain(of_steps).chain(&mut alert.told_us).chain(reached) {
        back.shift(at_us);
    }
    back.cap(&mut alert.event_us);
    for line in &mut alert.history {
        back.shift(&mut line.at_us);
        back.cap(&mut line.event_us);
    }
    alert
}
