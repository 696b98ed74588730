//! Reading sequence features from the store: the newest window, or every window since a log index.

use std::collections::BTreeSet;

use super::Sequence;
use super::buffer::{Owner, signal};
use super::packet::Sample;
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

/// What one kind brings to a window.
struct Channel {
    owner: Owner,
    /// Its last recording; not empty.
    samples: Vec<Sample>,
    event_us: i64,
}

impl Store {
    /// The ends, ascending, of all windows of an entity that hold a sample received after a log index. Give each to
    /// [`Store::read_window_into`].
    pub fn window_ends(&self, view: &FeatureView, key: &str, after_index: u64) -> Vec<i64> {
        let mut ends = Vec::new();
        let Some(slot) = self.find(view.entity(), key) else { return ends };
        for (_, sequence) in view.sequences() {
            let Some(owners) = self.owners((view.entity(), slot), sequence) else { continue };
            let arrived = owners.iter().flat_map(|it| self.samples.arrived_after(*it, after_index));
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
                let of_kinds = owners.iter().map(|it| self.samples.samples(*it, from_us, to_us));
                let mut samples = of_kinds.flatten().collect::<Vec<_>>();
                samples.sort_by_key(|sample| sample.at_us);
                sequence.add_ends(&samples, after_index, &mut ends);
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
            view.sequences().iter().filter_map(|it| self.owners((view.entity(), slot), &it.1));
        owners.flatten().any(|owner| self.samples.has_passed_after(owner, after_index))
    }

    /// The entities for which a view's sequences received samples after a log index.
    pub fn keys_with_samples(&self, view: &FeatureView, after_index: u64) -> Vec<String> {
        let names = view.sequences().iter().flat_map(|(_, it)| &it.kinds);
        let slots: BTreeSet<u32> = names
            .filter_map(|name| self.kinds.resolve(name))
            .flat_map(|kind| self.samples.owners(signal(view.entity(), kind)))
            .filter(|owner| self.samples.arrived_after(*owner, after_index).next().is_some())
            .map(|(_, slot)| slot)
            .collect();
        slots.into_iter().map(|slot| self.key(view.entity(), slot as usize).to_owned()).collect()
    }

    /// One for each kind of the sequence.
    fn owners(
        &self,
        (entity, slot): (EntityKind, usize),
        sequence: &Sequence,
    ) -> Option<Vec<Owner>> {
        let owner = |name| Some((signal(entity, self.kinds.resolve(name)?), slot as u32));
        sequence.kinds.iter().map(owner).collect()
    }

    /// The window that ends at the last sample of any of its kinds at or before `end_us`, or at the newest one.
    pub(crate) fn read_sequence(
        &self,
        of: (EntityKind, usize),
        sequence: &Sequence,
        end_us: Option<i64>,
    ) -> Option<SequenceWindow> {
        let owners = self.owners(of, sequence)?;
        let is_filled = |owner: Owner| self.samples.is_filled(owner.0, sequence.reach_us());
        if let Some(silent) = owners.iter().find(|it| self.samples.newest(**it).is_none()) {
            let is_partial = !is_filled(*silent);
            return Some(SequenceWindow { values: Vec::new(), event_us: 0, is_partial });
        }
        let channels = owners.iter().map(|owner| self.read_channel(*owner, sequence, end_us));
        let channels: Vec<Channel> = channels.collect::<Option<_>>()?;
        let last_us = channels.iter().filter_map(|it| Some(it.samples.last()?.at_us)).max()?;
        let may_lack = |Channel { owner, samples, .. }: &Channel| {
            let first_us = samples[0].at_us;
            first_us > last_us - sequence.span_us()
                && (!is_filled(*owner)
                    || self.samples.may_lack(*owner, first_us - sequence.max_gap_us))
        };
        let windows = channels.iter().map(|it| sequence.resample(&it.samples, last_us));
        let mut windows: Vec<Vec<f32>> = windows.collect();
        let values = if windows.len() == 1 {
            windows.pop()?
        } else {
            (0..sequence.steps).flat_map(|step| windows.iter().map(move |it| it[step])).collect()
        };
        Some(SequenceWindow {
            values,
            event_us: channels.iter().map(|it| it.event_us).max()?,
            is_partial: end_us.is_none() && channels.iter().any(may_lack),
        })
    }

    fn read_channel(
        &self,
        owner: Owner,
        sequence: &Sequence,
        end_us: Option<i64>,
    ) -> Option<Channel> {
        let newest = self.samples.newest(owner)?;
        let before = |to_us: i64| self.samples.samples(owner, to_us - sequence.reach_us(), to_us);
        let asked_us = end_us.unwrap_or(newest.at_us);
        let mut samples = before(asked_us);
        // The end may be that of another sequence, or of another channel.
        let earlier_us = || match sequence.kinds.len() {
            1 => Some(newest.at_us).filter(|at_us| *at_us < asked_us),
            _ => Some(self.samples.samples(owner, 0, asked_us).last()?.at_us),
        };
        let last_us = samples.last().map(|sample| sample.at_us).or_else(earlier_us)?;
        if last_us != asked_us {
            samples = before(last_us);
        }
        samples.drain(..samples.len() - sequence.last_recording(&samples).len());
        let event_us = if last_us == newest.at_us { newest.trusted_us } else { last_us };
        (!samples.is_empty()).then_some(Channel { owner, samples, event_us })
    }
}
