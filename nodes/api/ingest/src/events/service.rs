//! Events in: checked one by one, made durable together.

use super::alarms::{Alarms, is_denied};
use super::{check_resident, notes};
use crate::IngestApi;
use crate::feeds::{for_flight, ingested};
use access::{Area, Caller};
use authorization::caller::{current, within};
use authorization::reading::APPLY_WITHIN;
use authorization::status::{from_raft, from_refusal, over_limit};
use authorization::write_scope::{covers_device, outside};
use config::Limits;
use formats::envelope::add_doubt;
use futures::stream::{BoxStream, StreamExt as _};
use handlers::limits::byte_budget::{SMALL_BYTES, Taken};
use handlers::trace_context::trace_parent;
use http::HeaderMap;
use metrics::{Stage, TraceParent};
use proto::ErrorCode;
use proto::SentEvents;
use proto::hearth::{AppendColumnsRequest, AppendColumnsResponse, AppendResponse, Rejection};
use proto::hearth::{CorrectEventsRequest, CorrectEventsResponse};
use proto::json::event as event_json;
use proto::sent_events::events_server::Events;
use registers::DeadLetter;
use replica::{Machine, Since};
use schema::event::{CLOCK_AHEAD_US, REPLAY};
use schema::{Event, EventRef, marks};
use state::{Command, IngestCounts, Reply, UnreadableMessage, ingest_bytes};
use std::sync::Arc;
use std::time::Instant;
use tonic::{Request, Response, Status, Streaming};
use warehouse::Ingested;

/// Rejected events of one request that become dead letters; their sender is told of all of them.
const LETTERS_PER_REQUEST: usize = 16;
/// Requests of one stream that may be on their way to the log at once; answers keep their order.
const STREAM_IN_FLIGHT: usize = 64;

#[derive(Clone, Debug)]
pub struct EventsService(pub Arc<IngestApi>);

#[macros::boxed]
impl Events for EventsService {
    async fn append(
        &self,
        request: Request<SentEvents>,
    ) -> Result<Response<AppendResponse>, Status> {
        let parent = trace_parent(request.metadata().as_ref());
        let admitted = admit_sent(&self.0, request.into_inner(), Door::Grpc).await?;
        admitted.commit(&self.0, parent).await.map(Response::new)
    }

    async fn append_columns(
        &self,
        request: Request<AppendColumnsRequest>,
    ) -> Result<Response<AppendColumnsResponse>, Status> {
        let parent = trace_parent(request.metadata().as_ref());
        super::columns::append(&self.0, request.get_ref(), parent).await.map(Response::new)
    }

    type StreamStream = BoxStream<'static, Result<AppendResponse, Status>>;

    async fn stream(
        &self,
        request: Request<Streaming<SentEvents>>,
    ) -> Result<Response<Self::StreamStream>, Status> {
        let api = Arc::clone(&self.0);
        let (reader, writer) = (Arc::clone(&api), api);
        let (caller, parent) = (current(), trace_parent(request.metadata().as_ref()));
        let answers = request
            .into_inner()
            // A stream waits for room and reads nothing meanwhile: its sender has to wait.
            .then(move |message| {
                let api = Arc::clone(&reader);
                within(Arc::clone(&caller), async move {
                    admit_sent(&api, message.map_err(over_limit)?, Door::Stream).await
                })
            })
            // Its first refusal ends a stream: nothing behind that is taken, as nothing behind it is answered.
            .scan(false, |has_ended, admitted| {
                let is_behind = std::mem::replace(has_ended, admitted.is_err());
                std::future::ready((!is_behind).then_some(admitted))
            })
            .map(move |admitted| {
                let api = Arc::clone(&writer);
                async move { admitted?.commit(&api, parent).await }
            })
            .buffered(STREAM_IN_FLIGHT);
        Ok(Response::new(answers.boxed()))
    }

