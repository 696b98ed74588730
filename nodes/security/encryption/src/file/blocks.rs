//! The blocks of a file, by position.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use parking_lot::Mutex;

use super::{BLOCK_BYTES, Block, FileKey, SEALED_BYTES, place_of};

/// Opens blocks, and keeps the newest one: who reads small pieces in order opens each block once.
pub(super) struct Blocks {
    pub(super) key: FileKey,
    recent: Mutex<Option<(u32, Vec<u8>)>>,
}

impl Blocks {
    pub(super) fn new(key: FileKey) -> Self {
        Self { key, recent: Mutex::default() }
    }

    /// Fills a buffer with what a block has from `within` on; gives how much.
    pub(super) fn copy(
        &self,
        file: &File,
        number: u32,
        within: usize,
        buffer: &mut [u8],
    ) -> io::Result<usize> {
        let mut recent = self.recent.lock();
        let plain = match &mut *recent {
            Some((held, plain)) if *held == number => plain,
            other => &mut other.insert((number, self.load(file, number)?.plain)).1,
        };
        let from = plain.get(within..).unwrap_or_default();
        let count = buffer.len().min(from.len());
        buffer[..count].copy_from_slice(&from[..count]);
        Ok(count)
    }

    pub(super) fn load(&self, file: &File, number: u32) -> io::Result<Block> {
        let mut block = vec![0; SEALED_BYTES];
        let read = read_at(file, &mut block, place_of(number))?;
        block.truncate(read);
        Ok(self.key.open(number, block)?)
    }

    /// After a cut another block may come to the place.
    pub(super) fn forget(&self) {
        self.recent.lock().take();
    }
}

/// The block that a byte lies in, and where in it.
pub(super) fn place_in(offset: u64) -> (u32, usize) {
    let number = offset / BLOCK_BYTES as u64;
    // Past the largest file nothing is found.
    (u32::try_from(number).unwrap_or(u32::MAX), (offset % BLOCK_BYTES as u64) as usize)
}

/// Fills as much of the buffer as the file has from `offset` on.
pub(super) fn read_at(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    let mut filled = 0;
    while filled < buffer.len() {
        match file.read_at(&mut buffer[filled..], offset + filled as u64) {
            Ok(0) => break,
            Ok(read) => filled += read,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(filled)
}
