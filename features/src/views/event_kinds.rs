//! Which event kinds a view reads, and whether the cluster can serve them.

use std::collections::BTreeSet;

use crate::aggregates::part::Part;
use crate::views::view::{FeatureView, Source, ViewError};
use crate::{Aggregate, RowsColumn};
use schema::{Kind, KindName, Kinds};

/// The store counts the series of an entity in one byte, and built-in kinds may take their full share of
/// the original parts. Their other series count against this limit.
const DECLARED_SERIES_MAX: usize = u8::MAX as usize - (Kind::ALL.len() + 1) * Part::ORIGINAL;

impl Source {
    /// The kind of events that it names.
    pub fn kind(&self) -> Option<KindName> {
        match self {
            Self::Window { kind, .. } => *kind,
            Self::Sequence(sequence) => Some(sequence.kind),
            _ => None,
        }
    }

    /// The cases that `incidents` reads: those of the same kind as its readings.
    pub fn cases(&self) -> Option<RowsColumn> {
        let Self::Window { kind: Some(kind), aggregate: Aggregate::Incidents, .. } = self else {
            return None;
        };
        let mut filter = toml::Table::new();
        filter.insert("kind".to_owned(), kind.as_str().into());
        RowsColumn::parse("alert", "closed_as", None, Some(&filter)).ok()
    }

    /// Whether an event of that kind can change the value.
    pub fn reads_kind(&self, name: &str) -> bool {
        matches!(self, Self::Window { kind: None, .. })
            || self.kind().is_some_and(|kind| kind.as_str() == name)
    }
}

impl FeatureView {
    /// Whether it has an aggregate that programs below level 17 do not know.
    pub fn has_attribution_aggregates(&self) -> bool {
        self.definitions().iter().any(|feature| {
            matches!(feature.source, Source::Window { aggregate, .. }
                if !aggregate.part().is_original() || aggregate.is_rhythm())
        })
    }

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
                && (kind.builtin().is_none() || !aggregate.part().is_original())
            {
                series.insert((kind, aggregate.part()));
                series.extend(kind.builtin().is_none().then_some((kind, Part::Values)));
            }
        }
        if series.len() > DECLARED_SERIES_MAX {
            return Err(ViewError::Series { got: series.len(), max: DECLARED_SERIES_MAX });
        }
        Ok(())
    }
}
