//! A rollback undoes the newest rollout: a running canary, or else the last activation.

use crate::Inference;
use models::Status as Stage;
use proto::ErrorCode;
use scores::ModelAction;
use tonic::Status;

/// The step that goes into the log, and its version. Other actions stay as they are.
pub(super) fn resolve(
    inference: &Inference,
    name: &str,
    action: ModelAction,
    version: String,
) -> Result<(ModelAction, String), Status> {
    if action != ModelAction::Rollback {
        return Ok((action, version));
    }
    let state = inference.replica.machine().read();
    let registry = &state.scoring().registry;
    match registry.versions().find(|(model, it)| *model == name && it.status == Stage::Canary) {
        Some((_, canary)) => Ok((ModelAction::Canary, canary.version.clone())),
        None if registry.previous(name).is_some() => Ok((action, version)),
        None => Err(ErrorCode::ModelStepRefused.status(format!(
            "model {name} has no earlier version to go back to, and no canary to end"
        ))),
    }
}
