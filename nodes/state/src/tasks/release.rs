//! Whoever loses access releases their tasks and cases.

use super::place;
use crate::migrate::old;
use crate::{Reply, State};
use access::{Access, AccessStep};
use cases::tasks::Task;
use schema::At;

/// The task without an assignee who may no longer work where it is. The review stores that.
pub fn released(state: &State, mut task: Task) -> Task {
    let is_held =
        !old::KEEPS_ASSIGNEES.applies(state.level) && task.is_open() && !task.assignee.is_empty();
    let region = || place(state, &task).region.unwrap_or_default();
    if is_held && state.access.is_shut_out(&task.assignee, region(), state.clock_us) {
        task.assignee.clear();
    }
    task
}

pub(crate) fn step_access(state: &mut State, at: At, step: &AccessStep) -> Reply {
    let may_shut_out = matches!(
        step,
        AccessStep::SetAccount(..)
            | AccessStep::Lock(..)
            | AccessStep::Remove(..)
            | AccessStep::SetRole(..)
            | AccessStep::DropRole(..)
            | AccessStep::Agree(..)
    );
    let before =
        (may_shut_out && !old::KEEPS_ASSIGNEES.applies(state.level)).then(|| state.access.clone());
    let mut done = state.access.step(at, step, &mut state.changes);
    // The first password lies in a file.
    if let AccessStep::Found(_, owner, ..) = step
        && !old::FIRST_PASSWORD_STAYS.applies(state.level)
    {
        done = done.and_then(|done| state.access.make_password_temporary(owner).map(|()| done));
    }
    let reply = done.into();
    let Some(before) = before else { return reply };
    state.desk.tasks.review.begun_on = 0;
    let lost = state.cases.alerts.iter().filter(|case| {
        let is_out = |access: &Access| access.is_shut_out(&case.assignee, &case.region, at.time_us);
        case.is_open() && is_out(&state.access) && !is_out(&before)
    });
    for id in lost.map(|it| it.alert_id.clone()).collect::<Vec<_>>() {
        state.write_cases(|cases| cases::release_case(cases, at, &id));
    }
    reply
}
