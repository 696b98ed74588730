//! A connection that knows when it is not to be trusted.
//!
//! HTTP/2 sends a header once on a connection and names it by a number from then on. Without TLS nothing checks it, so
//! one bit that flips on the way stands in every later call, and the connection looks well all the while.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::time::Instant;
use tonic::body::Body;
use tonic::codegen::http::{HeaderValue, Request, Response};
use tonic::codegen::{BoxFuture, Service};
use tonic::transport::{Channel, Error};
use tonic::{Code, Status};

use crate::lineage::{self, Lineage};

/// A peer that refuses with reason is dialled no more often.
const REDIAL_AFTER: Duration = Duration::from_secs(1);

#[derive(Clone, Debug)]
pub(crate) struct Line {
    channel: Channel,
    node: u64,
    lineage: Arc<Lineage>,
    made: Instant,
    has_failed: Arc<AtomicBool>,
}

impl Line {
    pub(super) fn new(channel: Channel, node: u64, lineage: Arc<Lineage>) -> Self {
        Self { channel, node, lineage, made: Instant::now(), has_failed: Arc::default() }
    }

    /// Whether the next call is to go over a new connection. Those under way end on this one.
    pub(super) fn is_spent(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed) && self.made.elapsed() >= REDIAL_AFTER
    }
}

impl Service<Request<Body>> for Line {
    type Response = Response<Body>;
    type Error = Error;
    type Future = BoxFuture<Response<Body>, Error>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Error>> {
        self.channel.poll_ready(context)
    }

    fn call(&mut self, mut request: Request<Body>) -> Self::Future {
        if let Ok(identity) = HeaderValue::from_str(&self.lineage.header()) {
            request.headers_mut().insert(lineage::HEADER, identity);
        }
        let (answer, has_failed) = (self.channel.call(request), self.has_failed.clone());
        let (node, lineage) = (self.node, self.lineage.clone());
        Box::pin(async move {
            let answer = answer.await.map(|answer| check_identity(answer, node, &lineage));
            if answer.as_ref().map_or(true, is_refusal) {
                has_failed.store(true, Ordering::Relaxed);
            }
            answer
        })
    }
}

/// Turns the answer of a node from another founding into an error, before its body is read.
fn check_identity(answer: Response<Body>, node: u64, own: &Lineage) -> Response<Body> {
    match Status::from_header_map(answer.headers()).map(|status| status.code()) {
        None | Some(Code::Ok) => {
            let header = answer.headers().get(lineage::HEADER).map(HeaderValue::as_bytes);
            if let Err(refusal) = own.check_reply(node, header) {
                return refusal.into_http();
            }
        }
        Some(Code::PermissionDenied) => own.note_foreign(node),
        Some(_) => {}
    }
    answer
}

/// What the peer port says of headers that it does not accept.
fn is_refusal(answer: &Response<Body>) -> bool {
    let status = Status::from_header_map(answer.headers());
    status.is_some_and(|status| {
        matches!(status.code(), Code::FailedPrecondition | Code::PermissionDenied)
    })
}
