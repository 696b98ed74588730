//! Whom staff mean when they type a name.

use crate::refusal_texts;
use cases::Alert;
use proto::status;
use registers::identities::contacts_of;
use state::State;
use tonic::{Code, Status};

/// The account with this name or shown name. Any other name stays as it is.
pub(super) fn resolve(state: &State, name: &str) -> Result<String, Status> {
    match state.access().accounts_called(name.trim())[..] {
        [] => Ok(name.trim().to_owned()),
        [account] => Ok(account.to_owned()),
        _ => Err(status(Code::InvalidArgument, refusal_texts::assignee_ambiguous())),
    }
}

/// Whether an account, a roster, the registers or the vault know this person, so that a notice may reach them.
pub(super) fn is_known(state: &State, alert: &Alert, person: &str) -> bool {
    let (casework, rows) = (&state.cases().casework, state.rows());
    let grid = state.homes().grid_of(&alert.dwelling_id);
    let is_contact =
        |resident: &String| contacts_of(rows, resident).iter().any(|it| it.key == person);
    state.access().account(person).is_some()
        || person == alert.followed_by()
        || casework.rosters.iter().any(|roster| roster.names(person))
        || casework.linkage.fallback.iter().any(|it| it == person)
        || grid.and_then(|it| rows.text("grid", it, "leader_key")) == Some(person)
        || rows.has("resident", person.as_bytes())
        || state.registers().identities.get(person).is_some()
        || replica::occupants::people(state, alert).keys.iter().any(is_contact)
}

/// Whether the case is with somebody of whom nothing is known.
pub(super) fn has_unknown(state: &State, alert: &Alert) -> bool {
    alert.is_open() && !alert.assignee.is_empty() && !is_known(state, alert, &alert.assignee)
}
