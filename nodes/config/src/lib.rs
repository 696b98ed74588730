//! The configuration of one node: every key typed, unknown keys refused with the nearest known one.

mod backup;
mod city;
mod client_tls;
mod cluster;
pub mod data_dir;
pub mod keys;
mod lake;
pub mod local_path;
mod models;
mod mqtt;
pub mod outbox;
mod redacted;
mod report_delivery;
mod server;
mod sources;
mod telemetry;

pub use self::server::{Limits, Listen, Oidc, Security};
pub use backup::Backup;
pub use city::{City, Endpoint, Publish};
pub use cluster::{Cluster, Member, Node, Raft};
pub use lake::{BucketConfig, Lake};
pub use models::{Group, Models, Native, ValidatorLimits, Watch};
pub use mqtt::{Login, Mqtt, MqttVersion, PayloadFormat, Tls};
pub use outbox::OutboxSettings;
pub use report_delivery::ReportDelivery;
use rules::Rules;
use serde::{Deserialize, Serialize};
pub use sources::{DatabaseSource, Engine, FolderSource, KafkaSource, Sources};
use std::path::{Path, PathBuf};
pub use telemetry::Telemetry;
use tls::Mode;

/// Why a configuration was refused.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    #[error("configuration {file} cannot be read: {source}")]
    Unreadable { file: PathBuf, source: std::io::Error },
    #[error("configuration {file}: {said}")]
    Invalid { file: PathBuf, said: String },
    #[error("{0}")]
    Keys(String),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Config {
    /// The identity and data folder of this node.
    pub node: Node,
    /// The addresses that this node listens on.
    pub listen: Listen,
    /// The members, and how the cluster is founded.
    pub cluster: Cluster,
    /// Native libraries.
    #[serde(default)]
    pub native: Native,
    /// Limits of requests, connections and queries. A refusal names the limit.
    #[serde(default)]
    pub limits: Limits,
    /// TLS, authentication and encryption at rest.
    #[serde(default, skip_serializing_if = "is_unset")]
    pub security: Security,
    /// Timing of replication, snapshots and the disk reserve.
    #[serde(default)]
    pub raft: Raft,
    /// Model monitoring. The thresholds gate promotion where a model's manifest sets none.
    #[serde(default)]
    pub watch: Watch,
    /// The model registry.
    #[serde(default)]
    pub models: Models,
    /// Delivery of notices to people. Use the same settings on all nodes.
    #[serde(default)]
    pub outbox: OutboxSettings,
    /// Closed months of readings as Parquet files.
    #[serde(default, skip_serializing_if = "Lake::is_default")]
    pub lake: Lake,
    /// Scheduled backups and the log archive. Use the same settings on all nodes; only the leader writes.
    #[serde(default, skip_serializing_if = "Backup::is_default")]
    pub backup: Backup,
    /// Publishing to a city, or being one. Use the same settings on all nodes.
    #[serde(default, skip_serializing_if = "City::is_default")]
    pub city: City,
    /// The format of the log, and OpenTelemetry traces.
    #[serde(default, skip_serializing_if = "Telemetry::is_default")]
    pub telemetry: Telemetry,
    /// An MQTT broker to ingest from. Use the same settings on all nodes; only the leader connects.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mqtt: Vec<Mqtt>,
    /// Databases, folders and Kafka topics; at most 64. Use the same settings on all nodes; only the leader reads.
    #[serde(default, skip_serializing_if = "Sources::is_empty")]
    pub sources: Sources,
    /// Alert rules, adopted if their `version` is higher than that of the active set. Prefer `hearth rules push`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rules: Option<Rules>,
}

impl Config {
    /// A founding member that listens on its own addresses, starts without models and has every other default.
    pub fn founding(
        member: &Member,
        members: &[Member],
        cluster_id: &str,
        dir: PathBuf,
    ) -> Result<Self, std::net::AddrParseError> {
        let (group, cluster_id) = ("main".to_owned(), cluster_id.to_owned());
        Ok(Self {
            node: Node { id: member.id, group, cluster_id, dir, insecure: false },
            listen: Listen {
                grpc: member.grpc.parse()?,
                flight: member.flight.parse()?,
                raft: member.raft.parse()?,
                http: member.http.parse()?,
            },
            cluster: Cluster { members: members.to_vec(), bootstrap: true, safety_models: false },
            native: Native::default(),
            limits: Limits::default(),
            security: Security::default(),
            raft: Raft::default(),
            watch: Watch::default(),
            models: Models::default(),
            outbox: OutboxSettings::default(),
            lake: Lake::default(),
            backup: Backup::default(),
            city: City::default(),
            telemetry: Telemetry::default(),
            mqtt: Vec::new(),
            sources: Sources::default(),
            rules: None,
        })
    }

    pub fn read(file: &Path) -> Result<Self, ConfigError> {
        let checked = Self::read_unchecked(file)?.checked();
        checked.map_err(|said| ConfigError::Invalid { file: file.to_owned(), said })
    }

