//! The section `[telemetry]`.

use serde::{Deserialize, Serialize};
use std::path::PathBuf;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Telemetry {
    /// Writes the log as one JSON object for each line.
    pub json_logs: bool,
    /// The URL of an OTLP/HTTP receiver, such as `https://collector:4318/v1/traces`. Without it nothing is traced.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub traces_url: Option<String>,
    /// The authority of the receiver's certificate, if it is not a public one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub traces_ca_file: Option<PathBuf>,
    /// A file of headers for the receiver, such as its token: `Name: value` on each line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub traces_headers_file: Option<PathBuf>,
    /// The share of log entries, and of requests to models without a `traceparent`, that are traced, from 0 to 1. Use the same on all nodes. Default: 0.01.
    pub traces_ratio: f64,
}

impl Default for Telemetry {
    fn default() -> Self {
        Self {
            json_logs: false,
            traces_url: None,
            traces_ca_file: None,
            traces_headers_file: None,
            traces_ratio: 0.01,
        }
    }
}

impl Telemetry {
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn check(&self, insecure: bool) -> Result<(), String> {
        if !(0.0..=1.0).contains(&self.traces_ratio) {
            return Err("telemetry.traces_ratio must be between 0 and 1".to_owned());
        }
        match &self.traces_url {
            Some(url) => outgoing::check_address("telemetry.traces_url", url, "traces", insecure),
            None if (Self { json_logs: false, ..self.clone() }).is_default() => Ok(()),
            None => Err("telemetry: the other traces_ keys need traces_url".to_owned()),
        }
    }
}