    async fn correct(
        &self,
        request: Request<CorrectEventsRequest>,
    ) -> Result<Response<CorrectEventsResponse>, Status> {
        super::corrections::correct(&self.0, request).await.map(Response::new)
    }
}

/// Where events come in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Door {
    Grpc,
    /// The same, in a stream that can be kept waiting.
    Stream,
    Http,
    Flight,
}

impl Door {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Grpc | Self::Stream => "grpc",
            Self::Http => "http",
            Self::Flight => "flight",
        }
    }
}

/// Checks a batch that came by HTTP, proposes what is good of it, and says what became of each event.
pub(super) async fn append_posted(
    api: &IngestApi,
    events: Vec<Event>,
    parent: Option<TraceParent>,
) -> Result<AppendResponse, Status> {
    append_owned(api, events, Door::Http, parent).await
}

/// The same for a portion of a load over Flight. There a time in the future is a wrong zone rather than a device's
/// clock, so it is refused, unless the portion has an alarm that must be heard.
pub async fn load(api: &IngestApi, events: Vec<Event>) -> Result<Ingested, Status> {
    let alarms = Alarms::new(api);
    let ahead = events.iter().find(|it| it.event_time_us > alarms.now_us + CLOCK_AHEAD_US);
    let is_live_alarm = |event: &Event| {
        let event = EventRef::from(event);
        event.event_time_us >= alarms.oldest_us && alarms.is_alarm(&event) && !event.has(REPLAY)
    };
    if let Some(event) = ahead.filter(|_| !events.iter().any(is_live_alarm)) {
        let refusal = ErrorCode::InvalidEvent.status(format!(
            "ts {} is in the future: check the zone of the column",
            schema::utc::text(event.event_time_us)
        ));
        return Box::pin(load_alarms(api, events)).await.and(Err(refusal));
    }
    let answer = append_owned(api, events, Door::Flight, None).await.map_err(for_flight)?;
    Ok(ingested(answer.log_index, answer.rejected))
}

/// Takes only the alarms of a portion of a load that is refused, and counts them.
pub async fn load_alarms(api: &IngestApi, mut events: Vec<Event>) -> Result<u32, Status> {
    let alarms = Alarms::new(api);
    // What is no known alarm is rejected below, and so reported.
    events.retain(|it| alarms.rescue(it.clone(), 0).is_some() || alarms.is_unknown_danger(it));
    let answer = append_owned(api, events, Door::Flight, None).await.map_err(for_flight)?;
    Ok(answer.accepted + answer.duplicates)
}

async fn append_owned(
    api: &IngestApi,
    events: Vec<Event>,
    door: Door,
    parent: Option<TraceParent>,
) -> Result<AppendResponse, Status> {
    let begun = Instant::now();
    let checked = check(events.iter().map(EventRef::from).collect(), api, door);
    drop(events);
    admit(api, (begun, String::new()), checked, door).await?.commit(api, parent).await
}

/// Stores the events of one occurrence and captures a row of features right after them. Returns the log index.
///
/// If one of them is rejected, or `capture` is an error, only the alarms among them are stored.
pub async fn append_and_capture(
    api: &IngestApi,
    events: &[proto::hearth::Event],
    capture: Result<scores::Capture, Status>,
    headers: &HeaderMap,
) -> Result<u64, Status> {
    let begun = Instant::now();
    let mut checked = check(events.iter().map(EventRef::from).collect(), api, Door::Grpc);
    let capture = capture.and_then(|capture| match checked.rejected.first() {
        Some(Rejection { position, reason }) => {
            Err(ErrorCode::InvalidEvent.status(format!("event {position}: {reason}")))
        }
        None => Ok(Box::new(capture)),
    });
    let capture = match capture {
        Ok(capture) => capture,
        Err(refusal) => {
            report(api, checked.unreadable).await?;
            let alarms = Alarms::new(api);
            let events = events.iter().map(|it| EventRef::from(it).to_event());
            let events = events.filter(|it| alarms.rescue(it.clone(), 0).is_some());
            let events = events.take(api.limits.events_per_request).collect();
            return Err(Box::pin(refuse_but_alarms(api, events, Door::Grpc, refusal)).await);
        }
    };
    checked.command =
        checked.command.map(|events| Command::IngestAndCapture { events, capture }.encode());
    let admitted = admit(api, (begun, String::new()), checked, Door::Grpc).await?;
    Ok(admitted.commit(api, trace_parent(headers)).await?.log_index)
}

