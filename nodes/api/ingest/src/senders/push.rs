//! `/v1/sources/NAME`: the address to which a platform pushes its messages.

use super::{Opened, Running, current};
use crate::IngestApi;
use crate::events::mqtt::{Intake, Sorted};
use axum::body::Bytes;
use axum::extract::{Path, RawQuery, State};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::response::{IntoResponse as _, Response};
use formats::signature::{Request, Signature};
use handlers::http::refuse;
use handlers::limits::http_body::{HttpBody, too_large};
use mqtt::Message;
use parking_lot::Mutex;
use raft::ReadLevel;
use registers::SourceProgress;
use replica::reading::reach_level;
use schema::{Event, marks};
use serde::Deserialize;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;
use tonic::Status;

/// Longer than any platform waits. The message is still committed later, if the node lives that long.
const ANSWER_WITHIN: Duration = Duration::from_mins(1);
/// Of one source's messages that wait for their commit, in each lane.
const WAITING_BYTES: usize = 16 << 20;
/// What a waiting request takes beside its body.
const REQUEST_BYTES: usize = 2 << 10;
const MESSAGE_BYTES_MAX: usize = 4 << 20;
/// A longer message with an alarm in it is a backlog.
const SINGLE_ALARM_BYTES: usize = 8 << 10;
const UNVERIFIED_BODIES: usize = 4;

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(default)]
pub(super) struct Limits {
    message_bytes: usize,
    rate_per_s: u32,
}

impl Default for Limits {
    /// Huawei sends a backlog at 800 messages a second.
    fn default() -> Self {
        Self { message_bytes: 1 << 20, rate_per_s: 2_000 }
    }
}

pub(super) struct Endpoint {
    signature: Signature,
    secret: String,
    limits: Limits,
    /// For ordinary messages, for backlogs with an alarm, and for single alarms, so that a flood of one kind costs
    /// none of the next.
    lanes: [Lane; 3],
    /// Places for large bodies that have to be read before their signature can be checked.
    unverified: Arc<Semaphore>,
}

struct Lane {
    /// When the present second began, and the requests in it.
    second: Mutex<(Instant, u32)>,
    waiting: Arc<Semaphore>,
}

impl std::fmt::Debug for Endpoint {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.limits.fmt(out)
    }
}

impl Endpoint {
    pub(super) fn new(
        signature: Signature,
        secret: String,
        limits: Limits,
    ) -> Result<Self, String> {
        if !(6..=128).contains(&secret.len()) || !secret.bytes().all(|it| it.is_ascii_graphic()) {
            return Err("the secret has 6 to 128 ASCII characters, without spaces".to_owned());
        }
        if !(1..=MESSAGE_BYTES_MAX).contains(&limits.message_bytes) || limits.rate_per_s == 0 {
            return Err(format!(
                "message_bytes is 1 to {MESSAGE_BYTES_MAX}, and rate_per_s 1 or more"
            ));
        }
        let lane = |()| Lane {
            second: Mutex::new((Instant::now(), 0)),
            waiting: Semaphore::new(WAITING_BYTES).into(),
        };
        Ok(Self {
            signature,
            secret,
            limits,
            lanes: [(); 3].map(lane),
            unverified: Semaphore::new(UNVERIFIED_BODIES).into(),
        })
    }

    /// Where a platform sends to. The secret itself is not in it.
    pub(super) fn path(&self, name: &str) -> String {
        format!(
            "/v1/sources/{name}{}",
            if self.signature == Signature::Token { "?token=SECRET" } else { "" }
        )
    }

    /// The answer to a handshake, and the body of a POST. The body's place among those being read is given up here,
    /// so that an election does not use them all.
    async fn authenticate(
        &self,
        request: axum::extract::Request,
        query: &str,
    ) -> Result<(String, Option<Bytes>), Response> {
        let wrong = || refuse(&Status::unauthenticated("the signature or token is wrong"));
        let verify = |headers: &HeaderMap, body: Option<&[u8]>| {
            let header = |name: &str| headers.get(name)?.to_str().ok();
            self.signature.verify(&self.secret, &Request { query, header: &header, body })
        };
        let is_post = request.method() == Method::POST;
        if is_post && self.signature == Signature::OneNet {
            let read = HttpBody::read(request, Some(&self.unverified)).await?;
            let handshake = verify(&read.headers, Some(&read.body)).ok_or_else(wrong)?;
            return Ok((handshake, Some(read.body)));
        }
        let handshake = verify(request.headers(), None).ok_or_else(wrong)?;
        let body = if is_post { Some(HttpBody::read(request, None).await?.body) } else { None };
        Ok((handshake, body))
    }

