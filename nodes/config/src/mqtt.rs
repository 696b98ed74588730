//! `[[mqtt]]`: a broker, what is subscribed to there, and how its payloads are read.

use formats::Mapping;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use tokio_rustls::rustls::ClientConfig;

/// Brokers of one node.
const BROKERS_MAX: usize = 16;
/// Topic filters of one broker.
const TOPICS_MAX: usize = 64;
/// As much as an event's own source may have.
const SOURCE_BYTES_MAX: usize = 128;
/// The largest message that may be allowed.
const MESSAGE_BYTES_MAX: usize = 4 << 20;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mqtt {
    /// The broker's name in metrics and logs.
    pub name: String,
    /// The source of events that do not say their own; `name` where it is empty. Brokers that carry the
    /// same messages have the same one, so that each event counts once.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub source: String,
    /// `host:port`.
    pub address: String,
    /// The protocol version, `"5"` or `"3.1.1"`. Default: `"5"`.
    #[serde(default)]
    pub version: MqttVersion,
    /// The same on all nodes: the session belongs to the cluster. `hearth-NAME` where it is empty.
    #[serde(default)]
    pub client_id: String,
    /// Topic filters; for MQTT 5 also `$share/GROUP/FILTER`.
    pub topics: Vec<String>,
    /// Filters that were removed from `topics`, so that the session unsubscribes from them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former_topics: Vec<String>,
    /// How messages are parsed: `auto`, `mapping` or `feed`. Default: `"auto"`.
    #[serde(default)]
    pub payload: PayloadFormat,
    /// For `payload = "mapping"`: a mapping file with `format = "message"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mapping: Option<PathBuf>,
    /// For `payload = "feed"`: rows of this department's feed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub feed: Option<String>,
    /// A file of one line, `user:password`; read again at each connection.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub credentials: Option<PathBuf>,
    #[serde(skip)]
    pub login: Option<Login>,
    /// The MQTT keep-alive interval.
    #[serde(default = "half_a_minute")]
    pub keep_alive_s: u16,
    /// How long the broker keeps what waits for a cluster that is away, for MQTT 5.
    #[serde(default = "a_week")]
    pub session_expiry_s: u32,
    /// Messages taken from the broker and not acknowledged yet.
    #[serde(default = "in_flight")]
    pub in_flight: u16,
    /// A larger message becomes a dead letter. Values below 64 KiB count as 64 KiB.
    #[serde(default = "message_bytes")]
    pub message_bytes: usize,
    /// Connects to the broker by TLS.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<Tls>,
}

/// User and password of a source that was added by a call, and so has no file of credentials.
#[derive(Clone, derive_more::Debug)]
#[debug("Login")]
pub struct Login(pub String, pub String);

pub(crate) fn read_credentials(
    login: Option<&Login>,
    file: Option<&Path>,
) -> Result<Option<(String, String)>, String> {
    login
        .cloned()
        .map(|Login(user, password)| Ok((user, password)))
        .or_else(|| file.map(outgoing::read_credentials))
        .transpose()
}

/// PEM files, read again at each connection.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// The authority that verifies the server's certificate.
    pub ca: PathBuf,
    #[serde(skip)]
    pub ca_pem: Option<String>,
    /// A client certificate, for a server that requires one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<PathBuf>,
    /// The private key of the client certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum MqttVersion {
    #[serde(rename = "3.1.1")]
    V311,
    #[default]
    #[serde(rename = "5")]
    V5,
}

/// What a message is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PayloadFormat {
    /// Events, CloudEvents or SenML, by what it looks like.
    #[default]
    Auto,
    /// By a mapping file.
    Mapping,
    /// Rows of a feed, one a line.
    Feed,
}

impl Tls {
    pub fn client_config(&self) -> Result<ClientConfig, String> {
        if self.certificate.is_some() != self.key.is_some() {
            return Err("tls.certificate and tls.key go together".to_owned());
        }
        crate::client_tls::client_config(self).map_err(|error| error.to_string())
    }
}

impl PayloadFormat {
    /// Checks that the keys `mapping` and `feed` fit this format, and reads the mapping.
    pub fn read_mapping(
        self,
        file: Option<&Path>,
        feed: Option<&str>,
    ) -> Result<Option<Mapping>, String> {
        if (self == Self::Mapping) != file.is_some() {
            return Err("payload = \"mapping\" and mapping = \"FILE\" go together".to_owned());
        }
        if (self == Self::Feed) != feed.is_some() {
            return Err("payload = \"feed\" and feed = \"NAME\" go together".to_owned());
        }
        let Some(file) = file else { return Ok(None) };
        let mapping = std::fs::read_to_string(file).map_err(|error| error.to_string());
        let mapping = mapping.and_then(|text| {
            let mapping = Mapping::parse(&text).map_err(|error| error.to_string())?;
            if mapping.is_for_messages() {
                Ok(mapping)
            } else {
                Err("needs format = \"message\"".to_owned())
            }
        });
        mapping.map(Some).map_err(|said| format!("mapping {}: {said}", file.display()))
    }
}

const fn half_a_minute() -> u16 {
    30
}

const fn a_week() -> u32 {
    7 * 24 * 3_600
}

const fn in_flight() -> u16 {
    8_192
}

const fn message_bytes() -> usize {
    256 << 10
}

impl Mqtt {
    pub fn client_id(&self) -> String {
        if self.client_id.is_empty() {
            format!("hearth-{}", self.name)
        } else {
            self.client_id.clone()
        }
    }

