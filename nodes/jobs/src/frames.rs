//! Messages between a node and its children, each behind its length.

use serde::Serialize;
use serde::de::DeserializeOwned;
use std::io::{self, BufWriter, Read, Write};

const BUFFER_BYTES: usize = 64 << 10;

pub(crate) fn write(to: &mut impl Write, frame: &[u8]) -> io::Result<()> {
    to.write_all(&frame.len().to_le_bytes())?;
    to.write_all(frame)
}

pub fn read(from: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut length = [0; size_of::<usize>()];
    from.read_exact(&mut length)?;
    let mut frame = vec![0; usize::from_le_bytes(length)];
    from.read_exact(&mut frame)?;
    Ok(frame)
}

/// Writes a value as one frame, without a copy of it in memory.
pub fn send(to: impl Write, value: &impl Serialize) -> io::Result<()> {
    let length = postcard::serialized_size(value).map_err(io::Error::other)?;
    let mut to = BufWriter::with_capacity(BUFFER_BYTES.min(length + size_of::<usize>()), to);
    to.write_all(&length.to_le_bytes())?;
    schema::stream::write(&mut to, value)?;
    to.flush()
}

pub fn receive<T: DeserializeOwned>(from: &mut impl Read) -> io::Result<T> {
    decode(&read(from)?).map(|(value, _)| value)
}

/// The value at the beginning of a frame, and the rest.
pub fn decode<T: DeserializeOwned>(frame: &[u8]) -> io::Result<(T, &[u8])> {
    postcard::take_from_bytes(frame).map_err(io::Error::other)
}
