//! Another model's stored score as a feature.

use std::fmt;

use crate::views::column::{ColumnPath, Step};
use crate::views::view::{FeatureError, FeatureView, Source};
use schema::{EntityKind, Key, RowSource, civil};

#[derive(Clone, Debug, PartialEq)]
pub struct ModelScore {
    pub model: String,
    /// Leads to the key of the scored entity. Without it that is the view's own entity.
    pub via: Option<ColumnPath>,
}

impl ModelScore {
    pub(crate) fn via_steps(&self) -> &[Step] {
        self.via.as_ref().map_or(&[], ColumnPath::steps)
    }

    /// The type of the entity whose score is read in a view of `entity`.
    pub fn scored_kind(&self, entity: EntityKind) -> Result<EntityKind, FeatureError> {
        let steps = self.via_steps();
        let Some(end) = steps.last().map(|step| step.column().name) else { return Ok(entity) };
        let key = if end == civil::WEARER { "resident_key" } else { end };
        let has_key = |kind: &EntityKind| kind.table().is_some_and(|it| it.columns[0].name == key);
        let found = EntityKind::ALL.into_iter().find(has_key);
        found
            .filter(|_| steps[0].table.name == entity.table_name())
            .ok_or(FeatureError::ScoreVia(entity.table_name()))
    }

    /// The score and its time.
    pub(crate) fn read(
        &self,
        kind: EntityKind,
        key: &str,
        rows: &dyn RowSource,
    ) -> Option<(f64, i64)> {
        let mut key = key.as_bytes();
        for step in self.via_steps() {
            key =
                rows.row(civil::position(step.table.name)?, Key::of(key))?.text_at(step.column)?;
        }
        rows.score(&self.model, kind, std::str::from_utf8(key).ok()?)
    }
}

/// Part of a view's fingerprint, so the form must stay.
impl fmt::Display for ModelScore {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "score of {}", self.model)?;
        self.via.as_ref().map_or(Ok(()), |via| write!(out, " via {}", via.as_str()))
    }
}

impl FeatureView {
    /// The scores of other models that it reads.
    pub fn scores(&self) -> impl Iterator<Item = &ModelScore> {
        self.definitions().iter().filter_map(|feature| match &feature.source {
            Source::Score(score) => Some(score),
            _ => None,
        })
    }
}
