//! Counters of this node, as Prometheus text.

use metrics::Scrape;
use std::sync::atomic::{AtomicU64, Ordering};

/// What the node counts since it started.
#[derive(Debug, Default)]
pub struct Metrics {
    events_rejected: AtomicU64,
    id_conflicts: AtomicU64,
    doubtful_alarms: AtomicU64,
    inferences: AtomicU64,
    inference_failures: AtomicU64,
    commands: AtomicU64,
    command_us: AtomicU64,
}

impl Metrics {
    pub fn rejected(&self, events: usize) {
        self.events_rejected.fetch_add(events as u64, Ordering::Relaxed);
    }

    pub fn ingested(&self, counts: &state::IngestCounts) {
        self.id_conflicts.fetch_add(u64::from(counts.id_conflicts), Ordering::Relaxed);
        self.doubtful_alarms.fetch_add(u64::from(counts.doubtful), Ordering::Relaxed);
    }

    pub fn inferred(&self, good: bool) {
        let counter = if good { &self.inferences } else { &self.inference_failures };
        counter.fetch_add(1, Ordering::Relaxed);
    }

    pub fn committed(&self, took_us: u64) {
        self.commands.fetch_add(1, Ordering::Relaxed);
        self.command_us.fetch_add(took_us, Ordering::Relaxed);
    }

    pub fn expose(&self, scrape: &mut Scrape) {
        for (name, counter) in [
            ("hearth_events_rejected_total", &self.events_rejected),
            ("hearth_event_id_conflicts_total", &self.id_conflicts),
            ("hearth_doubtful_alarms_total", &self.doubtful_alarms),
            ("hearth_inferences_total", &self.inferences),
            ("hearth_inference_failures_total", &self.inference_failures),
            ("hearth_commands_total", &self.commands),
            ("hearth_command_microseconds_total", &self.command_us),
        ] {
            scrape.integer(name, &[], counter.load(Ordering::Relaxed));
        }
    }
}
