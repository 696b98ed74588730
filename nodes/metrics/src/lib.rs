//! A node's metrics in the Prometheus text format. `metrics.toml` declares all of them.
//!
//! Most values are read from the replicated state, so each request collects its own [`Scrape`].

mod histogram;
pub mod in_flight;
mod pipeline;
pub mod process;

pub use histogram::Histogram;
pub use pipeline::{Origin, Pipeline, SPANS_MAX, Span, Stage, TraceParent};

use prometheus_client::collector::Collector;
use prometheus_client::encoding::{DescriptorEncoder, MetricEncoder, NoLabelSet, prometheus_text};
use prometheus_client::metrics::MetricType;
use prometheus_client::registry::Registry;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::LazyLock;

/// The content type of [`Scrape::into_text`].
pub const CONTENT_TYPE: &str = "text/plain; version=0.0.4";

type Declarations = BTreeMap<String, Declaration>;

#[expect(clippy::expect_used, reason = "the file is compiled in, and every test parses it")]
static DECLARED: LazyLock<Declarations> = LazyLock::new(|| {
    let sections: BTreeMap<String, Declarations> =
        toml::from_str(include_str!("metrics.toml")).expect("metrics.toml is valid");
    sections.into_values().flatten().collect()
});

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Declaration {
    #[serde(rename = "type")]
    kind: Kind,
    #[serde(default)]
    labels: Vec<String>,
    help: String,
}

#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Kind {
    Counter,
    Gauge,
    Histogram,
}

#[derive(Debug)]
enum Value {
    Integer(u64),
    Float(f64),
    Histogram { sum: f64, buckets: Vec<(f64, u64)> },
}

#[derive(Debug)]
struct Sample {
    labels: Vec<(&'static str, String)>,
    value: Value,
}

/// The samples of one request for `/metrics`. Label values are given in their declared order.
#[derive(Debug, Default)]
pub struct Scrape {
    samples: BTreeMap<&'static str, Vec<Sample>>,
}

impl Scrape {
    pub fn integer(&mut self, name: &'static str, labels: &[&str], value: u64) {
        self.push(name, labels, Value::Integer(value));
    }

    /// An unknown value has no sample.
    pub fn float(&mut self, name: &'static str, labels: &[&str], value: impl Into<Option<f64>>) {
        let Some(value) = value.into() else { return };
        // The library would write `3.0` where scripts expect `3`.
        if value.fract() == 0.0 && (0.0..1e19).contains(&value) {
            self.integer(name, labels, value as u64);
        } else {
            self.push(name, labels, Value::Float(value));
        }
    }

    /// A bucket is an upper bound and a count that is not cumulative. The last bound is infinite.
    pub fn histogram(
        &mut self,
        name: &'static str,
        labels: &[&str],
        sum: f64,
        buckets: Vec<(f64, u64)>,
    ) {
        self.push(name, labels, Value::Histogram { sum, buckets });
    }

    /// A histogram in seconds from one in microseconds, which has one count more than bounds.
    pub fn durations(
        &mut self,
        name: &'static str,
        labels: &[&str],
        bounds_us: &[u64],
        counts: &[u64],
        sum_us: u64,
    ) {
        let bounds = bounds_us.iter().map(|us| *us as f64 / 1e6).chain([f64::INFINITY]);
        let buckets = bounds.zip(counts.iter().copied()).collect();
        self.histogram(name, labels, sum_us as f64 / 1e6, buckets);
    }

    fn push(&mut self, name: &'static str, labels: &[&str], value: Value) {
        let keys = DECLARED.get(name).map(|metric| &metric.labels);
        debug_assert_eq!(
            keys.map(Vec::len),
            Some(labels.len()),
            "{name} differs from metrics.toml"
        );
        let pairs = keys.into_iter().flatten().zip(labels);
        let labels = pairs.map(|(key, value)| (key.as_str(), (*value).to_owned())).collect();
        self.samples.entry(name).or_default().push(Sample { labels, value });
    }

    /// Encodes every declared metric, with `group` as the first label of each sample.
    pub fn into_text(self, group: &str) -> String {
        let label = ("group".into(), group.to_owned().into());
        let mut registry = Registry::with_labels(std::iter::once(label));
        registry.register_collector(Box::new(self));
        let mut text = String::new();
        // Writing into a string cannot fail.
        let _ = prometheus_text::encode(&mut text, &registry);
        text
    }
}

impl Collector for Scrape {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        for (name, metric) in &*DECLARED {
            let (stem, kind) = match metric.kind {
                // The library appends the suffix.
                Kind::Counter => (name.trim_end_matches("_total"), MetricType::Counter),
                Kind::Gauge => (name.as_str(), MetricType::Gauge),
                Kind::Histogram => (name.as_str(), MetricType::Histogram),
            };
            let mut family = encoder.encode_descriptor(stem, &metric.help, None, kind)?;
            for sample in self.samples.get(name.as_str()).into_iter().flatten() {
                sample.value.encode(metric.kind, &mut family.encode_family(&sample.labels)?)?;
            }
        }
        Ok(())
    }
}

impl Value {
    fn encode(&self, kind: Kind, encoder: &mut MetricEncoder<'_>) -> fmt::Result {
        match (self, kind) {
            (Self::Integer(value), Kind::Counter) => {
                encoder.encode_counter::<NoLabelSet, u64, u64>(value, None)
            }
            (Self::Float(value), Kind::Counter) => {
                encoder.encode_counter::<NoLabelSet, f64, u64>(value, None)
            }
            (Self::Integer(value), _) => encoder.encode_gauge::<u64>(value),
            (Self::Float(value), _) => encoder.encode_gauge::<f64>(value),
            (Self::Histogram { sum, buckets }, _) => {
                let count = buckets.iter().map(|bucket| bucket.1).sum();
                encoder.encode_histogram::<NoLabelSet>(*sum, count, buckets, None)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_counters_end_in_total() {
        for (name, metric) in &*DECLARED {
            assert_eq!(name.ends_with("_total"), matches!(metric.kind, Kind::Counter), "{name}");
        }
    }

    #[test]
    fn samples_keep_their_released_form() {
        let mut scrape = Scrape::default();
        scrape.integer("hearth_events", &[], 7);
        scrape.integer("hearth_events_total", &[], 7);
        scrape.float("hearth_feed_lag_seconds", &["f", "民\"\\\n"], 3.0);
        scrape.float("hearth_feed_lag_seconds", &["silent", "d"], None);
        let buckets = vec![(0.001, 1), (86_400.0, 2), (f64::INFINITY, 4)];
        scrape.histogram("hearth_event_visible_seconds", &["log"], 0.5, buckets);
        let text = scrape.into_text("g");
        for line in [
            "# TYPE hearth_events gauge",
            "# TYPE hearth_events_total counter",
            "# TYPE hearth_mqtt_connected gauge",
            r#"hearth_events{group="g"} 7"#,
            r#"hearth_events_total{group="g"} 7"#,
            r#"hearth_feed_lag_seconds{group="g",feed="f",department="民\"\\\n"} 3"#,
            r#"hearth_event_visible_seconds_bucket{group="g",from="log",le="0.001"} 1"#,
            r#"hearth_event_visible_seconds_bucket{group="g",from="log",le="86400"} 3"#,
            r#"hearth_event_visible_seconds_count{group="g",from="log"} 7"#,
        ] {
            assert!(text.lines().any(|each| each == line), "{line} in {text}");
        }
        assert!(!text.contains("\"silent\""));
    }
}
