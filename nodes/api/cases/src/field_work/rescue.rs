//! Who has a resident's key, what a rescuer must know, and the resident's consent to check-ins.

use authorization::Api;
use authorization::api::carry_out;
use authorization::caller::{check_sees, current};
use handlers::sent;
use proto::hearth::{RescueNote, SetRescueNoteRequest};
use state::{CheckInStep, Command, State};
use tonic::Status;

const TABLE: &str = "rescue_note";
const TEXT_BYTES_MAX: usize = 1_024;

/// Also of a restricted person, since an open case needs it.
pub(crate) fn note(state: &State, resident: &str) -> RescueNote {
    let rows = state.rows();
    let text = |column| rows.text(TABLE, resident, column).unwrap_or_default().to_owned();
    let health = rows.get("health_summary", resident.as_bytes());
    RescueNote {
        resident_key: resident.to_owned(),
        key_holder: text("key_holder"),
        advice: text("advice"),
        medical: text("medical"),
        check_in: cases::check_in::consent_of(rows, resident),
        health: health.map(|row| portrait::health(&row, state.zone())),
        hidden: Vec::new(),
    }
}

/// Emergency access to a resident's portrait opens the note as well.
pub(super) async fn get(api: &Api, resident: &str) -> Result<RescueNote, Status> {
    let is_emergency = {
        let state = api.replica.machine().read();
        state.access().emergency_reason(&current(), resident, state.clock_us()).is_some()
    };
    if is_emergency {
        authorization::residents::open(api, resident, None, true).await?;
    }
    let state = api.replica.machine().read();
    if !is_emergency {
        check_sees(&state, resident)?;
    }
    if !state.rows().has("resident", resident.as_bytes()) || state.is_restricted(resident) {
        return Err(authorization::residents::nobody(resident));
    }
    Ok(note(&state, resident))
}

pub(super) async fn set(api: &Api, request: SetRescueNoteRequest) -> Result<RescueNote, Status> {
    let SetRescueNoteRequest { resident_key, key_holder, advice, medical, check_in } = request;
    let text = |field, text: Option<String>| {
        text.map(|it| sent::text(field, &it, TEXT_BYTES_MAX)).transpose()
    };
    let texts =
        [text("key_holder", key_holder)?, text("advice", advice)?, text("medical", medical)?];
    let step = CheckInStep::SetRescueNote { resident: resident_key.clone(), texts, check_in };
    carry_out(api, &Command::StepCheckIn(Box::new(step))).await?;
    api.audit.record_people(("set_rescue_note", TABLE), vec![resident_key.clone()]).await?;
    get(api, &resident_key).await
}