/// Takes the alarms of a request that is refused, and returns the refusal.
pub(super) async fn refuse_but_alarms(
    api: &IngestApi,
    alarms: Vec<Event>,
    door: Door,
    refusal: Status,
) -> Status {
    if alarms.is_empty() {
        return refusal;
    }
    match append_owned(api, alarms, door, None).await {
        Ok(answer) if answer.accepted + answer.duplicates == 0 => refusal,
        Ok(_) => proto::error_code::with_remark(&refusal, "only its alarms were taken"),
        Err(status) => status,
    }
}

/// Returns once the fault cases of these messages are in the log.
pub(super) async fn report(
    api: &IngestApi,
    unreadable: Vec<UnreadableMessage>,
) -> Result<(), Status> {
    if unreadable.is_empty() {
        return Ok(());
    }
    let is_urgent = unreadable.iter().any(|it| it.is_urgent);
    let command = Command::ReportUnreadable(unreadable).encode();
    let answered = if is_urgent {
        api.replica.propose_urgent(command).await
    } else {
        api.replica.propose_bytes(command).await
    };
    answered.map(drop).map_err(|error| from_raft(&error))
}

/// As [`Alarms::note_unreadable`], for the caller. Another region's device is not named.
pub(super) fn note_unreadable(
    api: &IngestApi,
    alarms: &Alarms,
    found: &mut Vec<UnreadableMessage>,
    text: &[u8],
) {
    let (caller, before) = (current(), found.len());
    alarms.note_unreadable(found, &caller.name, text);
    if let Some(new) = found.get_mut(before)
        && !covers_device(&api.replica.machine().read(), &caller, &new.device_id, true)
    {
        new.device_id.clear();
    }
}

/// A batch that was checked and has its room on the way into the log.
pub(super) struct Admitted {
    begun: Instant,
    request_id: String,
    checked: Checked,
    _taken: Option<Taken>,
}

async fn admit_sent(api: &IngestApi, mut sent: SentEvents, door: Door) -> Result<Admitted, Status> {
    let begun = Instant::now();
    let Limits { events_per_request, .. } = api.limits;
    if sent.count() > events_per_request {
        let said = format!(
            "a request may hold {events_per_request} events, this one has {}: send it in parts",
            sent.count()
        );
        let alarms = Alarms::new(api);
        sent.keep(events_per_request, |it| {
            !it.kind.is_empty() && alarms.rescue(it.to_event(), 0).is_some()
        });
        let events = sent.read(|events| events.iter().map(EventRef::to_event).collect())?;
        let refusal = ErrorCode::RequestTooLarge.status(said);
        return Err(Box::pin(refuse_but_alarms(api, events, door, refusal)).await);
    }
    let checked = sent.read(|events| check(events, api, door))?;
    let request_id = std::mem::take(&mut sent.request_id);
    drop(sent);
    admit(api, (begun, request_id), checked, door).await
}

pub(super) async fn admit(
    api: &IngestApi,
    (begun, request_id): (Instant, String),
    checked: Checked,
    door: Door,
) -> Result<Admitted, Status> {
    let bytes = checked.command.as_ref().map_or(0, Vec::len);
    let budget = &api.capacity.intake;
    let taken = match door {
        _ if bytes == 0 => None,
        // What may be a hazard needs no room, unless it could be used to fill the memory.
        Door::Grpc | Door::Http | Door::Flight if checked.is_critical => None,
        Door::Stream if checked.is_critical && bytes <= SMALL_BYTES => None,
        Door::Grpc | Door::Http | Door::Flight => Some(budget.take_in_turn(bytes).await),
        Door::Stream => Some(budget.wait(bytes).await),
    };
    let taken = taken.transpose().map_err(|full| ErrorCode::Overloaded.status(full.to_string()))?;
    Ok(Admitted { begun, request_id, checked, _taken: taken })
}

