//! The W3C trace context in the headers of a request.

use http::HeaderMap;
use metrics::TraceParent;
use opentelemetry::Context;
use opentelemetry::propagation::TextMapPropagator as _;
use opentelemetry::trace::TraceContextExt as _;
use opentelemetry_http::{HeaderExtractor, HeaderInjector};
use opentelemetry_sdk::propagation::TraceContextPropagator;

/// The caller's span, sampled or not. `None` without a valid `traceparent`.
pub fn extract(headers: &HeaderMap) -> Option<Context> {
    let headers = headers.contains_key("traceparent").then_some(HeaderExtractor(headers))?;
    let context = TraceContextPropagator::new().extract_with_context(&Context::new(), &headers);
    context.has_active_span().then_some(context)
}

/// Makes a span the parent of whatever reads these headers next.
pub fn inject(context: &Context, headers: &mut HeaderMap) {
    TraceContextPropagator::new().inject_context(context, &mut HeaderInjector(headers));
}

/// The sampled trace that a request says it belongs to.
pub fn trace_parent(headers: &HeaderMap) -> Option<TraceParent> {
    let context = extract(headers)?;
    let span = context.span();
    let ids = span.span_context();
    ids.is_sampled().then(|| TraceParent {
        trace_id: u128::from_be_bytes(ids.trace_id().to_bytes()),
        span_id: u64::from_be_bytes(ids.span_id().to_bytes()),
    })
}
