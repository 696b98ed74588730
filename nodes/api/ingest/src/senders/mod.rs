//! Sources that are added by a call: every node runs what the replicated state lists.

mod delivered;
mod preview;
pub(crate) mod push;
mod service;
mod settings;
pub mod status;

pub use delivered::delivered;
pub use service::SourcesService;

use crate::IngestApi;
use crate::events::mqtt::Intake;
use formats::payload::Reader;
use parking_lot::Mutex;
use schema::Text;
use settings::{Settings, Transport};
use sources::Counters;
use state::protection::Delivered;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::task::JoinHandle;

const FOLLOW_EVERY: Duration = Duration::from_millis(250);

#[derive(derive_more::Debug)]
#[debug("Senders")]
pub struct Senders {
    running: Mutex<BTreeMap<String, Arc<Running>>>,
    /// What the sources of the configuration deliver.
    configured: OnceLock<Vec<(String, Delivered)>>,
    /// Whether the cluster was restored and is a drill, which must not take the live cluster's messages and files.
    is_held: Box<dyn Fn() -> bool + Send + Sync>,
}

/// One version of a source on this node. Dropping it ends its connection.
#[derive(Debug)]
struct Running {
    version: u64,
    counters: Arc<Counters>,
    /// The error says why this node cannot use the settings.
    opened: Result<Opened, Text>,
}

#[derive(Debug)]
struct Opened {
    intake: Intake,
    endpoint: Option<push::Endpoint>,
    tasks: Vec<JoinHandle<()>>,
}

impl Drop for Opened {
    fn drop(&mut self) {
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

impl Senders {
    pub fn new(is_held: impl Fn() -> bool + Send + Sync + 'static) -> Self {
        Self { running: Mutex::default(), configured: OnceLock::new(), is_held: Box::new(is_held) }
    }

    pub(crate) fn check_may_read(&self) -> Result<(), String> {
        let cause = "after a drill's restore it waits for `hearth cluster release-notices`";
        if (self.is_held)() { Err(cause.to_owned()) } else { Ok(()) }
    }

    fn all(&self) -> Vec<Arc<Running>> {
        self.running.lock().values().cloned().collect()
    }
}

fn invalid(why: impl Into<Text>) -> tonic::Status {
    proto::status(tonic::Code::InvalidArgument, why)
}

pub fn start(api: &Arc<IngestApi>) -> [JoinHandle<()>; 2] {
    /// The sources refer to the API, which would keep them running after the node has stopped.
    struct StopAll(Arc<IngestApi>);
    impl Drop for StopAll {
        fn drop(&mut self) {
            self.0.senders.running.lock().clear();
        }
    }
    let owner = StopAll(Arc::clone(api));
    let following = async move {
        loop {
            follow(&owner.0);
            tokio::time::sleep(FOLLOW_EVERY).await;
        }
    };
    [tokio::spawn(following), tokio::spawn(status::record(Arc::clone(api)))]
}

/// Starts the sources that are new or changed, and stops those that were removed.
fn follow(api: &Arc<IngestApi>) {
    let stored = api.replica.machine().read().registers().sources.senders.clone();
    api.senders.running.lock().retain(|name, _| stored.contains_key(name));
    for name in stored.keys() {
        current(api, name);
    }
}

/// A source as the state has it now.
fn current(api: &Arc<IngestApi>, name: &str) -> Option<Arc<Running>> {
    let version = api.replica.machine().read().registers().sources.senders.get(name)?.version;
    let is_current = |it: &&Arc<Running>| it.version >= version && it.opened.is_ok();
    if let Some(running) = api.senders.running.lock().get(name).filter(is_current) {
        return Some(Arc::clone(running));
    }
    // This reads the state, which must not be done under the lock of the senders.
    let checked =
        Settings::stored(api, name).map_err(Text::from).and_then(|it| it.check(api, name));
    let mut all = api.senders.running.lock();
    if !all.get(name).is_some_and(|it| is_current(&it)) {
        let counters = all
            .remove(name)
            .map_or_else(|| Counters::new(name).into(), |it| Arc::clone(&it.counters));
        *counters.intake.health.lock() = None;
        let opened = checked.map(|(reader, transport)| open(api, &counters, reader, transport));
        all.insert(name.to_owned(), Arc::new(Running { version, counters, opened }));
    }
    all.get(name).cloned()
}

fn open(
    api: &Arc<IngestApi>,
    counters: &Arc<Counters>,
    reader: Reader,
    transport: Transport,
) -> Opened {
    let figure = Arc::clone(&counters.intake);
    let intake = Intake {
        api: Arc::clone(api),
        protocol: transport.name(),
        reader: reader.into(),
        feed: None,
        figure,
    };
    let (endpoint, tasks) = match transport {
        Transport::Http(endpoint) => (Some(endpoint), Vec::new()),
        Transport::Mqtt(broker) => {
            let sink = intake.clone();
            let sink: Arc<mqtt::OpenSink> = Arc::new(move |_| {
                sink.api.senders.check_may_read()?;
                Ok(Box::new(sink.clone()))
            });
            (
                None,
                vec![mqtt::spawn(
                    Arc::clone(&api.replica),
                    broker,
                    Arc::clone(&intake.figure),
                    sink,
                )],
            )
        }
        Transport::Kafka(source) => {
            let only = config::Sources { kafka: vec![source], ..config::Sources::default() };
            let destination = crate::source_intake::destination(api);
            (
                None,
                sources::spawn(&api.replica, &only, std::slice::from_ref(counters), &destination),
            )
        }
    };
    Opened { intake, endpoint, tasks }
}

/// How the messages of a source are read, whether it was configured or added.
pub(crate) fn reader(api: &IngestApi, name: &str) -> Result<Arc<Reader>, Text> {
    Ok(Arc::new(if let Some(it) = api.configured.kafka.iter().find(|it| it.name == name) {
        Reader::new(name, it.payload.read_mapping(it.mapping.as_deref(), it.feed.as_deref())?)
    } else if let Some(it) = api.brokers.iter().find(|it| it.name == name) {
        Reader::new(it.source(), it.read_mapping()?)
    } else {
        Settings::stored(api, name)?.reader(api, name)?
    }))
}
