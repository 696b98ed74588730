//! Records, ends and lists absences.

use authorization::Api;
use authorization::caller::{check_sees, current, sees};
use handlers::paging::Page;
use handlers::{paging, sent};
use proto::hearth::{AbsenceList, EndAbsenceRequest, ListAbsencesRequest, RecordAbsenceRequest};
use registers::{Absence, AbsenceStep};
use state::DeskStep;
use tonic::{Code, Status};

pub(super) async fn record(
    api: &Api,
    request: RecordAbsenceRequest,
) -> Result<AbsenceList, Status> {
    let RecordAbsenceRequest { resident_key, from_us, until_us, reason, actor } = request;
    let word = if reason.is_empty() { "other" } else { &reason };
    let code = schema::dictionary::code_of("absence", "reason", &format!("{word:.64}"));
    let step = AbsenceStep::Record {
        // This node's log time, so that the absence is in force when the call returns.
        from_us: from_us.unwrap_or_else(|| api.replica.machine().read().clock_us()),
        until_us,
        reason: code
            .map_err(|said| proto::status(Code::InvalidArgument, said))?
            .unwrap_or("other")
            .to_owned(),
    };
    commit(api, "record_absence", (resident_key, &actor), step).await
}

pub(super) async fn end(api: &Api, request: EndAbsenceRequest) -> Result<AbsenceList, Status> {
    let EndAbsenceRequest { resident_key, absence_id: id, actor } = request;
    commit(api, "end_absence", (resident_key, &actor), AbsenceStep::End { id }).await
}

async fn commit(
    api: &Api,
    action: &str,
    (resident_key, actor): (String, &str),
    step: AbsenceStep,
) -> Result<AbsenceList, Status> {
    let (resident, actor) = (resident_key.clone(), sent::actor(actor)?);
    sent::commit(api, DeskStep::Absence { resident, actor, step }).await?;
    api.audit.record_people((action, "absence"), vec![resident_key.clone()]).await?;
    list(api, &ListAbsencesRequest { resident_key, ..ListAbsencesRequest::default() })
}

pub(super) fn list(api: &Api, request: &ListAbsencesRequest) -> Result<AbsenceList, Status> {
    let (caller, state) = (current(), api.replica.machine().read());
    let (homes, resident) = (state.homes(), request.resident_key.as_str());
    let mut all: Vec<Absence> = if resident.is_empty() {
        rules::pauses::open_absences(&state.monitor().conditions)
            .filter_map(|id| homes.absence(id))
            .collect()
    } else {
        check_sees(&state, resident)?;
        if !state.rows().has("resident", resident.as_bytes()) {
            return Err(proto::status(Code::NotFound, schema::text::shared::no_resident(resident)));
        }
        homes.absences_of(resident)
    };
    all.retain(|it| {
        let person = it.text("resident_key");
        !it.is_over(state.clock_us())
            && sees(&state, &caller, person)
            && !state.is_restricted(person)
    });
    all.sort_by_key(|it| it.until_us);
    let size = paging::size(request.limit, 100, 500);
    let page: Page<Absence> =
        paging::after_key(all, &request.behind, size, |it| it.text("absence_id"))?;
    Ok(AbsenceList {
        behind: page.next_cursor(|it| it.text("absence_id").to_owned()),
        left_out: page.left_out,
        absences: page.items.iter().map(portrait::absence).collect(),
    })
}
