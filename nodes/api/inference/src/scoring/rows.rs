//! Rows that go through a view: which version answers each, what it reads, and which get no score.

use super::{Errors, Part, Traffic, isolate};
use features::FeatureRows;
use models::Batch;
use scores::ScoringState;
use serving::{Given, Loaded, Models, Routed, Sent, SentColumn, ServingError};
use std::sync::Arc;

/// What the caller has sent for the rows at some positions, as the view of one of the routed versions takes it.
/// It is called under the state's lock.
type Supply<'a> = &'a dyn Fn(&Routed, &Loaded, &[usize]) -> Vec<Result<Given, ServingError>>;

#[derive(Clone, Copy)]
pub(crate) struct Table<'a> {
    pub count: usize,
    /// One for each row, unless the rows are of no entities.
    pub keys: Option<&'a [&'a str]>,
    pub given: Supply<'a>,
}

/// Supplies request values by their names, with one number for each of `count` rows or one for all. During a canary,
/// a version ignores those that only the other one takes.
pub(crate) fn request_values<'a>(
    count: usize,
    columns: &'a [SentColumn<'a>],
) -> impl Fn(&Routed, &Loaded, &[usize]) -> Vec<Result<Given, ServingError>> {
    move |routed: &Routed, loaded: &Loaded, places: &[usize]| {
        let is_for_another = |name: &str| {
            !takes(loaded, name) && routed.answering().any(|version| takes(version, name))
        };
        let own: Vec<_> = columns.iter().filter(|it| !is_for_another(it.0)).cloned().collect();
        let sent = loaded.view().map_or(Ok(Sent::default()), |view| Sent::of(view, count, &own));
        let given = |at: &usize| match &sent {
            Ok(sent) => Ok(Given { request: sent.row(*at).to_vec(), ..Given::default() }),
            Err(why) => Err(ServingError::Invalid(why.clone())),
        };
        places.iter().map(given).collect()
    }
}

fn takes(loaded: &Loaded, request_value: &str) -> bool {
    let name = request_value.strip_prefix("request.").unwrap_or(request_value);
    loaded.view().is_some_and(|view| view.request().iter().any(|value| value.name == name))
}

/// What decides the version of a row that has no key: its values, as they would be sent in `features`.
pub(super) fn row_bytes(row: Batch<'_>) -> Vec<u8> {
    row.values().iter().flat_map(|value| value.to_le_bytes()).collect()
}

impl Table<'_> {
    /// The rows of each version that answers any.
    pub(super) fn read(
        self,
        models: &Models,
        state: &dyn ScoringState,
        routed: &Routed,
    ) -> Result<Vec<Part>, ServingError> {
        let read = |loaded: &Arc<Loaded>, places: Vec<usize>, given: Vec<_>| {
            let keys: Option<Vec<&str>> =
                self.keys.map(|keys| places.iter().map(|at| keys[*at]).collect());
            let rows = models.read_rows(state, loaded, keys.as_deref(), &given)?;
            Ok::<_, ServingError>(Part { rows, given, ..Part::new(loaded, places) })
        };
        let (stable, all) = (routed.stable(), (0..self.count).collect::<Vec<_>>());
        let read_all = || read(stable, all.clone(), (self.given)(routed, stable, &all));
        if !routed.is_split() || self.count == 0 {
            return Ok(vec![read_all()?]);
        }
        let versions: Vec<_> = match self.keys {
            Some(keys) => keys.iter().map(|key| routed.of(key.as_bytes())).collect(),
            None => read_all()?.batch().rows().map(|row| routed.of(&row_bytes(row))).collect(),
        };
        let mut parts = Vec::new();
        for loaded in routed.answering() {
            // The rows of a canary that is not ready on this node stay with the active version, as errors.
            let is_own =
                |at: &usize| Arc::ptr_eq(versions[*at].as_ref().copied().unwrap_or(stable), loaded);
            let places: Vec<usize> = (0..self.count).filter(is_own).collect();
            if places.is_empty() {
                continue;
            }
            let given = (self.given)(routed, loaded, &places).into_iter().zip(&places);
            let given: Vec<_> = given.map(|(it, at)| versions[*at].clone().and(it)).collect();
            parts.push(read(loaded, places, given)?);
        }
        Ok(parts)
    }
}

/// The first error that fails a call under [`Errors::PerCall`].
pub(super) fn check(parts: &[Part], traffic: Traffic) -> Result<(), ServingError> {
    let count: usize = parts.iter().map(|part| part.places.len()).sum();
    let refused =
        || parts.iter().flat_map(|part| part.rows.refused.values().map(move |it| (part, it)));
    let unknown = refused().filter(|it| matches!(it.1, ServingError::UnknownEntity { .. })).count();
    let is_batch = count > 1 && traffic != Traffic::Recorded;
    let fatal = refused().find(|(part, error)| match error {
        ServingError::NotFor { .. } => !is_batch,
        ServingError::UnknownEntity { .. } => {
            !is_batch || unknown == count || part.loaded.rules().can_refuse()
        }
        _ => true,
    });
    fatal.map_or(Ok(()), |(_, error)| Err(error.clone()))
}

/// Copies some rows, for a run of the model.
pub(super) fn pick(batch: Batch<'_>, rows: &[usize]) -> FeatureRows {
    let mut picked = FeatureRows::default();
    for row in rows {
        batch.row(*row).copy_into(&mut picked);
    }
    picked
}

/// Scores the rows that are not refused.
pub(super) fn run(part: &mut Part, errors: Errors) -> Result<(), ServingError> {
    let count = part.places.len();
    let good: Vec<usize> = (0..count).filter(|at| !part.rows.refused.contains_key(at)).collect();
    let run = |range: std::ops::Range<usize>| {
        if range.len() == count {
            return part.loaded.score_rows(&part.rows.features, count);
        }
        part.loaded.score_rows(&pick(part.batch(), &good[range.clone()]), range.len())
    };
    let results = match errors {
        Errors::PerRow => isolate(0..good.len(), &run)?,
        Errors::PerCall => run(0..good.len())?.into_iter().map(Ok).collect(),
    };
    part.scores = vec![f32::NAN; count];
    for (at, result) in good.into_iter().zip(results) {
        match result {
            Ok(score) => part.scores[at] = score,
            Err(error) => drop(part.rows.refused.insert(at, error)),
        }
    }
    Ok(())
}
