//! Models with two thresholds, for the tests that need their scores.

use super::street::Street;
use schema::{EntityKind, Severity};
use scores::{Detector, EntityScore, Finding, ModelAction, ModelStep, ScoreAlert, ScoreBatch};
use state::{Command, Reply};

pub(super) const ASK: f32 = 0.5;
pub(super) const RING: f32 = 0.95;

/// Activates a model for `fall` and one for `inactivity`, each named after its kind.
pub(super) fn activate(street: &mut Street) {
    for kind in ["fall", "inactivity"] {
        let detector =
            Detector { kind: kind.into(), ring_score: 0.9, replaces_rules: kind != "fall" };
        for mut command in crate::views::activation(kind) {
            if let Command::PushModel(push) = &mut command {
                push.record.detector = Some(detector.clone());
            }
            assert_eq!(street.done(&command), Reply::Done);
        }
    }
    street.restart();
}

pub(super) fn step_model(street: &mut Street, name: &str, action: ModelAction) {
    let step = ModelStep {
        name: name.into(),
        version: "1".into(),
        action,
        actor: "li".into(),
        reason: "a test".into(),
        share: 0,
        forced: false,
        four_eyes: false,
        gates: registry::Gates::default(),
    };
    assert_eq!(street.done(&Command::StepModel(Box::new(step))), Reply::Done);
}

/// A score of `watch` or of the home `w1`.
pub(super) fn score(
    street: &mut Street,
    kind: &str,
    score: f32,
    band: &str,
    finding: Option<Finding>,
) {
    let (entity_kind, entity) =
        if kind == "fall" { (EntityKind::Device, "watch") } else { (EntityKind::Dwelling, "w1") };
    let (read_index, scored_us) = (street.state.applied(), street.now_us);
    let score = EntityScore {
        entity: entity.into(),
        score,
        read_index,
        scored_us,
        finding,
        ..EntityScore::default()
    };
    street.done(&Command::StoreScores(Box::new(ScoreBatch {
        site_entity: None,
        model: kind.into(),
        version: "1".into(),
        model_sha256: String::new(),
        entity_kind,
        alert: Some(ScoreAlert { kind: kind.into(), severity: Severity::Major }),
        names: vec![band.into()],
        scores: vec![score],
    })));
}

/// A score that has just risen to a threshold.
pub(super) fn reaches(street: &mut Street, kind: &str, value: f32) {
    score(street, kind, value, "high", Some(Finding::default()));
}
