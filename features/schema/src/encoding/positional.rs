//! A large field of a tagged type, which the names of fields would multiply: `#[serde(with = "schema::positional")]`.
//!
//! A format with names gets it as bytes of postcard, so the types in it cannot gain a field. Postcard writes it as
//! it does without the attribute.

use super::added::is_postcard;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};

pub fn serialize<T: Serialize, S: Serializer>(field: &T, to: S) -> Result<S::Ok, S::Error> {
    if is_postcard::<S::Error>() {
        return field.serialize(to);
    }
    to.serialize_bytes(&postcard::to_vec(field).map_err(<S::Error as ser::Error>::custom)?)
}

pub fn deserialize<'de, T: Deserialize<'de>, D: Deserializer<'de>>(from: D) -> Result<T, D::Error> {
    if is_postcard::<D::Error>() {
        return T::deserialize(from);
    }
    postcard::from_bytes(<&[u8]>::deserialize(from)?).map_err(de::Error::custom)
}

/// Such a field that is also [`added`](crate::added).
pub mod added {
    use super::{Deserialize, Deserializer, Serialize, Serializer, is_postcard};

    pub fn serialize<T: Serialize, S: Serializer>(field: &T, to: S) -> Result<S::Ok, S::Error> {
        if is_postcard::<S::Error>() { to.serialize_unit() } else { super::serialize(field, to) }
    }

    pub fn deserialize<'de, T: Deserialize<'de> + Default, D: Deserializer<'de>>(
        from: D,
    ) -> Result<T, D::Error> {
        if is_postcard::<D::Error>() { Ok(T::default()) } else { super::deserialize(from) }
    }
}
