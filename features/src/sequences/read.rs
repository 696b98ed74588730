//! Reading sequence features from the store: the newest window, or every window since a log index.

use std::collections::BTreeSet;

use super::Sequence;
use super::buffer::{Owner, signal};
use crate::store::Store;
use crate::views::view::FeatureView;
use schema::EntityKind;

/// One window of a sequence feature.
pub(crate) struct SequenceWindow {
    /// `[time, channel]`; empty if there is no sample.
    pub(crate) values: Vec<f32>,
    pub(crate) event_us: i64,
    /// Recorded samples that belong in it may be missing from memory.
    pub(crate) is_partial: bool,
}

impl Store {
    /// The ends, ascending, of all windows of an entity that hold a sample received after a log index. Give each to
    /// [`Store::read_window_into`].
    pub fn window_ends(&self, view: &FeatureView, key: &str, after_index: u64) -> Vec<i64> {
        let mut ends = Vec::new();
        let Some(slot) = self.find(view.entity(), key) else { return ends };
        for (_, sequence) in view.sequences() {
            let Some(owner) = self.owner((view.entity(), slot), sequence) else { continue };
            let arrived = self.samples.arrived_after(owner, after_index);
            let mut spans: Vec<_> =
                arrived.map(|(from, to)| (from, to + sequence.reach_us())).collect();
            spans.sort_unstable();
            spans.dedup_by(|next, joined| {
                let overlaps = next.0 <= joined.1;
                if overlaps {
                    joined.1 = joined.1.max(next.1);
                }
                overlaps
            });
            for (from_us, to_us) in spans {
                sequence.add_ends(
                    &self.samples.samples(owner, from_us, to_us),
                    after_index,
                    &mut ends,
                );
            }
        }
        ends.sort_unstable();
        ends.dedup();
        ends
    }

    /// Whether [`Self::window_ends`] lacks windows, because their samples are no longer in the buffer.
    pub fn has_missed_windows(&self, view: &FeatureView, key: &str, after_index: u64) -> bool {
        let Some(slot) = self.find(view.entity(), key) else { return false };
        let owners =
            view.sequences().iter().filter_map(|it| self.owner((view.entity(), slot), &it.1));
        owners.into_iter().any(|owner| self.samples.has_passed_after(owner, after_index))
    }

    /// The entities for which a view's sequences received samples after a log index.
    pub fn keys_with_samples(&self, view: &FeatureView, after_index: u64) -> Vec<String> {
        let kinds = view.sequences().iter().filter_map(|(_, it)| self.kinds.resolve(&it.kind));
        let slots: BTreeSet<u32> = kinds
            .flat_map(|kind| self.samples.owners(signal(view.entity(), kind)))
            .filter(|owner| self.samples.arrived_after(*owner, after_index).next().is_some())
            .map(|(_, slot)| slot)
            .collect();
        slots.into_iter().map(|slot| self.key(view.entity(), slot as usize).to_owned()).collect()
    }

    fn owner(&self, (entity, slot): (EntityKind, usize), sequence: &Sequence) -> Option<Owner> {
        Some((signal(entity, self.kinds.resolve(&sequence.kind)?), slot as u32))
    }

    /// The window that ends at the last sample at or before `end_us`, or at the newest one.
    pub(crate) fn read_sequence(
        &self,
        of: (EntityKind, usize),
        sequence: &Sequence,
        end_us: Option<i64>,
    ) -> Option<SequenceWindow> {
        let (owner, reach_us) = (self.owner(of, sequence)?, sequence.reach_us());
        let is_filled = self.samples.is_filled(owner.0, reach_us);
        let Some(newest) = self.samples.newest(owner) else {
            return Some(SequenceWindow {
                values: Vec::new(),
                event_us: 0,
                is_partial: !is_filled,
            });
        };
        let before = |end_us: i64| self.samples.samples(owner, end_us - reach_us, end_us);
        let asked_us = end_us.unwrap_or(newest.at_us);
        let mut samples = before(asked_us);
        // In a view with several sequences the end may be another one's.
        let earlier_us = Some(newest.at_us).filter(|at_us| *at_us < asked_us);
        let last_us = samples.last().map(|sample| sample.at_us).or(earlier_us)?;
        if last_us != asked_us {
            samples = before(last_us);
        }
        let recording = sequence.last_recording(&samples);
        let first_us = recording.first()?.at_us;
        let is_padded = first_us > last_us - sequence.span_us();
        Some(SequenceWindow {
            values: sequence.resample(recording),
            event_us: if last_us == newest.at_us { newest.trusted_us } else { last_us },
            is_partial: end_us.is_none()
                && is_padded
                && (!is_filled || self.samples.may_lack(owner, first_us - sequence.max_gap_us)),
        })
    }
}
