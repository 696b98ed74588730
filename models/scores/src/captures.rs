//! Feature rows as they were right after an event, kept so that a call and its retries score the same row.
//!
//! Every node captures the row when it applies the entry. Captures are no part of snapshots or of the state's hash,
//! so the way features are computed can change without a level.

use crate::ScoringState;
use features::{Aggregate, Asked, FeatureRows, FeatureView, Override, Payload, Source};
use schema::{EntityKind, EventRef, Kind, effective_time_us};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

/// The oldest rows are dropped beyond this. It holds about 100,000 rows of 25 numbers.
const BYTES_MAX: usize = 64 << 20;
/// An estimate for a row's allocations and its entries in the map and the queue.
const OVERHEAD_BYTES: usize = 320;

/// Which row to capture.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Capture {
    /// A hash of the call, equal for its retries.
    pub id: u128,
    /// The model version that the call was routed to.
    pub model_version: String,
    pub view: String,
    pub view_version: u32,
    pub entity: String,
    /// In the order of the view's request values.
    pub request: Vec<Option<f64>>,
}

#[derive(Debug)]
pub struct CapturedRow {
    pub capture: Capture,
    pub features: FeatureRows,
    /// Whether the registers or the events knew the entity.
    pub is_known: bool,
    pub log_index: u64,
    pub as_of_us: i64,
}

impl CapturedRow {
    /// Reads the row right after `events` were applied. `None` if the view does not exist.
    pub fn read(
        state: &dyn ScoringState,
        capture: Capture,
        events: &[EventRef<'_>],
    ) -> Option<Self> {
        let view = &state.scoring().views.get(&capture.view, capture.view_version)?.view;
        let now_us = state.clock_us().max(state.features().now_us());
        // A sender's clock may be a little ahead of the log's, and its event has to count.
        let times = events.iter().map(|it| effective_time_us(it.event_time_us, now_us).0);
        let as_of_us = times.fold(now_us, i64::max);
        let (key, request) = (capture.entity.as_str(), capture.request.as_slice());
        let asked = Asked { key, as_of_us, rows: &state.inputs(), request };
        let mut features = FeatureRows::with_capacity(view.definitions().len());
        let (own, times_us): (Vec<_>, Vec<_>) = own_values(state, view, key, events).unzip();
        let is_known = state.features().read_overridden_into(view, &asked, &own, &mut features);
        for (value, time_us) in own.iter().zip(times_us) {
            if let Some(known_us) = features.event_times_us.get_mut(value.feature) {
                *known_us = time_us.min(as_of_us);
            }
        }
        Some(Self { capture, features, is_known, log_index: state.applied(), as_of_us })
    }

    fn bytes(&self) -> usize {
        let payloads = self.features.payloads.values().map(|payload| match payload {
            Payload::Text(text) => text.len(),
            Payload::Sequence(samples) => size_of_val(samples.as_slice()),
        });
        let per_value = size_of::<f32>() + size_of::<features::Status>() + size_of::<i64>();
        OVERHEAD_BYTES
            + self.capture.entity.len()
            + size_of_val(self.capture.request.as_slice())
            + self.features.values.len() * per_value
            + payloads.sum::<usize>()
    }
}

/// The features that are the `last` of a declared kind, with the value and the time of the entity's own event. Another
/// sender's event may have a later time and still be stored first, and its amount must not stand in for this one's.
fn own_values<'a>(
    state: &'a dyn ScoringState,
    view: &'a FeatureView,
    entity: &'a str,
    events: &'a [EventRef<'a>],
) -> impl Iterator<Item = (Override, i64)> + 'a {
    let is_own = move |event: &&EventRef<'_>| {
        view.entity() == EntityKind::Device
            && event.device_id == entity
            && !event.has(schema::marks::CUMULATIVE)
            && matches!(state.features().kinds().find(event.kind), Some(Kind::Declared(_)))
    };
    view.definitions().iter().enumerate().filter_map(move |(feature, definition)| {
        let Source::Window { kind: Some(kind), aggregate: Aggregate::Last, filter, .. } =
            &definition.source
        else {
            return None;
        };
        let event = events.iter().filter(is_own).rfind(|it| it.kind == kind.as_str())?;
        let micros = schema::fixed::to_micros(event.value)?;
        let value = Some(schema::fixed::from_micros(micros) as f32);
        let passes = filter.is_none_or(|it| it.matches(micros));
        passes.then_some((Override { feature, value, payload: None }, event.event_time_us))
    })
}

/// The newest captured rows.
#[derive(Debug, Default)]
pub struct Captures {
    rows: BTreeMap<u128, Arc<CapturedRow>>,
    oldest_first: VecDeque<u128>,
    bytes: usize,
}

impl Captures {
    pub fn get(&self, id: u128) -> Option<&Arc<CapturedRow>> {
        self.rows.get(&id)
    }

    pub fn insert(&mut self, row: CapturedRow) {
        let id = row.capture.id;
        self.bytes += row.bytes();
        match self.rows.insert(id, Arc::new(row)) {
            Some(replaced) => self.bytes -= replaced.bytes(),
            None => self.oldest_first.push_back(id),
        }
        while self.bytes > BYTES_MAX
            && let Some(oldest) = self.oldest_first.pop_front()
        {
            self.bytes -= self.rows.remove(&oldest).map_or(0, |it| it.bytes());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(id: u128, samples: usize) -> CapturedRow {
        let (model_version, view, entity) = Default::default();
        let capture =
            Capture { id, model_version, view, view_version: 1, entity, request: Vec::new() };
        let mut features = FeatureRows::default();
        features.push_value((0.0, Some(Payload::Sequence(vec![0.0; samples]))));
        CapturedRow { capture, features, is_known: true, log_index: 1, as_of_us: 0 }
    }

    #[test]
    fn the_oldest_rows_are_dropped_at_the_limit() {
        let mut captures = Captures::default();
        for id in [1, 2, 2, 3, 4] {
            captures.insert(row(id, BYTES_MAX / 16));
        }
        assert_eq!([1, 2, 3, 4].map(|id| captures.get(id).is_some()), [false, true, true, true]);
        assert_eq!(captures.bytes, 3 * row(0, BYTES_MAX / 16).bytes());
    }
}
