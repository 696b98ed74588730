//! Sends the requests of `object_store` through the node's HTTP client, which follows no proxy and no redirect.

use super::failure::Failure;
use super::{crypto, marker};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use http::{HeaderValue, Method, Request, Response, header, request::Parts};
use http_body_util::BodyExt as _;
use md5::{Digest as _, Md5};
use object_store::ClientOptions;
use object_store::aws::{AwsAuthorizer, AwsCredential};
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
    /// With the region, for requests that are changed here.
    signer: Arc<(AwsCredential, String)>,
    body_max: u64,
    last_listed: Arc<Mutex<String>>,
    /// Of the last attempt. The errors of `object_store` do not expose the status and the body.
    failure: Arc<Mutex<Option<Failure>>>,
}

impl Transport {
    pub(super) fn new(agent: Agent, signer: (AwsCredential, String), body_max: u64) -> Self {
        Self {
            agent,
            signer: Arc::new(signer),
            body_max,
            last_listed: Arc::default(),
            failure: Arc::default(),
        }
    }

    pub(super) fn take_failure(&self) -> Option<Failure> {
        self.failure.lock().take()
    }

    /// Adds the checksum that Object Lock demands, or pages by marker, and signs what is changed or unsigned.
    fn amend(&self, mut head: Parts, content: &Bytes) -> object_store::Result<Parts> {
        if head.method == Method::PUT
            && let Ok(sum) = HeaderValue::try_from(STANDARD.encode(Md5::digest(content)))
        {
            head.headers.insert("content-md5", sum);
        } else if let Some(uri) = marker::by_marker(&head.uri) {
            head.uri = uri;
        } else if head.headers.contains_key(header::AUTHORIZATION) {
            return Ok(head);
        }
        head.headers.remove(header::AUTHORIZATION);
        let mut request = HttpRequest::from_parts(head, content.clone().into());
        let authorizer = AwsAuthorizer::new(&self.signer.0, "s3", &self.signer.1);
        authorizer.with_crypto(&crypto::Sha256Only).try_authorize(&mut request, None)?;
        Ok(request.into_parts().0)
    }

    pub(super) fn exchange(
        &self,
        head: Parts,
        content: &Bytes,
    ) -> Result<Response<Vec<u8>>, Failure> {
        let is_listing = head.uri.query().is_some_and(|query| query.contains("list-type="));
        let head = self.amend(head, content).map_err(|why| Failure::Credential(why.to_string()))?;
        let mut response =
            self.send(head, content).map_err(|why| Failure::Transport(why.to_string()))?;
        if !response.status().is_success() {
            return Err(Failure::of_response(response.status(), response.body()));
        }
        if is_listing {
            marker::add_token(response.body_mut(), &mut self.last_listed.lock())?;
        }
        Ok(response)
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
        let failure = match self.exchange(head, &content) {
            Ok(response) => {
                *self.failure.lock() = None;
                return Ok(response.map(Into::into));
            }
            Err(failure) => failure,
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
