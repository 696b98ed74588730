//! What each broker's intake counts, as Prometheus text.

use metrics::Scrape;
use parking_lot::Mutex;
use registers::SourceProgress;
use std::sync::atomic::{AtomicU64, Ordering};

/// One broker's counters since the node started.
#[derive(Debug, Default)]
pub struct Figure {
    pub name: String,
    /// What this node has counted and not yet written to the log.
    pub unrecorded: Mutex<SourceProgress>,
    /// How the last attempt to connect to an MQTT broker ended.
    pub health: Mutex<Option<Result<(), schema::Text>>>,
    /// 1 while connected and subscribed.
    pub(crate) connected: AtomicU64,
    pub(crate) connections: AtomicU64,
    /// Connections for which the broker had no session.
    pub(crate) new_sessions: AtomicU64,
    pub(crate) messages: AtomicU64,
    /// Messages with quality of service 0, which a broker keeps for nobody.
    pub unkept: AtomicU64,
    pub(crate) acknowledged: AtomicU64,
    pub events: AtomicU64,
    duplicates: AtomicU64,
    pub letters: AtomicU64,
    /// Times that the log did not take a batch, which was proposed again.
    pub retries: AtomicU64,
    /// Messages and bytes in hand.
    pub(crate) held: AtomicU64,
    pub(crate) held_bytes: AtomicU64,
}

pub fn add(counter: &AtomicU64, more: u64) {
    counter.fetch_add(more, Ordering::Relaxed);
}

impl Figure {
    pub fn new(name: &str) -> Self {
        Self { name: name.to_owned(), ..Self::default() }
    }

    pub fn count(&self, progress: SourceProgress) {
        add(&self.events, progress.stored);
        add(&self.duplicates, progress.duplicates);
        add(&self.letters, progress.not_understood);
        self.unrecorded.lock().add(progress);
    }

    pub fn is_connected(&self) -> bool {
        self.connected.load(Ordering::Relaxed) > 0
    }

    pub fn expose(&self, scrape: &mut Scrape) {
        for (name, value) in [
            ("hearth_mqtt_connected", &self.connected),
            ("hearth_mqtt_connections_total", &self.connections),
            ("hearth_mqtt_new_sessions_total", &self.new_sessions),
            ("hearth_mqtt_messages_total", &self.messages),
            ("hearth_mqtt_unkept_total", &self.unkept),
            ("hearth_mqtt_acknowledged_total", &self.acknowledged),
            ("hearth_mqtt_events_total", &self.events),
            ("hearth_mqtt_duplicates_total", &self.duplicates),
            ("hearth_mqtt_letters_total", &self.letters),
            ("hearth_mqtt_retries_total", &self.retries),
            ("hearth_mqtt_held_messages", &self.held),
            ("hearth_mqtt_held_bytes", &self.held_bytes),
        ] {
            scrape.integer(name, &[&self.name], value.load(Ordering::Relaxed));
        }
    }
}