    pub fn source(&self) -> &str {
        if self.source.is_empty() { &self.name } else { &self.source }
    }

    /// The mapping of `payload = "mapping"`.
    pub fn read_mapping(&self) -> Result<Option<Mapping>, String> {
        self.payload.read_mapping(self.mapping.as_deref(), self.feed.as_deref())
    }

    /// User and password, as they stand in their file now.
    pub fn read_credentials(&self) -> Result<Option<(String, String)>, String> {
        read_credentials(self.login.as_ref(), self.credentials.as_deref())
    }

    pub fn check(&self) -> Result<(), String> {
        outgoing::check_name(&self.name)?;
        if self.source.len() > SOURCE_BYTES_MAX || self.source.chars().any(char::is_control) {
            return Err(format!("source has at most {SOURCE_BYTES_MAX} printable bytes"));
        }
        outgoing::host_and_port(&self.address)?;
        if self.client_id.len() > 128 || self.client_id.chars().any(char::is_control) {
            return Err("client_id has at most 128 printable bytes".to_owned());
        }
        if self.topics.is_empty() || self.topics.len() > TOPICS_MAX {
            return Err(format!("topics names 1 to {TOPICS_MAX} filters"));
        }
        if self.former_topics.len() > TOPICS_MAX {
            return Err(format!("former_topics names at most {TOPICS_MAX} filters"));
        }
        if let Some(both) = self.topics.iter().find(|topic| self.former_topics.contains(topic)) {
            return Err(format!("{both:?} stands in topics and in former_topics"));
        }
        for topic in self.topics.iter().chain(&self.former_topics) {
            if !is_filter(topic) {
                return Err(format!("{topic:?} is no topic filter: + and # stand alone, # last"));
            }
            if topic.starts_with("$share/") && self.version == MqttVersion::V311 {
                return Err(format!("{topic:?} needs version = \"5\""));
            }
        }
        if self.keep_alive_s == 0 || self.in_flight == 0 || self.session_expiry_s == 0 {
            return Err("keep_alive_s, session_expiry_s and in_flight must be 1 or more".to_owned());
        }
        if !(1_024..=MESSAGE_BYTES_MAX).contains(&self.message_bytes) {
            return Err(format!("message_bytes must be 1024 to {MESSAGE_BYTES_MAX}"));
        }
        self.tls.as_ref().map(Tls::client_config).transpose()?;
        self.read_mapping().map(drop)
    }
}

/// A topic filter, where `+` stands for one level and a last `#` for all that follow.
fn is_filter(filter: &str) -> bool {
    let levels: Vec<&str> = filter.split('/').collect();
    let is_level = |(at, level): (usize, &&str)| match *level {
        "+" => true,
        "#" => at + 1 == levels.len(),
        level => !level.contains(['+', '#', '\0']),
    };
    !filter.is_empty() && filter.len() <= 1_024 && levels.iter().enumerate().all(is_level)
}

/// What is wrong with the brokers of a configuration.
pub(crate) fn check(brokers: &[Mqtt]) -> Result<(), String> {
    if brokers.len() > BROKERS_MAX {
        return Err(format!("a node takes from at most {BROKERS_MAX} [[mqtt]] brokers"));
    }
    for (at, broker) in brokers.iter().enumerate() {
        broker.check().map_err(|said| format!("mqtt {}: {said}", broker.name))?;
        for other in &brokers[..at] {
            if other.name == broker.name {
                return Err(format!("mqtt {}: two brokers have this name", broker.name));
            }
            if other.address == broker.address && other.client_id() == broker.client_id() {
                return Err(format!("mqtt {}: needs a client_id of its own", broker.name));
            }
        }
    }
    Ok(())
}

/// A broker for tests.
#[cfg(test)]
fn plain(name: &str) -> Mqtt {
    let text = format!("name = '{name}'\naddress = 'h:1883'\ntopics = ['a/#']");
    toml::from_str(&text).unwrap()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(change: impl FnOnce(&mut Mqtt)) -> String {
        let mut broker = plain("b");
        change(&mut broker);
        check(&[broker]).unwrap_err()
    }

    #[test]
    fn a_broker_that_cannot_work_says_why() {
        assert!(check(&[plain("a"), plain("b")]).is_ok());
        assert!(check(&[plain("a"), plain("a")]).unwrap_err().contains("name"));
        assert!(refused(|b| b.address = "h".into()).contains("host:port"));
        assert!(refused(|b| b.source = "x".repeat(129)).contains("source"));
        assert!(refused(|b| b.topics.clear()).contains("topics"));
        assert!(refused(|b| b.topics = vec!["a/b#".into()]).contains("filter"));
        assert!(refused(|b| b.topics = vec!["#/a".into()]).contains("filter"));
        assert!(refused(|b| b.former_topics = vec!["a/#".into()]).contains("former_topics"));
        let share = |b: &mut Mqtt| b.topics = vec!["$share/g/a/+/#".into()];
        let mut shared = plain("b");
        share(&mut shared);
        assert!(check(&[shared]).is_ok());
        assert!(
            refused(|b| {
                share(b);
                b.version = MqttVersion::V311;
            })
            .contains("version")
        );
        assert!(refused(|b| b.payload = PayloadFormat::Mapping).contains("mapping"));
        assert!(refused(|b| b.feed = Some("f".into())).contains("feed"));
        let twin = Mqtt { client_id: "hearth-a".into(), ..plain("b") };
        assert!(check(&[plain("a"), twin]).unwrap_err().contains("client_id"));
    }
}
