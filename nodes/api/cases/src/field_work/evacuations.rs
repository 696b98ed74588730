//! Evacuations and their rolls.

use authorization::Api;
use authorization::caller::{current, sees};
use authorization::write_scope::outside;
use cases::{EvacuationStep, Mark, Whereabouts};
use handlers::{paging, sent};
use people_api::people::places::{building, home};
use proto::hearth::{
    EndEvacuationRequest, Evacuation, EvacuationRoll, GetRollRequest, ListEvacuationsResponse,
    MarkPersonRequest, PersonHome, RollEntry, StartEvacuationRequest,
};
use schema::calendar::MINUTE_US;
use state::{DeskStep, State};
use tonic::Status;

const TITLE_BYTES_MAX: usize = 200;
const ENTRIES_MAX: usize = 2_000;

fn sees_building(state: &State, id: &str) -> bool {
    current().sees_region(state.homes().region_of_building(id).unwrap_or_default())
}

fn find<'a>(state: &'a State, id: &str) -> Result<&'a cases::Evacuation, Status> {
    let found = state.desk().evacuations.get(id);
    found.filter(|it| it.buildings.iter().any(|id| sees_building(state, id))).ok_or_else(|| {
        Status::not_found(format!("no evacuation \"{id:.64}\" in {}", current().area))
    })
}

fn message(state: &State, id: &str, evacuation: &cases::Evacuation, roll: &[&str]) -> Evacuation {
    let mut message = Evacuation {
        evacuation_id: id.to_owned(),
        title: evacuation.title.clone(),
        buildings: evacuation.buildings.iter().map(|id| building(state, id)).collect(),
        started_by: evacuation.started_by.clone(),
        started_us: evacuation.started_us,
        ended_by: evacuation.ended_by.clone(),
        ended_us: evacuation.ended_us,
        people: roll.len() as u32,
        ..Evacuation::default()
    };
    for resident in roll {
        *match evacuation.mark_of(resident).map(|mark| mark.state) {
            None | Some(Whereabouts::Waiting) => &mut message.waiting,
            Some(Whereabouts::Safe) => &mut message.safe,
            Some(Whereabouts::Away) => &mut message.away,
            Some(Whereabouts::NeedsHelp) => &mut message.needs_help,
            Some(Whereabouts::Refused) => &mut message.refused,
        } += 1;
    }
    message
}

fn summary(state: &State, id: &str) -> Result<Evacuation, Status> {
    let evacuation = find(state, id)?;
    Ok(message(state, id, evacuation, &evacuation.roll(state.population())))
}

fn entry(state: &State, evacuation: &cases::Evacuation, resident: &str) -> RollEntry {
    let text = |column| state.rows().text("resident", resident, column).unwrap_or_default();
    let dwelling = state.homes().dwelling_of_resident(resident).unwrap_or_default();
    let PersonHome { building_id, unit, room, floor, lift, .. } = home(state, dwelling, "");
    let (help, mark) = (portrait::help_needed(state, resident), evacuation.mark_of(resident));
    RollEntry {
        resident_key: resident.to_owned(),
        name: text("name_mask").to_owned(),
        age: state.age(resident),
        sex: text("sex").to_owned(),
        address: state.homes().address_of(dwelling).unwrap_or_else(|| {
            let parts = [building_id.as_str(), &unit, &room];
            parts.into_iter().filter(|it| !it.is_empty()).collect::<Vec<_>>().join("-")
        }),
        building_id,
        floor,
        lift,
        lives_alone: state.population().lives_alone(resident),
        may_need_help: help.as_ref().map(|help| !help.is_empty()),
        help: help.unwrap_or_default(),
        state: mark.map_or(Whereabouts::Waiting, |mark| mark.state).as_str().to_owned(),
        marked_by: mark.map_or_default(|mark| mark.actor.clone()),
        marked_us: mark.map_or(0, |mark| mark.at_us),
    }
}

pub(super) fn list(state: &State, with_ended: bool) -> ListEvacuationsResponse {
    let wanted = state.desk().evacuations.iter().filter(|(_, it)| with_ended || it.is_open());
    let mut evacuations: Vec<_> = wanted.filter_map(|(id, _)| summary(state, id).ok()).collect();
    evacuations.sort_by_key(|it| std::cmp::Reverse(it.started_us));
    ListEvacuationsResponse { evacuations }
}

