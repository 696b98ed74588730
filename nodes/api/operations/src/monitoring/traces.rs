//! Sends spans to an OpenTelemetry collector. The OTLP exporter encodes and retries; this module gives it the spans of
//! requests and of log entries, and the node's own HTTP client.

use crate::OperationsApi;
use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response};
use metrics::{SPANS_MAX, Span, Stage};
use opentelemetry::trace::{Link, SpanContext, SpanKind, Status, TraceState, TracerProvider as _};
use opentelemetry::{Context, InstrumentationScope, KeyValue, SpanId, TraceFlags, TraceId};
use opentelemetry_http::{HttpClient, HttpError};
use opentelemetry_otlp::{
    Protocol, RetryPolicy, SpanExporter, WithExportConfig as _, WithHttpConfig as _,
};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::trace::{
    IdGenerator as _, RandomIdGenerator, Sampler, SdkTracerProvider, SpanData, SpanEvents,
    SpanExporter as _, SpanLinks, SpanProcessor,
};
use parking_lot::Mutex;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant, UNIX_EPOCH};

const EXPORT_EVERY: Duration = Duration::from_secs(1);
const EXPORT_WITHIN: Duration = Duration::from_secs(10);
const RETRY_WITHIN: Duration = Duration::from_secs(30);
const COMPLAIN_EVERY: Duration = Duration::from_mins(1);
const SCOPE: &str = "hearth";

#[derive(Clone, Debug)]
pub struct TraceExporter {
    client: Client,
    url: String,
    ratio: f64,
}

impl TraceExporter {
    /// `None` if traces are off.
    pub fn configured(telemetry: &config::Telemetry) -> Result<Option<Self>, String> {
        let Some(url) = telemetry.traces_url.clone() else { return Ok(None) };
        let agent = outgoing::agent(telemetry.traces_ca_file.as_deref(), EXPORT_WITHIN);
        let agent = agent.map_err(|why| format!("telemetry.traces_ca_file {why}"))?;
        let headers = telemetry.traces_headers_file.as_deref().map(read_headers).transpose();
        let headers = headers
            .map_err(|why| format!("telemetry.traces_headers_file: {why}"))?
            .unwrap_or_default();
        let client = Client { agent, headers, rejected: Arc::default() };
        Ok(Some(Self { client, url, ratio: telemetry.traces_ratio }))
    }

    fn otlp(&self, api: &OperationsApi) -> Result<SpanExporter, String> {
        let retries = RetryPolicy::recommended()
            .with_max_retries(usize::MAX)
            .with_initial_delay(EXPORT_EVERY)
            .with_max_delay(RETRY_WITHIN);
        let builder = SpanExporter::builder()
            .with_http()
            .with_http_client(self.client.clone())
            .with_endpoint(&self.url)
            .with_protocol(Protocol::HttpJson)
            .with_timeout(RETRY_WITHIN)
            .with_retry_policy(retries);
        let mut exporter = builder.build().map_err(|error| error.to_string())?;
        let resource = Resource::builder_empty().with_service_name("hearth").with_attributes([
            KeyValue::new("service.namespace", api.replica.group().to_owned()),
            KeyValue::new("service.instance.id", api.replica.id().to_string()),
            KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
        ]);
        exporter.set_resource(&resource.build());
        Ok(exporter)
    }
}

/// Blocks its thread, as the exporter does between attempts.
#[derive(Clone, Debug)]
struct Client {
    agent: ureq::Agent,
    headers: HeaderMap,
    /// The spans that the receiver's last answer has rejected, which the exporter does not report.
    rejected: Arc<AtomicUsize>,
}

