//! What was watched, as rows for SQL and as a message.

use crate::Inference;
use proto::hearth::{CalibrationBin, Drift, GroupRate, ModelWatch, WatchRequest};
use scores::watched::{CALIBRATION_BINS, WatchedVersion};
use serving::watch::{SCORE, Seen, calibration, ks, may_be_promoted, mean, psi, rate};
use tonic::Status;
use warehouse::{CalibrationRow, DriftRow, GroupRow};

/// The score first, then the features.
pub fn drift_rows(watched: &[Seen]) -> Vec<DriftRow> {
    let mut rows = Vec::new();
    for ((model, version), seen) in watched {
        let window = seen.window();
        let row = |feature: &str| DriftRow {
            model: model.clone(),
            version: version.clone(),
            feature: feature.to_owned(),
            scores: window.scores,
            scores_total: seen.total,
            reference: seen.reference.as_ref().map_or_else(String::new, |each| each.source.clone()),
            reference_rows: seen.reference.as_ref().map_or(0, |each| each.rows),
            counted_us: seen.counted_us,
            ..DriftRow::default()
        };
        let Some(reference) = &seen.reference else {
            rows.push(row(SCORE));
            continue;
        };
        rows.push(DriftRow {
            psi: psi(&reference.score, &window.score_bins),
            ks: ks(&reference.score, &window.score_bins),
            mean: mean(window.score_sum, window.scores),
            ..row(SCORE)
        });
        for (bins, counts) in reference.features.iter().zip(&window.features) {
            rows.push(DriftRow {
                psi: psi(bins, &counts.bins),
                ks: ks(bins, &counts.bins),
                missing_rate: rate(counts.missing, window.scores),
                stale_rate: rate(counts.stale, window.scores),
                ..row(&bins.name)
            });
        }
    }
    rows
}

pub fn group_rows(watched: &[Seen]) -> Vec<GroupRow> {
    let mut rows = Vec::new();
    for ((model, version), seen) in watched {
        for ((column, value), counts) in &seen.groups {
            rows.push(GroupRow {
                model: model.clone(),
                version: version.clone(),
                column: column.clone(),
                value: value.clone(),
                scores: counts.scores,
                score_mean: mean(counts.score_sum, counts.scores),
                selected: counts.selected,
                selected_rate: rate(counts.selected, counts.scores),
                outcomes: counts.outcomes,
                positives: counts.positives,
                outcome_rate: rate(counts.positives, counts.outcomes),
            });
        }
    }
    rows
}

pub fn calibration_rows(watched: &[Seen]) -> Vec<CalibrationRow> {
    let mut rows = Vec::new();
    for ((model, version), seen) in watched {
        let Some(all) = calibration(&seen.calibration) else { continue };
        for (bin, tenth) in seen.calibration.iter().enumerate() {
            rows.push(CalibrationRow {
                model: model.clone(),
                version: version.clone(),
                score_from: bin as f64 / CALIBRATION_BINS as f64,
                score_to: (bin + 1) as f64 / CALIBRATION_BINS as f64,
                outcomes: tenth.outcomes,
                score_mean: mean(tenth.score_sum, tenth.outcomes),
                outcome_rate: mean(tenth.observed_sum, tenth.outcomes),
                brier: Some(all.brier),
                ece: Some(all.ece),
                outcomes_total: all.outcomes,
            });
        }
    }
    rows
}

/// One version whole; the active one where none is named.
#[macros::boxed]
pub async fn message(inference: &Inference, asked: &WatchRequest) -> Result<ModelWatch, Status> {
    let (version, seen) = {
        let state = inference.replica.machine().read();
        let version = match asked.version.as_str() {
            "" => {
                state.scoring().registry.active(&asked.model).map(|active| active.version.clone())
            }
            named => {
                let named = state.scoring().registry.resolve_alias(&asked.model, named);
                state.scoring().model(&asked.model, named).map(|record| record.version.clone())
            }
        };
        let version = version.ok_or_else(|| {
            Status::not_found(format!("no model {:?} of version {:?}", asked.model, asked.version))
        })?;
        let seen = state.scoring().watched.version(&asked.model, &version).cloned();
        (version, seen.unwrap_or_default())
    };
    let gate = may_be_promoted(&inference.serving, &asked.model, &version).await.err();
    Ok(ModelWatch {
        model: asked.model.clone(),
        version,
        may_be_promoted: gate.is_none(),
        gate: gate.unwrap_or_default(),
        ..described(&seen)
    })
}

fn described(seen: &WatchedVersion) -> ModelWatch {
    let window = seen.window();
    let found = calibration(&seen.calibration);
    let mut drift = Vec::new();
    if let Some(reference) = &seen.reference {
        drift.push(Drift {
            feature: SCORE.to_owned(),
            scores: window.scores,
            psi: psi(&reference.score, &window.score_bins).unwrap_or_default(),
            ks: ks(&reference.score, &window.score_bins).unwrap_or_default(),
            ..Drift::default()
        });
        drift.extend(reference.features.iter().zip(&window.features).map(|(bins, counts)| Drift {
            feature: bins.name.clone(),
            scores: window.scores,
            psi: psi(bins, &counts.bins).unwrap_or_default(),
            ks: ks(bins, &counts.bins).unwrap_or_default(),
            missing_rate: rate(counts.missing, window.scores).unwrap_or_default(),
            stale_rate: rate(counts.stale, window.scores).unwrap_or_default(),
        }));
    }
    let group =
        |((column, value), counts): (&(String, String), &scores::watched::GroupCounts)| GroupRate {
            hidden: Vec::new(),
            column: column.clone(),
            value: value.clone(),
            scores: counts.scores,
            score_mean: mean(counts.score_sum, counts.scores).unwrap_or_default(),
            selected_rate: rate(counts.selected, counts.scores).unwrap_or_default(),
            outcomes: counts.outcomes,
            outcome_rate: rate(counts.positives, counts.outcomes).unwrap_or_default(),
        };
    let tenths = seen.calibration.iter().enumerate().filter(|(_, tenth)| tenth.outcomes > 0);
    ModelWatch {
        scores: seen.total,
        window_scores: window.scores,
        reference: seen.reference.as_ref().map_or_else(String::new, |each| each.source.clone()),
        reference_rows: seen.reference.as_ref().map_or(0, |each| each.rows),
        drift,
        groups: seen.groups.iter().map(group).collect(),
        calibration: tenths
            .map(|(bin, tenth)| CalibrationBin {
                hidden: Vec::new(),
                from: bin as f64 / CALIBRATION_BINS as f64,
                to: (bin + 1) as f64 / CALIBRATION_BINS as f64,
                outcomes: tenth.outcomes,
                score_mean: mean(tenth.score_sum, tenth.outcomes).unwrap_or_default(),
                outcome_rate: mean(tenth.observed_sum, tenth.outcomes).unwrap_or_default(),
            })
            .collect(),
        outcomes: found.map_or(0, |found| found.outcomes),
        brier: found.map_or(0.0, |found| found.brier),
        ece: found.map_or(0.0, |found| found.ece),
        ..ModelWatch::default()
    }
}
