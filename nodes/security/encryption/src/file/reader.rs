//! Reads a whole file, sealed or not, at any place.

use std::fs::File;
use std::io::{self, Read};

use super::blocks::{Blocks, place_in, read_at};
use super::{BLOCK_BYTES, FileKey, HEAD_BYTES, LAST, SEALED_BYTES, is_sealed, place_of};
use crate::error::Error;
use crate::keyring::Keyring;

/// What was written, whether it lies sealed on the disk or not. The open file stays readable after
/// another one has taken its name.
#[derive(derive_more::Debug)]
#[debug("Reader({} bytes, data key {:?})", self.size, self.key())]
pub struct Reader {
    file: File,
    blocks: Option<Blocks>,
    size: u64,
    /// Where [`Read`] goes on.
    at: u64,
}

impl Reader {
    /// A sealed file is known by its beginning. One that was cut off is refused here.
    pub fn open(file: File, keyring: Option<&Keyring>, context: &str) -> io::Result<Self> {
        let mut head = [0; HEAD_BYTES];
        let read = read_at(&file, &mut head, 0)?;
        if !is_sealed(&head[..read]) {
            return Self::plain(file);
        }
        if read < HEAD_BYTES {
            return Err(Error::damaged(0, "it ends too early").into());
        }
        let blocks = Blocks::new(FileKey::of(keyring, &head, context)?);
        let body = file.metadata()?.len().saturating_sub(HEAD_BYTES as u64);
        let last = body.div_ceil(SEALED_BYTES as u64).saturating_sub(1);
        let last = u32::try_from(last).ok().filter(|last| *last < LAST).ok_or(Error::TooLong)?;
        let end = blocks.load(&file, last)?;
        if !end.is_last {
            return Err(Error::damaged(place_of(last + 1), "it ends too early").into());
        }
        let size = u64::from(last) * BLOCK_BYTES as u64 + end.plain.len() as u64;
        Ok(Self { file, blocks: Some(blocks), size, at: 0 })
    }

    /// A file that is taken as it is, whatever it begins with.
    pub fn plain(file: File) -> io::Result<Self> {
        let size = file.metadata()?.len();
        Ok(Self { file, blocks: None, size, at: 0 })
    }

    /// Bytes that were written; the file on the disk is larger where it is sealed.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// The data key that the file hangs on.
    pub fn key(&self) -> Option<u32> {
        self.blocks.as_ref().map(|blocks| blocks.key.number)
    }

    /// Fills as much of the buffer as there is from `offset` on.
    pub fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let Some(blocks) = &self.blocks else { return read_at(&self.file, buffer, offset) };
        let mut filled = 0;
        while filled < buffer.len() && offset + (filled as u64) < self.size {
            let (number, within) = place_in(offset + filled as u64);
            match blocks.copy(&self.file, number, within, &mut buffer[filled..])? {
                // A block that is marked as the last one and is not.
                0 => return Err(Error::damaged(place_of(number), "a block is too short").into()),
                read => filled += read,
            }
        }
        Ok(filled)
    }
}

impl Read for Reader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.read_at(buffer, self.at)?;
        self.at += read as u64;
        Ok(read)
    }
}
