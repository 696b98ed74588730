//! Connects tasks to the scores, cases and visits that open and close them.

mod dismissed;
mod follow_ups;
mod from_scores;
mod minor_signs;
mod release;
mod review;

pub(crate) use follow_ups::after_absence;
pub use follow_ups::{DUE_VISIT, due_visit, follows_from};
pub(crate) use from_scores::after_scores;
pub use from_scores::newest_services;
pub use minor_signs::sign_parts;
pub(crate) use minor_signs::{add_sign, end_sign, has_sign};
pub use release::released;
pub(crate) use release::step_access;

use crate::migrate::old;
use crate::{Command, State};
use cases::tasks::{
    Finding, LAPSED, OPEN, Outcome, Signs, Task, TaskAction, TaskRule, TaskRules, TaskStep,
};
use cases::{Action, CaseStep, Category, refusal_texts};
use schema::calendar::MINUTE_US;
use schema::table::Cell;
use schema::{At, EntityKind, Refusal, civil};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// How far a telephone's clock may be behind.
const CLOCK_SKEW_US: i64 = 5 * MINUTE_US;

/// The tasks themselves are the rows of `task`. Below level 17 there are no rules, and so no tasks.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Tasks {
    pub rules: Arc<TaskRules>,
    pub(crate) signs: Signs,
    /// The number of the latest task.
    pub(crate) created: u64,
    review: review::Review,
}

impl Tasks {
    pub(crate) fn review_anew(&mut self) {
        self.review = review::Review::default();
    }
}

/// Whether a task is open and about somebody who is still here. The daily review lets the others lapse.
pub fn is_pending(state: &State, task: &Task) -> bool {
    let resident = task.resident_key.as_str();
    task.is_open()
        && (resident.is_empty() || (state.lives_here(resident) && !state.is_restricted(resident)))
}

/// A stored task, or a due visit.
pub fn get(state: &State, id: &str) -> Option<Task> {
    let task = match id.strip_prefix(DUE_VISIT) {
        Some(resident) => due_visit(state, resident),
        None => Task::get(state.rows(), id),
    };
    Some(released(state, task?))
}

/// Whether the person, or everybody in the home, is away.
pub fn is_away(state: &State, kind: EntityKind, entity: &str) -> bool {
    let (homes, now_us) = (state.homes(), state.clock_us);
    match kind {
        EntityKind::Resident => homes.is_away(entity, now_us),
        EntityKind::Dwelling => homes.last_empty_us(entity, now_us) == Some(now_us),
        _ => false,
    }
}

/// A resident's pending tasks, the oldest first.
pub fn of_resident(state: &State, resident: &str) -> Vec<Task> {
    let mut tasks = Task::having(state.rows(), "resident_key", resident);
    tasks.retain(|task| is_pending(state, task));
    tasks
}

/// Where a task's entity is now, or else where it was last.
pub fn place<'a>(state: &'a State, task: &'a Task) -> crate::Place<'a> {
    let place = state.entities().place(task.entity_kind(), &task.entity);
    crate::Place { region: place.region.or(Some(&task.region)), ..place }
}

fn put(state: &mut State, task: Task) {
    let id = task.task_id.clone();
    state.registers.put_task(&id, Some(&task.into_row()), &mut state.changes);
}

/// Sets what follows from the rule and the registers. False if nobody is left whom the task could help.
fn fill(state: &State, rule: &TaskRule, task: &mut Task) -> bool {
    let kind = task.entity_kind();
    let mut residents = state.entities().residents(kind, &task.entity);
    let has_emptied = !old::TASKS_IGNORE_OCCUPANTS.applies(state.level)
        && kind == EntityKind::Dwelling
        && !task.resident_key.is_empty();
    let is_about_people = !residents.is_empty() || kind == EntityKind::Resident || has_emptied;
    residents.retain(|it| !state.is_restricted(it));
    match state.oldest(residents) {
        None if is_about_people => return false,
        oldest => oldest.unwrap_or_default().clone_into(&mut task.resident_key),
    }
    let region = place(state, task).region.unwrap_or_default().to_owned();
    (task.kind, task.role, task.region) = (rule.kind.clone(), rule.role.clone(), region);
    rule.action.map_or("", TaskAction::as_str).clone_into(&mut task.action);
    task.urgency = Some(rule.urgency(task.score));
    true
}

