//! `manifest.toml`: what a model is for, what it reads, and what its score means.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::oversight::check_bands;
use registry::{Gates, check_name};

use crate::{
    Alert, Applies, Confirm, CoverageRule, Effect, Error, FeatureDemand, Layout, Priority,
    ScoringPolicy, WatchRules,
};

/// The longest manifest, in bytes.
pub(crate) const MANIFEST_BYTES_MAX: usize = 256 * 1024;
const FEATURES_MAX: usize = 4096;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Manifest {
    pub name: String,
    pub version: String,
    pub format: Format,
    /// Whose row the model reads: resident, dwelling, organisation, application. Empty in a bare file.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub entity: String,
    /// The feature view the row comes from. Empty in a bare file.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub view: String,
    /// The features, in the order of the file's columns.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub features: Vec<String>,
    /// How urgent a call is, unless the caller says that it is less so.
    #[serde(default)]
    pub priority: Priority,
    #[serde(default)]
    pub missing: Missing,
    /// What happens to a row with a stale feature; as for a missing one where it is not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stale: Option<Missing>,
    /// A feature older than this, in seconds, is stale, also where its view allows more.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_age_s: Option<u64>,
    /// Whether its decisions are about a benefit, which only a person may refuse.
    #[serde(default, skip_serializing_if = "Effect::is_advice")]
    pub effect: Effect,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub intended_use: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub author: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub licence: String,
    /// Evidence from training that the model is no better than chance. Such a version answers only by `--force`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub no_skill: Option<String>,
    /// The training data in a phrase, for lists that show its scores.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trained_on: Option<String>,
    /// The row that contributions are measured from, instead of the mean of background.csv.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub baseline: Option<Vec<f32>>,
    #[serde(default)]
    pub input: Input,
    #[serde(default)]
    pub output: Output,
    #[serde(default)]
    pub golden: GoldenRule,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub alert: Option<Alert>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirm: Option<Confirm>,
    #[serde(default, skip_serializing_if = "ScoringPolicy::is_empty")]
    pub scoring: ScoringPolicy,
    /// What it has to show before it is promoted.
    #[serde(default, skip_serializing_if = "Gates::is_open")]
    pub gates: Gates,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bands: Vec<Band>,
    /// When too little is measured for a band. Without it every score has its band.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub coverage: Option<CoverageRule>,
    /// By feature: the words a person reads.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub reasons: BTreeMap<String, Reason>,
    #[serde(default, skip_serializing_if = "WatchRules::is_empty")]
    pub watch: WatchRules,
    /// Which requests are written to `served_score` with their inputs; without it none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log: Option<RequestLog>,
    /// By feature: where it is treated otherwise than `missing`, `stale` and `max_age_s` say.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub demands: BTreeMap<String, FeatureDemand>,
    /// For whom it is; without it for everybody.
    #[serde(default, skip_serializing_if = "Applies::is_empty")]
    pub applies: Applies,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Format {
    Onnx,
    Linfa,
}

impl Format {
    pub fn file(self) -> &'static str {
        match self {
            Self::Onnx => "model.onnx",
            Self::Linfa => "model.linfa",
        }
    }
}

/// What happens to a row with a missing or stale feature. The answer names them in every case.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Missing {
    /// Scored with the view's default, also in the place of a stale value.
    #[default]
    Default,
    /// Not scored.
    Refuse,
    /// Scored with the default, or with the stale value as it is.
    Flag,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Input {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Lets missing values into trees whose file does not say where they go. ONNX Runtime then goes on as if
    /// the branch's question were answered with no, which is seldom what the training library does.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub gaps: bool,
    /// Whether sequences enter as `[batch, channel, time]`. Needed only where the input's shape fits both orders.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channels_first: Option<bool>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Output {
    /// The output that holds the score: two columns (the second is taken) or one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub score: Option<String>,
    /// The class whose probability is the score, where there are more than two or it is the first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub class: Option<String>,
    /// The output that the model gives as a vector, instead of a score.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub vector: Option<String>,
    /// For a vector that the file has once for each token; by default their mean.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pooling: Option<Pooling>,
    /// Scales the vector to a length of 1.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub normalize: bool,
}

/// How the vectors of a row's tokens or steps become one. Padding is left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Pooling {
    Mean,
    First,
    Last,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GoldenRule {
    /// How far a score may lie from its golden row.
    pub tolerance: f64,
}

