//! What a bench is told by the environment: how large it is.
#![expect(clippy::disallowed_methods, reason = "criterion is told in the same way")]

use anyhow::Context as _;

/// The number that a variable has; nothing where it is not set.
pub fn asked(name: &str) -> anyhow::Result<Option<u32>> {
    std::env::var(name).ok().map(|text| text.parse().with_context(|| name.to_owned())).transpose()
}

/// The path in a variable, if it is set.
pub fn asked_path(name: &str) -> Option<std::path::PathBuf> {
    std::env::var_os(name).map(Into::into)
}
