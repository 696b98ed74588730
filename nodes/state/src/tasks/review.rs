//! A daily pass over all tasks and scores, for what no single command announces: a death, a merge, a loaded visit,
//! the end of a rest, new rules. It takes small steps, so that it never holds up an alarm.

use super::from_scores::{consider, consider_provider, selected};
use super::{apply_visit, fill, follow_case, pass_to_housemates, put, released};
use crate::State;
use crate::migrate::old;
use cases::tasks::{Finding, LAPSED, Task, TaskRule, TaskRules};
use schema::calendar::DAY_US;
use schema::retention::DataKind;
use serde::{Deserialize, Serialize};

const PAUSE_US: i64 = 100_000;
/// The work of one step, in units of passing over one score.
const STEP: usize = 8_192;
const TASK_COST: usize = 64;
const PROVIDER_COST: usize = 1_024;
/// A score that returns within this time finds its task again, with the same date.
const LAPSED_KEPT_US: i64 = 30 * DAY_US;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Review {
    /// The day on which the last pass began. 0 asks for another.
    pub(super) begun_on: i32,
    cursor: Option<Cursor>,
    next_us: i64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Cursor {
    /// 0 for the tasks, and then each rule's number.
    stage: usize,
    /// The last task or provider.
    key: String,
    /// The number of scores that have been read.
    scores: usize,
}

pub(super) fn advance(state: &mut State, rules: &TaskRules) {
    let (now_us, today) = (state.clock_us, state.today());
    let tasks = &mut state.desk.tasks;
    if tasks.review.cursor.is_none() && tasks.review.begun_on != today {
        tasks.review = Review { begun_on: today, cursor: Some(Cursor::default()), next_us: 0 };
        tasks.signs.expire(rules, today);
    }
    let Some(mut cursor) = tasks.review.cursor.take_if(|_| now_us >= tasks.review.next_us) else {
        return;
    };
    let mut work = 0;
    while work < STEP {
        let cost = match cursor.stage.checked_sub(1).map(|at| rules.rules.get(at)) {
            None => next_key(state, "task", &mut cursor).map(|id| review_task(state, rules, id)),
            Some(Some(rule)) => review_rule(state, (rules, rule), &mut cursor),
            Some(None) => return,
        };
        match cost {
            Some(cost) => work += cost,
            None => cursor = Cursor { stage: cursor.stage + 1, ..Cursor::default() },
        }
    }
    let review = &mut state.desk.tasks.review;
    (review.cursor, review.next_us) = (Some(cursor), now_us + PAUSE_US);
}

fn next_key<'a>(state: &State, table: &str, cursor: &'a mut Cursor) -> Option<&'a str> {
    let key = state.rows().after(table, &cursor.key).next()?.next_text()?;
    cursor.key = String::from_utf8_lossy(key).into_owned();
    Some(&cursor.key)
}

/// Looks at the rule's next entity. Returns the work that it took, or `None` after the last.
fn review_rule(
    state: &mut State,
    (rules, rule): (&TaskRules, &TaskRule),
    cursor: &mut Cursor,
) -> Option<usize> {
    let open = rule.cases.iter().flat_map(|kind| state.cases.alerts.open_of_kind(kind));
    let mut cases: Vec<_> = open.map(|it| &it.alert_id).filter(|id| **id > cursor.key).collect();
    if !cases.is_empty() {
        cases.sort_unstable();
        for id in cases.into_iter().take(STEP / TASK_COST).cloned().collect::<Vec<_>>() {
            follow_case(state, rules, &id);
            cursor.key = id;
        }
        return Some(STEP);
    }
    if rule.provider_share.is_some() {
        let provider = next_key(state, "organisation", cursor)?;
        consider_provider(state, rule, provider);
        return Some(PROVIDER_COST);
    }
    let model = state.scoring.model_for(rule.model.as_ref()?);
    let (entity, band, score) = state.scoring.scores.all.as_ref()?.nth(model, cursor.scores)?;
    cursor.scores += 1;
    if !rule.selects(band, score) {
        return Some(1);
    }
    let entity = entity.to_owned();
    Some(consider(state, rule, &entity, &Vec::new).map_or(TASK_COST / 8, |()| TASK_COST))
}

/// Whether retention has deleted it from the warehouse.
fn is_expired(state: &State, task: &Task) -> bool {
    state.retention.sweeps.iter().any(|sweep| {
        sweep.kind == DataKind::Tasks
            && (1..sweep.before_us).contains(&task.closed_us)
            && sweep.held.iter().all(|person| person.key != task.resident_key)
    })
}

/// Returns the work that it took.
fn review_task(state: &mut State, rules: &TaskRules, id: &str) -> usize {
    let Some(mut task) = Task::get(state.rows(), id) else { return 1 };
    let is_obsolete = task.state == LAPSED
        && task.visit_id.is_empty()
        && state.clock_us - task.closed_us > LAPSED_KEPT_US;
    if is_obsolete || is_expired(state, &task) {
        state.registers.put_task(id, None, &mut state.changes);
    }
    if !task.is_open() {
        return TASK_COST / 8;
    }
    if state.is_restricted(&task.resident_key) {
        pass_to_housemates(state, &task.resident_key);
        return TASK_COST / 8;
    }
    // A request for help follows its visit through a merge and back, and outlasts a change of its rule's name.
    let rule = if task.visit_id.is_empty() {
        let rule = rules.get(&task.kind);
        if rule.is_some_and(|it| it.finding.is_some()) && !old::NO_FOLLOW_UPS.applies(state.level) {
            let survivor = state.registers.imports.survivor(&task.entity).to_owned();
            task = Task { entity: survivor, ..task };
        }
        rule
    } else {
        let visited = state.rows().text("visit", &task.visit_id, "resident_key");
        state
            .registers
            .imports
            .survivor(visited.unwrap_or(&task.resident_key))
            .clone_into(&mut task.entity);
        rules.of_finding(Finding::NeedsHelp)
    };
    let rule = rule.filter(|it| !it.follows_score() || selected(state, it, &task.entity).is_some());
    if rule.is_some_and(|rule| fill(state, rule, &mut task)) {
        for visit in state.rows().of_resident("visit", &task.resident_key) {
            apply_visit(state, &mut task, visit, 0);
        }
    } else {
        task.lapse(state.clock_us);
    }
    let task = released(state, task);
    put(state, task);
    TASK_COST
}
