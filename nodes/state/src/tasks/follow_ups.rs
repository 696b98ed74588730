//! The tasks that follow from a real fall, a return from hospital, a confirmed problem and a due visit.

use super::{fill, of_resident, open, put};
use crate::State;
use crate::migrate::old;
use cases::Alert;
use cases::tasks::{Finding, OPEN, Task, TaskRules};
use registers::Absence;
use schema::EntityKind;
use std::sync::Arc;

/// With a resident's key, the id of their due visit. The report `visits-due` says who is due, so such a task is stored
/// only once somebody takes or postpones it.
pub const DUE_VISIT: &str = "visit:";

/// Whether a task's rule takes this finding.
pub fn follows_from(state: &State, task: &Task, finding: Finding) -> bool {
    state.desk.tasks.rules.get(&task.kind).is_some_and(|rule| rule.takes(finding))
}

/// The task of a resident's routine visit, whether or not that is due.
pub fn due_visit(state: &State, resident: &str) -> Option<Task> {
    let rule = state.desk.tasks.rules.of_finding(Finding::VisitDue)?;
    if let Some(stored) = of_resident(state, resident).into_iter().find(|it| it.kind == rule.kind) {
        return Some(stored);
    }
    let mut task = Task {
        task_id: format!("{DUE_VISIT}{resident}"),
        state: OPEN.to_owned(),
        opened_us: state.clock_us,
        due: state.today(),
        attempts: Some(0),
        ..Task::about(EntityKind::Resident, resident)
    };
    (state.rows().has("resident", resident.as_bytes()) && fill(state, rule, &mut task))
        .then_some(task)
}

/// Opens the task of a finding, unless one is open about the same subject.
fn follow(state: &mut State, finding: Finding, task: Task) {
    let rules = Arc::clone(&state.desk.tasks.rules);
    let Some(rule) = rules.of_finding(finding) else { return };
    let known = Task::having(state.rows(), "entity", &task.entity);
    if !known.iter().any(|it| it.is_open() && it.kind == rule.kind) {
        open(state, rule, task);
    }
}

/// A fall that has just been closed as real makes a visit, whatever the scores and cooldowns say.
pub(super) fn after_case(state: &mut State, id: &str) {
    let (alerts, now_us) = (&state.cases.alerts, state.clock_us);
    let Some(case) =
        alerts.get(id).filter(|it| it.closed_as == "handled" && it.closed_us >= now_us)
    else {
        return;
    };
    let is_fall = |it: &&Alert| it.once.iter().chain([&it.kind]).any(|kind| kind == "fall");
    let falls = alerts.merged_into(id).chain([case]).filter(is_fall).map(|fall| {
        let occupants = state.homes().occupants(&fall.dwelling_id);
        let wearer =
            fall.devices.iter().find_map(|it| state.homes().named_wearer(it, state.today()));
        let about = match (wearer, &occupants[..]) {
            _ if fall.is_of_one() => Task::about(EntityKind::Resident, &fall.resident_key),
            (Some(one), _) | (None, &[one]) => Task::about(EntityKind::Resident, one),
            _ => Task::about(EntityKind::Dwelling, &fall.dwelling_id),
        };
        Task { alert_id: fall.alert_id.clone(), region: fall.region.clone(), ..about }
    });
    let is_known =
        |it: &Task| state.rows().has(it.entity_kind().table_name(), it.entity.as_bytes());
    for task in falls.filter(is_known).collect::<Vec<_>>() {
        follow(state, Finding::RealFall, task);
    }
}

/// Whether a visit after a fall is planned in this home.
pub(super) fn awaits_visit(state: &State, dwelling: &str) -> bool {
    let occupants = state.homes().occupants(dwelling).into_iter();
    occupants
        .flat_map(|it| of_resident(state, it))
        .any(|it| follows_from(state, &it, Finding::RealFall))
}

/// Tasks that fell due while somebody was away get their days again, and a return from hospital makes a visit.
pub(crate) fn after_absence(state: &mut State, resident: &str, before: &[Absence]) {
    let (now_us, today) = (state.clock_us, state.today());
    let current = || before.iter().filter(|it| it.covers(now_us));
    if old::NO_FOLLOW_UPS.applies(state.level)
        || current().next().is_none()
        || state.homes().is_away(resident, now_us)
    {
        return;
    }
    for task in of_resident(state, resident).into_iter().filter(|it| it.due < today) {
        let days = state.desk.tasks.rules.get(&task.kind).map_or(0, |it| it.due_days);
        if task.entity == resident {
            put(state, Task { due: today + i32::from(days), ..task });
        }
    }
    if current().any(|it| it.text("reason") == "hospital") {
        follow(state, Finding::BackFromHospital, Task::about(EntityKind::Resident, resident));
    }
}

/// A score's problem that a worker has confirmed comes back to the list halfway to the follow-up's due date.
pub(super) fn after_confirmation(state: &mut State, rules: &TaskRules, confirmed: &Task) {
    let rule = rules.of_finding(Finding::ProblemConfirmed);
    let Some(rule) = rule.filter(|it| it.role == confirmed.role && !confirmed.model.is_empty())
    else {
        return;
    };
    let task = Task {
        note: confirmed.answer.clone(),
        opened_by: confirmed.closed_by.clone(),
        retry_on: state.today() + i32::from(rule.due_days / 2),
        ..Task::about(confirmed.entity_kind(), &confirmed.entity)
    };
    follow(state, Finding::ProblemConfirmed, task);
}
