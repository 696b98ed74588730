//! Refusals as HTTP responses, and the extractors that routes share.

use crate::error_codes::CodedError;
use axum::Extension;
use axum::extract::{Query, Request};
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use proto::Permit;
use proto::error_code::{CODE_HEADER, RETRY_HEADER};
use proto::hearth::Rejection;
use schema::text::Language;
use serde_json::json;
use std::collections::BTreeMap;
use tonic::{Code, Status};

/// Lets a handler return a gRPC status with `?`.
#[derive(Debug)]
pub struct Refused(Status);

impl From<Status> for Refused {
    fn from(status: Status) -> Self {
        Self(status)
    }
}

impl IntoResponse for Refused {
    fn into_response(self) -> Response {
        refuse(&self.0)
    }
}

/// What a sender that is turned away for now should wait, in seconds.
pub(crate) const RETRY_AFTER_S: &str = "1";

pub fn http_status(status: &Status) -> StatusCode {
    match status.code() {
        Code::InvalidArgument | Code::OutOfRange => StatusCode::BAD_REQUEST,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::FailedPrecondition | Code::AlreadyExists => StatusCode::CONFLICT,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

/// For the HTTP statuses that gRPC does not have.
pub fn refuse_as(code: StatusCode, status: &Status) -> Response {
    let coded = CodedError::of(status);
    let headers =
        [(CODE_HEADER, coded.error_code.to_owned()), (RETRY_HEADER, coded.retry.to_string())];
    (code, headers, Extension(coded.clone()), axum::Json(coded)).into_response()
}

/// Puts an error into the language that its request asks for. The Open Inference Protocol defines the body of an
/// error as its text alone.
pub async fn render_errors(request: Request, next: Next) -> Response {
    let (language, is_protocol) =
        (proto::language(request.headers()), request.uri().path().starts_with("/v2"));
    let mut response = next.run(request).await;
    let Some(coded) = response.extensions_mut().remove::<CodedError>() else { return response };
    let coded = coded.in_language(language);
    let body = match language {
        _ if is_protocol => json!({ "error": coded.error }),
        Language::English => return response,
        _ => json!(coded),
    };
    response.headers_mut().remove(header::CONTENT_LENGTH);
    response.map(|_| body.to_string().into())
}

/// A gRPC outcome as an HTTP one: the same words.
pub fn refuse(status: &Status) -> Response {
    let code = http_status(status);
    let mut answer = refuse_as(code, status);
    if matches!(
        code,
        StatusCode::TOO_MANY_REQUESTS
            | StatusCode::SERVICE_UNAVAILABLE
            | StatusCode::GATEWAY_TIMEOUT
    ) {
        let wait = header::HeaderValue::from_static(RETRY_AFTER_S);
        answer.headers_mut().insert(header::RETRY_AFTER, wait);
    }
    answer
}

pub type Permitted = Extension<Permit>;

pub type Parameters = Query<BTreeMap<String, String>>;

pub type Reply = Result<Response, Refused>;

pub fn error_json(status: &Status, language: Language) -> String {
    let mut body = json!(CodedError::of(status).in_language(language));
    body["code"] = format!("{:?}", status.code()).into();
    body.to_string()
}

/// A route must have used its permit by the time it returns. This uses it for one whose data is filtered later, as a
/// stream's is, or by the warehouse.
pub async fn filtered_elsewhere(permit: &Permit) -> Result<(), Status> {
    permit.release_all(&mut Vec::<Rejection>::new()).await
}
