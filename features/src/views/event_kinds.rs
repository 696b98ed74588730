//! Which event kinds a view reads, and whether the cluster can serve them.

use std::collections::BTreeSet;

use crate::aggregates::part::Part;
use crate::views::view::{FeatureView, Source, ViewError};
use schema::{Kind, KindName, Kinds};

/// The store counts the series of an entity in one byte, and built-in kinds may take their full share.
const DECLARED_SERIES_MAX: usize = u8::MAX as usize - (Kind::ALL.len() + 1) * Part::ALL.len();

impl Source {
    /// The kind of events that it names.
    pub fn kind(&self) -> Option<KindName> {
        match self {
            Self::Window { kind, .. } => *kind,
            Self::Sequence(sequence) => Some(sequence.kind),
            _ => None,
        }
    }

    /// Whether an event of that kind can change the value.
    pub fn reads_kind(&self, name: &str) -> bool {
        matches!(self, Self::Window { kind: None, .. })
            || self.kind().is_some_and(|kind| kind.as_str() == name)
    }
}

impl FeatureView {
    /// Refuses a view that names an unknown kind, or that needs more series than `earlier` views have left.
    pub fn check_kinds<'a>(
        &'a self,
        kinds: &Kinds,
        earlier: impl Iterator<Item = &'a FeatureView>,
    ) -> Result<(), ViewError> {
        for feature in self.definitions() {
            if let Some(Err(why)) = feature.source.kind().map(|name| kinds.parse(name.as_str())) {
                return Err(ViewError::Feature { feature: feature.name.clone(), why: why.into() });
            }
        }
        let views = earlier.filter(|other| other.entity() == self.entity()).chain([self]);
        let mut series = BTreeSet::new();
        for feature in views.flat_map(FeatureView::definitions) {
            if let Source::Window { kind: Some(kind), aggregate, .. } = feature.source
                && kind.builtin().is_none()
            {
                series.extend([(kind, Part::Values), (kind, aggregate.part())]);
            }
        }
        if series.len() > DECLARED_SERIES_MAX {
            return Err(ViewError::Series { got: series.len(), max: DECLARED_SERIES_MAX });
        }
        Ok(())
    }
}
