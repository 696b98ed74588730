//! A clerk's steps in the handover of a resident. The leader carries them to the other district.

use crate::{CityApi, commit, district};
use authorization::reading::catch_up;
use handlers::paging;
use handlers::paging::Page;
use handlers::query::ask;
use proto::hearth::{ListTransfersRequest, ListTransfersResponse, StepTransferRequest, Transfer};
use reports::Value;
use schema::regions::{full_region_code, region_prefix};
use schema::table::Cell;
use state::city::{CityStep, Placement, Stage, TransferStep};
use state::{State, city};
use tonic::Status;

const PAGE_MAX: usize = 1_000;

fn message(state: &State, own: &str, id: &str, it: &city::Transfer) -> Transfer {
    let (own, peer) = (full_region_code(own), it.peer.clone());
    let (from, to) = if it.is_incoming { (peer, own) } else { (own, peer) };
    let responsible = match (it.stage, it.is_incoming) {
        (Stage::Completed, _) => to.clone(),
        // The records have left, and the source has not heard what became of them.
        (Stage::Accepted | Stage::Withdrawing, false) => String::new(),
        _ => from.clone(),
    };
    let problem = state.city().problems.get(&it.peer).filter(|_| it.stage.is_open());
    Transfer {
        id: id.to_owned(),
        from,
        to,
        state: schema::site::word_of(&it.stage),
        responsible,
        resident_key: it.resident.clone(),
        who: it.who.clone(),
        note: it.note.clone(),
        grants: it.grants.clone(),
        reason: it.reason.clone(),
        changed_us: it.changed_us,
        problem: problem.cloned().unwrap_or_default(),
        hidden: Vec::new(),
    }
}

/// The id of a new handover, or of the open one that a repeated request has made.
async fn start(
    api: &CityApi,
    request: &StepTransferRequest,
) -> Result<(String, TransferStep), Status> {
    let (settings, peer) = (district(api)?, full_region_code(&request.to));
    if !settings.others().contains(&peer) {
        let why = format!("\"{:.12}\" is no other district in city.publish.peers", request.to);
        return Err(Status::failed_precondition(why));
    }
    let (resident, note) = (request.resident_key.clone(), request.note.trim().to_owned());
    // The register's grants. The state adds those that were decided here.
    let paid = "SELECT policy_id FROM v_grant WHERE resident_key = ? AND is_paid LIMIT 200";
    let paid = ask(api, paid, vec![Cell::text(&resident)], 0).await?.rows;
    let grants = paid.iter().flatten().filter_map(Value::as_text).map(str::to_owned).collect();
    let state = api.replica.machine().read();
    let mut open = state.city().transfers.open();
    let same = open.find(|(_, it)| !it.is_incoming && it.resident == resident && it.peer == peer);
    let own = full_region_code(&settings.district);
    let new = || format!("{:x}-{}", api.replica.raft().now_us(), region_prefix(&own));
    let id = same.map_or_else(new, |(id, _)| id.clone());
    Ok((
        id,
        TransferStep::Open(city::Transfer {
            peer,
            resident,
            note,
            grants,
            ..city::Transfer::default()
        }),
    ))
}

pub(super) async fn step(api: &CityApi, request: StepTransferRequest) -> Result<Transfer, Status> {
    let own = &district(api)?.district;
    catch_up(&api.replica).await?;
    let (id, reason) = (request.id.clone(), request.reason.trim().to_owned());
    let (id, step) = match request.action.as_str() {
        "start" => start(api, &request).await?,
        "accept" => {
            let placement =
                Placement { household: request.household_id, dwelling: request.dwelling_id };
            (id, TransferStep::Accept { placement, resident: request.resident_key })
        }
        "decline" | "withdraw" if reason.is_empty() => {
            return Err(Status::invalid_argument("give a reason"));
        }
        "decline" => (id, TransferStep::Decline(reason)),
        "withdraw" => (id, TransferStep::Withdraw(reason)),
        _ => {
            return Err(Status::invalid_argument(
                "the action is start, accept, decline or withdraw",
            ));
        }
    };
    commit(api, CityStep::Transfer { id: id.clone(), step }, &request.actor).await?;
    let state = api.replica.machine().read();
    let found = state.city().transfers.all.get(&id).map(|it| message(&state, own, &id, it));
    found.ok_or_else(|| Status::unavailable("this node is behind: ask again"))
}

pub(super) async fn list(
    api: &CityApi,
    request: ListTransfersRequest,
) -> Result<ListTransfersResponse, Status> {
    let own = &district(api)?.district;
    let ListTransfersRequest { id, all, limit, behind } = request;
    catch_up(&api.replica).await?;
    let transfers = api.replica.machine().read().city().transfers.all.clone();
    if !id.is_empty() && !transfers.contains_key(&id) {
        return Err(Status::not_found(format!("no handover \"{id:.64}\"")));
    }
    let wanted = transfers.iter().rev().filter(|(key, it)| {
        (if id.is_empty() { all || it.stage.is_open() } else { **key == id })
            && (behind.is_empty() || **key < behind)
    });
    let page = Page::cut(wanted, paging::size(limit, PAGE_MAX, PAGE_MAX));
    let state = api.replica.machine().read();
    Ok(ListTransfersResponse {
        behind: page.next_cursor(|last| last.0.clone()),
        transfers: page.items.iter().map(|(id, it)| message(&state, own, id, it)).collect(),
        left_out: page.left_out,
    })
}