impl Admitted {
    pub(super) async fn commit(
        self,
        api: &IngestApi,
        caller: Option<TraceParent>,
    ) -> Result<AppendResponse, Status> {
        let Self { begun, request_id, checked, _taken } = self;
        let paging_age_us = api.replica.machine().paging_age_us();
        let Checked { command, is_critical, rejected, unreadable, too_old, remarks } = checked;
        let answer = move |log_index, counts: IngestCounts| {
            let IngestCounts { accepted, duplicates, id_conflicts, doubtful, clock_behind } =
                counts;
            let too_old = too_old.saturating_sub(clock_behind);
            let answer = AppendResponse {
                log_index,
                accepted,
                duplicates,
                rejected,
                request_id,
                too_old,
                id_conflicts,
                doubtful,
                ..AppendResponse::default()
            };
            AppendResponse { note: notes::of(&answer, paging_age_us, remarks), ..answer }
        };
        let Some(command) = command else {
            report(api, unreadable).await?;
            let log_index = api.replica.machine().read().applied();
            return Ok(answer(log_index, IngestCounts::default()));
        };
        let answered = if is_critical {
            api.replica.propose_urgent(command).await
        } else {
            api.replica.propose_bytes(command).await
        };
        let (log_index, reply) = answered.map_err(|error| from_raft(&error))?;
        report(api, unreadable).await?;
        if let Some(counts) = IngestCounts::of(&reply) {
            count_visible(api, begun, log_index, counts.accepted);
            api.replica.metrics().ingested(&counts);
            if counts.accepted > 0 {
                let now_us = replica::clock::now_us();
                let begun_us = now_us - begun.elapsed().as_micros() as i64;
                let stage = Stage::Ingest { events: counts.accepted, caller };
                api.replica.machine().pipeline().span(log_index, begun_us, now_us, stage);
            }
            return Ok(answer(log_index, counts));
        }
        match reply {
            Reply::Refused(refusal) => Err(from_refusal(refusal)),
            _ => Err(Status::internal("the log answered something else than an append")),
        }
    }
}

/// Counts how long the events took from this door until they can be read here: now, or, on a node that
/// is not the leader, once it has applied them too.
fn count_visible(api: &IngestApi, begun: Instant, log_index: u64, events: u32) {
    let machine = api.replica.machine();
    let count = move |machine: &Machine| {
        let wait_us = begun.elapsed().as_micros() as u64;
        machine.freshness().waited(Since::Door, wait_us, u64::from(events));
    };
    if machine.applied() >= log_index {
        return count(machine);
    }
    let machine = Arc::clone(machine);
    tokio::spawn(async move {
        let mut applied = machine.watch_applied();
        let reached = applied.wait_for(|applied| *applied >= log_index);
        if let Ok(Ok(_)) = tokio::time::timeout(APPLY_WITHIN, reached).await {
            count(&machine);
        }
    });
}

/// What is left of a batch.
pub(super) struct Checked {
    /// The command for the good events; nothing where there are none.
    command: Option<Vec<u8>>,
    /// Some of them may be a hazard: they wait behind nothing.
    is_critical: bool,
    rejected: Vec<Rejection>,
    /// Those of them that may be alarms.
    unreadable: Vec<UnreadableMessage>,
    /// Good ones that raise no alert, whatever they say.
    too_old: u32,
    /// For the answer's note.
    remarks: Vec<String>,
}

