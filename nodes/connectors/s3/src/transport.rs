//! Sends the requests of `object_store` through the node's HTTP client, which follows no proxy and no redirect.

use super::failure::Failure;
use http::{HeaderValue, Method, Request, Response, header, request::Parts};
use http_body_util::BodyExt as _;
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService,
};
use parking_lot::Mutex;
use std::io::Read as _;
use std::sync::Arc;
use std::time::Duration;
use ureq::Agent;
use warehouse::FileFault;

/// For the connection, and for the headers of a response to a read.
const ANSWER_WITHIN: Option<Duration> = Some(Duration::from_secs(20));
const ERROR_BYTES_MAX: u64 = 4_096;

/// Serves one request and its retries. It blocks, so it needs a runtime of its own.
#[derive(Clone, Debug)]
pub(super) struct Transport {
    agent: Agent,
    body_max: u64,
    /// Of the last attempt. The errors of `object_store` do not expose the status and the body.
    failure: Arc<Mutex<Option<Failure>>>,
}

impl Transport {
    pub(super) fn new(agent: Agent, body_max: u64) -> Self {
        Self { agent, body_max, failure: Arc::default() }
    }

    pub(super) fn take_failure(&self) -> Option<Failure> {
        self.failure.lock().take()
    }

    /// The body is read here, so that a download which breaks off is retried too.
    fn send(&self, head: Parts, content: &[u8]) -> Result<Response<Vec<u8>>, ureq::Error> {
        let is_get = head.method == Method::GET;
        let response = if head.method == Method::PUT {
            let request = self.agent.configure_request(Request::from_parts(head, content));
            self.agent.run(request.timeout_connect(ANSWER_WITHIN).build())?
        } else {
            let request = self.agent.configure_request(Request::from_parts(head, ()));
            let request = request.timeout_connect(ANSWER_WITHIN);
            self.agent.run(request.timeout_recv_response(ANSWER_WITHIN).build())?
        };
        let (mut head, body) = response.into_parts();
        let limit = if head.status.is_success() { self.body_max } else { ERROR_BYTES_MAX };
        let mut bytes = Vec::new();
        body.into_reader().take(limit).read_to_end(&mut bytes)?;
        // `object_store` requires these headers, which gateways may drop. The lake checks SHA-256 instead.
        if is_get {
            head.headers.insert(header::CONTENT_LENGTH, HeaderValue::from(bytes.len()));
        }
        head.headers.insert(header::ETAG, HeaderValue::from_static("unused"));
        Ok(Response::from_parts(head, bytes))
    }
}

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let content = body.collect().await?.to_bytes();
        let failure = match self.send(head, &content) {
            Ok(response) if response.status().is_success() => {
                *self.failure.lock() = None;
                return Ok(response.map(Into::into));
            }
            Ok(response) => Failure::of_response(response.status(), response.body()),
            Err(error) => Failure::Transport(error.to_string()),
        };
        *self.failure.lock() = Some(failure.clone());
        // `object_store` retries the first kind and not the second.
        let is_transient = failure.fault() == FileFault::Unreachable;
        let kind = if is_transient { HttpErrorKind::Interrupted } else { HttpErrorKind::Unknown };
        Err(HttpError::new(kind, failure))
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}
