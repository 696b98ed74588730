//! The log of calls on a case, drills, and shift handovers.

use super::message::alert_message;
use access::{Area, Caller};
use authorization::Api;
use authorization::caller::{current, is_technician};
use cases::{Call, CallResult};
use handlers::{paging, sent};
use proto::hearth::{
    AcceptHandoverRequest, Alert, DrillRequest, HandOverRequest, Handover, ListHandoversRequest,
    ListHandoversResponse, LogCallRequest,
};
use proto::status;
use schema::text::shared::alert_not_in_area;
use state::{DeskStep, Reply, State};
use tonic::{Code, Status};

const NAME_BYTES_MAX: usize = 128;
const CALL_NOTE_BYTES_MAX: usize = 2_048;
const HANDOVER_NOTE_BYTES_MAX: usize = 4_096;

pub(super) async fn log_call(api: &Api, request: LogCallRequest) -> Result<Alert, Status> {
    let LogCallRequest { alert_id, whom, result, note, action_id, actor } = request;
    let call = Call {
        whom: sent::text("whom", &whom, NAME_BYTES_MAX)?,
        result: CallResult::parse(&result)
            .ok_or_else(|| sent::unknown_word("result", &result, CallResult::WORDS))?,
        note: sent::text("note", &note, CALL_NOTE_BYTES_MAX)?,
    };
    let action_id =
        if action_id.is_empty() { action_id } else { sent::id("action_id", &action_id)? };
    let (alert_id, actor) = (sent::id("alert_id", &alert_id)?, sent::actor(&actor)?);
    commit_on_case(api, DeskStep::LogCall { alert_id, actor, action_id, call }).await
}

pub(super) async fn drill(api: &Api, request: DrillRequest) -> Result<Alert, Status> {
    let (device, actor) =
        (sent::id("device_id", &request.device_id)?, sent::actor(&request.actor)?);
    commit_on_case(api, DeskStep::Drill { device, actor }).await
}

async fn commit_on_case(api: &Api, step: DeskStep) -> Result<Alert, Status> {
    match sent::commit(api, step).await?.1 {
        Reply::Alert(alert) => Ok(alert_message(&api.replica.machine().read(), &current(), &alert)),
        _ => Err(Status::internal("the log did not answer with a case")),
    }
}

/// Its note may be about anybody in the sender's regions.
fn is_visible(state: &State, caller: &Caller, handover: &cases::Handover) -> bool {
    let covers = |area: Area| match area.prefixes() {
        Some(prefixes) => prefixes.iter().all(|prefix| caller.sees_region(prefix)),
        None => caller.area == Area::Whole,
    };
    [&handover.from, &handover.to].contains(&&caller.name)
        || (Area::parse(&handover.area).is_ok_and(covers) && !is_technician(state, caller))
}

fn message(state: &State, handover: &cases::Handover) -> Handover {
    let cases = handover.cases.iter().filter_map(|id| state.cases().alerts.get(id));
    let (triage, mut alert_ids) = (state.triage(), handover.cases.clone());
    alert_ids.sort_by_cached_key(|id| {
        let open = state.cases().alerts.get(id).filter(|alert| alert.is_open());
        (open.is_none(), open.map(|alert| triage.position(alert)))
    });
    Handover {
        handover_id: handover.id.clone(),
        from: handover.from.clone(),
        to: handover.to.clone(),
        note: handover.note.clone(),
        alert_ids,
        still_open: cases.filter(|alert| alert.is_open()).count() as u32,
        at_us: handover.at_us,
        accepted_by: handover.accepted_by.clone(),
        accepted_us: handover.accepted_us,
        hidden: Vec::new(),
    }
}

fn find(api: &Api, id: &str) -> Result<Handover, Status> {
    let state = api.replica.machine().read();
    let found = state.desk().handovers.get(id).filter(|it| is_visible(&state, &current(), it));
    let found = found.map(|it| message(&state, it));
    found.ok_or_else(|| Status::not_found(format!("no handover \"{id:.64}\"")))
}

pub(super) async fn hand_over(api: &Api, request: HandOverRequest) -> Result<Handover, Status> {
    let (caller, id) = (current(), sent::id("handover_id", &request.handover_id)?);
    let to = super::assignees::resolve(&api.replica.machine().read(), &request.to)?;
    let mut cases = request.alert_ids;
    cases.sort();
    cases.dedup();
    {
        let state = api.replica.machine().read();
        let is_known = api.is_open || state.access().account(&to).is_some();
        if to.len() > NAME_BYTES_MAX || !(to.is_empty() || is_known) {
            return Err(status(
                Code::InvalidArgument,
                crate::refusal_texts::handover_account_unknown(format!("{to:.64}")),
            ));
        }
        // An identity provider's roles are not with the account, which then has no grants.
        let grants = state.access().account(&to).map_or(&[][..], |account| &account.grants);
        let mut roles = grants.iter().filter_map(|grant| state.access().roles().get(&grant.role));
        if !grants.is_empty() && !roles.any(|role| role.rights.has(access::Right::WorkOnCases)) {
            let why = crate::refusal_texts::handover_without_right(&to);
            return Err(status(Code::InvalidArgument, why));
        }
        let alerts = &state.cases().alerts;
        let is_seen = |id: &str| alerts.get(id).is_some_and(|it| caller.sees_region(&it.region));
        if let Some(id) = cases.iter().find(|id| !is_seen(id)) {
            let why = alert_not_in_area(format!("{id:.64}"), caller.area.to_string());
            return Err(status(Code::NotFound, why));
        }
    }
    let offer = cases::Handover {
        id: id.clone(),
        from: sent::actor(&request.actor)?,
        to,
        area: caller.area.to_string(),
        note: sent::text("note", &request.note, HANDOVER_NOTE_BYTES_MAX)?,
        cases,
        ..cases::Handover::default()
    };
    sent::commit(api, DeskStep::HandOver(offer)).await?;
    find(api, &id)
}

pub(super) async fn accept(api: &Api, request: &AcceptHandoverRequest) -> Result<Handover, Status> {
    let id = find(api, &request.handover_id)?.handover_id;
    sent::commit(api, DeskStep::AcceptHandover { id, actor: sent::actor(&request.actor)? }).await?;
    find(api, &request.handover_id)
}

pub(super) fn list(
    state: &State,
    request: &ListHandoversRequest,
) -> Result<ListHandoversResponse, Status> {
    let caller = current();
    let visible = state.desk().handovers.newest_first().filter(|it| is_visible(state, &caller, it));
    let size = paging::size(request.limit, 20, 200);
    let page = paging::after_key(visible.collect(), &request.behind, size, |it| &it.id)?;
    Ok(ListHandoversResponse {
        handovers: page.items.iter().map(|it| message(state, it)).collect(),
        behind: page.next_cursor(|it| it.id.clone()),
        left_out: page.left_out,
    })
}
