//! What the configuration file says of models: `[native]`, `[models]` and `[watch]`.

use crate::validator::ValidatorLimits;
use crate::watch::Groups;
use models::{Gates, WatchRules};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Native {
    /// Full path of ONNX Runtime's library; `ORT_DYLIB_PATH` wins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub onnxruntime: Option<PathBuf>,
    /// ONNX Runtime alone evaluates models, even those for which our evaluator gives the same bits.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_onnxruntime: bool,
}

/// How model files are taken in and promoted.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Models {
    /// Whoever pushed a version cannot approve it.
    pub four_eyes: bool,
    /// Refuses packages without `intended_use` or `card.md`, bare files among them.
    pub require_card: bool,
    /// Most that the packages of all versions may take together, on each node. They are never removed.
    pub packages_mib: u64,
    /// What a file may take while it is validated.
    pub validator: ValidatorLimits,
    /// Asked of every version beside its manifest's own.
    pub gates: Gates,
}

impl Default for Models {
    fn default() -> Self {
        Self {
            four_eyes: true,
            require_card: false,
            packages_mib: 20 << 10,
            validator: ValidatorLimits::default(),
            gates: Gates::default(),
        }
    }
}

/// How models are watched.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Watch {
    /// How often a node puts what it counted into the log.
    pub flush_ms: u64,
    /// The first scores of a version whose package has no background.csv or golden.csv of 200 rows:
    /// later ones are compared with them.
    pub reference_scores: usize,
    /// What a version must keep to be promoted, where its manifest does not say.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub min_scores: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub psi_max: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ks_max: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub missing_max: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ece_max: Option<f64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group_ratio_min: Option<f64>,
    /// Columns of the registers whose values are groups of residents.
    pub groups: Vec<Group>,
    /// 99 of 100 events should be readable so soon after they came in.
    pub visible_goal_ms: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Group {
    pub name: String,
    /// A path from the resident, such as `resident.household_id>household.type`.
    pub column: String,
    /// Lower ends of bands of whole years since the column's date; without them values are groups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub years: Vec<i64>,
}

impl Default for Watch {
    fn default() -> Self {
        let group = |name: &str, column: &str, years: &[i64]| Group {
            name: name.to_owned(),
            column: column.to_owned(),
            years: years.to_vec(),
        };
        Self {
            flush_ms: 1_000,
            reference_scores: 1_000,
            min_scores: None,
            psi_max: None,
            ks_max: None,
            missing_max: None,
            ece_max: None,
            group_ratio_min: None,
            visible_goal_ms: 100,
            groups: vec![
                group("sex", "resident.sex", &[]),
                group("age", "resident.birth_ym", &[60, 70, 80, 90]),
                group("household", "resident.household_id>household.type", &[]),
            ],
        }
    }
}

impl Watch {
    /// A manifest's rules, with these where it is silent.
    pub(crate) fn fill(&self, own: &WatchRules) -> WatchRules {
        WatchRules {
            min_scores: own.min_scores.or(self.min_scores),
            psi_max: own.psi_max.or(self.psi_max),
            ks_max: own.ks_max.or(self.ks_max),
            missing_max: own.missing_max.or(self.missing_max),
            ece_max: own.ece_max.or(self.ece_max),
            group_ratio_min: own.group_ratio_min.or(self.group_ratio_min),
            ..own.clone()
        }
    }
}

impl Watch {
    pub fn check(&self) -> Result<(), String> {
        if self.flush_ms < 100 || !(200..=4_000).contains(&self.reference_scores) {
            return Err(
                "watch: flush_ms must be 100 or more, reference_scores from 200 to 4000".to_owned()
            );
        }
        Groups::new(&self.groups).map(drop)
    }
}

impl Models {
    pub fn check(&self) -> Result<(), String> {
        self.gates.check().map_err(|said| format!("models.{said}"))?;
        if self.validator.seconds == 0 || self.validator.memory_mib < 256 {
            return Err(
                "models.validator: seconds must be 1 or more and memory_mib 256 or more".to_owned()
            );
        }
        Ok(())
    }
}
