//! Runs each source while this node leads, and reports how it fares.

use crate::{Destination, Error, Outcome, Sources};
use futures::future::BoxFuture;
use metrics::Scrape;
use mqtt::{Figure, add};
use raft::ReadLevel;
use registers::{SourcePosition, SourceProgress, SourceState};
use replica::Replica;
use replica::reading::reach_level;
use schema::Text;
use state::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::task::JoinHandle;

const RETRY_MAX_S: u32 = 60;
const ERROR_CHARACTERS_MAX: usize = 500;
/// An error that begins so stays in the state for a day, although the source works again.
const LOST: &str = "lost: ";

/// One source's counters since the node started.
#[derive(Debug)]
pub struct Counters {
    pub intake: Arc<Figure>,
    failures: AtomicU64,
    lost: AtomicU64,
}

impl Counters {
    pub fn new(name: &str) -> Self {
        Self {
            intake: Arc::new(Figure::new(name)),
            failures: AtomicU64::new(0),
            lost: AtomicU64::new(0),
        }
    }

    pub fn expose(&self, scrape: &mut Scrape) {
        let name = &self.intake.name;
        for (metric, counter) in [
            ("hearth_source_accepted_total", &self.intake.events),
            ("hearth_source_rejected_total", &self.intake.letters),
            ("hearth_source_failures_total", &self.failures),
            ("hearth_source_lost_total", &self.lost),
        ] {
            scrape.integer(metric, &[name], counter.load(Ordering::Relaxed));
        }
    }
}

pub trait Source: Send {
    /// Commits what is new. It may be cancelled at any point.
    fn read<'a>(&'a mut self, context: &'a Context) -> BoxFuture<'a, Result<(), Error>>;
}

#[expect(missing_debug_implementations, reason = "a destination has none")]
pub struct Context {
    pub(crate) replica: Arc<Replica>,
    pub(crate) destination: Arc<dyn Destination>,
    pub(crate) counters: Arc<Counters>,
}

impl Context {
    pub fn state(&self) -> SourceState {
        self.replica.machine().read().registers().sources.get(&self.counters.intake.name)
    }

    pub(crate) fn count(&self, outcome: &Outcome) {
        self.counters.intake.count(SourceProgress {
            received: outcome.accepted + outcome.rejected,
            stored: outcome.accepted,
            not_understood: outcome.rejected,
            last_received_us: self.replica.raft().now_us(),
            ..SourceProgress::default()
        });
    }

    /// Goes on from a position although something before it is gone for good.
    pub async fn record_loss(
        &self,
        position: SourcePosition,
        count: u64,
        what: &str,
    ) -> Result<(), Error> {
        add(&self.counters.lost, count);
        tracing::warn!(source = self.counters.intake.name, count, "a source has lost data");
        let error: String = format!("{LOST}{what}").chars().take(ERROR_CHARACTERS_MAX).collect();
        self.record(position, error.into()).await
    }

    /// Writes to the log only what has changed.
    pub async fn record(&self, position: SourcePosition, error: Text) -> Result<(), Error> {
        let known = self.state();
        let keeps_loss = error.is_empty()
            && known.error.starts_with(LOST)
            && self.replica.raft().now_us() - known.changed_us < schema::calendar::DAY_US;
        if known.changed_us == 0
            || known.position != position
            || (known.error != error && !keeps_loss)
        {
            let state =
                Box::new(SourceState { position, error, changed_us: self.replica.raft().now_us() });
            self.replica
                .propose(&Command::RecordSource { name: self.counters.intake.name.clone(), state })
                .await?;
        }
        Ok(())
    }

    pub(crate) async fn report(&self, result: Result<(), Error>) {
        let source = &self.counters.intake.name;
        let error =
            result.err().map_or_default(|error| schema::identity::scrub(&error.to_string()));
        let error: String = error.chars().take(ERROR_CHARACTERS_MAX).collect();
        let known = self.state();
        add(&self.counters.failures, u64::from(!error.is_empty()));
        if !error.is_empty() && known.error != error {
            tracing::warn!(source, error, "a source fails");
        }
        if let Err(error) = self.record(known.position, error.into()).await {
            tracing::warn!(source, %error, "the state of a source was not committed");
        }
    }
}

/// A source that is read only while its destination permits it.
struct Permitted(Box<dyn Source>);

impl Source for Permitted {
    fn read<'a>(&'a mut self, context: &'a Context) -> BoxFuture<'a, Result<(), Error>> {
        Box::pin(async move {
            context.destination.check_may_read()?;
            self.0.read(context).await
        })
    }
}

/// Starts a task for each source of a checked configuration. `counters` are in the order of [`Sources::names`].
pub fn spawn(
    replica: &Arc<Replica>,
    sources: &Sources,
    counters: &[Arc<Counters>],
    destination: &Arc<dyn Destination>,
) -> Vec<JoinHandle<()>> {
    let mut all: Vec<(Box<dyn Source>, u32)> = Vec::new();
    #[cfg(feature = "connectors")]
    for source in &sources.database {
        all.push((Box::new(crate::database::Poller::new(source.clone())), source.every_s));
    }
    for source in &sources.folder {
        all.push((Box::new(crate::folder::Watcher::new(source.clone())), source.every_s));
    }
    #[cfg(feature = "connectors")]
    for source in &sources.kafka {
        all.push((Box::new(source.clone()), crate::kafka::RECONNECT_S));
    }
    let tasks = all.into_iter().zip(counters).map(|((source, every_s), counters)| {
        spawn_one(replica, counters, destination, Box::new(Permitted(source)), every_s)
    });
    tasks.collect()
}

/// Starts a task that reads one source while this node leads.
pub fn spawn_one(
    replica: &Arc<Replica>,
    counters: &Arc<Counters>,
    destination: &Arc<dyn Destination>,
    source: Box<dyn Source>,
    every_s: u32,
) -> JoinHandle<()> {
    let context = Context {
        replica: Arc::clone(replica),
        destination: Arc::clone(destination),
        counters: Arc::clone(counters),
    };
    tokio::spawn(run(context, source, every_s))
}

async fn run(context: Context, mut source: Box<dyn Source>, every_s: u32) {
    while let Some(tenure) = context.replica.lead().await {
        tenure.run(attempt(&context, &mut *source, every_s)).await;
    }
}

/// One read and the pause after it.
async fn attempt(context: &Context, source: &mut dyn Source, every_s: u32) {
    // A new leader must first have applied its predecessor's last position.
    let is_current = reach_level(&context.replica, ReadLevel::Linearizable).await.is_ok();
    let level = context.replica.machine().read().level();
    let mut pause_s = 1;
    if is_current && level.is_writable() {
        let result = source.read(context).await;
        pause_s = if result.is_ok() { every_s } else { every_s.min(RETRY_MAX_S) };
        context.report(result).await;
    }
    tokio::time::sleep(Duration::from_secs(pause_s.into())).await;
}
