//! Opens, updates and ends the tasks of rules that read a model's scores.

use super::{cell, open, put};
use crate::State;
use crate::migrate::old;
use cases::Category;
use cases::tasks::{CLOSED, Task, TaskRule};
use schema::calendar::DAY_US;
use schema::table::Cell;
use schema::{Chronicle, EntityKind, Key, ROWS_READ_MAX, RowQuery, RowSource as _, civil};
use scores::{NewestScore, ScoreBatch};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A smaller change of the score does not rewrite an open task.
const CHANGE_MIN: f64 = 0.02;
/// A score that has become this much worse ends the rest after a closed task.
const WORSE_BY: f64 = 0.15;
const SERVICES: &str = "service_record";

pub(crate) fn after_scores(state: &mut State, batch: &ScoreBatch) {
    let rules = Arc::clone(&state.desk.tasks.rules);
    for rule in &rules.rules {
        if rule.model.as_ref().is_none_or(|it| state.scoring.model_for(it) != batch.model) {
            continue;
        }
        let mut providers = BTreeSet::new();
        for score in &batch.scores {
            let entity = score.entity.as_str();
            if !rule.selects(batch.name(score.band), score.score.into()) {
                lapse_unless_selected(state, rule, entity);
            } else if rule.provider_share.is_some() {
                providers.extend(state.rows().text(SERVICES, entity, "org_id").map(str::to_owned));
            } else {
                consider(state, rule, entity, &|| batch.record(score).reasons);
            }
        }
        for provider in providers {
            consider_provider(state, rule, &provider);
        }
    }
}

/// The entity's latest score, if it meets the rule and its model is in service.
pub(super) fn selected<'a>(
    state: &'a State,
    rule: &TaskRule,
    entity: &str,
) -> Option<(EntityKind, NewestScore<'a>)> {
    let scoring = &state.scoring;
    let model = scoring.model_for(rule.model.as_ref()?);
    let (kind, score) = scoring.scores.all.as_ref()?.with_kind(entity, model)?;
    let is_old_enough = |years: u8| {
        let residents = state.entities().residents(kind, entity);
        residents.into_iter().any(|it| state.age(it) >= Some(years.into()))
    };
    let is_selected = rule.selects(score.band(), score.score())
        && scoring.registry.active(model).is_some()
        && scoring.registry.killed(model).is_none()
        && rule.min_age.is_none_or(is_old_enough)
        && (kind != EntityKind::ServiceRecord || is_worth_asking(state, rule, entity));
    is_selected.then_some((kind, score))
}

/// Nobody is asked about a service that is long ago, or that they have rated well.
fn is_worth_asking(state: &State, rule: &TaskRule, service: &str) -> bool {
    let is_recent = |days: u16| matches!(cell(state, SERVICES, service, "ts"), Some(Cell::Time(at_us)) if at_us >= state.clock_us - i64::from(days) * DAY_US);
    rule.within_days.is_none_or(is_recent)
        && !matches!(cell(state, SERVICES, service, "score1_5"), Some(Cell::Int(4..)))
}

fn newest(state: &State, rule: &TaskRule, entity: &str) -> Option<Task> {
    Task::having(state.rows(), "entity", entity).into_iter().rfind(|it| it.kind == rule.kind)
}

fn lapse_unless_selected(state: &mut State, rule: &TaskRule, entity: &str) {
    if rule.follows_score()
        && let Some(mut task) = newest(state, rule, entity).filter(Task::is_open)
        && selected(state, rule, entity).is_none()
    {
        task.lapse(state.clock_us);
        put(state, task);
    }
}

/// The task to update, or a new one. `None` during the rest after a closed one.
fn next_task(
    state: &State,
    rule: &TaskRule,
    (kind, entity): (EntityKind, &str),
    score: Option<f64>,
) -> Option<Task> {
    match newest(state, rule, entity) {
        Some(task) if task.state != CLOSED => Some(task),
        Some(task)
            if state.clock_us - task.closed_us < i64::from(rule.rest_days.max(1)) * DAY_US
                && rule.urgency(score) - rule.urgency(task.score) < WORSE_BY =>
        {
            None
        }
        _ => Some(Task::about(kind, entity)),
    }
}