/// The open tasks of a restricted resident that concern others too, such as the repair of a shared smoke detector, pass
/// to one of those.
pub(crate) fn pass_to_housemates(state: &mut State, resident: &str) {
    if old::TASKS_IGNORE_OCCUPANTS.applies(state.level) || !state.is_restricted(resident) {
        return;
    }
    let rules = Arc::clone(&state.desk.tasks.rules);
    for mut task in Task::having(state.rows(), "resident_key", resident) {
        if task.is_open() && rules.get(&task.kind).is_some_and(|rule| fill(state, rule, &mut task))
        {
            put(state, task);
        }
    }
}

fn next_id(state: &mut State) -> String {
    state.desk.tasks.created += 1;
    format!("t{:09}", state.desk.tasks.created)
}

/// Stores a task as open. One that has an id keeps it, with its dates.
fn open(state: &mut State, rule: &TaskRule, mut task: Task) {
    if !fill(state, rule, &mut task) {
        return;
    }
    if task.task_id.is_empty() {
        task.task_id = next_id(state);
        (task.opened_us, task.attempts) = (state.clock_us, Some(0));
        task.due = state.today() + i32::from(rule.due_days);
    }
    put(state, Task { state: OPEN.to_owned(), closed_us: 0, ..task });
}

pub(crate) fn step(
    state: &mut State,
    at: At,
    [id, actor]: [&str; 2],
    step: TaskStep,
) -> Result<(), Refusal> {
    let found = get(state, id).filter(|it| !state.is_restricted(&it.resident_key));
    let mut task = found.ok_or_else(|| Refusal::not_found(refusal_texts::task_not_found()))?;
    let was_open = task.is_open();
    if let TaskStep::Close { answer, .. } = &step {
        if follows_from(state, &task, Finding::VisitDue) {
            return Err(Refusal::precondition(refusal_texts::task_needs_visit()));
        }
        if answer.is_empty() && follows_from(state, &task, Finding::ProblemConfirmed) {
            return Err(Refusal::invalid(refusal_texts::follow_up_needs_answer()));
        }
    }
    task.step(step, actor, (at.time_us, state.today()))?;
    if task.task_id.starts_with(DUE_VISIT) {
        task.task_id = next_id(state);
    }
    if was_open && task.outcome == Outcome::Confirmed.as_str() {
        let rules = Arc::clone(&state.desk.tasks.rules);
        follow_ups::after_confirmation(state, &rules, &task);
    }
    if was_open && !task.is_open() && task.outcome != Outcome::Declined.as_str() {
        close_upkeep_case(state, at, &task);
    }
    put(state, task);
    Ok(())
}

/// Takes the steps that the task's case still lacks. A case of danger is left to the desk.
fn close_upkeep_case(state: &mut State, at: At, task: &Task) {
    let case = state.cases.alerts.get(&task.alert_id);
    if case.is_none_or(|it| state.triage().category(it) != Category::Upkeep) {
        return;
    }
    let outcome =
        if task.outcome == Outcome::NotConfirmed.as_str() { "false_alarm" } else { "handled" };
    for action in [Action::Ack, Action::Dispatch, Action::Feedback, Action::Close] {
        let mut step = CaseStep::new(&task.alert_id, action, &task.closed_by);
        if action == Action::Feedback {
            (step.outcome, step.note) = (outcome.to_owned(), task.answer.clone());
        }
        // A step that was taken already is refused.
        let _ = state.write_cases(|cases| cases.step_case(at, &step));
    }
}

pub(crate) fn set_rules(state: &mut State, mut rules: TaskRules) -> Result<(), Refusal> {
    let findings = crate::migrate::task_findings(state.level);
    rules.check(findings)?;
    rules.add_follow_ups(findings);
    let version = state.desk.tasks.rules.version;
    if rules.version <= version {
        return Err(Refusal::precondition(refusal_texts::task_rules_version(version)));
    }
    for TaskRule { kind, role, .. } in &rules.rules {
        if !state.access.roles().with(access::Right::WorkOnCases).contains(&role.as_str()) {
            let fault = refusal_texts::task_rule_role();
            return Err(Refusal::invalid(refusal_texts::task_rule_invalid(kind, fault)));
        }
    }
    state.desk.tasks.rules = rules.into();
    state.desk.tasks.review = review::Review::default();
    Ok(())
}