/// Looks nothing up for a caller of the whole district.
pub(super) fn may_send(
    api: &IngestApi,
    caller: &Caller,
    alarms: &Alarms,
    event: &EventRef<'_>,
) -> bool {
    if caller.area == Area::Whole {
        return true;
    }
    let state = api.replica.machine().read();
    let kinds = state.features().kinds();
    // The keys of a record may be of any region.
    kinds.find(event.kind).is_none_or(|kind| kinds.fields(kind).is_none())
        && covers_device(&state, caller, event.device_id, alarms.is_alarm(event))
}

/// From the message straight to the bytes of the log.
pub(super) fn check(mut events: Vec<EventRef<'_>>, api: &IngestApi, door: Door) -> Checked {
    let alarms = Alarms::new(api);
    let mut remarks = notes::on_samples(api, &events);
    let check = api.replica.machine().event_check().among(&events);
    let (caller, mut invalid) = (current(), Vec::new());
    for (position, event) in events.iter_mut().enumerate() {
        event.attributes.retain(|(name, value)| !is_denied(name, value));
        let as_sent = (event.value, event.unit);
        let reason = match check.settle(event, alarms.now_us) {
            Ok(()) if may_send(api, &caller, &alarms, event) => {
                let Err(why) = check_resident(api, &check, event) else { continue };
                why
            }
            Ok(()) => {
                api.audit.add_refusal(&caller, "events");
                outside(&caller, &format!("device {}", event.device_id)).into()
            }
            Err(error) => formats::event_refused(&error),
        };
        (event.value, event.unit) = as_sent;
        invalid.push((position, reason));
    }
    let (mut rejected, mut rescued, mut unreadable) = (Vec::new(), Vec::new(), Vec::new());
    for (position, reason) in invalid {
        let event = &events[position];
        if let Some(mut alarm) = alarms.rescue(event.to_event(), position) {
            if !may_send(api, &caller, &alarms, &EventRef::from(&alarm)) {
                // Its sender may raise the case, but neither place it nor answer a check-in.
                alarm
                    .attributes
                    .retain(|name, _| [marks::RECEIVED, marks::DOUBT].contains(&name.as_str()));
                add_doubt(&mut alarm, marks::doubts::OTHER_REGION);
            }
            if rescued.is_empty() {
                remarks
                    .push(format!("the alarm at position {position} was taken although {reason}"));
            }
            rescued.push((position, alarm));
            continue;
        }
        let text = event_json(&event.to_event().into()).to_string();
        note_unreadable(api, &alarms, &mut unreadable, text.as_bytes());
        if rejected.len() < LETTERS_PER_REQUEST {
            let letter = DeadLetter::new(door.as_str(), event.source, &reason, text.as_bytes());
            api.dead_letters.push(letter);
        }
        rejected.push(Rejection { position: position as u32, reason: reason.to_string() });
    }
    let mut events = replaced(events, &rescued, &rejected);
    let too_old =
        events.iter().filter(|event| event.event_time_us < alarms.oldest_us).count() as u32;
    if events.iter().any(|event| alarms.is_silenced(event)) {
        remarks.push("a recent alarm raises no alert because of its attribute replay".to_owned());
    }
    if too_old > 0 {
        alarms.mark_bulk(&mut events);
    }
    api.replica.metrics().rejected(rejected.len());
    Checked {
        command: (!events.is_empty()).then(|| ingest_bytes::encode(&events)),
        is_critical: api.replica.machine().are_critical(&events),
        rejected,
        unreadable,
        too_old,
        remarks,
    }
}

/// The events of a request with the rescued ones in their places, and without the rejected ones.
fn replaced<'a>(
    mut events: Vec<EventRef<'a>>,
    rescued: &'a [(usize, Event)],
    rejected: &[Rejection],
) -> Vec<EventRef<'a>> {
    for (position, alarm) in rescued {
        events[*position] = EventRef::from(alarm);
    }
    let (mut rejected, mut next) = (rejected.iter().peekable(), 0);
    events.retain(|_| {
        next += 1;
        rejected.next_if(|each| each.position + 1 == next).is_none()
    });
    events
}
