//! What a restore keeps because undoing it would leave somebody without help, or send their data to the wrong place.

use super::{ACTOR, apply_all, upsert};
use crate::{Command, State};
use cases::check_in::consent_of;
use cases::tasks::Task;
use imbl::OrdMap;
use schema::{At, Refusal, utc};

/// Keeps open cases, evacuations and requests for help, and the ends of silences and absences. Returns a line for each.
pub(super) fn carry_over(
    restored: &mut State,
    later: &State,
    moment: At,
) -> Result<Vec<String>, Refusal> {
    let mut lines = open_cases(restored, later, moment);
    let evacuations = restored.desk.evacuations.carry_over(&later.desk.evacuations, moment.index);
    lines.extend(evacuations.iter().map(|id| format!("carried over: the open evacuation {id}")));
    // The rows that are derived from cases are written at the end of an entry.
    let mut commands =
        Vec::from_iter((!restored.changes.cases.is_empty()).then_some(Command::Tick));
    commands.extend(open_tasks(restored, later, &mut lines)?);

    for silence in restored.cases.casework.silences.iter() {
        let id = &silence.silence_id;
        if silence.until_us > later.clock_us && later.cases.casework.silences.get(id).is_none() {
            let (actor, reason) = (ACTOR.to_owned(), "carried over by a restore".to_owned());
            commands.push(Command::EndSilence { silence_id: id.clone(), actor, reason });
            lines.push(format!("carried over: silence {id} stays ended"));
        }
    }
    for id in restored.rows().keys("absence") {
        if let Some((old, new)) = restored.homes().absence(id).zip(later.homes().absence(id))
            && !old.is_over(later.clock_us)
            && new.until_us < old.until_us
        {
            lines.push(format!("carried over: the earlier end of absence {id}"));
            commands.push(upsert("absence", &new.into_row())?);
        }
    }
    commands.extend(refused_check_ins(restored, later, &mut lines)?);
    // A rule, model, source or channel that is undone then shows as missing, until somebody acknowledges that.
    let covers = later.desk.covers.iter().filter(|(_, acknowledged)| acknowledged.is_none());
    commands.extend(crate::protection::note(restored, covers.map(|(cover, _)| cover.clone())));
    apply_all(restored, moment, commands)?;
    Ok(lines)
}

/// The commands that keep each refusal of check-ins.
fn refused_check_ins(
    restored: &State,
    later: &State,
    lines: &mut Vec<String>,
) -> Result<Vec<Command>, Refusal> {
    let refuses = |state: &State, key: &str| consent_of(state.rows(), key) == Some(false);
    let mut commands = Vec::new();
    for key in later.rows().keys("rescue_note") {
        let row = later.rows().get("rescue_note", key.as_bytes());
        if let Some(row) = row.filter(|_| refuses(later, key) && !refuses(restored, key)) {
            lines.push(format!("carried over: {key} refuses check-ins"));
            commands.push(upsert("rescue_note", &row)?);
        }
    }
    Ok(commands)
}

fn open_cases(restored: &mut State, later: &State, moment: At) -> Vec<String> {
    let (at, triage) = (At { time_us: later.clock_us, ..moment }, later.triage());
    let opened = restored.level.with_texts(|| {
        restored.write_cases(|it| cases::carry_over(it, at, (&later.cases.alerts, &triage)))
    });
    let mut lines = Vec::new();
    for (case, is_kept) in opened {
        let id = &case.alert_id;
        if let Some(position) = later.desk.positions.get(id).filter(|_| is_kept) {
            restored.desk.positions.insert(id.clone(), *position);
        }
        lines.push(format!(
            "{}: the open case {id}, {} at {} since {}",
            if is_kept { "carried over" } else { "undone" },
            case.kind,
            case.place(),
            utc::text(case.opened_us)
        ));
    }
    lines
}

/// Keeps requests for help, and returns the commands that keep their visits. Other tasks follow from scores and cases,
/// so those that are due at once are only named.
fn open_tasks(
    restored: &mut State,
    later: &State,
    lines: &mut Vec<String>,
) -> Result<Vec<Command>, Refusal> {
    let mut commands = Vec::new();
    for task in later.rows().keys("task").filter_map(|id| Task::get(later.rows(), id)) {
        let (id, resident) = (task.task_id.clone(), &task.resident_key);
        if !task.is_open() || Task::get(restored.rows(), &id).is_some_and(|it| it.is_open()) {
            continue;
        }
        if task.visit_id.is_empty() {
            if later.desk.tasks.rules.get(&task.kind).is_some_and(|rule| rule.due_days == 0) {
                lines.push(format!(
                    "undone: the urgent task {id}, {} at {}",
                    task.kind, task.entity
                ));
            }
        } else if restored.rows().has("resident", resident.as_bytes()) {
            lines.push(format!("carried over: the request for help {id} of {resident}"));
            if let Some(visit) = later.rows().get("visit", task.visit_id.as_bytes()) {
                commands.push(upsert("visit", &visit)?);
            }
            restored.registers.put_task(&id, Some(&task.into_row()), &mut restored.changes);
        } else {
            lines.push(format!(
                "undone: the request for help {id} of {resident}, who was registered later: ask {}",
                task.opened_by
            ));
        }
    }
    Ok(commands)
}

/// Brings back no notice channel, source or secret that was withdrawn. Returns a sentence for each.
pub(super) fn carry_over_connections(restored: &mut State, later: &State) -> Vec<String> {
    let (channels, senders) =
        (&mut restored.desk.channels, &mut restored.registers.sources.senders);
    let mut lines = narrow("channel", channels, &later.desk.channels, Vec::clone_from);
    lines.extend(narrow("source", senders, &later.registers.sources.senders, |old, new| {
        old.sealed.clone_from(&new.sealed);
    }));
    lines
}

fn narrow<T: Clone + PartialEq>(
    what: &str,
    restored: &mut OrdMap<String, T>,
    later: &OrdMap<String, T>,
    update: fn(&mut T, &T),
) -> Vec<String> {
    let mut lines = Vec::new();
    for (name, mut settings) in restored.clone() {
        match later.get(&name) {
            Some(new) if *new == settings => {}
            Some(new) => {
                lines.push(format!("{what} {name} keeps its newer settings"));
                update(&mut settings, new);
                restored.insert(name, settings);
            }
            None => {
                lines.push(format!("{what} {name} stays removed"));
                restored.remove(&name);
            }
        }
    }
    lines
}
