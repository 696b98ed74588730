//! A field that a stored type has gained since a release wrote it by position:
//! `#[serde(default, with = "schema::added")]`.
//!
//! Postcard neither writes nor reads it, so commands, replies and old snapshots keep their bytes. Every format with
//! the names of fields has it.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::any::type_name;

/// Serde does not say which format it drives, but each has its own type of error.
pub(super) fn is_postcard<Error>() -> bool {
    type_name::<Error>().starts_with("postcard::")
}

pub fn serialize<T: Serialize, S: Serializer>(field: &T, to: S) -> Result<S::Ok, S::Error> {
    if is_postcard::<S::Error>() { to.serialize_unit() } else { field.serialize(to) }
}

pub fn deserialize<'de, T: Deserialize<'de> + Default, D: Deserializer<'de>>(
    from: D,
) -> Result<T, D::Error> {
    if is_postcard::<D::Error>() { Ok(T::default()) } else { T::deserialize(from) }
}
