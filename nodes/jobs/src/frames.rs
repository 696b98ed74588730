//! A child's input: the header, the job and each file, every one behind its length.

use crate::Limits;
use serde::{Deserialize, Serialize};
use std::io::{self, Read, Write};

#[derive(Serialize, Deserialize)]
pub(crate) struct Header {
    pub(crate) limits: Limits,
    pub(crate) keeps_priority: bool,
    pub(crate) files: usize,
}

pub(crate) fn write(to: &mut impl Write, frame: &[u8]) -> io::Result<()> {
    to.write_all(&frame.len().to_le_bytes())?;
    to.write_all(frame)
}

pub(crate) fn read(from: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut length = [0; size_of::<usize>()];
    from.read_exact(&mut length)?;
    let mut frame = vec![0; usize::from_le_bytes(length)];
    from.read_exact(&mut frame)?;
    Ok(frame)
}
