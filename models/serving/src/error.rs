//! Why a model did not answer.

use crate::admission::Refused;

#[derive(Clone, Debug, thiserror::Error)]
pub enum ServingError {
    #[error("{said}")]
    NotFound { said: String },
    #[error("{said}")]
    UnknownVersion { said: String },
    #[error("{said}")]
    NotReady { said: String },
    /// Not served until a person changes that: switched off, or not active.
    #[error("{said}")]
    Off { said: String },
    #[error("there is no {kind} {entity:?}: check the key, or load its row first")]
    UnknownEntity { kind: String, entity: String },
    #[error(
        "{model} is not run for {entity:?}, by its manifest: missing or too old: {}",
        features.join(", ")
    )]
    Missing { model: String, entity: String, features: Vec<String> },
    /// The version is for others, by its manifest.
    #[error("{model} is not meant for {entity:?}: {why}")]
    NotFor { model: String, entity: String, why: String },
    #[error(transparent)]
    Refused(#[from] Refused),
    /// The call would be missing from a complete log.
    #[error("the log of served scores is complete, and cannot be written now: try again later")]
    LogBehind,
    #[error("{0}")]
    Invalid(String),
    #[error("{0}")]
    Failed(String),
}

impl From<models::Error> for ServingError {
    fn from(error: models::Error) -> Self {
        let said = error.to_string();
        match error {
            models::Error::NotFound(_) => Self::NotFound { said },
            models::Error::UnknownVersion(_) => Self::UnknownVersion { said },
            models::Error::Illegal(_) => Self::Off { said },
            models::Error::Runtime { .. } => Self::NotReady { said },
            models::Error::Damaged { .. } | models::Error::Run(_) | models::Error::Io { .. } => {
                Self::Failed(said)
            }
            // All others are about what the caller has sent.
            _ => Self::Invalid(said),
        }
    }
}

impl From<registry::Error> for ServingError {
    fn from(error: registry::Error) -> Self {
        models::Error::from(error).into()
    }
}

impl From<serving_host::Error> for ServingError {
    fn from(error: serving_host::Error) -> Self {
        match error {
            serving_host::Error::Unavailable(said) => Self::NotReady { said },
            serving_host::Error::Failed(why) => Self::Failed(why),
        }
    }
}
