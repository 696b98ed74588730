//! What every request to the HTTP port passes.

use crate::guard::admit;
use crate::revocation::Admission;
use crate::{AccountsApi, exhibition};
use authorization::caller::{anybody, within};
use axum::body::Body;
use axum::extract::connect_info::ConnectInfo;
use axum::extract::{MatchedPath, Request, State};
use axum::http::header::WWW_AUTHENTICATE;
use axum::http::{HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use handlers::expiry;
use handlers::http::{error_json, refuse};
use handlers::limits::connections::CameFrom;
use hyper::body::{Body as _, Frame};
use proto::{Language, Permit};
use std::sync::Arc;
use tonic::Code;

/// Authenticates and authorizes a request, and gives its handler a [`Permit`].
pub async fn admitted(
    State(api): State<Arc<AccountsApi>>,
    ConnectInfo(from): ConnectInfo<CameFrom>,
    mut request: Request,
    next: Next,
) -> Response {
    if api.is_open && !exhibition::is_marked(request.headers()) {
        let permit = Permit::new(None, request.headers());
        request.extensions_mut().insert(permit);
        return within(anybody(), next.run(request)).await;
    }
    let route =
        request.extensions().get::<MatchedPath>().map_or("", MatchedPath::as_str).to_owned();
    let call = handlers::json::call_of(request.uri().path())
        .unwrap_or_else(|| format!("{} {route}", request.method()));
    match admit(&api, &call, request.headers(), &from.0.end).await {
        Ok(caller) => {
            let mut admission = Admission::new(&api, caller, call);
            let permit = Permit::new(Some(admission.enforcement.clone()), request.headers());
            let language = permit.language();
            request.extensions_mut().insert(permit);
            let response = admission.run(Box::pin(next.run(request))).await.and_then(|response| {
                if response.status().is_success() {
                    admission.enforcement.check_route(&route)?;
                }
                Ok(response)
            });
            let response = response.unwrap_or_else(|status| refuse(&status));
            if admission.enforcement.has_refused() || response.status() == StatusCode::FORBIDDEN {
                admission.audit_refusal();
            }
            until_revoked(response, admission, language)
        }
        Err(status) => {
            let mut answer = refuse(&status);
            if status.code() == Code::Unauthenticated {
                // For programs; a browser would ask by itself, and keep the password.
                let way = HeaderValue::from_static("Bearer");
                answer.headers_mut().insert(WWW_AUTHENTICATE, way);
            }
            answer
        }
    }
}

/// Server-sent events end with an error event. Any other stream is aborted, so that it does not look complete.
fn until_revoked(response: Response, mut admission: Admission, language: Language) -> Response {
    if response.body().size_hint().exact().is_some() {
        return response;
    }
    let is_events = response
        .headers()
        .get(header::CONTENT_TYPE)
        .is_some_and(|kind| kind == "text/event-stream");
    let last = async move {
        let status = admission.revoked().await;
        let event = format!("event: error\ndata: {}\n\n", error_json(&status, language));
        if is_events { Ok(Frame::data(bytes::Bytes::from(event))) } else { Err(status) }
    };
    response.map(|body| Body::new(expiry::until(tonic::body::Body::new(body), last)))
}
