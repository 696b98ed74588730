//! The gRPC service `Tasks`.

mod due_visits;
mod list;
mod message;
mod organisation;
mod overview;
mod questions;
mod rules;

pub(crate) use message::{day_text, title};

use authorization::caller::{current, is_technician, work_of_another_role};
use cases::tasks::{Outcome, Task, TaskAction, TaskStep};
use handlers::sent;
use people_api::PeopleApi;
use proto::hearth::tasks_server::Tasks;
use proto::hearth::{self as api, StepTaskRequest};
use state::tasks::DUE_VISIT;
use state::{DeskStep, State};
use std::sync::Arc;
use tonic::Status;

pub(crate) const NOTE_BYTES_MAX: usize = 1_000;

#[derive(Clone, Debug)]
pub struct TasksService(pub Arc<PeopleApi>);

#[macros::boxed]
impl Tasks for TasksService {
    handlers::forward! {
        tasks(api, request);
        list after Linearizable => list::list(api, &request).await,
        get after Linearizable => get(api, &request.task_id).await,
        step after Linearizable => step(api, request).await,
        get_questions after Linearizable => questions::get(api, &request.resident_key),
        answer after Linearizable => questions::answer(api, request).await,
        get_organisation after Local => organisation::page(&api.replica.machine().read(), &request.org_id),
        get_overview => overview::get(api, &request.region).await,
        get_rules after Linearizable => rules::get(api),
        set_rules after Linearizable => rules::set(api, &request.text).await,
    }
}

/// A technician sees only repairs, since the kind and the notes of other tasks are about a person's care.
fn is_visible(state: &State, task: &Task) -> bool {
    is_in_scope(state, task)
        && (task.action == TaskAction::Repair.as_str() || !is_technician(state, &current()))
}

fn is_in_scope(state: &State, task: &Task) -> bool {
    let caller = current();
    (caller.area.prefixes().is_none()
        || caller.sees_region(state::tasks::place(state, task).region.unwrap_or_default()))
        && !state.is_restricted(&task.resident_key)
}

/// Staff who have tasks of their own leave those of other roles alone.
fn check_owner(state: &State, is_owner: impl Fn(&str) -> bool) -> Result<(), Status> {
    let (roles, rules) = (&current().roles, &state.desk().tasks.rules.rules);
    let has_other_work = |role: &String| !is_owner(role) && rules.iter().any(|it| it.role == *role);
    if !roles.is_empty() && roles.iter().all(has_other_work) {
        return Err(work_of_another_role());
    }
    Ok(())
}

async fn get(api: &PeopleApi, id: &str) -> Result<api::Task, Status> {
    let unknown = || proto::status(tonic::Code::NotFound, cases::refusal_texts::task_not_found());
    let task = {
        let state = api.replica.machine().read();
        let task = state::tasks::get(&state, id).filter(|it| is_visible(&state, it));
        message::of(api, &state, task.ok_or_else(unknown)?)
    };
    if !task.task_id.starts_with(DUE_VISIT) {
        return Ok(task);
    }
    let (list, role) = ("open".to_owned(), "all".to_owned());
    let (kind, about) = (task.kind, task.resident_key);
    let asked = api::ListTasksRequest { list, role, kind, about, ..Default::default() };
    list::list(api, &asked).await?.tasks.pop().ok_or_else(unknown)
}

async fn step(api: &PeopleApi, request: StepTaskRequest) -> Result<api::Task, Status> {
    let StepTaskRequest { task_id, step, note, actor } = request;
    let answer = sent::text("note", &note, NOTE_BYTES_MAX)?;
    let step = match (Outcome::parse(&step), step.as_str()) {
        (Some(outcome), _) => TaskStep::Close { outcome, answer },
        (None, "take" | "release") if !answer.is_empty() => {
            return Err(Status::invalid_argument("a note goes with an outcome or postpone"));
        }
        (None, "postpone") if !answer.is_empty() => {
            let agreed = api.replica.until_upgraded().await;
            agreed.map_err(|error| authorization::status::from_raft(&error))?;
            TaskStep::PostponeWithNote(answer)
        }
        (None, "take") => TaskStep::Take,
        (None, "release") => TaskStep::Release,
        (None, "postpone") => TaskStep::Postpone,
        _ => {
            return Err(sent::unknown_word(
                "step",
                &step,
                &[&["take", "release", "postpone"], Outcome::WORDS].concat(),
            ));
        }
    };
    let (id, actor) = (sent::id("task_id", &task_id)?, sent::actor(&actor)?);
    if id.starts_with(DUE_VISIT) {
        get(api, &id).await?;
    }
    {
        let state = api.replica.machine().read();
        if let Some(task) = state::tasks::get(&state, &id).filter(|it| is_in_scope(&state, it)) {
            if !is_visible(&state, &task) {
                return Err(work_of_another_role());
            }
            if task.assignee != actor {
                check_owner(&state, |role| role == task.role)?;
            }
        }
    }
    sent::commit(api, DeskStep::Task { id, actor, step }).await?;
    get(api, &task_id).await
}
