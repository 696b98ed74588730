//! Writes an event as a line of text or of JSON.

use super::{Clock, support};
use serde_json::{Map, Value, json};
use std::fmt;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::{Format, Full, Writer};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

/// Words by which openraft reports each failed call to a peer, many times a second. The node's monitor reports
/// such a peer once a minute instead.
const PEER_FAILURES: [&str; 5] = ["Unreachable", "NetworkError", "imeout", "Elapsed", "heartbeat"];

pub(super) struct Lines {
    pub(super) text: Format<Full, Clock>,
    pub(super) is_json: bool,
    pub(super) shows_peer_failures: bool,
}

impl<S, N> FormatEvent<S, N> for Lines
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        if !self.shows_peer_failures && is_peer_failure(event) {
            return Ok(());
        }
        support::record(event);
        if self.is_json {
            writeln!(writer, "{}", json_line(event, Fields::of(event)))
        } else {
            self.text.format_event(context, writer, event)
        }
    }
}

fn is_peer_failure(event: &Event<'_>) -> bool {
    let metadata = event.metadata();
    if *metadata.level() > Level::WARN || !metadata.target().starts_with("openraft") {
        return false;
    }
    let fields = Fields::of(event);
    let mut texts = fields.values().filter_map(Value::as_str);
    texts.any(|text| PEER_FAILURES.iter().any(|word| text.contains(word)))
}

pub(super) fn json_line(event: &Event<'_>, mut fields: Map<String, Value>) -> Value {
    let time = chrono::DateTime::from_timestamp_micros(replica::clock::now_us());
    let message = fields.remove("message");
    json!({
        "time": time.map(|time| time.to_rfc3339_opts(chrono::SecondsFormat::Micros, true)),
        "level": event.metadata().level().as_str(),
        "target": event.metadata().target(),
        "message": message,
        "fields": fields,
    })
}

#[derive(Default)]
struct Fields(Map<String, Value>);

impl Fields {
    fn of(event: &Event<'_>) -> Map<String, Value> {
        let mut fields = Self::default();
        event.record(&mut fields);
        fields.0
    }

    fn put(&mut self, field: &Field, value: impl Into<Value>) {
        self.0.insert(field.name().to_owned(), value.into());
    }
}

impl Visit for Fields {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.put(field, format!("{value:?}"));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.put(field, value);
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.put(field, value);
    }

    fn record_i64(&mut self, field: &Field, value: i64) {
        self.put(field, value);
    }

    fn record_f64(&mut self, field: &Field, value: f64) {
        self.put(field, value);
    }

    fn record_bool(&mut self, field: &Field, value: bool) {
        self.put(field, value);
    }
}
