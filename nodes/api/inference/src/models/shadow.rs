//! Which versions can run beside the active one.

use crate::Inference;
use proto::ErrorCode;
use tonic::Status;

/// A shadow is compared by its scores, and a canary would mix vectors that cannot be compared with each other.
pub(super) fn check_comparable(
    inference: &Inference,
    name: &str,
    version: &str,
) -> Result<(), Status> {
    let models = &inference.serving.models;
    let active = models.resolve(&*inference.replica.machine().read(), name, "").ok();
    if active
        .into_iter()
        .chain(models.in_memory(name, version))
        .any(|it| it.manifest().gives_vector())
    {
        let said = format!("model {name} gives a vector, so it has no shadow and no canary");
        return Err(ErrorCode::ModelStepRefused.status(said));
    }
    Ok(())
}
