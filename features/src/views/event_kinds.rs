//! Which event kinds a view reads, and whether the cluster can serve them.

use std::collections::BTreeSet;

use crate::aggregates::part::Part;
use crate::views::view::{FeatureView, Source, ViewError};
use crate::{Aggregate, RowsColumn};
use schema::{Kind, KindName, Kinds};

/// The store counts the series of an entity in one byte, and built-in kinds may take their full share of
/// the original parts. Their other series count against this limit.
const DECLARED_SERIES_MAX: usize = u8::MAX as usize - (Kind::ALL.len() + 1) * Part::ORIGINAL;
// Each filter also needs a topic, whose codes follow those of the kinds.
const _: () = assert!(DECLARED_SERIES_MAX <= u8::MAX as usize - Kind::CODES);

impl Source {
    /// The kind of events that it names.
    pub fn kind(&self) -> Option<KindName> {
        match self {
            Self::Window { kind, .. } => *kind,
            Self::Sequence(sequence) => Some(sequence.kind),
            _ => None,
        }
    }

    /// The kind of a window, if it belongs to this declared table. Its first event makes a key an entity.
    pub fn kind_of_table(&self, table: &str) -> Option<KindName> {
        let Self::Window { kind: Some(kind), .. } = self else { return None };
        kind.as_str().strip_prefix(table)?.starts_with("__").then_some(*kind)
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
            if let Source::Window { kind, aggregate, filter, .. } = feature.source
                && let is_added =
                    (filter.is_some() || kind.is_some_and(|it| it.builtin().is_none()))
                && (is_added || !aggregate.part().is_original())
            {
                series.insert((kind, filter, aggregate.part()));
                if is_added {
                    series.extend([filter, None].map(|filter| (kind, filter, Part::Values)));
                }
            }
        }
        if series.len() > DECLARED_SERIES_MAX {
            return Err(ViewError::Series { got: series.len(), max: DECLARED_SERIES_MAX });
        }
        Ok(())
    }
}
