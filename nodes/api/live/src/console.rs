//! `GET /v1/live`: the node's health every second, and cases as they change, as server-sent events. An event's id is
//! the log index that it reflects, so a client can resume at any node.

use access::{Caller, Right};
use authorization::caller::current;
use axum::Extension;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::sse::{Event, Sse};
use axum::response::{IntoResponse as _, Response};
use cases_api::cases::message::alert_message;
use futures::stream;
use futures::stream::{StreamExt as _, TryStreamExt as _};
use handlers::http::{Refused, error_json, filtered_elsewhere};
use handlers::json::to_json;
use handlers::limits::subscriptions::{CASES, Slot};
use operations_api::OperationsApi;
use proto::Permit;
use proto::hearth::{Alert, LiveCases, LiveStatus};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, sleep, timeout_at};
use tonic::Status;

const STATUS_EVERY: Duration = Duration::from_secs(1);
/// Changes within this time share an event, and an entry of the audit log.
const PAUSE: Duration = Duration::from_millis(50);
const CASES_PER_EVENT: usize = 500;
/// A new client also gets the cases that were closed last.
const CLOSED_MAX: usize = 50;

/// Clients that get all open cases take turns, so that a crowd of them occupies one thread and alarms get the others.
static OPENINGS: Semaphore = Semaphore::const_new(1);

struct Subscription {
    api: Arc<OperationsApi>,
    caller: Arc<Caller>,
    permit: Permit,
    history: u64,
    /// The client has every change up to this log index. Nothing until it has any cases.
    sent: Option<u64>,
    status_due: Instant,
    _slot: Slot,
}

pub async fn stream(
    State(api): State<Arc<OperationsApi>>,
    Extension(permit): Extension<Permit>,
    headers: HeaderMap,
) -> Result<Response, Refused> {
    let slot = CASES.open(&current().name)?;
    let history = api.replica.raft().restores().history();
    // After a restore log indexes are reused, so an id of another history starts afresh.
    let last_id = headers.get("last-event-id").and_then(|id| id.to_str().ok());
    let sent = last_id.and_then(|id| id.strip_suffix(&format!("@{history}"))?.parse().ok());
    filtered_elsewhere(&permit).await?;
    let subscription = Subscription {
        api,
        caller: current(),
        permit,
        history,
        sent,
        status_due: Instant::now(),
        _slot: slot,
    };
    let language = subscription.permit.language();
    let events = stream::try_unfold(subscription, |mut subscription| async move {
        let events = subscription.next().await?;
        Ok::<_, Status>(Some((stream::iter(events).map(Ok::<_, Status>), subscription)))
    });
    let events = events.try_flatten().map(move |event| {
        let failure = |status| Event::default().event("error").data(error_json(&status, language));
        Ok::<_, Infallible>(event.unwrap_or_else(failure))
    });
    // The header keeps nginx from buffering the stream.
    Ok(([("x-accel-buffering", "no")], Sse::new(events)).into_response())
}

/// A turn is never held while waiting for the log, where an opening is audited.
async fn take_turn(is_opening: bool) -> Option<SemaphorePermit<'static>> {
    if !is_opening {
        return None;
    }
    let turn = OPENINGS.acquire().await.ok();
    tokio::task::yield_now().await;
    turn
}

impl Subscription {
    fn sees_cases(&self) -> bool {
        self.caller.may(Right::SeeCases).is_ok() && self.api.replica.quarantined().is_none()
    }

    /// Waits until a case has changed or the status is due.
    async fn wait(&self) {
        let machine = self.api.replica.machine();
        let mut applied = machine.watch_applied();
        while Instant::now() < self.status_due {
            let changed = machine.read().cases().alerts.changed_index();
            if self.sees_cases() && self.sent.is_none_or(|sent| sent < changed) {
                return;
            }
            drop(timeout_at(self.status_due, applied.changed()).await);
            sleep(PAUSE).await;
        }
    }

    async fn next(&mut self) -> Result<Vec<Event>, Status> {
        self.wait().await;
        let is_opening = self.sent.is_none() && self.sees_cases();
        let (mut alerts, mut status) = {
            let _turn = take_turn(is_opening).await;
            self.read()
        };
        let mut events = Vec::new();
        if status.sees_cases && (self.sent.is_none() || !alerts.is_empty()) {
            self.permit.release_all(&mut alerts).await?;
            let _turn = take_turn(is_opening).await;
            let count = alerts.len().div_ceil(CASES_PER_EVENT).max(1);
            let mut rest = alerts.into_iter();
            for number in 1..=count {
                let reset = self.sent.is_none() && number == 1;
                let alerts = rest.by_ref().take(CASES_PER_EVENT).collect();
                let data = to_json("LiveCases", &LiveCases { reset, alerts })?;
                let event = Event::default().event("cases").data(data);
                let id = format!("{}@{}", status.applied_index, self.history);
                events.push(if number == count { event.id(id) } else { event });
            }
        }
        self.sent = self.sent.max(Some(status.applied_index)).filter(|_| status.sees_cases);
        if Instant::now() >= self.status_due {
            self.status_due = Instant::now() + STATUS_EVERY;
            status.uncovered = operations_api::protection::unacknowledged(&self.api);
            events.push(Event::default().event("status").data(to_json("LiveStatus", &status)?));
        }
        Ok(events)
    }

    /// The cases that the client lacks and the status, both at one log index.
    fn read(&self) -> (Vec<Alert>, LiveStatus) {
        let api = &self.api;
        let node = operations_api::cluster::service::status(api);
        let mut status = LiveStatus {
            node_id: node.node_id,
            writes: node.writes,
            time_us: api.replica.raft().now_us(),
            not_ready: api.readiness_for_hazards().err().unwrap_or_default(),
            notices_go: node.notices_go,
            late_models: operations_api::monitoring::scoring::late_models(api),
            sees_cases: self.sees_cases(),
            ..LiveStatus::default()
        };
        let state = api.replica.machine().read();
        status.applied_index = state.applied();
        let (access, caller) = (state.access(), &self.caller);
        let pass = access.passes_of(&caller.name).find(|it| Some(it.id.as_str()) == caller.pass());
        status.session_ends_us = pass.map_or(0, |pass| access.expiry_us(pass));
        // A node that is behind the one that the client came from has nothing to add yet.
        if !status.sees_cases || self.sent.is_some_and(|sent| sent > state.applied()) {
            return (Vec::new(), status);
        }
        let all = &state.cases().alerts;
        let is_visible = |alert: &cases::Alert| self.caller.sees_region(&alert.region);
        let open = all.iter().filter(|alert| alert.is_open() && is_visible(alert)).count();
        status.open_cases = Some(open as u64);
        let changed = match self.sent {
            Some(sent) => all.changed_after(sent).filter(|alert| is_visible(alert)).collect(),
            None => all.first_to_see(&state.triage(), open, CLOSED_MAX, &is_visible),
        };
        let summary = |alert| Alert {
            history: Vec::new(),
            evidence: Vec::new(),
            told: Vec::new(),
            calls: Vec::new(),
            ..alert_message(&state, &self.caller, alert)
        };
        (changed.into_iter().map(summary).collect(), status)
    }
}
