//! Ends a call with DEADLINE_EXCEEDED when its `grpc-timeout` has passed, also in the middle of a stream.

use bytes::Bytes;
use http::HeaderMap;
use hyper::body::Frame;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Instant;
use tokio::time::Sleep;
use tonic::Status;
use tonic::body::Body;

pub(super) fn exceeded() -> Status {
    Status::deadline_exceeded("the call's deadline has passed")
}

/// The same response body, cut off at the deadline.
pub(super) fn limit(body: Body, deadline: Instant) -> Body {
    Body::new(Expiring { body, timer: Box::pin(tokio::time::sleep_until(deadline.into())) })
}

struct Expiring {
    body: Body,
    timer: Pin<Box<Sleep>>,
}

impl hyper::body::Body for Expiring {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        task: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.body.is_end_stream() || self.timer.as_mut().poll(task).is_pending() {
            return Pin::new(&mut self.body).poll_frame(task);
        }
        self.body = Body::empty();
        let mut trailers = HeaderMap::new();
        let written = exceeded().add_header(&mut trailers);
        Poll::Ready(Some(written.map(|()| Frame::trailers(trailers))))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyper::body::Body as _;
    use std::future::poll_fn;

    #[tokio::test]
    async fn a_silent_stream_ends_at_its_deadline() {
        let silent = futures::stream::pending::<Result<Bytes, Status>>();
        let mut body = limit(Body::new(axum::body::Body::from_stream(silent)), Instant::now());
        let frame = poll_fn(|task| Pin::new(&mut body).poll_frame(task)).await.unwrap().unwrap();
        let status = Status::from_header_map(frame.trailers_ref().unwrap()).unwrap();
        assert_eq!(status.code(), tonic::Code::DeadlineExceeded);
        assert!(body.is_end_stream());
    }
}