impl Default for GoldenRule {
    fn default() -> Self {
        Self { tolerance: 1e-5 }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RequestLog {
    /// Above 0. With 1 the log is complete.
    pub share: f64,
}

/// A score at or above `min_score` is in this band, unless a higher one takes it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Band {
    pub name: String,
    pub min_score: f64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Reason {
    pub zh: String,
    pub en: String,
}

impl Manifest {
    pub fn parse(text: &str) -> Result<Self, Error> {
        if text.len() > MANIFEST_BYTES_MAX {
            return Err(Error::Limit(format!(
                "manifest.toml has {} bytes; at most {MANIFEST_BYTES_MAX} are taken",
                text.len()
            )));
        }
        let manifest: Self = schema::text::from_toml(text).map_err(|why| refuse(why.as_str()))?;
        manifest.check()?;
        Ok(manifest)
    }

    pub fn to_toml(&self) -> Result<String, Error> {
        toml::to_string(self).map_err(|error| refuse(&error.to_string()))
    }

    /// A file that was pushed alone: it keeps its own names and reads no view.
    pub fn bare(name: &str, version: &str, format: Format) -> Result<Self, Error> {
        let manifest = Self {
            name: name.into(),
            version: version.into(),
            format,
            entity: String::new(),
            view: String::new(),
            features: Vec::new(),
            priority: Priority::default(),
            missing: Missing::default(),
            stale: None,
            max_age_s: None,
            effect: Effect::default(),
            intended_use: String::new(),
            author: String::new(),
            licence: String::new(),
            no_skill: None,
            trained_on: None,
            baseline: None,
            input: Input::default(),
            output: Output::default(),
            golden: GoldenRule::default(),
            alert: None,
            confirm: None,
            scoring: ScoringPolicy::default(),
            gates: Gates::default(),
            bands: Vec::new(),
            coverage: None,
            reasons: BTreeMap::new(),
            watch: WatchRules::default(),
            log: None,
            demands: BTreeMap::new(),
            applies: Applies::default(),
        };
        manifest.check()?;
        Ok(manifest)
    }

    /// Whether the model reads no view: it is asked with tensors only.
    pub fn is_bare(&self) -> bool {
        self.features.is_empty()
    }

    /// The highest band whose minimum the score reaches. What is shown is [`Self::grade`].
    pub fn band(&self, score: f64) -> Option<&str> {
        let reached = self.bands.iter().filter(|band| score >= band.min_score);
        reached.max_by(|a, b| a.min_score.total_cmp(&b.min_score)).map(|band| band.name.as_str())
    }

    pub fn layout(&self) -> Layout {
        Layout {
            input: self.input.name.clone(),
            score: self.output.score.clone(),
            class: self.output.class.clone(),
            vector: self.output.vector.clone(),
            pooling: self.output.pooling,
            normalize: self.output.normalize,
            features: self.features.clone(),
            optional: self.applies.spans().map(|(name, _)| name.to_owned()).collect(),
            channels_first: self.input.channels_first,
            ..Layout::default()
        }
    }

    fn check(&self) -> Result<(), Error> {
        check_name("name", &self.name)?;
        check_name("version", &self.version)?;
        self.check_features()?;
        self.check_vector().map_err(|said| refuse(&said))?;
        let mut names = BTreeSet::new();
        let mut minima = Vec::new();
        for band in &self.bands {
            check_name("a band's name", &band.name)?;
            if !band.min_score.is_finite()
                || minima.contains(&band.min_score)
                || !names.insert(&band.name)
            {
                return Err(refuse(&format!(
                    "band `{}` repeats a name or a min_score, or is not finite",
                    band.name
                )));
            }
            minima.push(band.min_score);
        }
        check_bands(self.effect, self.bands.iter().map(|band| band.name.as_str()))?;
        if let Some(rule) = &self.coverage {
            rule.check(self).map_err(|said| refuse(&said))?;
        }
        self.watch.check()?;
        if self.log.is_some_and(|log| !(log.share > 0.0 && log.share <= 1.0)) {
            return Err(refuse("log.share must be above 0 and at most 1"));
        }
        if let Some(alert) = &self.alert {
            check_name("alert.kind", &alert.kind)?;
            alert.check(self).map_err(|said| refuse(&said))?;
        }
        if let Some(confirm) = &self.confirm {
            confirm.check(self).map_err(|said| refuse(&said))?;
        }
        if !(self.golden.tolerance.is_finite() && self.golden.tolerance >= 0.0) {
            return Err(refuse("golden.tolerance must be a number of at least 0"));
        }
        if !self.scoring.is_valid() {
            return Err(refuse("scoring.min_change must be a number of at least 0"));
        }
        self.gates.check().map_err(|said| refuse(&said))
    }

    fn check_features(&self) -> Result<(), Error> {
        if self.features.len() > FEATURES_MAX {
            return Err(Error::Limit(format!(
                "manifest.toml lists {} features; at most {FEATURES_MAX} are taken",
                self.features.len()
            )));
        }
        let mut seen = BTreeSet::new();
        for feature in &self.features {
            check_name("a feature", feature)?;
            if !seen.insert(feature) {
                return Err(refuse(&format!("feature `{feature}` is listed twice")));
            }
        }
        if self.is_bare() != self.view.is_empty() || self.is_bare() != self.entity.is_empty() {
            return Err(refuse(
                "entity, view and features belong together: give all three or none",
            ));
        }
        if self.is_bare() && self.alert.is_some() {
            return Err(refuse("alert needs entity, view and features"));
        }
        if self.is_bare() && !self.scoring.is_empty() {
            return Err(refuse("scoring needs entity, view and features"));
        }
        if let Some(name) = self.demands.keys().find(|name| !seen.contains(name)) {
            return Err(refuse(&format!("demands name `{name}`, which is no feature")));
        }
        if let Some((name, _)) = self.demands.iter().find(|(_, demand)| !demand.is_sound()) {
            return Err(refuse(&format!(
                "demands.{name}: default is a finite number, range is [least, largest]"
            )));
        }
        self.applies.check(&self.features).map_err(|said| refuse(&said))?;
        match self.reasons.keys().find(|name| !seen.contains(name)) {
            Some(name) if !self.is_bare() => {
                Err(refuse(&format!("reasons name `{name}`, which is no feature")))
            }
            _ => Ok(()),
        }
    }
}

fn refuse(reason: &str) -> Error {
    Error::Manifest(reason.split_whitespace().collect::<Vec<_>>().join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SMALL: &str = r#"
name = "m"
version = "1"
format = "onnx"
entity = "resident"
view = "v"
features = ["a", "b"]
[[bands]]
name = "low"
min_score = 0.0
[[bands]]
name = "high"
min_score = 0.5
[reasons.a]
zh = "甲"
en = "first"
"#;

    #[track_caller]
    fn refused(text: &str, fragment: &str) {
        let error = Manifest::parse(text).unwrap_err().to_string();
        assert!(error.contains(fragment) && !error.contains('\n'), "{error}");
    }

    #[test]
    fn a_manifest_round_trips() {
        let manifest = Manifest::parse(SMALL).unwrap();
        assert_eq!(Manifest::parse(&manifest.to_toml().unwrap()), Ok(manifest.clone()));
        assert_eq!(manifest.missing, Missing::Default);
        assert_eq!(manifest.band(0.49), Some("low"));
        assert_eq!(manifest.band(0.5), Some("high"));
        assert_eq!(manifest.band(-1.0), None);
        assert_eq!(manifest.layout().features, ["a", "b"]);
    }

    #[test]
    fn what_is_wrong_is_said_with_its_line() {
        refused(&SMALL.replace("view =", "veiw ="), "line 6: unknown field `veiw`");
        refused(&SMALL.replace("\"onnx\"", "\"pickle\""), "pickle");
        refused(&SMALL.replace("view = \"v\"", ""), "belong together");
        refused(&SMALL.replace("\"b\"]", "\"a\"]"), "listed twice");
        refused(&SMALL.replace("[reasons.a]", "[reasons.c]"), "`c`, which is no feature");
        refused(&SMALL.replace("name = \"m\"", "name = \"../m\""), "name `../m`");
        refused(&SMALL.replace("min_score = 0.5", "min_score = 0.0"), "band `high`");
        refused(&format!("{SMALL}[log]\nshare = 10"), "log.share");
    }

    #[test]
    fn demands_are_of_features_and_priorities_are_known() {
        let text = SMALL.replace("view =", "priority = \"safety\"\nstale = \"flag\"\nview =");
        let text = text + "[demands.b]\nmissing = \"refuse\"\nmax_age_s = 60\n";
        let manifest = Manifest::parse(&text).unwrap();
        assert_eq!((manifest.priority, manifest.stale), (Priority::Safety, Some(Missing::Flag)));
        assert_eq!(manifest.demands["b"].missing, Some(Missing::Refuse));
        assert_eq!(Manifest::parse(&manifest.to_toml().unwrap()), Ok(manifest));
        refused(&text.replace("\"safety\"", "\"urgent\""), "urgent");
        refused(&text.replace("demands.b", "demands.c"), "`c`, which is no feature");
    }

    #[test]
    fn a_bare_file_reads_no_view() {
        let bare = Manifest::bare("m", "3", Format::Onnx).unwrap();
        assert!(bare.is_bare());
        assert_eq!(bare.layout(), Layout::default());
        assert_eq!(Manifest::parse(&bare.to_toml().unwrap()), Ok(bare));
        assert!(Manifest::bare("a/b", "3", Format::Onnx).is_err());
    }
}
