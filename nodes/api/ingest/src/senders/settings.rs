//! The settings of an added source. They name no file, so a caller cannot make a node read its disk.

use super::push::Endpoint;
use crate::IngestApi;
use crate::source_texts;
use config::{KafkaSource, Login, Mqtt, Tls};
use formats::payload::Reader;
use formats::{Mapping, profiles};
use proto::hearth::SourceSettings;
use replica::identities::{Vault, unlock};
use schema::Text;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use toml::{Table, Value};

const BYTES_MAX: usize = 64 << 10;
/// The context of encryption.
const CONTEXT: &str = "source";
const TRANSPORTS: [&str; 3] = ["http", "mqtt", "kafka"];

#[derive(Default, Serialize, Deserialize)]
pub(super) struct Settings {
    profile: String,
    mapping: String,
    properties: Vec<String>,
    transport: String,
    address: String,
    pub(super) topics: Vec<String>,
    /// An MQTT session keeps its subscriptions until they are ended.
    former_topics: Vec<String>,
    options: Vec<String>,
    ca: String,
    pub(super) secret: String,
}

pub(super) enum Transport {
    Http(Endpoint),
    Mqtt(Mqtt),
    Kafka(KafkaSource),
}

impl Transport {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Http(_) => "http",
            Self::Mqtt(_) => "mqtt",
            Self::Kafka(_) => "kafka",
        }
    }
}

impl Settings {
    pub(super) fn stored(api: &IngestApi, name: &str) -> Result<Self, String> {
        let sender = api.replica.machine().read().registers().sources.senders.get(name).cloned();
        Self::unseal(api, &sender.ok_or_else(|| format!("no source {name:?} was added"))?.sealed)
    }

    pub(super) fn unseal(api: &IngestApi, sealed: &[u8]) -> Result<Self, String> {
        let vault = unlock(&api.replica, &api.replica.machine().read())
            .map_err(|it| it.to_string())?
            .ok_or("there is no vault")?;
        let bytes = vault.decrypt(CONTEXT, sealed).map_err(|it| it.to_string())?;
        serde_json::from_slice(&bytes).map_err(|_| "its settings are damaged".to_owned())
    }

    pub(super) fn seal(&self, vault: &Vault) -> Result<Vec<u8>, String> {
        vault
            .encrypt(CONTEXT, serde_json::to_vec(self).map_err(|it| it.to_string())?)
            .map_err(|it| it.to_string())
    }

    pub(super) fn into_message(self) -> SourceSettings {
        let Self { profile, mapping, properties, transport, address, topics, options, ca, .. } =
            self;
        SourceSettings { profile, mapping, properties, transport, address, topics, options, ca }
    }

    pub(super) fn is_http(&self) -> bool {
        self.transport == "http"
    }

    /// Takes over what is given, and keeps the rest.
    pub(super) fn change(&mut self, new: SourceSettings, secret: String) -> Result<(), Text> {
        let differs = |new: &String, old: &String| !new.is_empty() && new != old;
        let moves = differs(&new.address, &self.address)
            || differs(&new.transport, &self.transport)
            || differs(&new.ca, &self.ca);
        if moves && secret.is_empty() && !self.secret.is_empty() {
            return Err(source_texts::source_secret_again());
        }
        if !new.profile.is_empty() || !new.mapping.is_empty() {
            (self.profile, self.mapping) = (new.profile, new.mapping);
        }
        let texts = [&mut self.transport, &mut self.address, &mut self.ca, &mut self.secret];
        for (old, new) in texts
            .into_iter()
            .zip([new.transport, new.address, new.ca, secret])
            .filter(|it| !it.1.is_empty())
        {
            new.trim().clone_into(old);
        }
        for (old, new) in [(&mut self.properties, new.properties), (&mut self.options, new.options)]
        {
            let new: Vec<String> = new.iter().map(|it| with_plain_equals_sign(it)).collect();
            let name = |it: &String| it.split('=').next().map(|it| it.trim().to_owned());
            old.retain(|it| new.iter().all(|new| name(new) != name(it)));
            old.extend(new);
        }
        self.options.retain(|it| it.split_once('=').is_none_or(|it| !it.1.trim().is_empty()));
        if !new.topics.is_empty() {
            self.former_topics.splice(..0, std::mem::replace(&mut self.topics, new.topics));
            self.former_topics.retain(|it| !self.topics.contains(it));
            self.former_topics.truncate(64);
        }
        if serde_json::to_vec(self).map_or(0, |it| it.len()) > BYTES_MAX {
            return Err(source_texts::source_too_large(BYTES_MAX));
        }
        Ok(())
    }

