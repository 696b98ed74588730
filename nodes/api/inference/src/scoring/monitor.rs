//! What live traffic leaves behind: counts for drift, rows for the shadow, and scores that outcomes can find.

use super::log::is_logged;
use super::rows::{pick, row_bytes};
use super::tensors::first_row;
use super::{Call, Input, Part, Table, Traffic};
use crate::Inference;
use serving::{Asked, Beside, Routed};

pub(super) fn observe(inference: &Inference, routed: &Routed, call: &Call<'_>, part: &Part) {
    let Call { request, input, traffic, .. } = *call;
    let Part { loaded, rows, took, .. } = part;
    // The answer to a what-if question is no score of the entity.
    let mut scores = part.scores.clone();
    leave_out(&mut scores, |at| part.overridden(at).next().is_some());
    if scores.iter().all(|score| score.is_nan()) {
        return;
    }
    if !rows.features.values.is_empty() {
        let (values, statuses) = (&rows.features.values, &rows.features.statuses);
        loaded.watch().observe_rows(values, statuses, &scores, &rows.groups);
    }
    let mut keys = None;
    if let Input::Table(Table { keys: Some(all), .. }) = input {
        leave_out(&mut scores, |at| !part.is_entity(at));
        keys = Some(part.places.iter().map(move |at| all[*at]));
    }
    if let Some(keys) =
        keys.clone().filter(|_| traffic == Traffic::Live && !is_logged(loaded, &request.id))
    {
        inference.note_served(loaded, keys.zip(scores.iter().copied().map(f64::from)));
    }
    if !routed.has_shadow() {
        return;
    }
    let given = &part.given;
    let beside = Beside {
        routed,
        answered: loaded,
        rows: part.batch(),
        scores: &scores,
        given,
        took: *took,
    };
    match keys {
        Some(keys) => inference.serving.models.shade(&beside, keys),
        None => shade_values(inference, &beside, input, part),
    }
}

fn leave_out(scores: &mut [f32], is_left_out: impl Fn(usize) -> bool) {
    for (_, score) in scores.iter_mut().enumerate().filter(|(at, _)| is_left_out(*at)) {
        *score = f32::NAN;
    }
}

/// Rows without keys go into the shadow together, by the first of them.
fn shade_values(inference: &Inference, beside: &Beside<'_>, input: Input<'_>, part: &Part) {
    let first = match input {
        Input::Tensors { inputs, .. } => first_row(inputs),
        Input::Table(_) => row_bytes(beside.rows.row(0)),
    };
    let Some(shadow) = beside.routed.shadow_of(&first, beside.answered) else { return };
    let good: Vec<usize> =
        (0..beside.scores.len()).filter(|at| !part.rows.refused.contains_key(at)).collect();
    let asked = match input {
        Input::Tensors { inputs, .. } if part.outputs.is_some() => Asked::Inputs(inputs.to_vec()),
        _ => {
            let values = pick(beside.rows, &good);
            Asked::Rows { values, entities: Vec::new(), given: Vec::new() }
        }
    };
    let scores = good.iter().map(|at| beside.scores[*at]).collect();
    inference.serving.models.offer(beside, shadow, (asked, scores));
}
