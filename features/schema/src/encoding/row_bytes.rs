//! Lists of bytes, copied whole: `#[serde(with)]`. Serde goes through them one by one; postcard writes both the same.

use serde::{Deserialize as _, Deserializer, Serialize, Serializer};

struct Whole<'a>(&'a [u8]);

impl Serialize for Whole<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_bytes(self.0)
    }
}

pub fn serialize<S: Serializer>(rows: &[Vec<u8>], to: S) -> Result<S::Ok, S::Error> {
    to.collect_seq(rows.iter().map(|row| Whole(row)))
}

pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Vec<u8>>, D::Error> {
    Ok(Vec::<&[u8]>::deserialize(from)?.into_iter().map(<[u8]>::to_vec).collect())
}

#[cfg(test)]
mod tests {
    #[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
    struct Rows(#[serde(with = "super")] Vec<Vec<u8>>);

    #[test]
    fn the_bytes_are_those_of_lists() {
        let rows = Rows(vec![vec![], vec![0, 255], vec![7; 300]]);
        let bytes = postcard::to_vec(&rows).unwrap();
        assert_eq!(bytes, postcard::to_vec(&rows.0).unwrap());
        assert_eq!(postcard::from_bytes(&bytes), Ok(rows));
    }
}