    /// Reads a file without refusing its [`Config::problems`].
    pub fn read_unchecked(file: &Path) -> Result<Self, ConfigError> {
        let text = std::fs::read_to_string(file)
            .map_err(|source| ConfigError::Unreadable { file: file.to_owned(), source })?;
        from_toml(&text).map_err(|said| ConfigError::Invalid { file: file.to_owned(), said })
    }

    pub fn parse(text: &str) -> Result<Self, String> {
        from_toml(text)?.checked()
    }

    fn checked(self) -> Result<Self, String> {
        self.problems().into_iter().next().map_or(Ok(self), Err)
    }

    /// Everything that is wrong with the values, one line for each section.
    pub fn problems(&self) -> Vec<String> {
        let folders = [
            ("node.dir", Some(&self.node.dir)),
            ("lake.dir", self.lake.dir.as_ref()),
            ("backup.dir", self.backup.dir.as_ref()),
            ("city.dir", self.city.dir.as_ref()),
        ];
        let folders = folders.into_iter().filter_map(|(key, dir)| {
            local_path::check(dir?).err().map(|why| format!("{key}: {why}"))
        });
        let sections = [
            self.node.check(&self.cluster),
            self.raft.check(),
            self.watch.check(),
            self.models.check(),
            self.limits.check(),
            self.lake.check(),
            self.backup.check(&self.node.dir),
            self.city.check(),
            self.telemetry.check(self.node.insecure),
            mqtt::check(&self.mqtt),
            self.sources.check(),
            self.listen.check(self.security.is_closed(), self.node.insecure),
            ReportDelivery::check_all(&self.outbox, self.security.sign_in),
            self.outbox.check(self.node.insecure),
        ];
        folders.chain(sections.into_iter().filter_map(Result::err)).collect()
    }
}

fn is_unset(security: &Security) -> bool {
    let Security { tls, sign_in, seal, cluster_file, site, names, oidc } = security;
    *tls == Mode::Off
        && !(*sign_in || *seal)
        && cluster_file.is_none()
        && site.is_none()
        && names.is_empty()
        && oidc.is_none()
}

fn from_toml(text: &str) -> Result<Config, String> {
    toml::from_str(text).map_err(|error| {
        let before =
            error.span().filter(|span| span.end > 0).and_then(|span| text.get(..span.start));
        let line = before.map(|before| format!(" (line {})", before.matches('\n').count() + 1));
        one_line(&error) + &line.unwrap_or_default()
    })
}

/// The parser's word in one line; an unknown key with the nearest known one.
fn one_line(error: &toml::de::Error) -> String {
    let message = error.message().trim().to_owned();
    let Some(rest) = message.strip_prefix("unknown field `") else { return message };
    let Some((unknown, known)) = rest.split_once('`') else { return message };
    let nearest = known.split('`').skip(1).step_by(2).max_by(|a, b| {
        strsim::jaro_winkler(unknown, a).total_cmp(&strsim::jaro_winkler(unknown, b))
    });
    match nearest {
        Some(nearest) => format!("unknown key `{unknown}`: did you mean `{nearest}`?"),
        None => format!("unknown key `{unknown}`"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOOD: &str = r#"
        [node]
        id = 1
        cluster_id = "c"
        dir = "d"
        [listen]
        grpc = "127.0.0.1:1"
        flight = "127.0.0.1:2"
        raft = "127.0.0.1:3"
        http = "127.0.0.1:4"
        [cluster]
        members = []
    "#;

    #[test]
    fn an_unknown_key_names_the_nearest() {
        assert!(Config::parse(GOOD).is_ok());
        let said = Config::parse(&GOOD.replace("dir =", "dirr =")).unwrap_err();
        assert_eq!(said, "unknown key `dirr`: did you mean `dir`? (line 5)");
        let said = Config::parse(&GOOD.replace("flight =", "fligth =")).unwrap_err();
        assert!(said.contains("did you mean `flight`?"), "{said}");
    }

    #[test]
    fn peers_may_have_other_addresses_from_here() {
        let dial = |to: &str| format!("{GOOD}\n[raft.dial]\n\"node2:7003\" = \"{to}\"\n");
        let config = Config::parse(&dial("10.0.0.2:9")).unwrap();
        assert_eq!(config.raft.dial["node2:7003"], "10.0.0.2:9");
        let said = Config::parse(&dial("10.0.0.2")).unwrap_err();
        assert!(said.contains("raft.dial") && said.contains("host:port"), "{said}");
    }

    #[test]
    fn a_key_file_is_written_back_without_tls() {
        let config = Config::parse(&format!("{GOOD}\n[security]\ncluster_file = \"k.pem\"\n"));
        let written = Config::parse(&toml::to_string(&config.unwrap()).unwrap()).unwrap();
        assert_eq!(written.security.cluster_file, Some("k.pem".into()));
    }

    #[test]
    fn off_loopback_needs_a_word() {
        let open = GOOD.replace("127.0.0.1:1", "0.0.0.0:1");
        let said = Config::parse(&open).unwrap_err();
        assert!(said.contains("insecure"), "{said}");
        assert!(Config::parse(&open.replace("id = 1", "id = 1\ninsecure = true")).is_ok());
    }
}
