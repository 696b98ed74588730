//! What goes with a request to a model on its way: its id, its place in the log, and its OpenTelemetry span.
//!
//! A span holds names of calls and models, counts and status codes. Nothing that a caller wrote gets into one: no key,
//! value or id, and no error message, which may quote them.

use crate::Inference;
use crate::errors::from_serving;
use crate::ledger::decisions::plain;
use handlers::trace_context;
use http::HeaderMap;
use opentelemetry::trace::{SpanBuilder, SpanKind, Status as SpanStatus, TraceContextExt as _};
use opentelemetry::{Context, KeyValue};
use opentelemetry_sdk::trace::{SdkTracer, Span};
use serving::Loaded;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use tonic::Status;

const ID_BYTES_MAX: usize = 128;

#[derive(Debug, Default)]
pub struct RequestTraces {
    /// Unset while traces are off.
    tracer: OnceLock<SdkTracer>,
    /// Requests that came without a trace, of which a share begins one.
    untraced: AtomicU64,
}

impl RequestTraces {
    /// `tracer` is to keep every span that it is asked for.
    pub fn start(&self, tracer: SdkTracer) {
        self.tracer.get_or_init(|| tracer);
    }

    pub(crate) fn is_on(&self) -> bool {
        self.tracer.get().is_some()
    }
}

/// Its span ends when the last copy is dropped.
#[derive(Clone, Debug)]
pub(crate) struct RequestContext {
    pub id: String,
    /// How many served scores must be written before it is answered.
    pub logged_through: Arc<AtomicU64>,
    /// The captured row that was stored under this id, and that its logged row releases.
    pub capture: Option<u128>,
    trace: Option<Context>,
}

pub(crate) fn check_id(id: &str) -> Result<(), Status> {
    plain("a request's id", id, ID_BYTES_MAX)
}

impl RequestContext {
    /// With the caller's own id, or a new one if that is empty.
    pub(crate) fn new(inference: &Inference, id: &str) -> Self {
        let id = if id.is_empty() { inference.replica.fresh_id("q") } else { id.to_owned() };
        Self { id, logged_through: Arc::default(), capture: None, trace: None }
    }

    /// Waits until a complete log has the request's rows. Hold no permit meanwhile.
    pub(crate) async fn until_logged(&self, inference: &Inference) -> Result<(), Status> {
        let count = self.logged_through.load(Ordering::Relaxed);
        if count == 0 {
            return Ok(());
        }
        Box::pin(inference.served.until_written(count)).await.map_err(|error| from_serving(&error))
    }

    /// Begins the span of a gRPC method if the caller's trace is sampled, or without one by `traces_ratio`.
    pub(crate) fn traced(
        self,
        inference: &Inference,
        method: &'static str,
        headers: &HeaderMap,
    ) -> Self {
        if !inference.traces.is_on() {
            return self;
        }
        let parent = trace_context::extract(headers);
        let is_sampled = if let Some(parent) = &parent {
            parent.span().span_context().is_sampled()
        } else {
            let number = inference.traces.untraced.fetch_add(1, Ordering::Relaxed);
            inference.replica.machine().pipeline().is_sampled(number)
        };
        if is_sampled { self.always_traced(inference, method, headers) } else { self }
    }

    /// The same for a request that was chosen otherwise.
    pub(crate) fn always_traced(
        self,
        inference: &Inference,
        method: &'static str,
        headers: &HeaderMap,
    ) -> Self {
        let trace = inference.traces.tracer.get().map(|tracer| {
            let parent = trace_context::extract(headers).unwrap_or_default();
            let span = SpanBuilder::from_name(method)
                .with_kind(SpanKind::Server)
                .with_attributes([KeyValue::new("rpc.method", method)]);
            parent.with_span(span.start_with_context(tracer, &parent))
        });
        Self { trace, ..self }
    }

    /// A span below the request's, which ends when it is dropped.
    pub(crate) fn step(
        &self,
        inference: &Inference,
        name: &'static str,
        loaded: &Loaded,
        rows: usize,
    ) -> Option<Span> {
        let (parent, tracer) = (self.trace.as_ref()?, inference.traces.tracer.get()?);
        let span = SpanBuilder::from_name(name).with_attributes([
            KeyValue::new("hearth.model", loaded.name().to_owned()),
            KeyValue::new("hearth.version", loaded.version().to_owned()),
            KeyValue::new("hearth.rows", rows as i64),
        ]);
        Some(span.start_with_context(tracer, parent))
    }

    /// Puts the spans of whatever reads these headers below the request's.
    pub(crate) fn propagate(&self, headers: &mut HeaderMap) {
        if let Some(trace) = &self.trace {
            trace_context::inject(trace, headers);
        }
    }

    pub(crate) fn fail(&self, status: &Status) {
        if let Some(trace) = &self.trace {
            trace.span().set_status(SpanStatus::error(format!("{:?}", status.code())));
        }
    }
}
