//! What a technician may change: the upkeep of single devices, and nothing on which a life may depend.

use crate::caller::{is_technician, work_of_another_role};
use access::Caller;
use cases::tasks::TaskStep;
use cases::{Alert, Category, Scope, SilenceWanted};
use registers::identities::VaultStep;
use state::{CheckInStep, Command, DeskStep, State};
use tonic::Status;

/// Whether a technician may take steps in a case.
pub fn is_their_case(state: &State, alert: &Alert) -> bool {
    cases::is_drill(alert) || state.triage().category(alert) == Category::Upkeep
}

pub(crate) fn check(state: &State, caller: &Caller, command: &Command) -> Result<(), Status> {
    if is_of_others(state, command) && is_technician(state, caller) {
        return Err(work_of_another_role());
    }
    Ok(())
}

fn is_others_case(state: &State, id: &str) -> bool {
    state.cases().alerts.get(id).is_some_and(|it| !is_their_case(state, it))
}

fn is_live_danger(state: &State, alert: &Alert) -> bool {
    alert.is_open() && !cases::is_drill(alert) && state.triage().is_urgent(alert)
}

/// Whether a silence reaches beyond one device, or would quieten an alarm that is ringing in its home.
fn is_too_wide(state: &State, silence: &SilenceWanted) -> bool {
    let homes = state.homes();
    let places = [homes.dwelling_of_device(&silence.key), Some(silence.key.as_str())];
    let wearer = state.rows().text("device", &silence.key, schema::civil::WEARER);
    let mut open = places
        .into_iter()
        .chain([wearer])
        .flatten()
        .flat_map(|place| state.cases().alerts.open_of(place));
    silence.scope != Scope::Device
        || open.any(|it| is_live_danger(state, it) && it.suppressed_by.is_empty())
}

fn is_of_others(state: &State, command: &Command) -> bool {
    match command {
        Command::Once { command, .. } => is_of_others(state, command),
        Command::StepCase(step) => {
            is_others_case(state, &step.alert_id) || is_others_case(state, &step.into)
        }
        Command::BeginSilence(silence) => is_too_wide(state, silence),
        Command::EndSilence { silence_id, .. } => {
            let silence = state.cases().casework.silences.get(silence_id);
            silence.is_some_and(|it| it.wanted.scope != Scope::Device)
        }
        Command::StepDesk(step) => is_others_desk_step(state, step),
        Command::StepCheckIn(step) => matches!(**step, CheckInStep::SetRescueNote { .. }),
        Command::StepVault(step) => matches!(step, VaultStep::Set { .. }),
        _ => false,
    }
}

fn is_others_desk_step(state: &State, step: &DeskStep) -> bool {
    let any_of_others = |ids: &[String]| ids.iter().any(|id| is_others_case(state, id));
    match step {
        DeskStep::Absence { .. }
        | DeskStep::AddRecord { .. }
        | DeskStep::AddVisit { .. }
        | DeskStep::Evacuate { .. } => true,
        DeskStep::LogCall { alert_id, .. } => is_others_case(state, alert_id),
        DeskStep::HandOver(handover) => any_of_others(&handover.cases),
        DeskStep::AcceptHandover { id, .. } => {
            state.desk().handovers.get(id).is_some_and(|it| any_of_others(&it.cases))
        }
        // Closing a repair closes its case.
        DeskStep::Task { id, step: TaskStep::Close { .. }, .. } => state::tasks::get(state, id)
            .and_then(|task| state.cases().alerts.get(&task.alert_id))
            .is_some_and(|it| it.is_open() && state.triage().category(it) == Category::Danger),
        _ => false,
    }
}