/// Whether a home, or somebody who lives there, has an open case that is not upkeep.
fn is_with_desk(state: &State, dwelling: &str) -> bool {
    let residents = state.homes().residents_of_dwelling(dwelling).into_iter();
    let subjects =
        residents.filter(|_| !old::TASKS_IGNORE_OCCUPANTS.applies(state.level)).chain([dwelling]);
    let mut open = subjects.flat_map(|subject| state.cases.alerts.open_of(subject));
    open.any(|it| state.triage().category(it) != Category::Upkeep)
}

pub(super) fn consider(
    state: &mut State,
    rule: &TaskRule,
    entity: &str,
    reasons: &dyn Fn() -> Vec<(String, f64, f64)>,
) -> Option<()> {
    let (kind, latest) = selected(state, rule, entity)?;
    // The signs of an empty flat are those of its absent people, and a fall has its own visit.
    if !old::TASKS_IGNORE_OCCUPANTS.applies(state.level)
        && kind == EntityKind::Dwelling
        && (super::is_away(state, kind, entity)
            || super::dismissed::taints_score(state, entity)
            || (rule.follows_score() && super::follow_ups::awaits_visit(state, entity)))
    {
        return None;
    }
    let (score, scored_us, today) = (latest.score(), latest.scored_us(), state.today());
    let [model, version, band] =
        [latest.model(), latest.version(), latest.band()].map(str::to_owned);
    let signs = match rule.count {
        Some(count) => state
            .desk
            .tasks
            .signs
            .record(rule, entity, today, score)
            .filter(|it| *it >= count.into())? as i64,
        // The desk is looking after this home already.
        None if kind == EntityKind::Dwelling && is_with_desk(state, entity) => return None,
        None => 0,
    };
    let task = next_task(state, rule, (kind, entity), Some(score))?;
    let is_current = task.is_open()
        && (&task.model, &task.version, &task.band, task.signs) == (&model, &version, &band, signs)
        && task.score.is_some_and(|it| (it - score).abs() < CHANGE_MIN);
    if !is_current {
        open(
            state,
            rule,
            Task {
                model,
                version,
                score: Some(score),
                band,
                scored_us,
                reasons: reasons(),
                signs,
                ..task
            },
        );
    }
    Some(())
}

/// The keys of a provider's newest services of the last days, at most 64.
pub fn newest_services<'a>(state: &'a State, provider: &str, days: u16) -> Vec<&'a str> {
    let chronicles = civil::table(SERVICES).map_or_default(Chronicle::all_of);
    let Some((_, of)) = chronicles.into_iter().find(|it| it.0 == EntityKind::Organisation) else {
        return Vec::new();
    };
    let (span_us, filter) = (
        (state.clock_us - i64::from(days) * DAY_US, state.clock_us),
        &features::RowFilter::default(),
    );
    let rows = state.rows().select(&RowQuery {
        of,
        owner: Key::of(provider),
        span_us,
        filter,
        limit: ROWS_READ_MAX,
    });
    rows.into_iter()
        .filter_map(|(_, mut cells)| std::str::from_utf8(cells.next_text()?).ok())
        .collect()
}

pub(super) fn consider_provider(state: &mut State, rule: &TaskRule, provider: &str) -> Option<()> {
    let task = next_task(state, rule, (EntityKind::Organisation, provider), None)?;
    let services = newest_services(state, provider, rule.within_days?);
    let signs = services.iter().filter(|it| selected(state, rule, it).is_some()).count();
    if signs >= rule.count?.into() && signs as f64 >= rule.provider_share? * services.len() as f64 {
        open(state, rule, Task { signs: signs as i64, ..task });
    }
    Some(())
}
