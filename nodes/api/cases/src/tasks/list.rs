//! A worker's tasks for the day, and the backlog behind them.

use super::due_visits::DueVisits;
use super::{day_text, is_visible, message};
use authorization::caller::current;
use cases::tasks::{CLOSED, Finding, Task, TaskRule, TaskRules};
use handlers::{paging, sent};
use people_api::PeopleApi;
use proto::hearth::{ListTasksRequest, ListTasksResponse};
use state::State;
use state::tasks::{DUE_VISIT, is_away, is_pending, place};
use std::cmp::Reverse;
use std::sync::Arc;
use tonic::Status;

const LISTS: [&str; 3] = ["today", "open", "closed"];
/// Tasks for which the state is locked at once.
const CHUNK: usize = 500;

/// The roles whose tasks are listed; none stands for all.
fn roles(rules: &TaskRules, asked: &str) -> Result<Vec<String>, Status> {
    let owns = |role: &str| rules.rules.iter().any(|it| it.role == role);
    match asked {
        "" => Ok(current().roles.iter().filter(|it| owns(it)).cloned().collect()),
        "all" => Ok(Vec::new()),
        role if owns(role) => Ok(vec![role.to_owned()]),
        role => Err(Status::invalid_argument(format!("no task rule names the role {role:.64}"))),
    }
}

fn is_asked(state: &State, request: &ListTasksRequest, task: &Task) -> bool {
    let ListTasksRequest { region, grid_id, kind, .. } = request;
    let scope = schema::regions::region_prefix(region);
    (kind.is_empty() || task.kind == *kind)
        && (grid_id.is_empty() || place(state, task).grid == Some(grid_id))
        && (region.is_empty()
            || state
                .rows()
                .regions()
                .contains(scope, place(state, task).region.unwrap_or_default()))
        && is_visible(state, task)
}

fn can_be_done_today(state: &State, task: &Task, worker: &str) -> bool {
    task.retry_on <= state.today()
        && ["", worker].contains(&task.assignee.as_str())
        && !is_away(state, task.entity_kind(), &task.entity)
}

/// Due visits are in the list of today, and in the backlog if their kind is asked for.
fn has_due_visits(rules: &TaskRules, roles: &[String], list: &str, kind: &str) -> bool {
    rules.of_finding(Finding::VisitDue).is_some_and(|rule| {
        (roles.is_empty() || roles.contains(&rule.role))
            && if kind.is_empty() { list == "today" } else { kind == rule.kind && list != "closed" }
    })
}

fn find(state: &State, due: &DueVisits, id: &str) -> Option<Task> {
    match id.strip_prefix(DUE_VISIT) {
        Some(resident) => due.task(state, resident),
        None => state::tasks::get(state, id),
    }
}

/// Whether a task stays on the list of somebody who has done the day's share.
fn is_urgent(rules: &TaskRules, task: &Task) -> bool {
    let cannot_wait = |rule: &TaskRule| {
        rule.takes(Finding::RealFall) || (rule.due_days == 0 && !rule.takes(Finding::VisitDue))
    };
    !task.visit_id.is_empty() || rules.get(&task.kind).is_some_and(cannot_wait)
}

fn shown(api: &PeopleApi, due: &DueVisits, id: &str) -> Option<proto::hearth::Task> {
    let state = api.replica.machine().read();
    let task = message::of(api, &state, find(&state, due, id)?);
    let visit = due.0.get(&task.resident_key).filter(|_| task.action == "visit");
    let (tier, last_seen) = visit.map_or_default(|it| (it.tier.clone(), it.last_seen.clone()));
    Some(proto::hearth::Task { tier, last_seen, ..task })
}

fn candidates(api: &PeopleApi, about: &str) -> Vec<String> {
    let state = api.replica.machine().read();
    if about.is_empty() {
        let rows = state.rows().freeze();
        drop(state);
        return rows.keys("task").map(str::to_owned).collect();
    }
    let mut ids =
        ["entity", "resident_key"].map(|it| state.rows().belonging("task", it, about)).concat();
    ids.sort_unstable();
    ids.dedup();
    ids.into_iter().map(str::to_owned).collect()
}

pub(super) async fn list(
    api: &PeopleApi,
    request: &ListTasksRequest,
) -> Result<ListTasksResponse, Status> {
    let list = if request.list.is_empty() { LISTS[0] } else { &request.list };
    if !LISTS.contains(&list) {
        return Err(sent::unknown_word("list", list, &LISTS));
    }
    let rules = Arc::clone(&api.replica.machine().read().desk().tasks.rules);
    if !request.kind.is_empty() && rules.get(&request.kind).is_none() {
        let kinds: Vec<_> = rules.rules.iter().map(|it| it.kind.as_str()).collect();
        return Err(sent::unknown_word("kind", &request.kind, &kinds));
    }
    let (roles, worker) = (roles(&rules, &request.role)?, sent::actor(&request.actor)?);
    let mut response = ListTasksResponse { per_day: rules.per_day, ..ListTasksResponse::default() };
    let mut due = DueVisits::default();
    if has_due_visits(&rules, &roles, list, &request.kind) {
        due = DueVisits::read(api, request, &worker, &mut response).await;
    }
    response.day = day_text(api.replica.machine().read().today().into());
    let (mut found, mut pressing, mut all) = (Vec::new(), 0, candidates(api, &request.about));
    all.extend(due.0.keys().map(|resident| format!("{DUE_VISIT}{resident}")));
    for ids in all.chunks(CHUNK) {
        {
            let state = api.replica.machine().read();
            let today = state.today();
            for task in ids.iter().filter_map(|id| find(&state, &due, id)) {
                response.closed_today += u32::from(
                    task.closed_by == worker
                        && state.zone().day(task.closed_us) == i64::from(today),
                );
                let is_own = task.assignee == worker;
                if !((roles.is_empty() || roles.contains(&task.role) || is_own)
                    && is_asked(&state, request, &task))
                {
                    continue;
                }
                let is_open = is_pending(&state, &task);
                let is_backlog =
                    is_open && (!task.task_id.starts_with(DUE_VISIT) || !request.kind.is_empty());
                response.open += u64::from(is_backlog);
                response.overdue += u64::from(is_backlog && task.due < today);
                let is_listed = match list {
                    "today" => is_open && can_be_done_today(&state, &task, &worker),
                    "open" => is_open,
                    _ => task.state == CLOSED,
                };
                if is_listed {
                    let is_pressing = is_open && (is_own || is_urgent(&rules, &task));
                    pressing += u32::from(is_pressing);
                    let urgency = (task.urgency.unwrap_or_default() * 1e6) as i64;
                    found.push((Reverse((task.closed_us, is_pressing, urgency)), task.task_id));
                }
            }
        }
        tokio::task::yield_now().await;
    }
    found.sort_unstable();
    if list == "today" {
        found.truncate(
            rules.per_day.saturating_sub(response.closed_today).max(pressing.min(rules.per_day))
                as usize,
        );
    }
    let page =
        paging::after_key(found, &request.behind, paging::size(request.limit, 100, 500), |it| {
            &it.1
        })?;
    (response.behind, response.left_out) = (page.next_cursor(|it| it.1.clone()), page.left_out);
    response.tasks.extend(page.items.iter().filter_map(|(_, id)| shown(api, &due, id)));
    Ok(response)
}
