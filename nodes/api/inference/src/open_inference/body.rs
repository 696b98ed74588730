//! The body of a request, within the limits that gRPC's messages have.

use crate::Inference;
use axum::body::{Bytes, to_bytes};
use axum::extract::{FromRequest as _, Request};
use axum::http::header::{CONTENT_ENCODING, CONTENT_LENGTH};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use formats::inference::{JSON_BYTES_HEADER, Request as Asked};
use handlers::limits::byte_budget::SMALL_BYTES;
use handlers::limits::http_body::HttpBody;
use serde_json::{Map, Value};
use std::sync::Arc;
use std::time::Duration;
use tonic::Status;

/// How long a small body may take to come.
const WITHIN: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct Posted {
    pub(super) headers: HeaderMap,
    body: Bytes,
    /// A large body keeps its place among those that are read at once until it is answered.
    _place: Option<HttpBody>,
}

impl Posted {
    /// Small bodies come in any number, as small messages do.
    pub(super) async fn read(request: Request, api: &Arc<Inference>) -> Result<Self, Response> {
        let sent = request.headers();
        let bytes = sent.get(CONTENT_LENGTH).and_then(|bytes| bytes.to_str().ok());
        let bytes = bytes.and_then(|bytes| bytes.parse::<usize>().ok());
        let most = SMALL_BYTES.min(api.limits.request_bytes);
        let is_small = bytes.is_some_and(|bytes| bytes <= most);
        if !is_small || sent.contains_key(CONTENT_ENCODING) {
            let whole = HttpBody::from_request(request, api).await?;
            let (headers, body) = (whole.headers.clone(), whole.body.clone());
            return Ok(Self { headers, body, _place: Some(whole) });
        }
        let (parts, body) = request.into_parts();
        if let Ok(Ok(body)) = tokio::time::timeout(WITHIN, to_bytes(body, most)).await {
            return Ok(Self { headers: parts.headers, body, _place: None });
        }
        let said = Status::deadline_exceeded("the body did not come whole");
        Err(handlers::http::refuse_as(StatusCode::REQUEST_TIMEOUT, &said))
    }

    /// The body of a call that may have none.
    pub(super) fn object(&self) -> Result<Map<String, Value>, Status> {
        if self.body.is_empty() {
            return Ok(Map::new());
        }
        let _memory = handlers::json::reserve_for(&self.body)?;
        let read = serde_json::from_slice(&self.body);
        read.map_err(|_| Status::invalid_argument("the body must be a JSON object"))
    }

    pub(super) fn request(&self) -> Result<Asked, Status> {
        let size = self.headers.get(JSON_BYTES_HEADER).map(|size| {
            let size = size.to_str().ok().and_then(|size| size.trim().parse::<usize>().ok());
            size.ok_or_else(|| {
                Status::invalid_argument(format!("{JSON_BYTES_HEADER} must be a whole number"))
            })
        });
        Asked::read(&self.body, size.transpose()?).map_err(Status::invalid_argument)
    }
}
