//! `Events.Correct`: finds the stored events, works out their replacements, and waits for their features.

use crate::IngestApi;
use authorization::caller::acting;
use authorization::deadline;
use authorization::reading::{APPLY_WITHIN, catch_up};
use authorization::status::{from_raft, from_refusal};
use proto::ErrorCode;
use proto::hearth::{CorrectEventsRequest, CorrectEventsResponse, EventCorrection};
use replica::EventCheck;
use schema::correction::{
    self, CORRECTIONS_MAX, Correction, Corrections, REASON_BYTES_MAX, StoredEvent,
};
use schema::event::ID_BYTES_MAX;
use schema::{Event, EventRef, Refusal, category, record};
use state::Command;
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use tonic::{Request, Status};
use warehouse::{EventName, StoredEvents};

const POLL: Duration = Duration::from_millis(20);
/// How long a call without a deadline waits for the features.
const WAIT_MAX: Duration = Duration::from_secs(600);
/// Left of the caller's deadline to say that the corrections are stored.
const ANSWER_MARGIN: Duration = Duration::from_secs(1);

#[macros::boxed]
pub(super) async fn correct(
    api: &IngestApi,
    request: Request<CorrectEventsRequest>,
) -> Result<CorrectEventsResponse, Status> {
    let end = deadline::of(request.metadata()).unwrap_or_else(|| Instant::now() + WAIT_MAX);
    let CorrectEventsRequest { corrections: wanted, reason, actor } = request.into_inner();
    let actor = acting(&actor);
    let names = check_request(&wanted, &actor, &reason).map_err(from_refusal)?;
    catch_up(&api.replica).await?;
    let_views_go_first(api, end).await?;
    let read_index = api.replica.machine().applied();
    if api.replica.recorded(read_index, APPLY_WITHIN).await.is_none() {
        return Err(
            warehouse::Error::Unavailable("the tables are behind the log".to_owned()).into()
        );
    }
    let stored = StoredEvents::find(api.replica.warehouse(), &names).await?;
    let check = api.replica.machine().event_check();
    let (mut events, mut answer) = (Vec::new(), CorrectEventsResponse::default());
    for each in &wanted {
        let own = plan(each, &stored, &check).map_err(from_refusal)?;
        match (own.is_empty(), each.withdraw) {
            (true, _) => answer.unchanged += 1,
            (false, true) => answer.withdrawn += 1,
            (false, false) => answer.replaced += 1,
        }
        events.extend(own);
    }
    let mut index = read_index;
    if !events.is_empty() {
        let all = Corrections { events, read_index, actor, reason };
        (index, _) = api.commit(&Command::CorrectEvents(Box::new(all))).await?;
        let applied = api.replica.raft().wait_applied(index, APPLY_WITHIN).await;
        applied.map_err(|error| from_raft(&error))?;
    }
    let end = end.checked_sub(ANSWER_MARGIN).unwrap_or(end);
    answer.log_index = replica::until_repaired(&api.replica, index, end).await.map_err(|it| {
        let progress = it.error.unwrap_or_else(|| format!("{} %", it.percent));
        ErrorCode::ViewBackfilling.status(correction::correction_pending(progress))
    })?;
    Ok(answer)
}

fn name_of(wanted: &EventCorrection) -> EventName {
    EventName { source: wanted.source.clone(), event_id: wanted.event_id.clone() }
}

fn check_request(
    wanted: &[EventCorrection],
    actor: &str,
    reason: &str,
) -> Result<BTreeSet<EventName>, Refusal> {
    if !(1..=ID_BYTES_MAX).contains(&actor.len())
        || reason.trim().is_empty()
        || reason.len() > REASON_BYTES_MAX
    {
        return Err(Refusal::invalid(correction::correction_needs_reason(REASON_BYTES_MAX)));
    }
    let names: BTreeSet<_> = wanted.iter().map(name_of).collect();
    if names.len() != wanted.len() || !(1..=CORRECTIONS_MAX).contains(&names.len()) {
        return Err(Refusal::invalid(correction::correction_count(CORRECTIONS_MAX)));
    }
    for each in wanted {
        let is_id = |text: &str| text.len() <= ID_BYTES_MAX && !text.contains(char::is_control);
        if !is_id(&each.source) || !is_id(&each.event_id) {
            return Err(not_found(each));
        }
        let has_change = each.event_time_us.is_some()
            || each.device_id.is_some()
            || each.value.is_some()
            || !each.fields.is_empty();
        if has_change == each.withdraw || (!each.unit.is_empty() && each.value.is_none()) {
            return Err(Refusal::invalid(correction::correction_unclear(each.event_id.as_str())));
        }
    }
    Ok(names)
}

