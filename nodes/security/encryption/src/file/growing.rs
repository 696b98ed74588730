//! A file that comes in pieces, is cut where it is damaged, and goes on, in this run or a later one.

use std::fmt;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use super::blocks::{Blocks, place_in, read_at};
use super::{BLOCK_BYTES, FileKey, HEAD_BYTES, LAST, SEALED_BYTES, is_sealed, number, place_of};
use crate::keyring::Keyring;

pub struct Growing {
    file: File,
    sealed: Option<Sealed>,
    /// Of a file that is not sealed.
    size: u64,
}

struct Sealed {
    blocks: Blocks,
    /// Whole blocks on the disk, none of them marked as the last.
    written: u32,
    /// What comes after them. It is lost with the process and fetched again.
    tail: Vec<u8>,
}

impl fmt::Debug for Growing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = self.sealed.as_ref().map(|sealed| sealed.blocks.key.number);
        write!(f, "Growing({} bytes, data key {key:?})", self.size())
    }
}

impl Growing {
    /// Goes on with what the file has if it lies there as it would be written now, else begins anew.
    pub fn open(file: File, keyring: Option<&Keyring>, context: &str) -> io::Result<Self> {
        let mut head = [0; HEAD_BYTES];
        let read = read_at(&file, &mut head, 0)?;
        let current = keyring.and_then(|keyring| Some((keyring, keyring.current()?)));
        let Some((keyring, current)) = current else {
            if is_sealed(&head[..read]) {
                file.set_len(0)?;
            }
            let size = file.metadata()?.len();
            return Ok(Self { file, sealed: None, size });
        };
        let known = (read == HEAD_BYTES && is_sealed(&head))
            .then(|| FileKey::of(Some(keyring), &head, context).ok())
            .flatten();
        let known = known.filter(|key| key.number == current);
        let (key, written) = if let Some(key) = known {
            (key, whole_blocks(&file)?)
        } else {
            let (key, head) = FileKey::new(keyring, current, context)?;
            file.set_len(0)?;
            file.write_all_at(&head, 0)?;
            (key, 0)
        };
        file.set_len(place_of(written))?;
        let sealed = Sealed { blocks: Blocks::new(key), written, tail: Vec::new() };
        Ok(Self { file, sealed: Some(sealed), size: 0 })
    }

    pub fn size(&self) -> u64 {
        match &self.sealed {
            None => self.size,
            Some(sealed) => sealed.on_disk() + sealed.tail.len() as u64,
        }
    }

    pub fn file(&self) -> &File {
        &self.file
    }

    /// Goes on with a copy of the file.
    pub fn exchange(&mut self, copy: File) {
        self.file = copy;
    }

    pub fn append(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        let Some(sealed) = &mut self.sealed else {
            self.file.write_all_at(bytes, self.size)?;
            self.size += bytes.len() as u64;
            return Ok(());
        };
        while !bytes.is_empty() {
            if sealed.tail.len() == BLOCK_BYTES {
                sealed.put(&self.file, false)?;
            }
            let (now, rest) = bytes.split_at(bytes.len().min(BLOCK_BYTES - sealed.tail.len()));
            sealed.tail.extend_from_slice(now);
            bytes = rest;
        }
        Ok(())
    }

    /// Fills as much of the buffer as there is from `offset` on.
    pub fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        let Some(sealed) = &self.sealed else { return read_at(&self.file, buffer, offset) };
        let mut filled = 0;
        while filled < buffer.len() {
            let (number, within) = place_in(offset + filled as u64);
            let rest = &mut buffer[filled..];
            let read = if number < sealed.written {
                sealed.blocks.copy(&self.file, number, within, rest)?
            } else {
                let from = offset + filled as u64 - sealed.on_disk();
                let from = usize::try_from(from).ok().and_then(|from| sealed.tail.get(from..));
                let from = from.unwrap_or_default();
                let count = rest.len().min(from.len());
                rest[..count].copy_from_slice(&from[..count]);
                count
            };
            if read == 0 {
                break;
            }
            filled += read;
        }
        Ok(filled)
    }

    /// Forgets what comes after `size`, and more where the block with the new end is damaged. Gives the
    /// size it has now.
    pub fn cut(&mut self, size: u64) -> io::Result<u64> {
        if size >= self.size() {
            return Ok(self.size());
        }
        let Some(sealed) = &mut self.sealed else {
            self.file.set_len(size)?;
            self.size = size;
            return Ok(size);
        };
        if size >= sealed.on_disk() {
            sealed.tail.truncate((size - sealed.on_disk()) as usize);
            return Ok(size);
        }
        let (number, within) = place_in(size);
        let kept = if within == 0 { None } else { sealed.blocks.load(&self.file, number).ok() };
        sealed.tail = kept.map_or_else(Vec::new, |block| block.plain);
        sealed.tail.truncate(within);
        sealed.written = number;
        sealed.blocks.forget();
        self.file.set_len(place_of(number))?;
        Ok(self.size())
    }

    /// Marks the end; from now on a [`super::Reader`] takes it.
    pub fn finish(mut self) -> io::Result<File> {
        if let Some(sealed) = &mut self.sealed {
            if sealed.tail.is_empty() && sealed.written > 0 {
                sealed.tail = sealed.blocks.load(&self.file, sealed.written - 1)?.plain;
                sealed.written -= 1;
            }
            let end = sealed.put(&self.file, true)?;
            self.file.set_len(end)?;
        }
        Ok(self.file)
    }
}

impl Sealed {
    /// Bytes in the blocks on the disk.
    fn on_disk(&self) -> u64 {
        u64::from(self.written) * BLOCK_BYTES as u64
    }

    /// Writes the tail as the next block; gives where it ends.
    fn put(&mut self, file: &File, is_last: bool) -> io::Result<u64> {
        let block = self.blocks.key.seal(self.written, is_last, &self.tail)?;
        let place = place_of(self.written);
        file.write_all_at(&block, place)?;
        self.written += 1;
        self.tail.clear();
        Ok(place + block.len() as u64)
    }
}

/// How many blocks of an earlier run go on to count: one that is marked as the last, or that is cut off,
/// comes again.
fn whole_blocks(file: &File) -> io::Result<u32> {
    let body = file.metadata()?.len().saturating_sub(HEAD_BYTES as u64);
    let whole = u32::try_from(body / SEALED_BYTES as u64).unwrap_or(0);
    let Some(end) = whole.checked_sub(1) else { return Ok(0) };
    let mut head = [0; 4];
    read_at(file, &mut head, place_of(end))?;
    Ok(if number(&head) & LAST == 0 { whole } else { end })
}
