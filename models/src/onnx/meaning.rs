//! Whether the output that looks like a score is one: the probability of a class, or a regressor's value.
//!
//! Other numbers have no fixed direction. An isolation forest gives normal rows the highest value, and the
//! second column of an SVM without probabilities rises with the first class.

use super::Runtime;
use super::file::{OnnxModel, Scored};
use crate::graph::origin_of;
use crate::score::{self, SCORE};
use crate::{Datatype, Error, Package, TensorSpec};

/// All inputs are set to each of these in turn. The first `SMALL_PROBES` saturate no sigmoid.
const PROBES: [f32; 5] = [0.0, 1.0, -1.0, 100.0, -100.0];
const SMALL_PROBES: usize = 3;
const ROUNDING: f32 = 0.01;
/// Parts of output names that say that it is neither a probability nor a prediction.
const RAW_NAMES: [&str; 5] = ["logit", "log_prob", "logprob", "decision_function", "embedding"];

const MARGINS: &str = "margins or logits, not the probabilities of classes; calibrate the model or end it in a \
                       Sigmoid or a Softmax";
const OUTLIERS: &str = "an outlier score or a distance, which may rise or fall with the risk";
const CLUSTERS: &str = "the memberships of clusters, whose order is arbitrary";
const COMPONENT: &str = "a component, whose sign is arbitrary";

impl OnnxModel {
    /// Takes `score` out of the outputs if its meaning would be a guess. Recorded decisions can still be replayed.
    pub(crate) fn withhold_guessed_score(&mut self, file: &[u8]) {
        let Some(scored) = self.scored else { return };
        let Some(holds) = self.other_meaning(file, scored) else { return };
        let name = &self.outputs[scored.output].name;
        self.withheld = Some(format!(
            "output `{name}` holds {holds}. To take it as it is, name it in [output] score of manifest.toml"
        ));
        self.outputs.truncate(self.own_outputs);
    }

    /// What the chosen output holds, if that is no score.
    fn other_meaning(&self, file: &[u8], scored: Scored) -> Option<&'static str> {
        let output = self.outputs.get(scored.output).filter(|spec| spec.name != SCORE)?;
        let origin = origin_of(file, &output.name).unwrap_or_default();
        let name = output.name.to_ascii_lowercase();
        let is_label = |spec: &TensorSpec| {
            !matches!(spec.datatype, Datatype::Fp32 | Datatype::Fp64)
                && (origin.is_from_sklearn || spec.name.contains("label"))
        };
        let has_label = self.outputs.iter().any(is_label);
        let is_single = matches!(output.shape.as_slice(), [_] | [_, 1]);
        if origin.operator == "Softmax" || (origin.operator == "Sigmoid" && is_single) {
            return None;
        }
        if origin.is_margin || RAW_NAMES.iter().any(|part| name.contains(part)) {
            return Some(MARGINS);
        }
        if !scored.classifier && scored.class.is_none() {
            let is_projection = origin.is_from_sklearn && origin.operator == "MatMul";
            return has_label.then_some(OUTLIERS).or(is_projection.then_some(COMPONENT));
        }
        // Mixtures and naive Bayes end so. Far from their training rows, rounding spoils the sum.
        if origin.operator == "Exp" {
            let is_mixture = origin.is_from_sklearn && self.classes.is_empty();
            return (is_mixture && scored.class.is_none()).then_some(CLUSTERS);
        }
        let is_decision = is_single && origin.is_from_sklearn && has_label;
        (is_decision || !self.gives_probabilities(scored)).then_some(MARGINS)
    }

    /// False if a probe leaves the range 0 to 1, or if two columns never add up to 1.
    fn gives_probabilities(&self, scored: Scored) -> bool {
        let row = |value: &f32| {
            let inputs = self.made_up(1, *value)?;
            let answers = self.run(&inputs.iter().collect::<Vec<_>>()).ok()?;
            let row = score::pick(&[-1], &answers.get(scored.output)?.data, false)?;
            row.iter().all(|value| value.is_finite()).then_some(row)
        };
        let rows: Vec<Vec<f32>> = PROBES.iter().filter_map(row).collect();
        let adds_up = |row: &[f32]| row.len() != 2 || (row[0] + row[1] - 1.0).abs() < ROUNDING;
        rows.iter().flatten().all(|value| (-ROUNDING..=1.0 + ROUNDING).contains(value))
            && (rows.is_empty()
                || scored.class.is_some()
                || rows.iter().take(SMALL_PROBES).any(|row| adds_up(row)))
    }
}

/// Refuses an ONNX package whose score, or the direction of whose bands and alert, would be a guess.
///
/// It is checked at the push only, so that an upgrade takes no stored version out of service.
pub fn check_score_meaning(runtime: &Runtime, package: &Package) -> Result<(), Error> {
    let (file, manifest) = (package.model_bytes(), package.manifest());
    let runtime = runtime.clone().without_own_evaluator();
    let mut model = OnnxModel::load_as(&runtime, file, &package.layout())?;
    model.withhold_guessed_score(file);
    if let Some(why) = &model.withheld {
        return Err(Error::Model(format!("the model has no score: {why}")));
    }
    let has_thresholds = manifest.alert.is_some() || !manifest.bands.is_empty();
    match score::unordered_classes(&model.classes) {
        Some([first, second]) if has_thresholds && manifest.output.class.is_none() => {
            Err(Error::Model(format!(
                "bands and alerts need to know whether the score is the probability of `{first}` or of \
                 `{second}`: name one in [output] class"
            )))
        }
        _ => Ok(()),
    }
}