    /// Fills in the transport and the topics that the mapping suggests.
    pub(super) fn complete(&mut self, api: &IngestApi, name: &str) -> Result<(), Text> {
        let sender = self
            .reader(api, name)?
            .mapping()
            .and_then(Mapping::sender)
            .cloned()
            .unwrap_or_default();
        let mut allowed = TRANSPORTS.to_vec();
        allowed.retain(|it| {
            sender.transports.is_empty() || sender.transports.iter().any(|own| own == it)
        });
        if self.transport.is_empty() {
            let fitting = allowed.iter().find(|it| (**it == "http") == self.address.is_empty());
            self.transport.extend(fitting.or(allowed.first()).copied());
        }
        if !allowed.contains(&self.transport.as_str()) {
            return Err(source_texts::source_transport(Text::join(allowed, " or ")));
        }
        if self.transport == "mqtt" && self.topics.is_empty() {
            self.topics = sender.topics;
        }
        Ok(())
    }

    pub(super) fn reader(&self, api: &IngestApi, name: &str) -> Result<Reader, Text> {
        let text = match (self.profile.as_str(), self.mapping.as_str()) {
            ("", "") if self.properties.is_empty() => return Ok(Reader::new(name, None)),
            ("", "") => return Err(source_texts::source_needs_profile()),
            ("", mapping) => mapping,
            (profile, "") => profiles::text(profile)?,
            _ => return Err(source_texts::source_profile_and_mapping()),
        };
        let kinds = api.replica.machine().event_check().kinds;
        match Mapping::of_source(text, name, &self.properties, &kinds)? {
            mapping if mapping.is_for_messages() => Ok(Reader::new(name, Some(mapping))),
            _ => Err(source_texts::source_mapping_format()),
        }
    }

    pub(super) fn check(&self, api: &IngestApi, name: &str) -> Result<(Reader, Transport), Text> {
        outgoing::check_name(name)?;
        if super::status::configured(api).any(|it| it.name == name) {
            return Err(source_texts::source_name_taken());
        }
        let reader = self.reader(api, name)?;
        let transport = if self.is_http() {
            if !(self.address.is_empty() && self.topics.is_empty() && self.ca.is_empty()) {
                return Err(source_texts::source_http_has_address());
            }
            let signature =
                reader.mapping().and_then(Mapping::sender).map_or_default(|it| it.signature);
            let limits = self.with_options(Table::new(), &["message_bytes", "rate_per_s"])?;
            Transport::Http(Endpoint::new(signature, self.secret.clone(), limits)?)
        } else {
            self.broker(name)?
        };
        Ok((reader, transport))
    }

    fn broker(&self, name: &str) -> Result<Transport, Text> {
        if self.address.is_empty() {
            return Err(source_texts::source_needs_address(&self.transport));
        }
        let login = self
            .secret
            .split_once(':')
            .map(|(user, password)| Login(user.to_owned(), password.to_owned()));
        if login.is_none() && !self.secret.is_empty() {
            return Err(source_texts::source_secret_form());
        }
        let tls = (!self.ca.is_empty()).then(|| Tls {
            ca: "ca".into(),
            ca_pem: Some(self.ca.clone()),
            ..Tls::default()
        });
        let mut table = Table::from_iter([
            ("name".to_owned(), name.into()),
            ("topics".to_owned(), self.topics.clone().into()),
        ]);
        if self.transport == "mqtt" {
            table.insert("address".to_owned(), self.address.as_str().into());
            let keys = [
                "message_bytes",
                "version",
                "client_id",
                "keep_alive_s",
                "session_expiry_s",
                "in_flight",
            ];
            let broker = Mqtt {
                login,
                tls,
                former_topics: self.former_topics.clone(),
                ..self.with_options(table, &keys)?
            };
            broker.check()?;
            return Ok(Transport::Mqtt(broker));
        }
        if !sources::HAS_CONNECTORS {
            return Err(source_texts::source_needs_kafka());
        }
        table.insert(
            "brokers".to_owned(),
            self.address.split(',').map(str::trim).collect::<Vec<_>>().into(),
        );
        let keys = ["message_bytes", "group", "sasl_mechanism", "verify_hostname"];
        let source = KafkaSource { login, tls, ..self.with_options(table, &keys)? };
        source.check()?;
        Ok(Transport::Kafka(source))
    }

    fn with_options<T: DeserializeOwned>(
        &self,
        mut table: Table,
        keys: &[&str],
    ) -> Result<T, Text> {
        for option in &self.options {
            let pair = option
                .split_once('=')
                .map(|(key, text)| (key.trim(), text.trim()))
                .filter(|it| keys.contains(&it.0));
            let (key, text) =
                pair.ok_or_else(|| source_texts::source_option(option, keys.join(", ")))?;
            let value = text
                .parse::<Value>()
                .ok()
                .filter(|it| it.is_str() || !["version", "client_id", "group"].contains(&key));
            table.insert(key.to_owned(), value.unwrap_or_else(|| text.into()));
        }
        table.try_into().map_err(|error: toml::de::Error| {
            format!("option: {}", error.to_string().trim().replace('\n', " ")).into()
        })
    }
}

/// A Chinese keyboard types ＝ between a name and its value.
fn with_plain_equals_sign(setting: &str) -> String {
    match setting.split_once(['=', '＝']) {
        Some((name, value)) => format!("{name}={value}"),
        None => setting.to_owned(),
    }
}
