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
use tonic::codegen::http::{Request, Response};
use tonic::codegen::{BoxFuture, Service};
use tonic::transport::{Channel, Error};
use tonic::{Code, Status};

/// A peer that refuses with reason is dialled no more often.
const REDIAL_AFTER: Duration = Duration::from_secs(1);

#[derive(Clone, Debug)]
pub(crate) struct Line {
    channel: Channel,
    made: Instant,
    has_failed: Arc<AtomicBool>,
}

impl Line {
    pub(super) fn new(channel: Channel) -> Self {
        Self { channel, made: Instant::now(), has_failed: Arc::default() }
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

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        let (answer, has_failed) = (self.channel.call(request), self.has_failed.clone());
        Box::pin(async move {
            let answer = answer.await;
            if answer.as_ref().map_or(true, is_refusal) {
                has_failed.store(true, Ordering::Relaxed);
            }
            answer
        })
    }
}

/// What the peer port says of headers that it does not accept.
fn is_refusal(answer: &Response<Body>) -> bool {
    let status = Status::from_header_map(answer.headers());
    status.is_some_and(|status| status.code() == Code::FailedPrecondition)
}
