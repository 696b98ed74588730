//! `[coverage]` of a manifest: how much of a row must be measured for its score to have a band.

use crate::Manifest;
pub use registry::UNKNOWN_BAND;
use serde::{Deserialize, Serialize};

/// A row must meet every condition that is given.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CoverageRule {
    /// The least share of measured features.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min: Option<f64>,
    /// Features that must all be measured.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub all_of: Vec<String>,
    /// Features of which at least one must be measured.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub any_of: Vec<String>,
    /// Bands that stand however little is measured, because only evidence leads to them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keep_bands: Vec<String>,
}

/// What is shown beside a score.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Grade<'a> {
    /// Empty if the score is in no band.
    pub band: &'a str,
    /// The share of the row's features that were measured; `None` without features or without a score.
    pub coverage: Option<f64>,
}

impl Manifest {
    /// The band and coverage of a score. `measured` says for each feature of its row whether it was measured.
    pub fn grade(&self, score: f64, measured: impl Iterator<Item = bool> + Clone) -> Grade<'_> {
        let (count, width) = (measured.clone().filter(|it| *it).count(), measured.clone().count());
        let coverage = (width > 0 && !score.is_nan()).then(|| count as f64 / width as f64);
        let band = self.band(score).unwrap_or_default();
        let Some(share) = coverage else { return Grade { band, coverage } };
        let has = move |name: &String| {
            self.features.iter().zip(measured.clone()).any(|it| it == (name, true))
        };
        let is_enough = self.coverage.as_ref().map_or(count > 0 || self.bands.is_empty(), |rule| {
            rule.min.is_none_or(|min| share >= min)
                && rule.all_of.iter().all(&has)
                && (rule.any_of.is_empty() || rule.any_of.iter().any(&has))
        });
        let is_evidence = self.coverage.iter().flat_map(|it| &it.keep_bands).any(|it| it == band)
            || self.alert.as_ref().is_some_and(|alert| score >= alert.min_score);
        Grade { band: if is_enough || is_evidence { band } else { UNKNOWN_BAND }, coverage }
    }

    /// Every band that [`Self::grade`] can give.
    pub fn band_names(&self) -> impl Iterator<Item = &str> {
        let own = self.bands.iter().map(|band| band.name.as_str());
        own.chain((self.coverage.is_some() || !self.bands.is_empty()).then_some(UNKNOWN_BAND))
    }
}

impl CoverageRule {
    pub(crate) fn check(&self, manifest: &Manifest) -> Result<(), String> {
        let is_band = |name: &str| manifest.bands.iter().any(|band| band.name == name);
        let mut named = self.all_of.iter().chain(&self.any_of);
        Err(if manifest.is_bare() {
            "coverage needs entity, view and features".to_owned()
        } else if self.min.is_none() && self.all_of.is_empty() && self.any_of.is_empty() {
            "coverage needs min, all_of or any_of".to_owned()
        } else if !self.min.is_none_or(|min| min > 0.0 && min <= 1.0) {
            "coverage.min must be a share above 0 and up to 1".to_owned()
        } else if let Some(name) = named.find(|name| !manifest.features.contains(name)) {
            format!("coverage names `{name}`, which is no feature")
        } else if let Some(name) = self.keep_bands.iter().find(|name| !is_band(name)) {
            format!("coverage.keep_bands names `{name}`, which is no band")
        } else if is_band(UNKNOWN_BAND) {
            format!(
                "coverage gives the band `{UNKNOWN_BAND}`, so no range of scores may have that name"
            )
        } else {
            return Ok(());
        })
    }
}

/// The rule as a decision records it.
impl std::fmt::Display for CoverageRule {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str("coverage")?;
        if let Some(min) = self.min {
            write!(out, " min={min}")?;
        }
        let lists =
            [("all_of", &self.all_of), ("any_of", &self.any_of), ("keep_bands", &self.keep_bands)];
        let mut given = lists.into_iter().filter(|(_, names)| !names.is_empty());
        given.try_for_each(|(key, names)| write!(out, " {key}={}", names.join(",")))
    }
}
