//! The gRPC and the Flight port: their connections, and what every call passes on its way to its service.

use super::out_of_service::check_in_service;
use super::plain;
use super::turns::Turns;
use crate::compression::answer_as_asked;
use crate::doors::Doors;
use accounts_api::guard::admit;
use accounts_api::revocation::Admission;
use authorization::caller::{anybody, within};
use authorization::deadline;
use axum::serve::Listener as _;
use futures::FutureExt as _;
use handlers::expiry;
use handlers::limits::byte_budget::SMALL_BYTES;
use handlers::limits::connections::{Ends, Port};
use handlers::short::say_shortly;
use http::HeaderValue;
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper_util::rt::{TokioIo, TokioTimer};
use inference::InferenceService;
use operations_api::monitoring::calls::PortCalls;
use proto::Permit;
use proto::inference::grpc_inference_service_server::GrpcInferenceService as _;
use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tonic::Status;
use tonic::body::Body;
use tonic::service::Routes;
use tower::Service as _;

const KEEPALIVE: Duration = Duration::from_secs(20);
/// HTTP/2 windows: one bulk stream must not fill the whole connection.
const STREAM_WINDOW_BYTES: u32 = 4 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// The one short call: where its model will take long, it hands the run to another thread.
const INFER: &str = "/inference.GRPCInferenceService/ModelInfer";

const PERMISSION_DENIED: HeaderValue = HeaderValue::from_static("7");
const OUT_OF_RANGE: HeaderValue = HeaderValue::from_static("11");
const RESOURCE_EXHAUSTED: HeaderValue = HeaderValue::from_static("8");

/// In a box: each future that it passes would have room for it.
type Call = Box<http::Request<Body>>;
type Answer = http::Response<Body>;

/// What answers at a port. Like all that tonic makes, these services are always ready for a call.
pub(super) struct Services {
    pub(super) doors: Arc<Doors>,
    pub(super) routes: Routes,
    /// One of the routes, which a [`plain`] call of [`INFER`] reaches directly.
    pub(super) inference: Option<InferenceService>,
    pub(super) calls: Arc<PortCalls>,
}

/// Serves until it is stopped, and then until the calls under way have ended. Dropped, it closes all connections.
pub(super) async fn serve(services: Services, mut port: Port, stopped: watch::Receiver<bool>) {
    let services = Arc::new(Services { routes: services.routes.prepare(), ..services });
    let mut connections = JoinSet::new();
    let mut stop = pin!(until(stopped.clone()));
    loop {
        tokio::select! {
            (connection, _) = port.accept() => {
                connections.spawn(converse(Arc::clone(&services), connection, stopped.clone()));
            }
            Some(_) = connections.join_next() => {}
            () = &mut stop => break,
        }
    }
    // Whoever comes now is refused at once, and goes to another node.
    drop(port);
    while connections.join_next().await.is_some() {}
}

async fn until(mut stopped: watch::Receiver<bool>) {
    drop(stopped.wait_for(|stopped| *stopped).await);
}

async fn converse(services: Arc<Services>, connection: tls::Heard, stopped: watch::Receiver<bool>) {
    let most = services.doors.limits.calls_per_connection;
    let line =
        Arc::new(Line { services, ends: Ends::of(&connection), calls: Semaphore::new(most) });
    let turns = Turns::default();
    let service = hyper::service::service_fn(|call: http::Request<Incoming>| {
        if call.uri().path() == INFER {
            turns.next_is_short();
        }
        // hyper moves a call several times.
        let call = Box::new(super::size_limit::within_memory(call.map(Body::new)));
        Box::pin(Arc::clone(&line).answer(call)).map(Ok::<_, Infallible>)
    });
    let connection = http2::Builder::new(turns.clone())
        .timer(TokioTimer::new())
        .keep_alive_interval(KEEPALIVE)
        .initial_stream_window_size(STREAM_WINDOW_BYTES)
        .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
        // Calls beyond the limit wait, and none that is refused ends the others.
        .max_concurrent_streams(None)
        .max_local_error_reset_streams(None)
        .auto_date_header(false)
        .serve_connection(TokioIo::new(connection), service);
    let ended = turns.drive(async {
        let mut connection = pin!(connection);
        tokio::select! {
            biased;
            ended = connection.as_mut() => return ended,
            () = until(stopped) => connection.as_mut().graceful_shutdown(),
        }
        connection.await
    });
    if let Err(error) = ended.await {
        tracing::debug!(%error, "a connection has ended");
    }
}

