//! Estimates the memory that a further view would take.

use super::Store;
use super::demands::Demands;
use crate::Window;
use crate::aggregates::part::{HalfLife, Part};
use crate::sequences::{READING_BYTES, TAIL_BYTES_MAX};
use crate::views::view::FeatureView;
use schema::calendar::DAY_US;
use schema::{EntityKind, Kind};

/// A series without tiles.
const HEAD_BYTES: f64 = 32.0;

/// A series or a sequence that a view makes the store keep, or keep for longer, for each entity that sends a kind.
#[derive(Clone, Copy, Debug)]
pub struct Addition {
    pub entity: EntityKind,
    /// `None` is every kind.
    pub kind: Option<Kind>,
    growth: Growth,
}

#[derive(Clone, Copy, Debug)]
enum Growth {
    /// `kept` is empty for a new series.
    Series {
        part: Part,
        kept: Option<Reach>,
        wanted: Reach,
    },
    Sequence {
        rate_hz: f64,
        is_acceleration: bool,
        kept_us: i64,
        wanted_us: i64,
    },
}

/// The longest window of a series, if it has any.
type Reach = Option<Window>;

impl Addition {
    /// For one entity. Without its readings a day, a sequence assumes its own rate, and a window one an hour.
    pub fn bytes(&self, per_day: Option<f64>) -> f64 {
        match self.growth {
            Growth::Series { part, kept, wanted } => {
                let size = |deepest| series_bytes(part, deepest, per_day.unwrap_or(24.0));
                size(wanted) - kept.map_or(0.0, size)
            }
            Growth::Sequence { rate_hz, is_acceleration, kept_us, wanted_us } => {
                let size = |reach_us: i64| {
                    let samples = rate_hz * reach_us as f64 / 1e6;
                    let events = per_day.map(|it| it * reach_us as f64 / DAY_US as f64);
                    let bytes = if is_acceleration {
                        // A packet has about a second of samples, of three numbers each.
                        12.0 * samples + (READING_BYTES as i64 * reach_us) as f64 / 1e6
                    } else {
                        READING_BYTES as f64 * events.unwrap_or(samples)
                    };
                    bytes.min(TAIL_BYTES_MAX as f64)
                };
                size(wanted_us) - size(kept_us)
            }
        }
    }
}

/// What a view needs beyond what the store keeps for others.
pub fn additions(store: &Store, view: &FeatureView) -> Vec<Addition> {
    needs(store, &[view], true)
}

/// All that some views need, whether or not it is kept already.
pub fn totals(store: &Store, views: &[&FeatureView]) -> Vec<Addition> {
    needs(store, views, false)
}

fn needs(store: &Store, views: &[&FeatureView], counts_kept: bool) -> Vec<Addition> {
    let mut all = Vec::new();
    let mut kinds = store.kinds.clone();
    let selected = store.kinds.selections().map(|it| it.1);
    kinds.select(&selected.chain(views.iter().flat_map(|it| it.selections())).collect::<Vec<_>>());
    for (&place, demand) in Demands::of(views.iter().copied(), &kinds).iter() {
        let kept = store.demands.matching(place, demand).filter(|_| counts_kept);
        let kept = kept.map(|it| it.reach.deepest());
        let wanted = demand.reach.deepest();
        if kept < Some(wanted) {
            let growth = Growth::Series { part: place.2, kept, wanted };
            all.push(Addition { entity: place.0, kind: demand.kind(place.1), growth });
        }
    }
    let sequences = views.iter().flat_map(|view| {
        view.sequence_kinds().map(|(name, sequence)| (view.entity(), name, sequence))
    });
    let mut sequences: Vec<_> = sequences.collect();
    sequences.sort_by_key(|&(entity, name, it)| (entity as usize, name.as_str(), -it.reach_us()));
    sequences.dedup_by_key(|(entity, name, _)| (*entity, *name));
    for (entity, name, sequence) in sequences {
        let Some(kind) = store.kinds.resolve(name) else { continue };
        let kept_us = if counts_kept { store.samples.reach_us(entity, kind) } else { 0 };
        let wanted_us = sequence.reach_us();
        if kept_us < wanted_us {
            let (rate_hz, is_acceleration) = (sequence.rate_hz, sequence.is_acceleration());
            let growth = Growth::Sequence { rate_hz, is_acceleration, kept_us, wanted_us };
            all.push(Addition { entity, kind: Some(kind), growth });
        }
    }
    all
}

/// Each stretch between two windows has a tile for every hop with a reading.
fn series_bytes(part: Part, deepest: Option<Window>, per_day: f64) -> f64 {
    let tiles_within = |reach_us: i64, width_us: i64| {
        (per_day * reach_us as f64 / DAY_US as f64).min((reach_us / width_us) as f64)
    };
    let untiered_bytes = match (part, HalfLife::of_part(part)) {
        (_, Some(it)) => 20.0 * tiles_within(it.horizon_us(), it.length().length_us()),
        (Part::Seconds, _) => 10.0 * tiles_within(Window::M5.length_us(), 1_000_000),
        (Part::Quarters, _) => 10.0 * tiles_within(DAY_US, Window::TODAY.hop_us()),
        (Part::Total, _) => 20.0,
        _ => 0.0,
    };
    let (mut from_us, mut bytes) = (0, HEAD_BYTES + untiered_bytes);
    for window in Window::ALL.into_iter().filter(|it| Some(*it) <= deepest) {
        let stretch_us = window.length_us() - std::mem::replace(&mut from_us, window.length_us());
        let readings = per_day * stretch_us as f64 / DAY_US as f64;
        let tiles = readings.min((stretch_us / window.hop_us()) as f64);
        // These parts keep several values of a tile.
        let (kept, each_bytes) = match part {
            Part::Distinct | Part::Histogram | Part::Hours | Part::Episodes => (64, 4.0),
            Part::Sample => (crate::SAMPLE_MAX, 8.0),
            Part::Newest => (crate::NEWEST_MAX, 8.0),
            _ => (0, 0.0),
        };
        bytes += 10.0 * tiles + each_bytes * readings.min(kept as f64 * tiles);
    }
    bytes
}
