//! The shipped mappings of device platforms, and what a site adds to one.

use super::mapping::{Layout, Mapping, MappingError, parse_toml};
use super::signature::Signature;
use schema::Kinds;
use serde::Deserialize;
use toml::{Table, Value};

macro_rules! profiles {
    ($($name:literal)*) => { &[$(($name, include_str!(concat!("../profiles/", $name, ".toml")))),*] };
}

/// The name and the text of each profile.
pub const PROFILES: &[(&str, &str)] = profiles!(
    "aliyun" "chirpstack" "ctwing" "esphome" "home-assistant" "huawei" "onenet" "sensor-logger" "traccar" "zigbee2mqtt"
);

/// The `[sender]` of a mapping: how its messages arrive.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Sender {
    pub title: String,
    /// The usual one first. Empty allows all.
    pub transports: Vec<String>,
    pub signature: Signature,
    /// The default MQTT subscriptions.
    pub topics: Vec<String>,
    /// The properties that the examples need.
    pub example_properties: Vec<String>,
    pub examples: Vec<Example>,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Example {
    pub topic: String,
    pub message: String,
    /// Device, kind and value of each event, and `test` for a self-test.
    pub events: Vec<String>,
}

pub fn text(name: &str) -> Result<&'static str, String> {
    PROFILES.iter().find(|it| it.0 == name).map(|it| it.1).ok_or_else(|| {
        let names: Vec<_> = PROFILES.iter().map(|it| it.0).collect();
        format!("no profile {name:?}: one of {}", names.join(", "))
    })
}

/// Each profile's name with its `[sender]`.
pub fn senders() -> impl Iterator<Item = (&'static str, Sender)> {
    PROFILES.iter().filter_map(|(name, text)| {
        Some((*name, parse_toml(text).ok()?.remove("sender")?.try_into().ok()?))
    })
}

impl Mapping {
    /// Reads the mapping of a source. Each of `properties` is `NAME=KIND` or `NAME=` and a TOML value, and replaces
    /// what the text says about that name.
    pub fn of_source(
        text: &str,
        source: &str,
        properties: &[String],
        kinds: &Kinds,
    ) -> Result<Self, MappingError> {
        let mut table = parse_toml(text)?;
        table.entry("source").or_insert_with(|| source.into());
        let declared = kinds.declared().iter().map(|it| it.name.as_str().into());
        table.entry("declared_kinds").or_insert_with(|| Value::Array(declared.collect()));
        let mut added = Table::new();
        for property in properties {
            let refuse = |reason: &str| MappingError::Layout {
                path: format!("property {property:?}"),
                reason: reason.to_owned(),
            };
            let (name, meaning) = property.split_once('=').ok_or_else(|| {
                MappingError::Coded(crate::source_texts::source_property_form(property))
            })?;
            let (name, meaning) = (name.trim().trim_matches('"'), meaning.trim());
            let meaning = if meaning.starts_with(['{', '[', '"']) {
                meaning.parse().map_err(|error: toml::de::Error| refuse(error.message()))?
            } else {
                Value::from(meaning)
            };
            let all = [added.remove(name), Some(meaning)].into_iter().flat_map(super::keys::list);
            added.insert(name.to_owned(), Value::Array(all.collect()));
        }
        if let Value::Table(all) = table.entry("properties").or_insert_with(|| Table::new().into())
        {
            all.extend(added);
        }
        Self::of_table(table)
    }

    /// `None` for the mapping of a file.
    pub fn sender(&self) -> Option<&Sender> {
        if let Layout::Message(layout) = &self.layout { Some(&layout.sender) } else { None }
    }
}

#[cfg(test)]
#[path = "profile_tests.rs"]
mod tests;
