//! The gRPC services over HTTP, as protobuf JSON. A request runs through the generated gRPC server, so rights, limits,
//! filters and audit are those of the gRPC call.

pub(crate) mod gzip;
pub(crate) mod openapi;
pub(crate) mod sql;
mod streams;

use crate::doors::Doors;
use crate::server::out_of_service::check_in_service;
use axum::Extension;
use axum::body::Body;
use axum::extract::connect_info::ConnectInfo;
use axum::extract::{FromRequest as _, Request, State};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures::stream;
use futures::stream::{BoxStream, StreamExt as _, TryStreamExt as _};
use handlers::http::{Refused, filtered_elsewhere, http_status};
use handlers::json::{self, JSON, NDJSON, SUBSIDIES, grpc_path, internal, method};
use handlers::limits::connections::CameFrom;
use handlers::limits::http_body::HttpBody;
use handlers::paging;
use http::header::CONTENT_TYPE;
use ingest_api::events::web::refuse_body;
use prost::Message as _;
use prost_reflect::MethodDescriptor;
use proto::Permit;
use proto::hearth::FilePart;
use std::convert::Infallible;
use std::sync::Arc;
use tonic::Status;
use tonic::service::Routes;
use tower::Service as _;

/// The services of the other two ports.
#[derive(Debug)]
pub(crate) struct Gateway {
    pub(crate) services: Routes,
    pub(crate) sql: Arc<flight::Front>,
}

fn returns_file(method: &MethodDescriptor) -> bool {
    method.output().name() == "FilePart"
}

/// Whether the alarms in a request of this caller are taken even if it is refused.
fn takes_events(method: &MethodDescriptor) -> bool {
    matches!(method.input().name(), "AppendRequest" | "DecideRequest")
        && authorization::caller::current().may(access::Right::SendEvents).is_ok()
}

pub(crate) async fn call(
    State(doors): State<Arc<Doors>>,
    Extension(gateway): Extension<Arc<Gateway>>,
    Extension(permit): Extension<Permit>,
    ConnectInfo(CameFrom(ends)): ConnectInfo<CameFrom>,
    request: Request,
) -> Result<Response, Refused> {
    let unknown = || Status::not_found("there is no such call: /v1/openapi.json lists them");
    let method = method(request.uri().path()).ok_or_else(unknown)?;
    let is_buffered = request.uri().path().starts_with(SUBSIDIES);
    let path = grpc_path(&method);
    check_in_service(&doors, &path)?;
    let mut headers = request.headers().clone();
    let body = if method.is_client_streaming() {
        json::require_type(&headers, NDJSON)?;
        streams::requests(method.input(), request.into_body(), doors.limits.request_bytes)
    } else {
        json::require_type(&headers, JSON)?;
        match HttpBody::from_request(request, &doors).await {
            Ok(sent) => match json::parse(method.input(), &sent.body) {
                Ok(message) => Body::from(json::frame(&message)?),
                Err(refusal) if takes_events(&method) => {
                    let refusal = refuse_body(&doors.ingest, &headers, &sent.body, refusal);
                    return Err(Box::pin(refusal).await.into());
                }
                Err(refusal) => return Err(refusal.into()),
            },
            Err(refusal) => return Ok(refusal),
        }
    };
    headers.remove("grpc-accept-encoding");
    let inner = http::Request::post(path).extension(ends.tcp.clone()).extension(ends);
    let mut inner = inner.extension(permit.clone()).body(body).map_err(internal)?;
    *inner.headers_mut() = headers;
    let Ok(answer) = gateway.services.clone().call(inner).await;
    let (head, body) = answer.into_parts();
    streams::check(&head.headers)?;
    // The generated server filters each message as it is sent.
    filtered_elsewhere(&permit).await?;
    let mut response =
        respond(&method, streams::responses(body), is_buffered, permit.language()).await?;
    for (name, value) in head.headers.iter().filter(|it| it.0.as_str().starts_with("hearth-")) {
        response.headers_mut().append(name, value.clone());
    }
    Ok(response)
}

/// A file as it is, and any other stream as a line for each message.
async fn respond(
    method: &MethodDescriptor,
    mut messages: BoxStream<'static, Result<Bytes, Status>>,
    is_buffered: bool,
    language: proto::Language,
) -> Result<Response, Status> {
    if returns_file(method) {
        let (mut body, mut left_out) = (Vec::new(), 0);
        // The first part of a report is the name of its file.
        let mut is_name = method.name() == "RenderReport";
        while let Some(message) = messages.try_next().await? {
            let part = FilePart::decode(message).map_err(internal)?;
            if !std::mem::take(&mut is_name) {
                body.extend(part.data);
            }
            left_out += part.left_out;
        }
        // An uploaded document must never be shown as a page of this site.
        let headers =
            [("content-disposition", "attachment"), ("x-content-type-options", "nosniff")];
        return Ok((headers, [(paging::LEFT_OUT, left_out.to_string())], body).into_response());
    }
    let output = method.output();
    let mut lines = messages.map(move |message| Ok(json::print(output.clone(), &message?)? + "\n"));
    let kind = [(CONTENT_TYPE, if method.is_server_streaming() { NDJSON } else { JSON })];
    if is_buffered || !method.is_server_streaming() {
        return Ok((kind, lines.try_collect::<String>().await?).into_response());
    }
    // Most HTTP clients read no response before they have sent the whole request.
    let first = if method.is_client_streaming() { lines.try_next().await? } else { None };
    let lines = stream::iter(first)
        .chain(lines.map(move |line| line.unwrap_or_else(|it| failure(&it, language))));
    let body = Body::from_stream(lines.map(Ok::<_, Infallible>));
    Ok((kind, [("x-accel-buffering", "no")], body).into_response())
}

fn failure(status: &Status, language: proto::Language) -> String {
    let mut error =
        serde_json::json!(handlers::error_codes::CodedError::of(status).in_language(language));
    error["status"] = http_status(status).as_u16().into();
    format!("{}\n", serde_json::json!({ "stream_error": error }))
}
