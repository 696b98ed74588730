//! Counters of this node, as Prometheus text.

use std::fmt::Write as _;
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

    /// The counters and the given figures in the exposition format, each with the group's label. A figure whose name
    /// ends in `_total` only rises, and is a counter, too.
    pub fn expose(&self, group: &str, figures: &[(&str, &str, u64)]) -> String {
        let mut text = String::new();
        let counters = [
            (
                "hearth_events_rejected_total",
                "Events refused at this node's door.",
                &self.events_rejected,
            ),
            (
                "hearth_event_id_conflicts_total",
                "Events sent to this node with a known id and other content.",
                &self.id_conflicts,
            ),
            (
                "hearth_doubtful_alarms_total",
                "Alarms sent to this node with a wrong id or time.",
                &self.doubtful_alarms,
            ),
            ("hearth_inferences_total", "Scores answered by this node.", &self.inferences),
            (
                "hearth_inference_failures_total",
                "Scores refused or failed.",
                &self.inference_failures,
            ),
            ("hearth_commands_total", "Commands committed through this node.", &self.commands),
            (
                "hearth_command_microseconds_total",
                "Time from proposal to answer, summed.",
                &self.command_us,
            ),
        ];
        for (name, help, counter) in counters {
            line(&mut text, group, (name, help, "counter"), counter.load(Ordering::Relaxed));
        }
        for (name, help, value) in figures {
            let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
            line(&mut text, group, (name, help, kind), *value);
        }
        text
    }
}

fn line(text: &mut String, group: &str, (name, help, kind): (&str, &str, &str), value: u64) {
    // Writing into a string cannot fail.
    let _ = writeln!(
        text,
        "# HELP {name} {help}\n# TYPE {name} {kind}\n{name}{{group=\"{group}\"}} {value}"
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_only_rises_is_a_counter() {
        let figures = [("hearth_events", "Events.", 7), ("hearth_events_total", "Events.", 7)];
        let text = Metrics::default().expose("g", &figures);
        for line in [
            "# TYPE hearth_events gauge",
            "hearth_events{group=\"g\"} 7",
            "# TYPE hearth_events_total counter",
            "hearth_events_total{group=\"g\"} 7",
        ] {
            assert!(text.lines().any(|each| each == line), "{line} in {text}");
        }
    }
}
