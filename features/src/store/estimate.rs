//! Estimates the memory that a further view would take.

use super::Store;
use super::demands::Demands;
use crate::Window;
use crate::aggregates::part::Part;
use crate::sequences::{READING_BYTES, TAIL_BYTES_MAX};
use crate::views::view::FeatureView;
use schema::calendar::DAY_US;
use schema::{EntityKind, Kind};

/// A series without tiles.
const HEAD_BYTES: f64 = 32.0;

/// How many entities report a kind, and how often each does.
#[derive(Clone, Copy, Debug)]
pub struct Traffic {
    pub entities: u64,
    /// `None` if it is not known. A sequence then assumes its own rate, and a window one reading an hour.
    pub per_day: Option<f64>,
}

/// The bytes that a view adds to what the store keeps. The kind `None` is every kind.
pub fn added_bytes(
    store: &Store,
    view: &FeatureView,
    mut traffic: impl FnMut(EntityKind, Option<Kind>) -> Traffic,
) -> u64 {
    let mut bytes = 0.0;
    for (&place, wanted) in Demands::of([view].into_iter(), &store.kinds).iter() {
        let (deepest, kept) = (wanted.reach.deepest(), store.demands.matching(place, wanted));
        if kept.is_some_and(|it| it.reach.deepest() >= deepest) {
            continue;
        }
        let Traffic { entities, per_day } = traffic(place.0, wanted.kind(place.1));
        let size = |deepest| series_bytes(place.2, deepest, per_day.unwrap_or(24.0));
        bytes +=
            entities as f64 * (size(deepest) - kept.map_or(0.0, |it| size(it.reach.deepest())));
    }
    let mut sequences: Vec<_> = view.sequences().iter().map(|it| &it.1).collect();
    sequences.sort_by_key(|it| (it.kind.as_str(), -it.reach_us()));
    sequences.dedup_by_key(|it| it.kind.as_str());
    for sequence in sequences {
        let Some(kind) = store.kinds.resolve(&sequence.kind) else { continue };
        let kept_us = store.samples.reach_us(view.entity(), kind);
        if kept_us >= sequence.reach_us() {
            continue;
        }
        let Traffic { entities, per_day } = traffic(view.entity(), Some(kind));
        let size = |reach_us: i64| {
            let samples = sequence.rate_hz * reach_us as f64 / 1e6;
            let events = per_day.map(|it| it * reach_us as f64 / DAY_US as f64);
            let bytes = if sequence.is_acceleration() {
                // A packet has about a second of samples, of three numbers each.
                12.0 * samples + (READING_BYTES as i64 * reach_us) as f64 / 1e6
            } else {
                READING_BYTES as f64 * events.unwrap_or(samples)
            };
            bytes.min(TAIL_BYTES_MAX as f64)
        };
        bytes += entities as f64 * (size(sequence.reach_us()) - size(kept_us));
    }
    bytes as u64
}

/// Each stretch between two windows has a tile for every hop with a reading.
fn series_bytes(part: Part, deepest: Option<Window>, per_day: f64) -> f64 {
    let (mut from_us, mut bytes) = (0, HEAD_BYTES);
    for window in Window::ALL.into_iter().filter(|it| Some(*it) <= deepest) {
        let stretch_us = window.length_us() - std::mem::replace(&mut from_us, window.length_us());
        let readings = per_day * stretch_us as f64 / DAY_US as f64;
        let tiles = readings.min((stretch_us / window.hop_us()) as f64);
        // These parts keep several values of a tile.
        let is_list =
            matches!(part, Part::Distinct | Part::Histogram | Part::Hours | Part::Episodes);
        bytes += 10.0 * tiles + if is_list { 4.0 * readings.min(64.0 * tiles) } else { 0.0 };
    }
    bytes
}
