//! Writes a file from its beginning to its end.

use std::io::{self, Write};

use super::{BLOCK_BYTES, FileKey};
use crate::keyring::Keyring;

/// Seals what is written, or hands it on as it is where there is no key that seals.
#[derive(derive_more::Debug)]
#[debug("Writer(data key {:?})", self.key())]
pub struct Writer<W> {
    to: W,
    sealed: Option<Sealed>,
}

struct Sealed {
    key: FileKey,
    /// Written only once more comes: the last block is marked.
    block: Vec<u8>,
    number: u32,
}

impl<W> Writer<W> {
    /// The data key that seals the file.
    pub fn key(&self) -> Option<u32> {
        self.sealed.as_ref().map(|sealed| sealed.key.number)
    }
}

impl<W: Write> Writer<W> {
    /// `context` says what the file stands for. It is opened with the same one only.
    pub fn new(mut to: W, keyring: Option<&Keyring>, context: &str) -> io::Result<Self> {
        let current = keyring.and_then(|keyring| Some((keyring, keyring.current()?)));
        let sealed = match current {
            None => None,
            Some((keyring, number)) => {
                let (key, head) = FileKey::new(keyring, number, context)?;
                to.write_all(&head)?;
                Some(Sealed { key, block: Vec::with_capacity(BLOCK_BYTES), number: 0 })
            }
        };
        Ok(Self { to, sealed })
    }

    /// Writes the end. Without it the file is refused as cut off.
    pub fn finish(mut self) -> io::Result<W> {
        if let Some(sealed) = &mut self.sealed {
            sealed.put(&mut self.to, true)?;
        }
        self.to.flush()?;
        Ok(self.to)
    }
}

impl Sealed {
    fn put(&mut self, to: &mut impl Write, is_last: bool) -> io::Result<()> {
        to.write_all(&self.key.seal(self.number, is_last, &self.block)?)?;
        self.block.clear();
        self.number += 1;
        Ok(())
    }
}

impl<W: Write> Write for Writer<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Some(sealed) = &mut self.sealed else { return self.to.write(bytes) };
        if sealed.block.len() == BLOCK_BYTES && !bytes.is_empty() {
            sealed.put(&mut self.to, false)?;
        }
        let taken = bytes.len().min(BLOCK_BYTES - sealed.block.len());
        sealed.block.extend_from_slice(&bytes[..taken]);
        Ok(taken)
    }

    /// What does not fill a block waits for more.
    fn flush(&mut self) -> io::Result<()> {
        self.to.flush()
    }
}
