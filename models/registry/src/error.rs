//! Why the registry refuses something.

/// One line each; the variant is what a service maps to a status.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// A name that cannot be a folder, a label and a key. Manifests are where names are written.
    #[error("manifest.toml: {0}")]
    Name(String),
    /// Past a stated limit.
    #[error("{0}")]
    Limit(String),
    #[error("{0}")]
    NotFound(String),
    /// The model is known, and this version is not.
    #[error("{0}")]
    UnknownVersion(String),
    /// A request that no state would allow.
    #[error("{0}")]
    Invalid(String),
    /// A step that the state of the version does not allow.
    #[error("{0}")]
    Illegal(String),
    /// A step that only a closed gate keeps from being taken.
    #[error("{0}; let it run in shadow, or use --force with a --reason")]
    Gate(String),
}
