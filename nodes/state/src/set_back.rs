//! The log's time was ahead of the clocks, and the leader sets it back by an entry without commands.

use super::State;
use schema::At;
use schema::calendar::SetBack;

/// Whatever waits for a time, or ranks what comes by its time, goes back with the log.
pub(crate) fn apply(state: &mut State, at: At) {
    let back = SetBack { from_us: state.clock_us, to_us: at.time_us };
    state.clock_us = back.to_us;
    state.features.set_back(back);
    state.write_cases(|cases| cases::set_back(cases, at, back));
    let mut verdicts = Vec::new();
    rules::set_back(&mut state.monitor.conditions, back, &mut verdicts);
    state.take_findings(at, verdicts);
    state.access.set_back(back);
    state.saved.reschedule(at);
    state.desk.alarms.end_floods();
    state.desk.tasks.review_anew();
    back.shift(&mut state.retention.due_us);
}
