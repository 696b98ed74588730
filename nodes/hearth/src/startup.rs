//! What a node opens before it touches its data. `hearth config check` opens the same, and drops it.

use crate::logging;
use config::Config;
use config::keys::Keys;
use notify::{Channels, Hold};
use replica::{Quarantine, backup};
use s3::S3;
use std::fmt::Display;
use std::sync::Arc;

const NO_CONNECTORS: &str = "this program was built without database and Kafka clients: use `make connectors`, \
    or cargo's `--features hearth/connectors`";

pub(crate) struct Parts {
    pub(crate) provider: Option<server::Provider>,
    pub(crate) channels: Channels,
    pub(crate) bucket: Option<S3>,
    pub(crate) destination: Option<backups::Destination>,
    pub(crate) city_store: Option<s3::Store>,
    pub(crate) server_config: server::Config,
    pub(crate) hold: Hold,
    pub(crate) keys: Keys,
    pub(crate) settings: replica::Settings,
}

#[derive(Debug, Default)]
struct Problems(Vec<String>);

impl Problems {
    fn note<T>(&mut self, outcome: Result<T, impl Display>) -> Option<T> {
        outcome.map_err(|error| self.0.push(error.to_string())).ok()
    }
}

impl Parts {
    /// Writes nothing and connects to nothing. The error names everything that is wrong.
    pub(crate) fn open(config: &Config) -> Result<Self, String> {
        let mut problems = Problems::default();
        let identity = identity(config, &mut problems);
        Self::gather(config, identity, &mut problems).ok_or_else(|| problems.0.join("; "))
    }

    fn gather(
        config: &Config,
        identity: Option<(Keys, replica::Settings)>,
        problems: &mut Problems,
    ) -> Option<Self> {
        let (dir, insecure) = (&config.node.dir, config.node.insecure);
        let provider = problems.note(server::Provider::configured(&config.security));
        let channels = problems.note(Channels::open(&config.outbox, insecure));
        let bucket =
            config.lake.bucket.as_ref().map(|bucket| S3::open("lake.bucket", bucket, insecure));
        let bucket = problems.note(bucket.transpose());
        let city_store = problems.note(city::open_store(&config.city, insecure));
        let server_config = problems.note(server_config(config));
        let hold = Hold::open(dir).map_err(|error| format!("{}: {error}", dir.display()));
        let hold = problems.note(hold);
        let unfinished = problems.note(backup::refuse_unfinished(dir));
        let (keys, settings) = identity?;
        let destination =
            backups::Destination::open(&config.backup, insecure, keys.data_keys.as_ref());
        let destination = problems.note(destination);
        unfinished?;
        Some(Self {
            provider: provider?,
            channels: channels?,
            bucket: bucket?,
            destination: destination?,
            city_store: city_store?,
            server_config: server_config?,
            hold: hold?,
            keys,
            settings,
        })
    }
}

fn identity(config: &Config, problems: &mut Problems) -> Option<(Keys, replica::Settings)> {
    let keys = problems.note(Keys::open(config))?;
    let settings = problems.note(replica::Settings::from_config(config, &keys))?;
    Some((keys, settings))
}

/// Everything for which a start would be refused, also after [`Parts::open`]. The node may be running.
pub(crate) fn check(config: &Config) -> Vec<String> {
    let mut problems = Problems::default();
    let identity = identity(config, &mut problems);
    if let Some((keys, settings)) = &identity {
        let names = keys.check_names(&config.security.names);
        problems.note(names.map_err(|error| format!("security.names: {error}")));
        problems.note(settings.raft(config.node.id).check_keys());
    }
    // Whose folder it is can be told without any key.
    if let Ok(settings) = replica::Settings::from_config(config, &Keys::default()) {
        problems.note(settings.resolve_id().and_then(|id| settings.raft(id).check_folder()));
    }
    problems.note(Quarantine::open(&config.node.dir));
    Parts::gather(config, identity, &mut problems);
    problems.0
}

/// Makes a node use the data keys that its `cluster.pem` has at any time.
pub(crate) async fn follow_data_keys(config: Config, replica: Arc<replica::Replica>) {
    let Some(file) = config.security.cluster_file(&config.node.dir) else { return };
    let read = move || match config::keys::keyring(&file) {
        Ok(keys) if keys.is_for_backups() => Err(format!("{} is a backup key", file.display())),
        read => read.map_err(|error| error.to_string()),
    };
    replica::data_keys::follow(replica, Arc::new(read)).await;
}

fn server_config(config: &Config) -> Result<server::Config, String> {
    let Config { listen, limits, security, outbox, mqtt, sources, .. } = config.clone();
    let needs_connectors = !sources.database.is_empty() || !sources.kafka.is_empty();
    if needs_connectors && !cfg!(feature = "connectors") {
        return Err(NO_CONNECTORS.to_owned());
    }
    let mut report_buckets = Vec::new();
    for delivery in &outbox.reports {
        let key = format!("outbox.reports {}: bucket", delivery.name);
        let bucket = delivery.bucket.as_ref().map(|it| S3::open(&key, it, config.node.insecure));
        let bucket = bucket.transpose()?;
        report_buckets.push(bucket.map(|bucket| Arc::new(bucket) as Arc<dyn warehouse::Bucket>));
    }
    let change_log = logging::change;
    Ok(server::Config {
        listen,
        limits,
        security,
        outbox,
        report_buckets,
        city: config.city.clone(),
        // `Parts::open` reports why it cannot be opened.
        city_store: city::open_store(&config.city, config.node.insecure).ok().flatten(),
        mqtt,
        sources,
        change_log,
        commit: env!("HEARTH_BUILT_FROM"),
        redacted: config.redacted(),
        traces: server::TraceExporter::configured(&config.telemetry)?,
    })
}
