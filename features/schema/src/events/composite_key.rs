//! One key made of several, under which the feature store keeps the records that have all of them.

use sha2::{Digest as _, Sha256};

use crate::hex;

pub const PARTS_MAX: usize = 4;
/// What stands between the parts in a view's text.
pub const SEPARATOR: &str = ", ";
const PREFIX: &str = "hearth.key:";
/// A key has a digest of its first part, by which an erasure finds it, and one of all parts.
const FIRST_BYTES: usize = 8;
const ALL_BYTES: usize = 12;

/// The parts of a list in a view's text.
pub fn split(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim)
}

/// Each part is hashed after its length, so it may contain anything.
fn digest(parts: &[impl AsRef<str>], bytes: usize) -> String {
    let mut hash = Sha256::new();
    for part in parts.iter().map(AsRef::as_ref) {
        hash.update(format!("{}:{part}", part.len()));
    }
    hex::encode(&hash.finalize()[..bytes])
}

/// What all keys with this first part begin with.
pub fn prefix_of(first: &str) -> String {
    format!("{PREFIX}{}", digest(&[first], FIRST_BYTES))
}

/// Snapshots hold the result, so it must not change.
pub fn join(parts: &[impl AsRef<str>]) -> String {
    prefix_of(parts.first().map_or("", AsRef::as_ref)) + &digest(parts, ALL_BYTES)
}

/// Takes the place of an erased key, whose digest would still tell where the person has been.
pub fn erased(slot: usize) -> String {
    format!("{PREFIX}erased:{slot}")
}

/// [`join`] of SQL expressions; NULL if one of them is. A single one is the key itself.
pub fn join_sql(parts: &[String]) -> String {
    if let [only] = parts {
        return only.clone();
    }
    let parts: Vec<_> = parts.iter().map(|it| format!("strlen({it}) || ':' || {it}")).collect();
    let digest = |text: &str, bytes: usize| format!("left(sha256({text}), {})", 2 * bytes);
    let first = digest(parts.first().map_or("NULL", String::as_str), FIRST_BYTES);
    format!("('{PREFIX}' || {first} || {})", digest(&parts.join(" || "), ALL_BYTES))
}

/// Such a key has a slot among the entities of its first part, but is no entity that could be listed or scored.
pub fn is_joined(key: &str) -> bool {
    key.starts_with(PREFIX)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn parts_with_any_separator_make_keys_of_their_own() {
        let mut keys = BTreeSet::new();
        for sign in ["", ",", ", ", ":", "/", "|", "\0", "1:", "3:", "：", &"x".repeat(1000)] {
            let (first, second) = (format!("a{sign}b"), format!("b{sign}c"));
            for key in [join(&[first.as_str(), "c"]), join(&["a", second.as_str()])] {
                assert!(is_joined(&key) && crate::is_entity_key(&key), "{key}");
                assert!(keys.insert(key), "{sign}");
            }
        }
    }

    #[test]
    fn a_key_stays_as_it_is_stored() {
        assert_eq!(join(&["7", "东区"]), "hearth.key:3d5f0fd838606f1f6a8737f14c3df4a20026448f");
    }
}
