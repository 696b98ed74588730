//! Applies absences and outages to the findings of models, and keeps the table `monitoring_pause` for views.

use crate::migrate::old;
use crate::{DeskStep, State};
use cases::Raise;
use registers::{AbsenceStep, Directory};
use rules::Pause;
use schema::table::Cell;
use schema::{At, EntityKind};

/// The rows of a large outage are spread over many entries.
const ROWS_AT_ONCE: usize = 512;

/// Opens the case of a model's finding, unless an absence or an outage explains it.
pub(crate) fn raise_finding(state: &mut State, at: At, raise: Raise) {
    if old::NO_PAUSES.applies(state.level) || finding_counts(state, at, &raise) {
        state.write_cases(|cases| cases.raise_or_ask(at, raise));
    }
}

fn finding_counts(state: &mut State, at: At, raise: &Raise) -> bool {
    let State { monitor, registers, features, .. } = state;
    let (conditions, homes) = (&mut monitor.conditions, registers.homes());
    if rules::pauses::assumes_presence(conditions, &raise.kind)
        && (homes.is_away(raise.subject(), at.time_us)
            || homes.last_empty_us(&raise.dwelling, at.time_us) == Some(at.time_us))
    {
        return false;
    }
    let home = features.find(EntityKind::Dwelling, &raise.dwelling);
    let home = home.filter(|_| rules::pauses::is_stillness(conditions, &raise.kind));
    let finding = home.and_then(|it| Some((it as u32, postcard::to_vec(raise).ok()?)));
    let Some(finding) = finding else { return true };
    let (directory, mut verdicts) =
        (Directory { rows: &registers.rows, store: features }, Vec::new());
    let counts = rules::pauses::judge_finding(conditions, finding, directory, &mut verdicts);
    state.take_findings(at, verdicts);
    counts
}

/// Called at the end of each entry.
pub(crate) fn settle_pauses(state: &mut State, at: At) {
    end_absences(state, at);
    let directory = Directory { rows: &state.registers.rows, store: &state.features };
    let mut verdicts = Vec::new();
    rules::pauses::advance(&mut state.monitor.conditions, directory, &mut verdicts);
    state.take_findings(at, verdicts);
    for bytes in rules::pauses::take_due_findings(&mut state.monitor.conditions) {
        if let Ok(raise) = postcard::from_bytes::<Raise>(&bytes)
            && state.erasures().get(&raise.resident).is_none()
        {
            raise_finding(state, at, raise);
        }
    }
    for _ in 0..ROWS_AT_ONCE {
        let Some((home, pause)) = rules::pauses::take_changed_pause(&mut state.monitor.conditions)
        else {
            break;
        };
        let dwelling = state.features.key(EntityKind::Dwelling, home as usize);
        let row = pause.map(|pause| pause_row(at, dwelling, pause));
        state.registers.put_pause(at, (dwelling, row.as_deref()), &mut state.changes);
    }
}

/// Sensors do not say who has come back to a home, so the absences of all its occupants end.
fn end_absences(state: &mut State, at: At) {
    while let Some(home) = rules::take_returned(&mut state.monitor.conditions) {
        let dwelling = state.features.key(EntityKind::Dwelling, home as usize);
        let occupants = state.homes().occupants(dwelling).into_iter().map(str::to_owned);
        for resident in occupants.collect::<Vec<_>>() {
            let step = AbsenceStep::End { id: String::new() };
            crate::desk::apply(
                state,
                at,
                DeskStep::Absence { resident, actor: "hearth".to_owned(), step },
            );
        }
        state.settle_registers(at);
    }
}

fn pause_row(at: At, dwelling: &str, Pause { cause, began_us, ended_us }: Pause) -> Vec<Cell> {
    vec![
        Cell::text(dwelling),
        Cell::Bool(ended_us.is_none()),
        Cell::text(cause),
        Cell::Time(ended_us.unwrap_or(began_us)),
        ended_us.map_or(Cell::Null, |ended_us| Cell::Int((ended_us - began_us) / 1_000_000)),
        Cell::Int(at.index as i64),
    ]
}
