//! The configuration as a support bundle shows it.

use crate::Config;
use toml::Value;

const HIDDEN: &str = "(hidden)";
/// The texts that are shown, by the beginning of their key. Any other could hold a secret or name a person.
const SHOWN: [&str; 23] = [
    "backup.dir",
    "city.dir",
    "city.endpoint.districts",
    "city.publish.",
    "cluster.",
    "lake.dir",
    "listen.",
    "mqtt.address",
    "mqtt.feed",
    "mqtt.name",
    "native.",
    "node.",
    "outbox.channels.name",
    "outbox.channels.roles",
    "outbox.reports.name",
    "outbox.reports.schedule",
    "raft.",
    "security.cluster_file",
    "security.names",
    "security.tls",
    "sources.database.name",
    "sources.folder.name",
    "sources.kafka.name",
];
/// Tables whose keys or numbers the site chooses freely.
const FREE_FORM: [&str; 4] = ["groups", "headers", "parameters", "rules"];

impl Config {
    /// As TOML, with all numbers and switches, but only the texts that are known to be harmless.
    pub fn redacted(&self) -> String {
        let text = Value::try_from(self).and_then(|mut value| {
            redact("", &mut value);
            toml::to_string(&value)
        });
        text.unwrap_or_else(|_| "# The configuration cannot be written as TOML.\n".to_owned())
    }
}

fn redact(path: &str, value: &mut Value) {
    match value {
        Value::Table(table) => {
            for (key, inner) in table {
                if FREE_FORM.contains(&key.as_str()) {
                    *inner = HIDDEN.into();
                } else {
                    redact(&format!("{path}{key}."), inner);
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(|item| redact(path, item)),
        Value::String(_) if !SHOWN.iter().any(|shown| path.starts_with(shown)) => {
            *value = HIDDEN.into();
        }
        _ => {}
    }
}
