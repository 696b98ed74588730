//! The code and the gRPC status of an error of model serving.

use proto::ErrorCode;
use serving::ServingError;
use serving::admission::Refused;
use tonic::Status;

pub(crate) fn from_serving(error: &ServingError) -> Status {
    let code = match error {
        ServingError::NotFound { .. } => ErrorCode::ModelNotFound,
        ServingError::UnknownVersion { .. } => ErrorCode::VersionNotFound,
        ServingError::UnknownEntity { .. } => ErrorCode::EntityNotFound,
        ServingError::NotReady { .. } => ErrorCode::ModelNotReady,
        ServingError::Off { .. } => ErrorCode::ModelNotServing,
        ServingError::Invalid(_) => ErrorCode::InvalidInput,
        ServingError::Missing { .. } => ErrorCode::FeaturesMissing,
        ServingError::NotFor { .. } => ErrorCode::ModelNotApplicable,
        ServingError::Refused(Refused::Expired) => {
            return Status::deadline_exceeded(error.to_string());
        }
        ServingError::Refused(_) | ServingError::LogBehind => ErrorCode::Overloaded,
        ServingError::Failed(_) => ErrorCode::ModelFailed,
    };
    code.status(error.to_string())
}

/// The same for a package that is being pushed.
pub(crate) fn from_push(error: &ServingError) -> Status {
    match error {
        ServingError::Invalid(message) => ErrorCode::InvalidModel.status(message),
        _ => from_serving(error),
    }
}

/// Refuses a model that does not exist, or its version unless that is empty.
pub(crate) fn check_exists(
    inference: &crate::Inference,
    name: &str,
    version: &str,
) -> Result<(), Status> {
    let state = inference.replica.machine().read();
    match state.scoring().registry.version(name, version).map_err(ServingError::from) {
        Err(ServingError::UnknownVersion { .. }) if version.is_empty() => Ok(()),
        found => found.map(drop).map_err(|error| from_serving(&error)),
    }
}
