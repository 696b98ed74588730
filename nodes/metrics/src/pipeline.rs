//! Times the path from an event to its scores and notices, as histograms and as the spans of sampled traces.
//!
//! A trace belongs to a log entry. Its id and the decision to sample it follow from the entry's index, so every node
//! can add spans to it, and nothing about it is stored.

use crate::{Histogram, Scrape};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// Spans that wait for the exporter. Further ones are dropped.
pub const SPANS_MAX: usize = 4_096;
/// The newest entries of scores that opened cases, whose causes are remembered.
const CAUSES_MAX: usize = 1_024;

/// The log entry that brought an event, and its timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    pub index: u64,
    pub time_us: i64,
}

/// The trace and the span of a caller, from a W3C `traceparent` header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TraceParent {
    pub trace_id: u128,
    pub span_id: u64,
}

/// All that a span may say. Nothing here can name a person, a home or a device.
#[derive(Clone, Debug)]
pub enum Stage {
    /// A request with events, from its arrival to its acknowledgement.
    Ingest { events: u32, caller: Option<TraceParent> },
    /// The root: an entry with events, from its timestamp until it is applied.
    Commit { events: u64 },
    /// From the event until the changed scores of one model are committed.
    Score { model: String, version: String },
    /// From the creation of a notice to the end of one attempt to deliver it.
    Notice { channel: String, attempt: u32, is_delivered: bool },
}

#[derive(Clone, Debug)]
pub struct Span {
    /// The log index of its trace.
    pub index: u64,
    pub start_us: i64,
    pub end_us: i64,
    pub stage: Stage,
}

#[derive(Debug, Default)]
pub struct Pipeline {
    to_score: Histogram,
    to_notice: Histogram,
    /// Unset while traces are off.
    ratio: OnceLock<f64>,
    spans: Mutex<Vec<Span>>,
    exported: AtomicU64,
    dropped: AtomicU64,
    /// By the index of an entry of scores: each entity with a finding, and the event that caused it.
    causes: Mutex<BTreeMap<u64, Vec<(String, Origin)>>>,
}

impl Pipeline {
    /// Collects the spans of this share of the entries from now on.
    pub fn start_tracing(&self, ratio: f64) {
        self.ratio.get_or_init(|| ratio);
    }

    pub fn is_sampled(&self, index: u64) -> bool {
        // Fibonacci hashing spreads consecutive indexes evenly.
        let position = (index.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) as f64 / 2_f64.powi(32);
        self.ratio.get().is_some_and(|ratio| position < *ratio)
    }

    /// Keeps a span if its entry is sampled, or its caller's trace is.
    pub fn span(&self, index: u64, start_us: i64, end_us: i64, stage: Stage) {
        let has_caller = matches!(stage, Stage::Ingest { caller: Some(_), .. });
        let is_wanted = self.is_sampled(index) || (has_caller && self.ratio.get().is_some());
        if !is_wanted {
            return;
        }
        let mut spans = self.spans.lock();
        if spans.len() < SPANS_MAX {
            spans.push(Span { index, start_us, end_us: end_us.max(start_us), stage });
        } else {
            self.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub fn take_spans(&self) -> Vec<Span> {
        std::mem::take(&mut *self.spans.lock())
    }

    pub fn count_export(&self, spans: usize, has_succeeded: bool) {
        let counter = if has_succeeded { &self.exported } else { &self.dropped };
        counter.fetch_add(spans as u64, Ordering::Relaxed);
    }

    /// Scores of one model, caused by these events, have been committed.
    pub fn scored(&self, model: &str, version: &str, mut origins: Vec<Origin>, now_us: i64) {
        for origin in &origins {
            self.to_score.observe((now_us - origin.time_us).max(0) as u64);
        }
        origins.retain(|origin| self.is_sampled(origin.index));
        origins.sort_unstable_by_key(|origin| origin.index);
        origins.dedup();
        for origin in origins {
            let stage = Stage::Score { model: model.to_owned(), version: version.to_owned() };
            self.span(origin.index, origin.time_us, now_us, stage);
        }
    }

    /// Remembers which events are behind the cases that an entry of scores has opened.
    pub fn note_causes(&self, index: u64, findings: Vec<(String, Origin)>) {
        if findings.is_empty() {
            return;
        }
        let mut causes = self.causes.lock();
        causes.insert(index, findings);
        if causes.len() > CAUSES_MAX {
            causes.pop_first();
        }
    }

    /// The event behind a case about these entities: the entry that opened it, unless a score did.
    pub fn cause(&self, opened: Origin, entities: &[&str]) -> Origin {
        let causes = self.causes.lock();
        let Some(findings) = causes.get(&opened.index) else { return opened };
        let own = findings.iter().find(|(entity, _)| entities.contains(&entity.as_str()));
        own.or(findings.first()).map_or(opened, |(_, origin)| *origin)
    }

    /// A notice of a new case has been delivered.
    pub fn notified(&self, origin: Origin, now_us: i64) {
        self.to_notice.observe((now_us - origin.time_us).max(0) as u64);
    }

    pub fn expose(&self, scrape: &mut Scrape) {
        self.to_score.expose(scrape, "hearth_event_to_score_seconds", &[]);
        self.to_notice.expose(scrape, "hearth_event_to_notice_seconds", &[]);
        for (outcome, count) in [("exported", &self.exported), ("dropped", &self.dropped)] {
            scrape.integer("hearth_spans_total", &[outcome], count.load(Ordering::Relaxed));
        }
    }
}
