//! Who calls, for whatever is written down about a call and for what they may see. The doors find out and say it
//! here; it holds for the task that answers.

use crate::messages;
use access::{Caller, CallerKind};
use cases::tasks::TaskAction;
use state::State;
use std::sync::{Arc, LazyLock};
use tonic::{Code, Status};

tokio::task_local! {
    static CALLER: Arc<Caller>;
}

static ANYBODY: LazyLock<Arc<Caller>> = LazyLock::new(|| Arc::new(Caller::open()));

/// Whoever calls a cluster that asks nobody who they are.
pub fn anybody() -> Arc<Caller> {
    Arc::clone(&ANYBODY)
}

/// Does the work as this caller's.
pub fn within<F: Future>(caller: Arc<Caller>, work: F) -> impl Future<Output = F::Output> {
    CALLER.scope(caller, work)
}

/// Outside a call it is a caller without rights, so a task that has lost its caller gets nothing.
pub fn current() -> Arc<Caller> {
    CALLER.try_with(Arc::clone).unwrap_or_else(|_| Arc::new(Caller::nobody()))
}

/// Other nodes, and the callers of an open cluster, are neither checked nor audited.
pub(crate) fn is_trusted(caller: &Caller) -> bool {
    matches!(caller.kind, CallerKind::Anybody | CallerKind::Node)
}

/// Who is written down for `actor`, `author` or `reviewer` of a request: whoever has signed in, whatever was said.
pub fn acting(said: &str) -> String {
    current().acts_as(said)
}

/// Whether a caller may see somebody who lives there.
pub fn sees(state: &State, caller: &Caller, resident: &str) -> bool {
    sees_region(caller, || region_of(state, resident))
}

/// The region is looked up only for a caller who sees a part of the district.
pub(crate) fn sees_region<'a>(caller: &Caller, region: impl FnOnce() -> Option<&'a str>) -> bool {
    caller.area.prefixes().is_none() || caller.sees_region(region().unwrap_or_default())
}

/// Where somebody lives, as a community's code.
pub fn region_of<'a>(state: &'a State, resident: &'a str) -> Option<&'a str> {
    let homes = state.homes();
    homes.region_of(homes.dwelling_of_resident(resident)?)
}

/// Refuses a call about somebody whom the caller does not see. Of a key that nobody has the same is said.
pub fn check_sees(state: &State, resident: &str) -> Result<(), Status> {
    let caller = current();
    if sees(state, &caller, resident) {
        return Ok(());
    }
    Err(unseen(&caller))
}

/// Whether all of a caller's roles only look after devices. That is the role `technician`, and any role of the site's
/// own to which the task rules give repairs, unless they give it other tasks too.
pub fn is_technician(state: &State, caller: &Caller) -> bool {
    let only_repairs = |role: &String| {
        let tasks = || state.desk().tasks.rules.rules.iter().filter(|rule| rule.role == *role);
        !state.access().roles().is_built_in(role)
            && (role == "technician" || tasks().next().is_some())
            && tasks().all(|rule| rule.action == Some(TaskAction::Repair))
    };
    !caller.roles.is_empty() && caller.roles.iter().all(only_repairs)
}

/// Technicians have the right `work_on_cases` for their repairs. It does not let them do casework.
pub fn check_does_casework(state: &State, caller: &Caller) -> Result<(), Status> {
    if is_technician(state, caller) { Err(work_of_another_role()) } else { Ok(()) }
}

pub fn work_of_another_role() -> Status {
    proto::status(Code::FailedPrecondition, cases::refusal_texts::task_of_another_role())
}

pub(crate) fn unseen(caller: &Caller) -> Status {
    proto::status(
        Code::PermissionDenied,
        messages::resident_outside_area(caller.area.to_string(), &caller.name),
    )
}