pub(super) fn roll(state: &State, request: &GetRollRequest) -> Result<EvacuationRoll, Status> {
    let evacuation = find(state, &request.evacuation_id)?;
    // Nothing counts deaths and corrected addresses, so these show with the next minute.
    let (moves, minute) = (state.homes().changes(), state.clock_us() / MINUTE_US);
    let version = format!("{}-{moves}-{minute}", evacuation.log_index);
    if version == request.known_version && request.behind.is_empty() {
        return Ok(EvacuationRoll { version, unchanged: true, ..EvacuationRoll::default() });
    }
    let (caller, mut roll) = (current(), evacuation.roll(state.population()));
    let counts = message(state, &request.evacuation_id, evacuation, &roll);
    roll.retain(|resident| sees(state, &caller, resident));
    if !evacuation.is_open() {
        let dwelling = |resident: &str| state.homes().dwelling_of_resident(resident);
        roll.sort_by_cached_key(|it| (state.population().building_of(it), dwelling(it)));
    }
    let size = paging::size(request.limit, ENTRIES_MAX, ENTRIES_MAX);
    let page = paging::after_key(roll, &request.behind, size, |key| key)?;
    Ok(EvacuationRoll {
        version,
        evacuation: Some(counts),
        entries: page.items.iter().map(|resident| entry(state, evacuation, resident)).collect(),
        behind: page.next_cursor(|key| (*key).to_owned()),
        left_out: page.left_out,
        ..EvacuationRoll::default()
    })
}

async fn step(api: &Api, id: &str, step: EvacuationStep) -> Result<Evacuation, Status> {
    sent::commit(api, DeskStep::Evacuate { id: id.to_owned(), step }).await?;
    summary(&api.replica.machine().read(), id)
}

pub(super) async fn start(
    api: &Api,
    request: StartEvacuationRequest,
) -> Result<Evacuation, Status> {
    let id = sent::id("evacuation_id", &request.evacuation_id)?;
    let title = sent::text("title", &request.title, TITLE_BYTES_MAX)?;
    if title.is_empty() {
        return Err(Status::invalid_argument("give the evacuation a title"));
    }
    let mut buildings = request.building_ids;
    buildings.sort();
    buildings.dedup();
    {
        let state = api.replica.machine().read();
        let is_known = |id: &str| state.rows().has("building", id.as_bytes());
        if let Some(id) = buildings.iter().find(|id| !(is_known(id) && sees_building(&state, id))) {
            return Err(Status::not_found(outside(&current(), &format!("building {id:.64}"))));
        }
    }
    let actor = sent::actor(&request.actor)?;
    step(api, &id, EvacuationStep::Start { title, buildings, actor }).await
}

pub(super) async fn end(api: &Api, request: &EndEvacuationRequest) -> Result<Evacuation, Status> {
    find(&api.replica.machine().read(), &request.evacuation_id)?;
    let actor = sent::actor(&request.actor)?;
    step(api, &request.evacuation_id, EvacuationStep::End { actor }).await
}

pub(super) async fn mark(api: &Api, request: MarkPersonRequest) -> Result<EvacuationRoll, Status> {
    let MarkPersonRequest { evacuation_id, resident_key, state, action_id, happened_us, actor } =
        request;
    let state = Whereabouts::parse(&state)
        .ok_or_else(|| sent::unknown_word("state", &state, Whereabouts::WORDS))?;
    if happened_us < 0 {
        return Err(Status::invalid_argument("happened_us is a time since 1970, or 0 for now"));
    }
    registers::check_key(&resident_key).map_err(authorization::status::from_refusal)?;
    find(&api.replica.machine().read(), &evacuation_id)?;
    let marked = EvacuationStep::Mark {
        resident: resident_key.clone(),
        mark: Mark { state, actor: sent::actor(&actor)?, at_us: happened_us },
        action_id: sent::id("action_id", &action_id)?,
    };
    let counts = step(api, &evacuation_id, marked).await?;
    let state = api.replica.machine().read();
    Ok(EvacuationRoll {
        evacuation: Some(counts),
        entries: vec![entry(&state, find(&state, &evacuation_id)?, &resident_key)],
        ..EvacuationRoll::default()
    })
}
