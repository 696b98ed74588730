//! Public data that lie outside the project. See their README for sources and licences.

use std::path::Path;

/// A file of `oracles`, or nothing, with a word on why, where it is missing.
#[expect(clippy::disallowed_methods, reason = "where the data are is no setting of the program")]
pub(crate) fn oracle(name: &str) -> Option<String> {
    let folder = std::env::var_os("HEARTH_DATA").map_or_else(
        || Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/data"),
        Into::into,
    );
    let path = folder.join("oracles").join(name);
    let text = std::fs::read_to_string(&path).ok();
    if text.is_none() {
        eprintln!("skipped: {} is missing; set HEARTH_DATA to its folder", path.display());
    }
    text
}
