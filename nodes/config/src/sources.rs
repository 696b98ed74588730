//! `[sources]` in a node's configuration.

use crate::{PayloadFormat, Tls};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::PathBuf;

const SOURCES_MAX: usize = 64;
const TOPICS_MAX: usize = 64;
const SASL_MECHANISMS: [&str; 3] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"];
const MESSAGE_BYTES_MAX: usize = 4 << 20;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Sources {
    /// A query that is run on a schedule.
    pub database: Vec<DatabaseSource>,
    /// A folder whose files are imported.
    pub folder: Vec<FolderSource>,
    /// Kafka topics with events or rows.
    pub kafka: Vec<KafkaSource>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DatabaseSource {
    /// Its name in the status, receipts and metrics.
    pub name: String,
    /// `postgresql`, or `mysql` for MySQL and MariaDB.
    pub engine: Engine,
    /// `host:port`.
    pub address: String,
    /// The name of the database.
    pub database: String,
    /// A file of one line, `user:password`; read again at each pull.
    pub credentials: PathBuf,
    /// One `SELECT`, run in a read-only session. After a change, all rows are pulled again.
    pub query: String,
    /// A column of the result that grows when a row changes. It is not passed on unless it is a feed's `time` or
    /// `seq`. Without it the whole result is taken whenever it differs.
    pub watermark: Option<String>,
    /// A declared feed that takes the rows. Without it they go through the importer.
    pub feed: Option<String>,
    /// For the importer: the department that the rows come from.
    pub department: Option<String>,
    /// For the importer, and required there: a folder for workbooks of rejected rows.
    pub rejected_dir: Option<PathBuf>,
    /// The pause between pulls. After a failure it is at most a minute.
    #[serde(default = "five_minutes")]
    pub every_s: u32,
    /// How long connecting and reading one batch may take.
    #[serde(default = "five_minutes")]
    pub timeout_s: u32,
    /// Rows committed together. Rows with the same watermark stay together, up to 512 MiB.
    #[serde(default = "batch_rows")]
    pub batch_rows: usize,
    /// Requires TLS, and verifies the server's name.
    pub tls: Option<Tls>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Engine {
    #[serde(alias = "postgres")]
    PostgreSql,
    #[serde(alias = "mariadb")]
    MySql,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FolderSource {
    /// Its name in the status, receipts and metrics.
    pub name: String,
    /// A writable folder that all nodes share, with at most 10,000 files. Subfolders and links are not read.
    pub dir: PathBuf,
    /// The department that the files come from.
    pub department: Option<String>,
    /// The pause between scans. A file is read once it is the same in two scans.
    #[serde(default = "half_a_minute")]
    pub every_s: u32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KafkaSource {
    /// Its name in the status and metrics, and the source of events that name none.
    pub name: String,
    /// A list of `host:port`.
    pub brokers: Vec<String>,
    /// At most 64 topics.
    pub topics: Vec<String>,
    /// The consumer group that gets a copy of the offsets; nobody else may use it. Default: `hearth-NAME`.
    pub group: Option<String>,
    /// `auto`, `mapping` or `feed`, as for MQTT. Default: `"auto"`.
    #[serde(default)]
    pub payload: PayloadFormat,
    /// For `payload = "mapping"`: a mapping file with `format = "message"`.
    pub mapping: Option<PathBuf>,
    /// For `payload = "feed"`: the feed.
    pub feed: Option<String>,
    /// A file of one line, `user:password`, for SASL.
    pub credentials: Option<PathBuf>,
    #[serde(skip)]
    pub login: Option<crate::Login>,
    /// With `credentials`: `PLAIN`, `SCRAM-SHA-256` or `SCRAM-SHA-512`. Default: `"PLAIN"`.
    pub sasl_mechanism: Option<String>,
    /// Requires TLS.
    pub tls: Option<Tls>,
    /// With `tls`: `false` accepts any name in a certificate of `tls.ca`, as some clouds need. Default: `true`.
    pub verify_hostname: Option<bool>,
    /// A larger message becomes a dead letter. At most 4 MiB.
    #[serde(default = "message_bytes")]
    pub message_bytes: usize,
}

const fn five_minutes() -> u32 {
    300
}

const fn half_a_minute() -> u32 {
    30
}

const fn batch_rows() -> usize {
    100_000
}

const fn message_bytes() -> usize {
    1 << 20
}

impl Sources {
    pub fn is_empty(&self) -> bool {
        self.names().next().is_none()
    }

    pub fn names(&self) -> impl Iterator<Item = &String> {
        let databases = self.database.iter().map(|source| &source.name);
        let folders = self.folder.iter().map(|source| &source.name);
        databases.chain(folders).chain(self.kafka.iter().map(|source| &source.name))
    }

    /// The section of the configuration that a source is in.
    pub fn transport_of(&self, name: &str) -> Option<&'static str> {
        let is_in = [
            ("database", self.database.iter().any(|it| it.name == name)),
            ("folder", self.folder.iter().any(|it| it.name == name)),
            ("kafka", self.kafka.iter().any(|it| it.name == name)),
        ];
        is_in.into_iter().find_map(|(transport, is_in)| is_in.then_some(transport))
    }

    pub fn check(&self) -> Result<(), String> {
        let mut dirs = BTreeSet::new();
        let folders = self.folder.iter().map(|folder| {
            require(dirs.insert(&folder.dir), "another source watches this dir")?;
            require(folder.every_s > 0, "every_s must be 1 or more")
        });
        let checks = self
            .database
            .iter()
            .map(DatabaseSource::check)
            .chain(folders)
            .chain(self.kafka.iter().map(KafkaSource::check));
        let mut names = BTreeSet::new();
        for (name, checked) in self.names().zip(checks) {
            let is_unique = require(names.insert(name), "two sources have this name");
            outgoing::check_name(name)
                .and(is_unique)
                .and(checked)
                .map_err(|why| format!("source {name}: {why}"))?;
        }
        require(names.len() <= SOURCES_MAX, &format!("there are more than {SOURCES_MAX} sources"))
    }
}

impl DatabaseSource {
    fn check(&self) -> Result<(), String> {
        outgoing::host_and_port(&self.address)?;
        self.tls.as_ref().map(Tls::client_config).transpose()?;
        require(
            self.every_s > 0 && self.timeout_s > 0 && self.batch_rows > 0,
            "every_s, timeout_s and batch_rows must be 1 or more",
        )?;
        require(
            self.feed.is_some() != self.rejected_dir.is_some(),
            "set either feed, or rejected_dir for the importer",
        )?;
        require(self.feed.is_none() || self.department.is_none(), "a feed names its own department")
    }
}

impl KafkaSource {
    pub fn read_credentials(&self) -> Result<Option<(String, String)>, String> {
        crate::mqtt::read_credentials(self.login.as_ref(), self.credentials.as_deref())
    }

    pub fn check(&self) -> Result<(), String> {
        require(self.tls.is_some() || self.verify_hostname.is_none(), "verify_hostname needs tls")?;
        require(!self.brokers.is_empty(), "brokers is empty")?;
        self.brokers.iter().try_for_each(|broker| outgoing::host_and_port(broker).map(drop))?;
        self.tls.as_ref().map(Tls::client_config).transpose()?;
        if let Some(mechanism) = &self.sasl_mechanism {
            require(
                self.credentials.is_some() || self.login.is_some(),
                "sasl_mechanism needs credentials",
            )?;
            require(
                SASL_MECHANISMS.contains(&mechanism.as_str()),
                &format!("sasl_mechanism is one of {}", SASL_MECHANISMS.join(", ")),
            )?;
        }
        require(
            (1..=TOPICS_MAX).contains(&self.topics.len()),
            &format!("topics names 1 to {TOPICS_MAX} topics"),
        )?;
        require(
            (1_024..=MESSAGE_BYTES_MAX).contains(&self.message_bytes),
            &format!("message_bytes must be 1024 to {MESSAGE_BYTES_MAX}"),
        )?;
        self.payload.read_mapping(self.mapping.as_deref(), self.feed.as_deref()).map(drop)
    }
}

fn require(holds: bool, otherwise: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(otherwise.to_owned()) }
}