/// A visit that staff have just recorded closes the tasks that asked for one, and may ask for help.
pub(crate) fn after_visit(state: &mut State, [visit, resident, note]: [&str; 3]) {
    for mut task in of_resident(state, resident) {
        apply_visit(state, &mut task, visit, CLOCK_SKEW_US);
        put(state, task);
    }
    let text = |column| state.rows().text("visit", visit, column).unwrap_or_default().to_owned();
    let (finding, opened_by, rules) =
        (Some(text("finding")), text("worker"), Arc::clone(&state.desk.tasks.rules));
    let rule = rules.of_finding(Finding::NeedsHelp);
    if let Some(rule) = rule.filter(|rule| rule.finding == finding) {
        let (visit_id, note) = (visit.to_owned(), note.to_owned());
        open(
            state,
            rule,
            Task { visit_id, note, opened_by, ..Task::about(EntityKind::Resident, resident) },
        );
    }
}

/// A request for help is not closed by a visit, since it needs an answer.
fn apply_visit(state: &State, task: &mut Task, visit: &str, skew_us: i64) {
    let Some(Cell::Time(done_us)) = cell(state, "visit", visit, "done_ts") else { return };
    let wants_visit =
        task.is_open() && task.action == TaskAction::Visit.as_str() && task.visit_id.is_empty();
    if !wants_visit || !(task.opened_us - skew_us..=state.clock_us + skew_us).contains(&done_us) {
        return;
    }
    let text = |column| state.rows().text("visit", visit, column).unwrap_or_default();
    // That somebody is well today does not refute a risk over months, nor a fall that has happened.
    let is_refutable = old::NO_FOLLOW_UPS.applies(state.level)
        || !(task.entity_kind() == EntityKind::Resident || task.model.is_empty());
    let outcome = match text("finding") {
        "not_at_home" => return task.postpone(state.register_day(done_us)),
        "needs_help" => Outcome::Confirmed,
        "well" if is_refutable => Outcome::NotConfirmed,
        _ => Outcome::Done,
    };
    // The note of an earlier attempt is no answer.
    task.answer.clear();
    task.close(outcome, text("worker"), state.clock_us);
}

pub(crate) fn cell(state: &State, table: &str, key: &str, column: &str) -> Option<Cell> {
    state.rows().get(table, key.as_bytes())?.into_iter().nth(civil::table(table)?.position(column)?)
}

/// A case has a task for as long as it is open and not suppressed.
fn follow_case(state: &mut State, rules: &TaskRules, id: &str) {
    let known = Task::having(state.rows(), "alert_id", id).into_iter();
    let known = known.rev().find(|it| !follows_from(state, it, Finding::RealFall));
    let case = state.cases.alerts.get(id).filter(|it| it.is_open() && it.suppressed_by.is_empty());
    let case = case.filter(|it| !it.is_checking_in());
    let wanted = case.and_then(|case| {
        Some((case, rules.rules.iter().find(|it| it.cases.contains(&case.kind))?))
    });
    match (wanted, known) {
        (None, Some(mut task)) if task.is_open() => {
            task.lapse(state.clock_us);
            put(state, task);
        }
        (Some((_, rule)), Some(task)) if task.state == LAPSED => open(state, rule, task),
        (Some((case, rule)), known)
            if known.as_ref().is_none_or(|it| !it.is_open() && it.closed_us < case.opened_us) =>
        {
            let about = match case.devices.first() {
                Some(device) => Task::about(EntityKind::Device, device),
                None if case.is_of_one() => Task::about(EntityKind::Resident, &case.resident_key),
                None => Task::about(EntityKind::Dwelling, case.place()),
            };
            let task = Task { alert_id: id.to_owned(), region: case.region.clone(), ..about };
            open(state, rule, task);
        }
        _ => {}
    }
}

/// These commands can change many tasks at once, which the review then catches up with.
pub(crate) fn before_command(state: &mut State, command: &Command) {
    let is_wide = matches!(
        command,
        Command::StepImport(_)
            | Command::StepModel(_)
            | Command::AssignModel { .. }
            | Command::Restrict { .. }
    );
    if is_wide {
        request_review(state);
    }
}

pub(crate) fn request_review(state: &mut State) {
    state.desk.tasks.review.begun_on = 0;
}

pub(crate) fn after_entry(state: &mut State) {
    let rules = Arc::clone(&state.desk.tasks.rules);
    if rules.rules.is_empty() {
        return;
    }
    let changed = state.changes.cases.iter().filter_map(|row| row.first()?.as_text());
    for id in changed.map(str::to_owned).collect::<Vec<_>>() {
        follow_case(state, &rules, &id);
        follow_ups::after_case(state, &id);
        dismissed::after_case(state, &id);
        minor_signs::after_case(state, &id);
    }
    review::advance(state, &rules);
}