    async fn take(&self, intake: &Intake, message: Message) -> Response {
        let (bytes, Limits { message_bytes, rate_per_s }) = (message.payload.len(), self.limits);
        if bytes > message_bytes {
            // Many platforms never send a refused message again.
            let Sorted { unreadable, .. } =
                intake.sort(&[Message { over: Some(bytes as u64), ..message }]);
            intake.store(Sorted { unreadable, ..Sorted::default() }).await;
            return too_large(&format!("a message of this source may have {message_bytes} bytes"));
        }
        let sorted = intake.sort(&[message]);
        let (events, letters) = (&sorted.events, &sorted.letters);
        let plan = intake.api.replica.machine().plan();
        let is_alarm = |it: &Event| {
            plan.kinds.find(&it.kind).is_some_and(|kind| plan.is_alarm(kind, it.value))
                && !it.attributes.contains_key(marks::SELF_TEST)
        };
        let lane = match (events.iter().any(is_alarm), bytes <= SINGLE_ALARM_BYTES) {
            (false, _) => &self.lanes[0],
            (true, false) => &self.lanes[1],
            (true, true) => &self.lanes[2],
        };
        if !lane.admits(rate_per_s) {
            return refuse(&Status::resource_exhausted(format!(
                "this source may send {rate_per_s} messages a second"
            )));
        }
        let Ok(place) =
            Arc::clone(&lane.waiting).try_acquire_many_owned((bytes + REQUEST_BYTES) as u32)
        else {
            return refuse(&Status::resource_exhausted(format!(
                "{WAITING_BYTES} bytes of this source wait already"
            )));
        };
        // What was not understood is answered with 200 too: platforms block an address that keeps failing.
        let answer = serde_json::json!({ "events": events.len(), "not_understood": letters.len(), "reason": letters.first().map(|it| it.reason.as_str()) });
        intake.count_received(1);
        // A task of its own outlasts a sender that hangs up.
        let intake = intake.clone();
        let commit = tokio::spawn(async move {
            intake.store(sorted).await;
            drop(place);
        });
        match tokio::time::timeout(ANSWER_WITHIN, commit).await {
            Ok(Ok(())) => axum::Json(answer).into_response(),
            _ => refuse(&Status::unavailable("the message is not committed yet: send it again")),
        }
    }
}

impl Lane {
    fn admits(&self, rate_per_s: u32) -> bool {
        let mut second = self.second.lock();
        if second.0.elapsed() >= Duration::from_secs(1) {
            *second = (Instant::now(), 0);
        }
        second.1 += 1;
        second.1 <= rate_per_s
    }
}

pub(crate) async fn receive(
    State(api): State<Arc<IngestApi>>,
    Path(name): Path<String>,
    RawQuery(query): RawQuery,
    request: axum::extract::Request,
) -> Response {
    // The body is read only for a source that exists.
    let running = match find(&api, &name).await {
        Ok(running) => running,
        Err(status) => return refuse(&status),
    };
    let (intake, endpoint) = match &running.opened {
        Ok(Opened { intake, endpoint: Some(endpoint), .. }) => (intake, endpoint),
        Ok(_) => return refuse(&Status::not_found("no such source")),
        Err(_) => {
            return refuse(&Status::unavailable(
                "this node cannot use the source: see `hearth source list`",
            ));
        }
    };
    let answer = match endpoint.authenticate(request, &query.unwrap_or_default()).await {
        Err(refusal) => refusal,
        Ok((handshake, None)) => handshake.into_response(),
        Ok((_, Some(payload))) => {
            endpoint.take(intake, Message { topic: name, payload, ..Message::default() }).await
        }
    };
    let none = SourceProgress::default();
    match answer.status() {
        StatusCode::UNAUTHORIZED => {
            intake.figure.count(SourceProgress { wrong_signatures: 1, ..none });
        }
        StatusCode::PAYLOAD_TOO_LARGE | StatusCode::TOO_MANY_REQUESTS => {
            intake.figure.count(SourceProgress { over_limit: 1, ..none });
        }
        _ => {}
    }
    answer
}

/// A node that has just started may not have applied the source yet.
async fn find(api: &Arc<IngestApi>, name: &str) -> Result<Arc<Running>, Status> {
    let (begun, mut is_current) = (Instant::now(), false);
    loop {
        match current(api, name) {
            Some(running) => return Ok(running),
            None if is_current => return Err(Status::not_found("no such source")),
            None if begun.elapsed() > ANSWER_WITHIN => {
                return Err(Status::unavailable("there is no leader"));
            }
            None => is_current = reach_level(&api.replica, ReadLevel::Linearizable).await.is_ok(),
        }
        if !is_current {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
}
