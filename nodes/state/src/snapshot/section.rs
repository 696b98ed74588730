//! A named part of a snapshot, with a version of its own.
//!
//! ```text
//! length of the name (1 byte), name, version (1 byte), blocks: length (4 bytes, little endian), bytes
//! ```
//! A block of length 0 ends a section, a name of length 0 the snapshot.

use serde::{Deserialize, Serialize};
use std::io::{Error, ErrorKind, Read, Result, Write};

const BLOCK_BYTES: usize = 1 << 20;
/// A section's length is not stored. One that passes the first size gets address space of the second, which costs no
/// memory until it is written, so that it is not copied each time that it doubles.
const LARGE_BYTES: usize = 16 << 20;
const RESERVED_BYTES: usize = 2 << 30;

pub(crate) fn encode<T: Serialize + ?Sized>(part: &T, to: &mut dyn Write) -> Result<()> {
    schema::stream::write(to, part)
}

pub(crate) fn damaged(what: impl std::fmt::Display) -> Error {
    Error::new(ErrorKind::InvalidData, format!("snapshot of the state: {what}"))
}

pub(crate) fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8], name: &str) -> Result<T> {
    postcard::from_bytes(bytes).map_err(|error| damaged(format!("{name}: {error}")))
}

/// Its number is the version of a section.
#[derive(Clone, Copy)]
pub(crate) enum Encoding {
    /// Postcard. It has only the fields that were released; see [`schema::added`].
    Positional = 1,
    /// MessagePack with the names of fields and variants. A type in it can gain a field that has a default.
    Tagged = 2,
}

pub(crate) mod tagged {
    use super::{Deserialize, Encoding, Error, Result, Section, Serialize, Write, damaged};

    pub(crate) fn encode<T: Serialize>(part: &T, to: &mut dyn Write) -> Result<()> {
        rmp_serde::encode::write_named(to, part).map_err(Error::other)
    }

    /// Also reads a section that was written before it became tagged.
    pub(crate) fn decode<'a, T: Deserialize<'a>>(section: &'a Section) -> Result<T> {
        let Section { name, version, bytes } = section;
        if *version == Encoding::Positional as u8 {
            return super::decode(bytes, name);
        }
        rmp_serde::from_slice(bytes).map_err(|error| damaged(format!("{name}: {error}")))
    }
}

/// Cuts what is written into blocks.
struct Blocks<'a> {
    to: &'a mut dyn Write,
    block: Vec<u8>,
}

impl Blocks<'_> {
    fn put_block(&mut self) -> Result<()> {
        self.to.write_all(&(self.block.len() as u32).to_le_bytes())?;
        self.to.write_all(&self.block)?;
        self.block.clear();
        Ok(())
    }
}

impl Write for Blocks<'_> {
    fn write(&mut self, bytes: &[u8]) -> Result<usize> {
        let taken = bytes.len().min(BLOCK_BYTES - self.block.len());
        self.block.extend_from_slice(bytes.get(..taken).unwrap_or_default());
        if self.block.len() == BLOCK_BYTES {
            self.put_block()?;
        }
        Ok(taken)
    }

    fn flush(&mut self) -> Result<()> {
        Ok(())
    }
}

/// Writes a section.
pub(crate) fn put(
    to: &mut dyn Write,
    (name, version): (&str, u8),
    content: impl FnOnce(&mut dyn Write) -> Result<()>,
) -> Result<()> {
    to.write_all(&[name.len() as u8])?;
    to.write_all(name.as_bytes())?;
    to.write_all(&[version])?;
    let mut blocks = Blocks { to, block: Vec::with_capacity(BLOCK_BYTES) };
    content(&mut blocks)?;
    if !blocks.block.is_empty() {
        blocks.put_block()?;
    }
    blocks.put_block()
}

/// Ends the snapshot.
pub(crate) fn end(to: &mut dyn Write) -> Result<()> {
    to.write_all(&[0])
}

/// A section as it is read.
pub(crate) struct Section {
    pub(crate) name: String,
    pub(crate) version: u8,
    pub(crate) bytes: Vec<u8>,
}

impl Section {
    /// The next one; none at the end.
    pub(crate) fn next(from: &mut dyn Read) -> Result<Option<Self>> {
        let [length] = exactly(from)?;
        if length == 0 {
            return Ok(None);
        }
        let mut name = vec![0; usize::from(length)];
        from.read_exact(&mut name)?;
        let name = String::from_utf8_lossy(&name).into_owned();
        let [version] = exactly(from)?;
        let mut bytes = Vec::new();
        loop {
            let length = u32::from_le_bytes(exactly(from)?);
            if length == 0 {
                return Ok(Some(Self { name, version, bytes }));
            }
            let before = bytes.len();
            if before == LARGE_BYTES {
                // Without the address space it grows as usual.
                drop(bytes.try_reserve_exact(RESERVED_BYTES));
            }
            from.take(u64::from(length)).read_to_end(&mut bytes)?;
            if bytes.len() - before != length as usize {
                return Err(Error::new(ErrorKind::UnexpectedEof, format!("{name} is cut off")));
            }
        }
    }
}

fn exactly<const COUNT: usize>(from: &mut dyn Read) -> Result<[u8; COUNT]> {
    let mut bytes = [0; COUNT];
    from.read_exact(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tagged_type_can_gain_a_field() {
        #[derive(Serialize)]
        struct Old {
            count: u8,
        }
        #[derive(Serialize, Deserialize)]
        struct New {
            #[serde(default, with = "schema::added")]
            note: Option<String>,
            count: u8,
        }
        let mut bytes = Vec::new();
        tagged::encode(&[Old { count: 7 }], &mut bytes).unwrap();
        let section = |version, bytes| Section { name: "test".to_owned(), version, bytes };
        assert_eq!(tagged::decode::<u8>(&section(1, vec![200])).unwrap(), 200);
        let [New { note, count }] = tagged::decode(&section(2, bytes)).unwrap();
        assert_eq!((note, count), (None, 7));

        let new = New { note: Some("kept".to_owned()), count: 7 };
        let (mut positional, mut named) = (Vec::new(), Vec::new());
        encode(&new, &mut positional).unwrap();
        tagged::encode(&new, &mut named).unwrap();
        assert_eq!(positional, postcard::to_vec(&Old { count: 7 }).unwrap());
        let read = |version, bytes| tagged::decode::<New>(&section(version, bytes)).unwrap().note;
        assert_eq!((read(1, positional), read(2, named)), (None, new.note));
    }

    #[test]
    fn what_is_written_is_read() {
        let long = vec![7; 2 * BLOCK_BYTES + 5];
        let mut bytes = Vec::new();
        put(&mut bytes, ("empty", 1), |_| Ok(())).unwrap();
        put(&mut bytes, ("long", 3), |to| to.write_all(&long)).unwrap();
        end(&mut bytes).unwrap();
        let mut from = bytes.as_slice();
        let empty = Section::next(&mut from).unwrap().unwrap();
        assert_eq!((empty.name.as_str(), empty.version, empty.bytes.len()), ("empty", 1, 0));
        let read = Section::next(&mut from).unwrap().unwrap();
        assert_eq!((read.name.as_str(), read.version), ("long", 3));
        assert!(read.bytes == long);
        assert!(Section::next(&mut from).unwrap().is_none() && from.is_empty());
        let mut cut = &bytes[..bytes.len() - 10];
        Section::next(&mut cut).unwrap();
        assert!(Section::next(&mut cut).is_err());
    }
}
