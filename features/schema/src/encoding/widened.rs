//! A `u16` that a release stored as a `u8`, with values from 128 on: `#[serde(with = "schema::widened")]`.
//!
//! Postcard writes smaller values alike in both types. Here, every value that the release used keeps its one byte.

use super::added::is_postcard;
use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;

/// The number follows as a `u16`. No release has stored this byte.
const ESCAPE: u8 = 254;

pub fn serialize<S: Serializer>(number: &u16, to: S) -> Result<S::Ok, S::Error> {
    match u8::try_from(*number) {
        _ if !is_postcard::<S::Error>() => number.serialize(to),
        Ok(byte) if byte != ESCAPE => byte.serialize(to),
        _ => (ESCAPE, number).serialize(to),
    }
}

pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<u16, D::Error> {
    if is_postcard::<D::Error>() {
        from.deserialize_tuple(2, Escaped)
    } else {
        u16::deserialize(from)
    }
}

struct Escaped;

impl<'de> Visitor<'de> for Escaped {
    type Value = u16;

    fn expecting(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("a byte, or an escape and a number")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut parts: A) -> Result<u16, A::Error> {
        let number = match parts.next_element::<u8>()? {
            Some(ESCAPE) => parts.next_element()?,
            byte => byte.map(u16::from),
        };
        number.ok_or_else(|| A::Error::invalid_length(0, &self))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Stored(#[serde(with = "crate::widened")] u16, u8);

    #[test]
    fn a_byte_stays_a_byte_and_larger_numbers_lead_back() {
        assert_eq!(postcard::to_vec(&Stored(255, 7)).unwrap(), [255, 7]);
        for number in [0, 127, 128, 254, 255, 256, u16::MAX] {
            let bytes = postcard::to_vec(&Stored(number, 7)).unwrap();
            assert_eq!(postcard::from_bytes::<Stored>(&bytes).unwrap(), Stored(number, 7));
        }
    }
}
