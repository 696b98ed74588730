//! One service whose calls take messages of different sizes: a model file comes in one message, an
//! inference never does.

use super::body_budget::BodyBudget;
use crate::compression::compressed;
use crate::doors::Doors;
use futures::StreamExt as _;
use http::{Request, Response};
use inference::InferenceService;
use proto::inference::grpc_inference_service_server::GrpcInferenceServiceServer;
use std::convert::Infallible;
use std::task::{Context, Poll};
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service};
use tonic::server::NamedService;

type Server = GrpcInferenceServiceServer<InferenceService>;

/// The call whose messages hold files.
const LOAD: &str = "/inference.GRPCInferenceService/RepositoryModelLoad";

/// Ends a call that brings a whole file in one message once the node has no memory to decode and use it.
pub(super) fn within_memory(request: Request<Body>) -> Request<Body> {
    let further_copies = match request.uri().path() {
        LOAD => inference::PACKAGE_COPIES + 1,
        // The decoded message, and the copy in the child that reads the file.
        path if path.starts_with("/hearth.v1.Subsidies/") => 2,
        _ => return request,
    };
    request.map(|body| {
        let mut received = 0;
        let parts = axum::body::Body::new(body).into_data_stream().map(move |part| {
            let part = part?;
            received += part.len();
            handlers::office_files::check_upload(received, further_copies)?;
            Ok::<_, tower::BoxError>(part)
        });
        Body::new(axum::body::Body::from_stream(parts))
    })
}

/// The inference service with two limits for its messages.
#[derive(Clone, Debug)]
pub(crate) struct SizeLimit {
    calls: BodyBudget<Server>,
    load: Server,
}

impl SizeLimit {
    /// The usual limit for every message but those that bring files, of `file_bytes` at most. Those are
    /// not taken compressed: a few KiB could become a whole file's bytes here. Nor do they take room: one
    /// would keep every large question waiting until its model is validated.
    pub(crate) fn new(service: InferenceService, doors: &Doors, file_bytes: usize) -> Self {
        let bytes = doors.limits.request_bytes;
        let calls = Server::new(service.clone()).max_decoding_message_size(bytes);
        let load = Server::new(service).max_decoding_message_size(file_bytes);
        Self { calls: BodyBudget::of_reads(compressed!(calls), doors), load }
    }
}

impl NamedService for SizeLimit {
    const NAME: &'static str = <Server as NamedService>::NAME;
}

impl Service<Request<Body>> for SizeLimit {
    type Response = Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<Self::Response, Infallible>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        match request.uri().path() {
            LOAD => self.load.call(request),
            _ => self.calls.call(request),
        }
    }
}