#[async_trait::async_trait]
impl HttpClient for Client {
    async fn send_bytes(&self, mut request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        request.headers_mut().extend(self.headers.clone());
        let (head, mut body) = self.agent.run(request.map(Vec::from))?.into_parts();
        let body = body.read_to_vec().unwrap_or_default();
        let answer: Value = serde_json::from_slice(&body).unwrap_or_default();
        // A number or, as usual for 64 bits, a string.
        let rejected = answer["partialSuccess"]["rejectedSpans"].to_string();
        self.rejected.store(rejected.trim_matches('"').parse().unwrap_or(0), Ordering::Relaxed);
        Ok(Response::from_parts(head, body.into()))
    }
}

/// Its errors do not show the file, which holds secrets.
fn read_headers(file: &std::path::Path) -> Result<HeaderMap, String> {
    let text = std::fs::read_to_string(file).map_err(|error| error.to_string())?;
    let header = |line: &str| {
        let (name, value) = line.split_once(':')?;
        let mut value: HeaderValue = value.trim().parse().ok()?;
        value.set_sensitive(true);
        Some((name.trim().parse::<HeaderName>().ok()?, value))
    };
    let lines = text.trim_start_matches('\u{feff}').lines().filter(|it| !it.trim().is_empty());
    lines
        .map(header)
        .collect::<Option<_>>()
        .ok_or_else(|| "write `Name: value` on each line".to_owned())
}

/// The spans of requests that wait for the exporter. The SDK's own queue does not say how many it drops.
#[derive(Clone, Debug, Default)]
struct RequestSpans(Arc<Mutex<Waiting>>);

#[derive(Debug, Default)]
struct Waiting {
    spans: Vec<SpanData>,
    dropped: usize,
}

impl SpanProcessor for RequestSpans {
    fn on_start(&self, _: &mut opentelemetry_sdk::trace::Span, _: &Context) {}

    fn on_end(&self, span: SpanData) {
        let mut waiting = self.0.lock();
        if waiting.spans.len() < SPANS_MAX {
            waiting.spans.push(span);
        } else {
            waiting.dropped += 1;
        }
    }

    fn force_flush(&self) -> OTelSdkResult {
        Ok(())
    }

    fn shutdown_with_timeout(&self, _: Duration) -> OTelSdkResult {
        Ok(())
    }
}

/// Spans that the receiver does not take are dropped and counted.
pub async fn export(api: Arc<OperationsApi>, settings: TraceExporter) {
    let exporter = match settings.otlp(&api) {
        Ok(exporter) => Arc::new(exporter),
        Err(error) => return tracing::error!(error, "traces are off: check the OTEL_ variables"),
    };
    let (pipeline, requests) = (api.replica.machine().pipeline(), RequestSpans::default());
    pipeline.start_tracing(settings.ratio);
    let provider = SdkTracerProvider::builder().with_sampler(Sampler::AlwaysOn);
    api.inference
        .traces
        .start(provider.with_span_processor(requests.clone()).build().tracer(SCOPE));
    let mut complained: Option<Instant> = None;
    loop {
        tokio::time::sleep(EXPORT_EVERY).await;
        let Waiting { mut spans, dropped } = std::mem::take(&mut *requests.0.lock());
        pipeline.count_export(dropped, false);
        spans.extend(entry_spans(&api));
        if spans.is_empty() {
            continue;
        }
        let (count, exporter) = (spans.len(), Arc::clone(&exporter));
        let send = move || {
            futures::executor::block_on(exporter.export(spans)).map_err(|it| it.to_string())
        };
        let sent = tokio::task::spawn_blocking(send).await;
        let sent = sent.unwrap_or_else(|error| Err(error.to_string()));
        let rejected = settings.client.rejected.load(Ordering::Relaxed);
        let lost = if sent.is_ok() { count.min(rejected) } else { count };
        pipeline.count_export(count - lost, true);
        pipeline.count_export(lost, false);
        if lost > 0 && complained.is_none_or(|at| at.elapsed() >= COMPLAIN_EVERY) {
            complained = Some(Instant::now());
            let error = sent.err().unwrap_or_else(|| "the receiver rejects them".to_owned());
            tracing::warn!(error, lost, "spans were not exported");
        }
    }
}

