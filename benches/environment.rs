//! What a bench is told by the environment: how large it is, and where its table goes.
#![expect(clippy::disallowed_methods, reason = "criterion is told in the same way")]

use anyhow::Context as _;
use std::path::Path;

/// The number that a variable has; nothing where it is not set.
pub fn asked(name: &str) -> anyhow::Result<Option<u32>> {
    std::env::var(name).ok().map(|text| text.parse().with_context(|| name.to_owned())).transpose()
}

/// Keeps a table beside criterion's figures, for `summary`.
pub fn keep(file: &str, text: &str) -> anyhow::Result<()> {
    let Some(folder) = std::env::var_os("CRITERION_HOME") else { return Ok(()) };
    std::fs::create_dir_all(&folder)?;
    Ok(std::fs::write(Path::new(&folder).join(file), text)?)
}
