//! `[alert]` of a manifest: the scores at which a resident is asked, and at which a case opens.

use crate::{Applies, Manifest};
use schema::{EntityKind, Severity};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Alert {
    /// From this score on a case opens, also where nobody can be asked.
    pub min_score: f64,
    /// From this lower score on the resident is asked, where that is possible.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ask_score: Option<f64>,
    /// The inactivity rules open no case in a home that this model scores.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replaces_rules: bool,
    pub kind: String,
    /// critical, major or minor.
    pub severity: String,
    /// The rows whose score may raise a case; all where it is empty.
    #[serde(default, skip_serializing_if = "Applies::is_empty")]
    pub applies: Applies,
}

/// What a score has reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Threshold {
    Ask,
    Ring,
}

impl Alert {
    /// The lowest score that leads to anything.
    pub fn first_score(&self) -> f64 {
        self.ask_score.unwrap_or(self.min_score)
    }

    pub fn reached(&self, score: f64) -> Option<Threshold> {
        if score >= self.min_score {
            Some(Threshold::Ring)
        } else {
            (score >= self.first_score()).then_some(Threshold::Ask)
        }
    }

    pub(crate) fn check(&self, manifest: &Manifest) -> Result<(), String> {
        let entity = manifest.entity.parse::<EntityKind>().ok();
        if entity.is_some_and(|it| !it.has_place()) {
            return Err(format!(
                "alert needs an entity with a place, and a {} has none",
                manifest.entity
            ));
        }
        self.applies.check(&manifest.features).map_err(|said| format!("alert.{said}"))?;
        let Some(severity) = Severity::parse(&self.severity) else {
            return Err(format!(
                "alert.severity `{}` must be critical, major or minor",
                self.severity
            ));
        };
        let is_stillness = self.kind == "inactivity";
        let can_ask = (is_stillness || self.kind == "fall") && severity != Severity::Critical;
        Err(if !self.min_score.is_finite() {
            "alert.min_score must be a finite number"
        } else if self.ask_score.is_some_and(|it| !it.is_finite() || it >= self.min_score) {
            "alert.ask_score must be a number below alert.min_score"
        } else if self.ask_score.is_some() && !can_ask {
            "alert.ask_score needs the kind fall or inactivity, and a severity below critical"
        } else if self.replaces_rules && !(is_stillness && entity == Some(EntityKind::Dwelling)) {
            "alert.replaces_rules needs the kind inactivity and the entity dwelling"
        } else {
            return Ok(());
        }
        .to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_threshold_that_could_not_work_is_refused() {
        let text = "name = 'm'\nversion = '1'\nformat = 'onnx'\nentity = 'dwelling'\nview = 'v'\nfeatures = ['a']\n\
            alert = { ask_score = 0.3, min_score = 0.8, kind = 'inactivity', severity = 'major', replaces_rules = true }";
        let manifest = Manifest::parse(text).unwrap();
        assert_eq!(Manifest::parse(&manifest.to_toml().unwrap()).as_ref(), Ok(&manifest));
        let reached = [0.29, 0.3, 0.8].map(|it| manifest.alert.as_ref().unwrap().reached(it));
        assert_eq!(reached, [None, Some(Threshold::Ask), Some(Threshold::Ring)]);
        for (from, to, cause) in [
            ("0.3", "0.8", "below alert.min_score"),
            ("0.3", "nan", "below alert.min_score"),
            ("major", "critical", "below critical"),
            ("inactivity", "gas_leak", "fall or inactivity"),
            ("inactivity", "fall", "replaces_rules needs"),
            ("dwelling", "resident", "replaces_rules needs"),
        ] {
            let error = Manifest::parse(&text.replace(from, to)).unwrap_err().to_string();
            assert!(error.contains(cause), "{error}");
        }
    }
}