/// Takes the spans of log entries that wait.
fn entry_spans(api: &OperationsApi) -> Vec<SpanData> {
    let replica = &api.replica;
    let mut spans = replica.machine().pipeline().take_spans();
    // Every node applies an entry, and a trace has one root.
    let is_leader = replica.raft().is_leader();
    spans.retain(|span| is_leader || !matches!(span.stage, Stage::Commit { .. }));
    let identity = replica.raft().status().identity.unwrap_or_default();
    let history = replica.raft().restores().history();
    let cluster = format!("{} {identity} {history}", replica.settings().node.cluster_id);
    spans.iter().flat_map(|span| convert(api, &cluster, span)).collect()
}

fn sampled(trace_id: TraceId, span_id: SpanId) -> SpanContext {
    SpanContext::new(trace_id, span_id, TraceFlags::SAMPLED, false, TraceState::default())
}

/// The root of an entry's trace, whose ids every node derives alike.
fn root_of(cluster: &str, index: u64) -> SpanContext {
    let digest = Sha256::digest(format!("{cluster} {index}"));
    let trace_id = TraceId::from_bytes(std::array::from_fn(|at| digest[at]));
    sampled(trace_id, SpanId::from_bytes(std::array::from_fn(|at| digest[16 + at])))
}

/// The span in the trace of its entry, if that is sampled, and in its caller's trace. The two link to each other.
fn convert(api: &OperationsApi, cluster: &str, span: &Span) -> Vec<SpanData> {
    let text = |key: &'static str, value: &String| KeyValue::new(key, value.clone());
    let integer = |key: &'static str, value: u64| KeyValue::new(key, value as i64);
    let (name, span_kind, mut attributes) = match &span.stage {
        Stage::Ingest { events, .. } => {
            ("ingest", SpanKind::Server, vec![integer("hearth.events", (*events).into())])
        }
        Stage::Commit { events } => {
            ("event", SpanKind::Internal, vec![integer("hearth.events", *events)])
        }
        Stage::Score { model, version } => (
            "score",
            SpanKind::Internal,
            vec![text("hearth.model", model), text("hearth.version", version)],
        ),
        Stage::Notice { channel, attempt, .. } => {
            let attempt = integer("hearth.attempt", (*attempt).into());
            ("notice", SpanKind::Client, vec![text("hearth.channel", channel), attempt])
        }
    };
    attributes.push(integer("hearth.log_index", span.index));
    let (root, span_id) =
        (root_of(cluster, span.index), RandomIdGenerator::default().new_span_id());
    let time = |us: i64| UNIX_EPOCH + Duration::from_micros(us.max(0) as u64);
    let mut own = SpanData {
        span_context: sampled(root.trace_id(), span_id),
        parent_span_id: root.span_id(),
        parent_span_is_remote: false,
        span_kind,
        name: name.into(),
        start_time: time(span.start_us),
        end_time: time(span.end_us),
        attributes,
        dropped_attributes_count: 0,
        events: SpanEvents::default(),
        links: SpanLinks::default(),
        status: Status::Unset,
        instrumentation_scope: InstrumentationScope::builder(SCOPE).build(),
    };
    match span.stage {
        Stage::Commit { .. } => (own.span_context, own.parent_span_id) = (root, SpanId::INVALID),
        Stage::Notice { is_delivered: false, .. } => own.status = Status::error(""),
        Stage::Ingest { caller: Some(caller), .. } => {
            let mut callers = own.clone();
            callers.span_context = sampled(caller.trace_id.into(), span_id);
            callers.parent_span_id = caller.span_id.into();
            if !api.replica.machine().pipeline().is_sampled(span.index) {
                return vec![callers];
            }
            callers.links.links.push(Link::with_context(root));
            own.links.links.push(Link::with_context(callers.span_context.clone()));
            return vec![own, callers];
        }
        _ => {}
    }
    vec![own]
}
