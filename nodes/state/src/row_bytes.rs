//! Rows of a command, copied whole. Serde goes through a list of bytes one by one; in the log both are the same.

use serde::{Deserialize as _, Deserializer, Serialize, Serializer};

struct Whole<'a>(&'a [u8]);

impl Serialize for Whole<'_> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_bytes(self.0)
    }
}

pub(super) fn serialize<S: Serializer>(rows: &[Vec<u8>], to: S) -> Result<S::Ok, S::Error> {
    to.collect_seq(rows.iter().map(|row| Whole(row)))
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Vec<u8>>, D::Error> {
    Ok(Vec::<&[u8]>::deserialize(from)?.into_iter().map(<[u8]>::to_vec).collect())
}

#[cfg(test)]
mod tests {
    use crate::Command;

    #[test]
    fn the_bytes_are_those_of_lists() {
        let rows = vec![vec![], vec![0, 255], vec![7; 300]];
        let command = Command::UpsertRows { table: "grid".to_owned(), rows: rows.clone() };
        let bytes = command.encode();
        assert!(bytes.ends_with(&postcard::to_stdvec(&("grid", rows)).unwrap()));
        assert_eq!(Command::decode(&bytes).unwrap(), command);
    }
}
