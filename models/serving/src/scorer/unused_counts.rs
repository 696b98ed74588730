//! Counts of events that a model takes and never uses, as `fall_risk` does those of doors and movements.
//!
//! Such a count still decides about a score's coverage, but only by being above 0. Once it is, further events of
//! its kind change nothing that is stored, and the entity is not read for them.

use crate::Loaded;
use features::{Aggregate, FeatureDef, FeatureView, Source, Status};
use schema::{EntityKind, KindName};

/// A set of positions in [`UnusedCounts::kinds`], one bit each.
pub(super) type KindBits = u8;

#[derive(Debug, Default)]
pub(super) struct UnusedCounts(Vec<UnusedKind>);

#[derive(Debug)]
struct UnusedKind {
    name: KindName,
    /// The positions of all features that read it.
    features: Vec<usize>,
}

impl UnusedCounts {
    pub(super) fn of(loaded: &Loaded, view: &FeatureView) -> Self {
        let manifest = loaded.manifest();
        let alert = manifest.alert.as_ref();
        // An event also reveals a faulty device, samples a resident for drift, or finds what time alone has changed.
        let needs_every_event = view.entity() == EntityKind::Device
            || view.has_sequence()
            || (view.entity() == EntityKind::Resident && manifest.applies.is_empty())
            || alert.is_some_and(|it| it.severity != "minor");
        if needs_every_event {
            return Self::default();
        }
        let is_unused = |at: usize, feature: &FeatureDef| {
            let is_operand = view.definitions().iter().any(|other| {
                matches!(&other.source, Source::Expression(it) if it.names().contains(&feature.name))
            });
            at < view.features().len()
                && is_plain_count(feature)
                && !is_operand
                && manifest.applies.of(&feature.name).is_none()
                && alert.is_none_or(|it| it.applies.of(&feature.name).is_none())
                && loaded.model().ignores(at)
        };
        let mut kinds: Vec<UnusedKind> = Vec::new();
        for name in view.features().iter().filter_map(|it| it.source.kind()) {
            let all = view.definitions().iter().enumerate();
            let readers: Vec<_> =
                all.filter(|(_, it)| it.source.reads_kind(name.as_str())).collect();
            if kinds.len() < KindBits::BITS as usize
                && kinds.iter().all(|known| known.name != name)
                && readers.iter().all(|(at, feature)| is_unused(*at, feature))
            {
                kinds.push(UnusedKind { name, features: readers.iter().map(|it| it.0).collect() });
            }
        }
        Self(kinds)
    }

    pub(super) fn kinds(&self) -> impl Iterator<Item = &KindName> {
        self.0.iter().map(|it| &it.name)
    }

    /// The kinds of which every count in this row is above 0.
    pub(super) fn counted_in(&self, values: &[f32], statuses: &[Status]) -> KindBits {
        let is_counted = |at: &usize| statuses[*at] == Status::Present && values[*at] > 0.0;
        let counted =
            self.0.iter().enumerate().filter(|(_, it)| it.features.iter().all(is_counted));
        counted.fold(0, |bits, (position, _)| bits | 1 << position)
    }
}

fn is_plain_count(feature: &FeatureDef) -> bool {
    feature.selection.is_none()
        && matches!(
            feature.source,
            Source::Window {
                kind: Some(_),
                aggregate: Aggregate::Count,
                hour: None,
                filter: None,
                ..
            }
        )
}
