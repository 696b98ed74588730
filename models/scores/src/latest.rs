//! The latest score of every entity by every model, from level 8 on. Reasons are in the table `score` only.

use crate::newest_score::{Label, NewestScore};
use crate::{Basis, EntityScore, ScoreBatch};
use schema::{At, Changes, EntityKind, Keyed};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LatestScores {
    models: BTreeMap<String, ModelScores>,
    /// The last log entry that stored scores, and how many it stored.
    written: (u64, u32),
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct ModelScores {
    /// One for each version and band that has occurred.
    labels: Vec<(EntityKind, Label)>,
    scores: Keyed<Stored>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Stored {
    score: f32,
    /// Position in `labels`.
    label: u32,
    read_index: u64,
    scored_us: i64,
    /// It has a snapshot section of its own.
    #[serde(skip)]
    basis: Basis,
}

impl ModelScores {
    fn get(&self, entity: &str) -> Option<(EntityKind, NewestScore<'_>)> {
        let stored = self.scores.get(self.scores.find(entity)?)?;
        let (kind, label) = self.labels.get(stored.label as usize)?;
        Some((
            *kind,
            NewestScore {
                label,
                score: stored.score.into(),
                read_index: stored.read_index,
                scored_us: stored.scored_us,
                basis: stored.basis,
            },
        ))
    }

    fn label(&mut self, kind: EntityKind, [model, version, sha256, band]: [&str; 4]) -> u32 {
        let known = self.labels.iter().rposition(|(_, it)| {
            it.band == band && it.version == version && it.model_sha256 == sha256
        });
        known.unwrap_or_else(|| {
            let [model, version, model_sha256, band] =
                [model, version, sha256, band].map(str::to_owned);
            self.labels.push((kind, Label { model, version, model_sha256, band }));
            self.labels.len() - 1
        }) as u32
    }

    fn entry(&mut self, entity: &str) -> Option<&mut Stored> {
        let id = self.scores.intern(entity)?;
        self.scores.get_mut(id)
    }
}

impl LatestScores {
    pub(crate) fn get(&self, entity: &str, model: &str) -> Option<NewestScore<'_>> {
        Some(self.with_kind(entity, model)?.1)
    }

    pub fn with_kind(&self, entity: &str, model: &str) -> Option<(EntityKind, NewestScore<'_>)> {
        self.models.get(model)?.get(entity)
    }

    pub(crate) fn of_kind(
        &self,
        kind: EntityKind,
        entity: &str,
        model: &str,
    ) -> Option<NewestScore<'_>> {
        self.with_kind(entity, model).filter(|(of, _)| *of == kind).map(|(_, score)| score)
    }

    /// Sets a score for the views of a backtest.
    pub fn replay(
        &mut self,
        name: &str,
        (kind, entity): (EntityKind, &str),
        score: f32,
        scored_us: i64,
    ) {
        let model = self.models.entry(name.to_owned()).or_default();
        let label = model.label(kind, [name, kind.as_str(), "", ""]);
        if let Some(stored) = model.entry(entity) {
            *stored = Stored { score, label, scored_us, ..Stored::default() };
        }
    }

    pub(crate) fn prefetch<'a>(
        &self,
        model: &str,
        entities: impl Iterator<Item = &'a str> + Clone,
    ) {
        if let Some(model) = self.models.get(model) {
            model.scores.prefetch(entities);
        }
    }

    /// An entity's scores, in the order of the models' names.
    pub(crate) fn of_entity(
        &self,
        kind: EntityKind,
        entity: &str,
    ) -> impl Iterator<Item = NewestScore<'_>> {
        let found = self.models.values().filter_map(move |model| model.get(entity));
        found.filter(move |(of, _)| *of == kind).map(|(_, score)| score)
    }

    /// The entity that a model scored as its `position`th, with its band and score. Every node has the same order.
    pub fn nth(&self, model: &str, position: usize) -> Option<(&str, &str, f64)> {
        let model = self.models.get(model)?;
        let stored = model.scores.get(position)?;
        let band = model.labels.get(stored.label as usize).map_or("", |it| &it.1.band);
        Some((model.scores.key(position), band, stored.score.into()))
    }

    /// Takes over a score from before level 8. Its file hash is dropped so that the scorer replaces it, which
    /// gives every resident a row in the table `score`.
    pub(crate) fn migrate(&mut self, resident: &str, old: &NewestScore<'_>) {
        let model = self.models.entry(old.model().to_owned()).or_default();
        let label = model.label(EntityKind::Resident, [old.model(), old.version(), "", old.band()]);
        if let Some(stored) = model.entry(resident) {
            let (read_index, scored_us) = (old.read_index(), old.scored_us());
            *stored = Stored {
                score: old.score() as f32,
                label,
                read_index,
                scored_us,
                basis: old.basis(),
            };
        }
    }

    /// Stores a batch and returns the scores that open a case.
    ///
    /// Several batches are in flight at once, and a retry can repeat or reorder them. A score that read an
    /// earlier log index than the stored one is dropped, but still opens its case.
    pub(crate) fn store<'a>(
        &mut self,
        at: At,
        batch: &'a ScoreBatch,
        changes: &mut Changes,
    ) -> Vec<&'a EntityScore> {
        if self.written.0 != at.index {
            self.written = (at.index, 0);
        }
        let model = self.models.entry(batch.model.clone()).or_default();
        let mut alerts = Vec::new();
        // A sequence model gives one score for each window of one read.
        let reads =
            batch.scores.chunk_by(|a, b| a.read_index == b.read_index && a.entity == b.entity);
        let mut ahead = batch.scores.chunks(features::Store::ROWS_AHEAD);
        for (done, read) in reads.enumerate() {
            if done.is_multiple_of(features::Store::ROWS_AHEAD)
                && let Some(next) = ahead.next()
            {
                model.scores.prefetch(next.iter().map(|score| score.entity.as_str()));
            }
            let Some(last) = read.last() else { continue };
            let names = [&batch.model, &batch.version, &batch.model_sha256, batch.name(last.band)];
            let label = model.label(batch.entity_kind, names);
            let Some(stored) = model.entry(&last.entity) else { continue };
            let EntityScore { score, read_index, scored_us, basis, .. } = *last;
            let new = Stored { score, label, read_index, scored_us, basis };
            if new == *stored {
                continue;
            }
            alerts.extend(read.iter().filter(|score| score.finding.is_some()));
            if read_index < stored.read_index {
                continue;
            }
            *stored = new;
            for score in read {
                batch.write_rows(score, self.written, changes);
                self.written.1 += 1;
            }
        }
        alerts
    }

    /// For each model, the bases of its scores in the order in which these are serialized.
    pub fn bases(&self) -> Vec<Vec<Basis>> {
        let of = |model: &ModelScores| model.scores.iter().map(|(_, it)| it.basis).collect();
        self.models.values().map(of).collect()
    }

    /// The inverse of [`Self::bases`].
    pub fn restore_bases(&mut self, bases: Vec<Vec<Basis>>) {
        for (model, bases) in self.models.values_mut().zip(bases) {
            for (id, basis) in bases.into_iter().enumerate() {
                if let Some(stored) = model.scores.get_mut(id) {
                    stored.basis = basis;
                }
            }
        }
    }

    /// Drops the scores of an entity.
    pub fn erase(&mut self, kind: EntityKind, entity: &str) {
        for model in self.models.values_mut() {
            if model.get(entity).is_some_and(|(of, _)| of == kind)
                && let Some(stored) = model.entry(entity)
            {
                // Keys cannot be removed; a score without a label reads as absent.
                *stored = Stored { label: u32::MAX, ..Stored::default() };
            }
        }
    }
}