/// What the calls of one connection share.
struct Line {
    services: Arc<Services>,
    ends: Ends,
    calls: Semaphore,
}

impl Line {
    async fn answer(self: Arc<Self>, call: Call) -> Answer {
        let timer = self.services.calls.begin_grpc(call.uri().path());
        let timeout = call.headers().get(deadline::HEADER);
        let deadline = timeout.and_then(|timeout| deadline::after(timeout.to_str().ok()?));
        let may_stream = call.uri().path() != INFER;
        let admitted = pin!(self.admit(call));
        let answer = match deadline {
            Some(deadline) => match tokio::time::timeout_at(deadline.into(), admitted).await {
                Ok(Ok(answer)) if may_stream => {
                    Ok(answer.map(|body| expiry::limit(body, deadline)))
                }
                Ok(answer) => answer,
                Err(_) => Err(expiry::exceeded()),
            },
            None => admitted.await,
        };
        let answer = say_shortly(say_exhausted(answer.unwrap_or_else(Status::into_http)));
        timer.until_status(handlers::error_codes::with_error_code(answer))
    }

    /// Finds out who calls, and lets in who may.
    async fn admit(&self, mut call: Call) -> Result<Answer, Status> {
        let _place = self.calls.acquire().await;
        let doors = &self.services.doors;
        check_in_service(doors, call.uri().path())?;
        // By which services know where a call comes from.
        call.extensions_mut().insert(self.ends.tcp.clone());
        if doors.is_open {
            let permit = Permit::new(None, call.headers());
            return within(anybody(), self.hand_on(call, permit)).await;
        }
        let caller = admit(&doors.accounts, call.uri().path(), call.headers(), &self.ends.end);
        let caller = Box::pin(caller).await?;
        let may_stream = call.uri().path() != INFER;
        let mut admission = Admission::new(&doors.accounts, caller, call.uri().path().to_owned());
        let permit = Permit::new(Some(admission.enforcement.clone()), call.headers());
        let answer = admission.run(Box::pin(self.hand_on(call, permit))).await?;
        let answer = answer.unwrap_or_else(Status::into_http);
        if admission.enforcement.has_refused()
            || answer
                .headers()
                .get(Status::GRPC_STATUS)
                .is_some_and(|code| *code == PERMISSION_DENIED)
        {
            admission.audit_refusal();
        }
        if !may_stream {
            return Ok(answer);
        }
        let last = async move { expiry::trailers(&admission.revoked().await) };
        Ok(answer.map(|body| expiry::until(body, last)))
    }

    async fn hand_on(&self, mut call: Call, permit: Permit) -> Result<Answer, Status> {
        let Services { doors, routes, inference, .. } = &*self.services;
        if let Some(inference) = inference.as_ref().filter(|_| call.uri().path() == INFER) {
            let most = SMALL_BYTES.min(doors.limits.request_bytes);
            if let Some(message) = plain::read(&mut call, most).await {
                let request = tonic::Request::from_http(call.map(|_| message));
                let mut response = inference.model_infer(request).await?.into_inner();
                permit.release(&mut response).await?;
                return plain::answer(&response);
            }
        }
        call.extensions_mut().insert(permit);
        call.extensions_mut().insert(self.ends.clone());
        let Ok(answer) = Box::pin(routes.clone().call(answer_as_asked(*call))).await;
        Ok(answer)
    }
}

/// The transport says OUT_OF_RANGE of a message over its limit; here that is RESOURCE_EXHAUSTED, and
/// the limit stands in the text already.
fn say_exhausted(mut answer: Answer) -> Answer {
    let status = answer.headers_mut().get_mut(Status::GRPC_STATUS);
    if let Some(status) = status.filter(|code| **code == OUT_OF_RANGE) {
        *status = RESOURCE_EXHAUSTED;
        answer.headers_mut().insert(proto::FINAL, HeaderValue::from_static("true"));
    }
    answer
}
