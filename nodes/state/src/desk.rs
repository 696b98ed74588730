//! What staff record in the console: calls, handovers, visits, assessments, evacuations and pinned charts. The list
//! of backups is kept here too.

use crate::migrate::old;
use crate::{Reply, State, tasks};
use cases::tasks::{Task, TaskRules, TaskStep};
use cases::{Call, EvacuationStep, Evacuations, Handover, Handovers};
use imbl::{OrdMap, Vector};
use saved::{Page, Pages};
use schema::table::{Cell, decode_row};
use schema::{At, Refusal, civil};
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;

const BACKUPS_MAX: usize = 50;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Desk {
    pub handovers: Handovers,
    pub evacuations: Evacuations,
    pub pages: Pages,
    /// The newest first.
    pub backups: Vector<SentBackup>,
    #[serde(default, with = "schema::added")]
    pub tasks: tasks::Tasks,
    /// The notice channels that were set up in the console, by name. The vault has encrypted their settings.
    #[serde(default, with = "schema::added")]
    pub channels: OrdMap<String, Vec<u8>>,
    /// By the id of an open case.
    #[serde(default, with = "schema::added")]
    pub positions: OrdMap<String, crate::positions::Position>,
    #[serde(default, with = "schema::added")]
    pub covers: crate::protection::Remembered,
    #[serde(default, with = "schema::added")]
    pub(crate) alarms: crate::alarms::AlarmCounters,
    /// When the cluster was founded, if that was by a program whose clusters start with the safety models.
    #[serde(default, with = "schema::added")]
    pub founded_us: Option<i64>,
}

/// A copy of the state that a node has sent to its end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SentBackup {
    pub actor: String,
    pub node: u64,
    pub log_index: u64,
    pub at_us: i64,
    pub bytes: u64,
    pub agreed: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum DeskStep {
    LogCall {
        alert_id: String,
        actor: String,
        action_id: String,
        call: Call,
    },
    HandOver(Handover),
    AcceptHandover {
        id: String,
        actor: String,
    },
    /// Adds a register row about a resident, unless its key is known. Answers with the number of new rows.
    AddRecord {
        table: String,
        resident: String,
        row: Vec<u8>,
    },
    Evacuate {
        id: String,
        step: EvacuationStep,
    },
    SavePage {
        owner: String,
        name: String,
        page: Page,
    },
    NoteBackup(SentBackup),
    Absence {
        resident: String,
        actor: String,
        step: registers::AbsenceStep,
    },
    /// As `AddRecord`, for a visit with a note of the help that is needed.
    AddVisit {
        resident: String,
        row: Vec<u8>,
        note: String,
    },
    Task {
        id: String,
        actor: String,
        step: TaskStep,
    },
    SetTaskRules(TaskRules),
    Drill {
        device: String,
        actor: String,
    },
    /// Without settings, the channel is removed.
    SetChannel {
        name: String,
        sealed: Option<Vec<u8>>,
    },
}

