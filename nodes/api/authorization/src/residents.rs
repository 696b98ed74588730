//! What a caller sees of people, and that it is written down before they see it.

use crate::Api;
use crate::api::now;
use crate::caller::{current, sees};
use crate::status::from_refusal;
use access::{Caller, Opened, Seen};
use schema::Class;
use schema::text::shared;
use tonic::{Code, Status};

/// Whether a search finds a resident for the caller: in their regions and not restricted, or by emergency access.
pub fn finds(state: &state::State, caller: &Caller, resident: &str) -> bool {
    (sees(state, caller, resident) && !state.is_restricted(resident))
        || state.access().emergency_reason(caller, resident, state.clock_us()).is_some()
}

pub fn nobody(resident: &str) -> Status {
    proto::status(Code::NotFound, shared::resident_not_found(resident))
}

/// Whether the caller may look at somebody who lives there, and what of them; that is written down first.
pub async fn open(
    api: &Api,
    resident: &str,
    region: Option<&str>,
    is_known: bool,
) -> Result<Class, Status> {
    let caller = current();
    let opened = {
        let state = api.replica.machine().read();
        state.access().opens(&caller, resident, region, now(api))
    };
    let opened = opened.map_err(|why| {
        api.audit.add_refusal(&caller, "portrait");
        from_refusal(why)
    })?;
    if !is_known {
        return Err(nobody(resident));
    }
    let Opened { class, reason } = opened;
    if !reason.is_empty() {
        crate::enforcement::allow_emergency_access();
    }
    let people = vec![resident.to_owned()];
    note(api, &caller, Seen { people, rows: 1, reason, ..caller.saw("portrait", resident) })
        .await?;
    Ok(class)
}

/// Writes down who saw whom, and returns when that is committed.
pub async fn note(api: &Api, caller: &Caller, seen: Seen) -> Result<(), Status> {
    api.audit.record(caller, seen).await
}
