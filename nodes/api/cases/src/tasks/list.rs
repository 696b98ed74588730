//! A worker's tasks for the day, and the backlog behind them.

use super::{is_visible, message};
use authorization::caller::current;
use cases::tasks::{CLOSED, Task, TaskRules};
use handlers::{paging, sent};
use people_api::PeopleApi;
use proto::hearth::{ListTasksRequest, ListTasksResponse};
use state::State;
use state::tasks::{is_pending, place};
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
        && (task.entity != task.resident_key
            || !state.homes().is_away(&task.entity, state.clock_us()))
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
    let (mut found, mut pressing) = (Vec::new(), 0);
    for ids in candidates(api, &request.about).chunks(CHUNK) {
        {
            let state = api.replica.machine().read();
            let today = state.today();
            for task in ids.iter().filter_map(|id| Task::get(state.rows(), id)) {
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
                response.open += u64::from(is_open);
                response.overdue += u64::from(is_open && task.due < today);
                let is_listed = match list {
                    "today" => is_open && can_be_done_today(&state, &task, &worker),
                    "open" => is_open,
                    _ => task.state == CLOSED,
                };
                if is_listed {
                    // These stay on the list of somebody who has done the day's share.
                    let is_urgent = rules.get(&task.kind).is_some_and(|it| it.due_days == 0);
                    let is_pressing = is_open && (is_own || is_urgent || !task.visit_id.is_empty());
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
    response.tasks.extend(page.items.iter().filter_map(|(_, id)| {
        let state = api.replica.machine().read();
        Some(message::of(api, &state, Task::get(state.rows(), id)?))
    }));
    Ok(response)
}
