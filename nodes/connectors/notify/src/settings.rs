//! Where notices go, as one node's configuration says it. The same on every node: whichever leads delivers.

use serde::{Deserialize, Serialize};
use std::path::PathBuf;

const IN_FLIGHT_MAX: usize = 256;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct OutboxSettings {
    /// Receives every notice as a signed POST. It must be https, unless it is on this machine or `node.insecure` is
    /// set. Without it nobody is notified.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub webhook: Option<String>,
    /// The signing key; two lines are two keys.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret_file: Option<PathBuf>,
    /// Certificates (PEM) to trust instead of the well-known ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<PathBuf>,
    /// Where the cockpit finds a person's telephone number, with `{key}` for the person's key: hearth keeps
    /// no numbers.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub directory: Option<String>,
    /// How long one attempt may take.
    pub timeout_ms: u64,
    /// Concurrent attempts, at most 256.
    pub in_flight: usize,
}

impl Default for OutboxSettings {
    fn default() -> Self {
        Self {
            webhook: None,
            secret_file: None,
            ca_file: None,
            directory: None,
            timeout_ms: 10_000,
            in_flight: 16,
        }
    }
}

impl OutboxSettings {
    /// Refuses what would send notices about people in the clear, or never.
    pub fn check(&self, insecure: bool) -> Result<(), String> {
        if !(1..=IN_FLIGHT_MAX).contains(&self.in_flight) || self.timeout_ms == 0 {
            return Err(format!(
                "outbox.in_flight must be 1 to {IN_FLIGHT_MAX}, outbox.timeout_ms 1 or more"
            ));
        }
        if let Some(directory) = &self.directory {
            let is_page = directory.starts_with("https://") || directory.starts_with("http://");
            if !is_page || !directory.contains("{key}") {
                return Err(format!(
                    "outbox.directory {directory:?} leads to nobody: write https://host/people/{{key}}"
                ));
            }
        }
        let Some(webhook) = &self.webhook else { return Ok(()) };
        outgoing::check_address("outbox.webhook", webhook, "notices about people", insecure)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notices_do_not_leave_the_machine_in_the_clear() {
        let check = |webhook: &str, insecure| {
            let webhook = Some(webhook.to_owned());
            OutboxSettings { webhook, ..OutboxSettings::default() }.check(insecure)
        };
        assert_eq!(check("https://notify.example/hearth", false), Ok(()));
        assert_eq!(check("http://127.0.0.1:9000/hearth", false), Ok(()));
        assert_eq!(check("http://10.0.0.1/hearth", true), Ok(()));
        assert!(check("http://10.0.0.1/hearth", false).unwrap_err().contains("https"));
        assert!(check("10.0.0.1", false).unwrap_err().contains("no address"));
        assert!(check("ftp://127.0.0.1/", true).is_err());
    }

    #[test]
    fn a_directory_is_a_page_about_a_person() {
        let check = |directory: &str| {
            let directory = Some(directory.to_owned());
            OutboxSettings { directory, ..OutboxSettings::default() }.check(false)
        };
        assert_eq!(check("https://directory.example/people/{key}"), Ok(()));
        for wrong in ["https://directory.example/", "javascript:alert('{key}')", "{key}"] {
            assert!(check(wrong).unwrap_err().contains("outbox.directory"), "{wrong}");
        }
    }
}
