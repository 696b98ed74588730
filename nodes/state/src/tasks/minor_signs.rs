//! The one task of a home for the findings that can wait a day. Its `reasons` have each sign with its count.

use super::{open, put};
use crate::State;
use cases::tasks::{CLOSED, Finding, Task, TaskRule};
use rules::{Spot, Verdict, What};
use schema::EntityKind;
use schema::calendar::DAY_US;
use std::sync::Arc;

/// Different signs that a task names. Further ones are only counted.
const SIGNS_MAX: usize = 32;
/// Between the kind of a finding and its device, in the name of a sign.
const OF: char = '@';

struct Sign {
    about: Task,
    name: String,
}

impl Sign {
    fn new(dwelling: &str, kind: &str, device: Option<&str>) -> Self {
        let about = match device {
            Some(device) if dwelling.is_empty() => Task::about(EntityKind::Device, device),
            _ => Task::about(EntityKind::Dwelling, dwelling),
        };
        Self { about, name: device.map_or_else(|| kind.to_owned(), |it| format!("{kind}{OF}{it}")) }
    }

    fn of(state: &State, verdict: &Verdict) -> Self {
        let (dwelling, other) = verdict.spot.names(state.directory());
        let slot = match (&verdict.spot, &verdict.what) {
            (Spot::Device(slot), _) => Some(*slot),
            (_, What::Fire { devices, .. }) if !devices.is_empty() => devices.first().copied(),
            (Spot::Place(place), _) => place.as_body(),
            _ => None,
        };
        let device = slot.map(|it| state.features.key(EntityKind::Device, it as usize));
        Self::new(&dwelling, &verdict.alert, device.or(dwelling.is_empty().then_some(&other)))
    }

    fn is_in(&self, task: &Task) -> bool {
        task.reasons.iter().any(|it| it.0 == self.name)
    }

    fn tasks(&self, state: &State, rule: &TaskRule) -> Vec<Task> {
        let mut tasks = Task::having(state.rows(), "entity", &self.about.entity);
        tasks.retain(|it| it.kind == rule.kind);
        tasks
    }

    fn add(self, state: &mut State) {
        let rules = Arc::clone(&state.desk.tasks.rules);
        let Some(rule) = rules.of_finding(Finding::MinorSign) else { return };
        let tasks = self.tasks(state, rule);
        let rested_us = state.clock_us - i64::from(rule.rest_days) * DAY_US;
        let is_resting =
            |it: &Task| it.state == CLOSED && it.closed_us > rested_us && self.is_in(it);
        let mut task = match tasks.iter().find(|it| it.is_open()) {
            Some(task) => task.clone(),
            None if tasks.iter().any(is_resting) => return,
            None => self.about,
        };
        task.signs += 1;
        if let Some(known) = task.reasons.iter_mut().find(|it| it.0 == self.name) {
            known.1 += 1.0;
        } else if task.reasons.len() < SIGNS_MAX {
            task.reasons.push((self.name, 1.0, 0.0));
        }
        if task.is_open() { put(state, task) } else { open(state, rule, task) }
    }
}

/// The kind of finding and the device in the name of a sign.
pub fn sign_parts(name: &str) -> (&str, Option<&str>) {
    name.split_once(OF).map_or((name, None), |(kind, device)| (kind, Some(device)))
}

/// Opens the home's task, or joins it. A sign that somebody has dealt with lately opens none.
pub(crate) fn add_sign(state: &mut State, verdict: &Verdict) {
    Sign::of(state, verdict).add(state);
}

/// The open task that has this finding, and the name of its sign.
fn task_with(state: &State, verdict: &Verdict) -> Option<(Task, String)> {
    let (sign, rule) =
        (Sign::of(state, verdict), state.desk.tasks.rules.of_finding(Finding::MinorSign)?);
    let task = sign.tasks(state, rule).into_iter().find(|it| it.is_open() && sign.is_in(it))?;
    Some((task, sign.name))
}

pub(crate) fn has_sign(state: &State, verdict: &Verdict) -> bool {
    task_with(state, verdict).is_some()
}

/// A battery that is good again, or whose device is gone, needs nobody. The other signs are of the past, and stay.
pub(crate) fn end_sign(state: &mut State, verdict: &Verdict) {
    let is_battery = verdict.alert == state.monitor.conditions.plan().words.battery;
    let Some((mut task, name)) = is_battery.then(|| task_with(state, verdict)).flatten() else {
        return;
    };
    task.reasons.retain(|it| it.0 != name);
    task.signs = task.reasons.iter().map(|it| it.1 as i64).sum();
    if task.reasons.is_empty() {
        task.lapse(state.clock_us);
    }
    put(state, task);
}

/// What can wait becomes a sign if its prompt has reached nobody.
pub(super) fn after_case(state: &mut State, id: &str) {
    let withdrawn = state.cases.alerts.get(id).filter(|it| {
        it.closed_as == cases::WITHDRAWN
            && it.closed_us >= state.clock_us
            && rules::kind_can_wait(&state.monitor.conditions, &it.kind)
    });
    if let Some(case) = withdrawn {
        Sign::new(&case.dwelling_id, &case.kind, case.devices.first().map(String::as_str))
            .add(state);
    }
}
