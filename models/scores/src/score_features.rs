//! Scores as the features of other models: where views read them, and which references are refused.

use crate::{ModelPush, ModelRecord, Scores, Scoring};
use features::FeatureView;
use schema::{Cells, EntityKind, Key, Refusal, RowQuery, RowSource};
use std::collections::BTreeSet;

/// All that views read beside the feature store.
#[derive(Clone, Copy, Debug)]
pub struct FeatureInputs<'a, R> {
    pub rows: &'a R,
    pub scores: &'a Scores,
    pub withdrawn: Option<&'a registers::Tombstones>,
}

impl<R: RowSource> RowSource for FeatureInputs<'_, R> {
    #[inline]
    fn row(&self, table: usize, key: Key<'_>) -> Option<Cells<'_>> {
        self.rows.row(table, key)
    }

    fn correction(&self, table: usize, key: Key<'_>) -> Option<Cells<'_>> {
        self.rows.correction(table, key)
    }

    fn is_withdrawn(&self, table: usize, key: Key<'_>) -> bool {
        let both = self.withdrawn.zip(schema::civil::TABLES.get(table));
        both.is_some_and(|(withdrawn, table)| withdrawn.has(table, key.bytes()))
    }

    fn select(&self, query: &RowQuery<'_>) -> Vec<(i64, Cells<'_>)> {
        self.rows.select(query)
    }

    fn prefetch(&self, table: usize, keys: &[&str]) {
        self.rows.prefetch(table, keys);
    }

    fn score(&self, model: &str, kind: EntityKind, key: &str) -> Option<(f64, i64)> {
        let score = self.scores.all.as_ref()?.of_kind(kind, key, model)?;
        Some((score.score(), score.scored_us()))
    }
}

impl Scoring {
    /// The views of a model's versions that are neither retired nor refused.
    fn live_views<'a>(&'a self, model: &'a str) -> impl Iterator<Item = &'a FeatureView> {
        let is_live = move |it: &ModelRecord| {
            it.name == model
                && self.registry.version(model, &it.version).is_ok_and(|it| it.status.is_live())
        };
        let live = self.models.values().filter(move |record| is_live(record));
        live.filter_map(move |it| Some(&**self.views.of_model(&it.view, model, &it.version)?))
    }

    /// Refuses a view that reads a score which no model gives.
    pub(crate) fn check_scores(&self, view: &FeatureView) -> Result<(), Refusal> {
        for score in view.scores() {
            let (model, kind) =
                (&score.model, score.scored_kind(view.entity()).unwrap_or(view.entity()));
            let entity = if score.via.is_some() { kind.as_str() } else { view.entity_name() };
            if !self.live_views(model).any(|it| it.entity_name() == entity) {
                return Err(Refusal::invalid(format!(
                    "no model {model:.64} scores the entity {entity}: push it first, or lead to its entity with `via`"
                )));
            }
        }
        Ok(())
    }

    /// Refuses a version whose score would depend on itself, whichever versions of other models are activated.
    pub(crate) fn check_cycle(&self, push: &ModelPush) -> Result<(), Refusal> {
        let (record, Some(view)) = (&push.record, self.views.for_push(push)) else { return Ok(()) };
        let (mut open, mut seen) = (vec![(record.name.clone(), &**view)], BTreeSet::new());
        while let Some((path, view)) = open.pop() {
            for model in view.scores().map(|it| &it.model).filter(|it| seen.insert(*it)) {
                let path = format!("{path} reads {model}");
                if *model == record.name {
                    return Err(Refusal::invalid(format!("the scores would form a cycle: {path}")));
                }
                open.extend(self.live_views(model).map(|view| (path.clone(), view)));
            }
        }
        Ok(())
    }
}
