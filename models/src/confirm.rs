//! `[confirm]` of a manifest: a model of acceleration suspects an impact first, and confirms it by what follows.

use features::{FeatureView, Payload, Sequence, Source};
use schema::measure::GRAVITY;
use serde::{Deserialize, Serialize};

use crate::{Golden, Manifest};

const SILENT_MAX_S: u32 = 120;

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Confirm {
    /// A score from here up to the first threshold of `[alert]` is a suspicion.
    pub suspected_score: f64,
    /// A suspicion opens the case if no sample follows it for so long.
    pub silent_s: u32,
    /// Of consecutive windows without a sample of this magnitude, in m/s², only the first is scored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min_peak: Option<f64>,
}

impl Confirm {
    pub(crate) fn check(&self, manifest: &Manifest) -> Result<(), String> {
        let Some(alert) = &manifest.alert else { return Err("confirm needs [alert]".into()) };
        if !self.suspected_score.is_finite() || self.suspected_score >= alert.first_score() {
            return Err("confirm.suspected_score must be a number below alert.min_score and alert.ask_score".into());
        }
        // A change of band is always stored, and a new leader finds a suspicion by the stored score.
        if !manifest.bands.iter().any(|it| it.min_score.total_cmp(&self.suspected_score).is_eq()) {
            return Err("confirm.suspected_score must be the min_score of a band".into());
        }
        if !(1..=SILENT_MAX_S).contains(&self.silent_s) {
            return Err(format!("confirm.silent_s must be 1 to {SILENT_MAX_S}"));
        }
        if self.min_peak.is_some_and(|peak| !peak.is_finite() || peak <= 0.0) {
            return Err("confirm.min_peak must be a number above 0".into());
        }
        if manifest.scoring.min_interval_s != Some(0) {
            return Err("confirm needs scoring.min_interval_s = 0".into());
        }
        Ok(())
    }

    /// Refuses a view that does not fit, and a `min_peak` that would skip a golden row which the model suspects.
    /// Gives a warning if `min_peak` skips nothing.
    pub fn check_inputs(
        &self,
        view: &FeatureView,
        golden: Option<&Golden>,
    ) -> Result<Option<String>, String> {
        let (feature, _) = Self::sequence_of(view)
            .ok_or("confirm needs a view with one sequence of acceleration and no aggregate")?;
        let Some(min_peak) = self.min_peak else { return Ok(None) };
        let rows = golden.into_iter().flat_map(|it| it.batch().rows().zip(it.scores()));
        for (number, (row, score)) in (1..).zip(rows) {
            let Some(Payload::Sequence(values)) = row.payload(feature) else { continue };
            let magnitudes = values.as_chunks().0.iter().map(|[x, y, z]| x.hypot(*y).hypot(*z));
            let peak = magnitudes.fold(0.0, f32::max);
            if *score >= self.suspected_score && f64::from(peak) < min_peak {
                return Err(format!(
                    "confirm.min_peak = {min_peak} would skip golden row {number}, which scores {score:.2} \
                     with a peak of {peak:.1} m/s²"
                ));
            }
        }
        Ok((min_peak < GRAVITY).then(|| {
            format!("confirm.min_peak = {min_peak} m/s² is below gravity, so resting watches are scored too")
        }))
    }

    /// The view's only sequence of acceleration and its position, if the view aggregates nothing but sequences.
    pub fn sequence_of(view: &FeatureView) -> Option<(usize, Sequence)> {
        let mut found = view.sequences().iter().filter(|(_, it)| it.is_acceleration());
        let (Some((at, sequence)), None) = (found.next(), found.next()) else { return None };
        let mut sources = view.definitions().iter().map(|feature| &feature.source);
        let aggregates =
            sources.any(|it| matches!(it, Source::Window { .. } | Source::Rows { .. }));
        (*at < view.features().len() && !aggregates).then(|| (*at, sequence.clone()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_confirmation_that_could_not_work_is_refused() {
        let text = "name = 'm'\nversion = '1'\nformat = 'onnx'\nentity = 'device'\nview = 'v'\nfeatures = ['a']\n\
            bands = [{ name = 'suspected', min_score = 0.4 }]\nscoring = { min_interval_s = 0 }\n\
            confirm = { suspected_score = 0.4, silent_s = 12, min_peak = 17 }\n\
            alert = { min_score = 0.8, kind = 'fall', severity = 'major' }";
        let manifest = Manifest::parse(text).unwrap();
        assert_eq!(Manifest::parse(&manifest.to_toml().unwrap()), Ok(manifest));
        for (from, to, cause) in [
            ("alert =", "#", "needs [alert]"),
            ("0.8", "0.4", "below alert.min_score"),
            ("min_score = 0.4", "min_score = 0.3", "of a band"),
            ("12", "0", "1 to 120"),
            ("17", "nan", "above 0"),
            ("_s = 0", "_s = 5", "min_interval_s = 0"),
        ] {
            let error = Manifest::parse(&text.replace(from, to)).unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
}
