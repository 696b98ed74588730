//! A test or a false alarm is no sign of a hazard, although its readings raise the home's score for a while.

use super::put;
use crate::State;
use crate::migrate::old;
use cases::tasks::Task;
use cases::{Alert, Category};
use schema::calendar::MINUTE_US;

/// The shipped models count an alarm for an hour, and the home is scored again soon afterwards.
const LINGERS_US: i64 = 75 * MINUTE_US;

fn is_dismissed(state: &State, case: &Alert) -> bool {
    !old::DISMISSED_ALARMS_MAKE_TASKS.applies(state.level)
        && ["false_alarm", "test"].contains(&case.closed_as.as_str())
        && state.triage().category(case) != Category::Upkeep
}

/// Whether a home's score may still come from an alarm that was dismissed.
pub(super) fn taints_score(state: &State, dwelling: &str) -> bool {
    let alerts = &state.cases.alerts;
    let subjects = state.homes().residents_of_dwelling(dwelling).into_iter().chain([dwelling]);
    subjects
        .flat_map(|it| alerts.kinds().filter_map(move |kind| alerts.closed_last_at(kind, it)))
        .any(|case| state.clock_us < case.closed_us + LINGERS_US && is_dismissed(state, case))
}

/// A case that has just been dismissed takes back the signs and the tasks that the home's score made while it was open.
pub(super) fn after_case(state: &mut State, id: &str) {
    let case = state.cases.alerts.get(id);
    let Some(case) = case.filter(|it| it.closed_us >= state.clock_us && is_dismissed(state, it))
    else {
        return;
    };
    let (dwelling, opened_us) = (case.dwelling_id.clone(), case.opened_us);
    let first_day = state.register_day(opened_us);
    state.desk.tasks.signs.withdraw(&dwelling, first_day);
    for mut task in Task::having(state.rows(), "entity", &dwelling) {
        if task.is_open() && !task.model.is_empty() && task.opened_us >= opened_us {
            task.lapse(state.clock_us);
            put(state, task);
        }
    }
}