fn not_found(wanted: &EventCorrection) -> Refusal {
    let shown = |text: &str| text.chars().take(ID_BYTES_MAX).collect::<String>();
    Refusal::not_found(correction::correction_not_found(
        shown(&wanted.event_id),
        shown(&wanted.source),
    ))
}

/// What is to be done to the rows of one event; nothing if it is as wanted. Of several rows, the newest is replaced.
fn plan(
    wanted: &EventCorrection,
    stored: &StoredEvents,
    check: &EventCheck,
) -> Result<Vec<Correction>, Refusal> {
    let id = wanted.event_id.as_str();
    let rows = stored.found.get(&name_of(wanted)).ok_or_else(|| not_found(wanted))?;
    let mut all: Vec<_> =
        rows.iter().map(|it| Correction { stored: it.clone(), replacement: None }).collect();
    if !wanted.withdraw {
        let withdrawn = || Refusal::precondition(correction::correction_of_withdrawn(id));
        let mut newest = all.pop().ok_or_else(withdrawn)?;
        newest.replacement = replacement(wanted, &newest.stored, check)?;
        all.extend(Some(newest).filter(|it| it.replacement.is_some()));
    }
    let is_mixed =
        |it: &StoredEvent| it.reading.is_some() && stored.mixed_entries.contains(&it.log_index);
    if all.iter().any(|it| is_mixed(&it.stored)) {
        return Err(Refusal::precondition(correction::correction_beside_move(id)));
    }
    Ok(all)
}

/// The event with its changes, checked like a new one; `None` if they change nothing.
fn replacement(
    wanted: &EventCorrection,
    stored: &StoredEvent,
    check: &EventCheck,
) -> Result<Option<Event>, Refusal> {
    let id = wanted.event_id.as_str();
    let kind = check.kinds.find(&stored.kind);
    let is_category = kind.is_some_and(|it| check.kinds.is_category(it));
    let is_field =
        |name: &str| stored.reading.is_none() || (is_category && name == category::ATTRIBUTE);
    if let Some(name) = wanted.fields.keys().find(|it| !is_field(it) || record::is_mark(it)) {
        return Err(Refusal::invalid(correction::correction_has_no_field(id, name.as_str())));
    }
    let mut event = stored.to_event();
    event.event_time_us = wanted.event_time_us.unwrap_or_else(|| stored.counted_us());
    if let Some(device_id) = &wanted.device_id {
        event.device_id.clone_from(device_id);
    }
    if let Some(value) = wanted.value {
        (event.value, event.unit) = (value, wanted.unit.clone());
        if is_category {
            event.attributes.clear();
        }
    }
    event.attributes.extend(wanted.fields.clone());
    let settled = event.settle_with(|it| check.settle(it, replica::clock::now_us()));
    settled.map_err(|why| {
        Refusal::invalid(correction::correction_invalid(id, formats::event_refused(&why)))
    })?;
    let is_same = if let Some(old) = &stored.reading {
        old.device_id == event.device_id && old.value.total_cmp(&event.value).is_eq()
    } else {
        event.device_id.clear();
        let fields = kind.and_then(|it| check.kinds.fields(it)).unwrap_or_default();
        let values = |event: &Event| record::values(fields, &EventRef::from(event));
        values(&event) == values(&stored.to_event())
    };
    let keeps_time = [stored.event_time_us, stored.counted_us()].contains(&event.event_time_us);
    Ok((!is_same || !keeps_time).then_some(event))
}

/// Waits while a view's backfill waits for earlier corrections, so that it starts however steadily they come.
async fn let_views_go_first(api: &IngestApi, end: Instant) -> Result<(), Status> {
    let must_wait = || api.replica.machine().read().features().repair_delays_a_view();
    while must_wait() {
        if Instant::now() + ANSWER_MARGIN >= end {
            return Err(from_refusal(Refusal::exhausted(correction::correction_backlog())));
        }
        tokio::time::sleep(POLL).await;
    }
    Ok(())
}