pub(crate) fn apply(state: &mut State, at: At, step: DeskStep) -> Reply {
    match step {
        DeskStep::LogCall { alert_id, actor, action_id, call } => {
            let ids = [alert_id.as_str(), actor.as_str(), action_id.as_str()];
            state.write_cases(|cases| cases::log_call(cases, at, ids, &call)).into()
        }
        DeskStep::HandOver(offer) => {
            let known = state.desk.handovers.get(&offer.id);
            if !old::UNCHECKED_DESK_STEPS.applies(state.level)
                && known.is_some_and(|it| it.cases != offer.cases)
            {
                return Reply::Refused(cases::reused_id());
            }
            state.desk.handovers.offer(at, offer).into()
        }
        DeskStep::AcceptHandover { id, actor } => {
            let mut handovers = std::mem::take(&mut state.desk.handovers);
            let outcome = state.write_cases(|cases| handovers.accept(cases, at, &id, &actor));
            state.desk.handovers = handovers;
            outcome.into()
        }
        DeskStep::AddRecord { table, resident, row } => {
            add_record(state, at, [&table, &resident, ""], row).into()
        }
        DeskStep::AddVisit { resident, row, note } => {
            add_record(state, at, ["visit", &resident, &note], row).into()
        }
        DeskStep::Task { id, actor, step } => tasks::step(state, at, [&id, &actor], step).into(),
        DeskStep::SetTaskRules(rules) => tasks::set_rules(state, rules).into(),
        DeskStep::Drill { device, actor } => {
            state.write_cases(|cases| cases::raise_drill(cases, at, &device, &actor)).into()
        }
        DeskStep::SetChannel { name, sealed } => {
            state.desk.channels.remove(&name);
            state.desk.channels.extend(sealed.map(|it| (name, it)));
            Reply::Done
        }
        DeskStep::Absence { resident, actor, step } => {
            let before = state.homes().absences_of(&resident);
            let rows = state.write_registers(at, |it| it.step_absence([&resident, &actor], step));
            tasks::after_absence(state, &resident, &before);
            rows.map(|rows| Reply::Upserted { rows }).into()
        }
        DeskStep::Evacuate { id, step } => {
            let population = state.registers.rows.population(state.register_day(at.time_us));
            state
                .desk
                .evacuations
                .step(at, population, &id, step, !old::UNCHECKED_DESK_STEPS.applies(state.level))
                .into()
        }
        DeskStep::SavePage { owner, name, page } => {
            state.desk.pages.save(&owner, &name, page).into()
        }
        DeskStep::NoteBackup(backup) => {
            state.desk.backups.push_front(backup);
            if state.desk.backups.len() > BACKUPS_MAX {
                state.desk.backups.pop_back();
            }
            Reply::Done
        }
    }
}

fn add_record(
    state: &mut State,
    at: At,
    [table, resident, note]: [&str; 3],
    row: Vec<u8>,
) -> Result<Reply, Refusal> {
    if !state.rows().has("resident", resident.as_bytes()) {
        return Err(Refusal::not_found(schema::text::shared::resident_not_found(resident)));
    }
    let cells = decode_row(&row).map_err(|error| Refusal::invalid(error.to_string()))?;
    let key = cells.first().and_then(Cell::as_text).unwrap_or_default();
    if let Some(known) = state.rows().get(table, key.as_bytes()) {
        let columns = civil::table(table).map_or(&[][..], |table| table.columns);
        let mut pairs = columns.iter().zip(known.iter().zip(&cells));
        let mut requests = Task::having(state.rows(), "resident_key", resident).into_iter();
        let has_other_note = !old::UNCHECKED_DESK_STEPS.applies(state.level)
            && requests.any(|it| it.visit_id == key && it.note != note);
        if !has_other_note
            && pairs.all(|(column, (known, sent))| known == sent || column.name == "as_of")
        {
            return Ok(Reply::Upserted { rows: 0 });
        }
        return Err(Refusal::precondition(format!("another {table} has this id")));
    }
    if state.is_restricted(resident) {
        return Err(Refusal::precondition("this person's data may only be stored"));
    }
    if !old::UNCHECKED_DESK_STEPS.applies(state.level)
        && meets_the_dead(state, table, resident, &cells)
    {
        return Err(Refusal::precondition(cases::refusal_texts::visit_after_death()));
    }
    let rows = state.write_registers(at, |registers| registers.upsert_rows(table, &[row]))?;
    if table == "visit" {
        tasks::after_visit(state, [key, resident, note]);
    }
    Ok(Reply::Upserted { rows })
}

/// Whether a visit or an assessment finds somebody alive after their death. One from before it may arrive late, and a
/// worker may call on the family and say so in their own words.
fn meets_the_dead(state: &State, table: &str, resident: &str, cells: &[Cell]) -> bool {
    let sent = |column| cells.get(civil::table(table)?.position(column)?);
    let finding = sent("finding").and_then(Cell::as_text);
    if state.population().is_alive(resident)
        || finding.is_some_and(|it| !["well", "needs_help"].contains(&it))
    {
        return false;
    }
    let Some(&Cell::Time(met_us)) = sent("as_of") else { return true };
    let was_unknown = matches!(
        tasks::cell(state, "resident", resident, "as_of"),
        Some(Cell::Time(recorded_us)) if met_us < recorded_us && recorded_us <= state.clock_us
    );
    match state.population().died(resident).map(|day| state.register_day(met_us).cmp(&day)) {
        Some(Ordering::Less) => false,
        Some(Ordering::Greater) => true,
        Some(Ordering::Equal) | None => !was_unknown,
    }
}
