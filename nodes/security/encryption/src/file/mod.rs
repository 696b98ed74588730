//! Sealed files that are read in pieces, and that go on after they were cut.
//!
//! Head: `"HSEALED\n", version u8, algorithm u8, key u32, check of the key [4], salt [16]`, and the first
//! four bytes of the SHA-256 of all this. Then blocks of 64 KiB, the last one shorter: `number u32` with
//! its top bit set in the last block, `random [8]`, sealed bytes, `tag [16]`. Little endian. Number and
//! random bytes are the nonce; what the file stands for is the associated data, and not in the file.

mod blocks;
mod growing;
mod reader;
mod writer;

pub use growing::Growing;
pub use reader::Reader;
pub use writer::Writer;

use std::fs::File;
use std::io;

use ring::aead::{Aad, LessSafeKey, NONCE_LEN, Nonce};
use ring::digest::{SHA256, digest};

use blocks::read_at;

use crate::error::Error;
use crate::keyring::{ALGORITHM, CHECK_BYTES, Keyring, SALT_BYTES, random};

const MAGIC: &[u8; 8] = b"HSEALED\n";
const VERSION: u8 = 1;
const PURPOSE: &[u8] = b"hearth file";
const CHECK_AT: usize = MAGIC.len() + 1 + 1 + 4;
const SALT_AT: usize = CHECK_AT + CHECK_BYTES;
const SUM_AT: usize = SALT_AT + SALT_BYTES;
const HEAD_BYTES: usize = SUM_AT + 4;
const TAG_BYTES: usize = 16;
const BLOCK_BYTES: usize = 64 << 10;
/// A whole block on the disk.
const SEALED_BYTES: usize = NONCE_LEN + BLOCK_BYTES + TAG_BYTES;
/// In the number of the last block.
const LAST: u32 = 1 << 31;

/// Whether a file begins as sealed ones do.
pub fn is_sealed(beginning: &[u8]) -> bool {
    beginning.starts_with(MAGIC)
}

/// The data key that a file hangs on, also where nobody has it; none if it lies open.
pub fn key_of(file: &File) -> io::Result<Option<u32>> {
    let mut head = [0; CHECK_AT];
    let read = read_at(file, &mut head, 0)?;
    Ok((read == CHECK_AT && is_sealed(&head)).then(|| number(&head[MAGIC.len() + 2..])))
}

/// Where a block begins on the disk.
fn place_of(number: u32) -> u64 {
    HEAD_BYTES as u64 + u64::from(number) * SEALED_BYTES as u64
}

/// The key of one file.
struct FileKey {
    number: u32,
    key: LessSafeKey,
    context: Box<[u8]>,
}

struct Block {
    plain: Vec<u8>,
    is_last: bool,
}

impl FileKey {
    /// A key for a new file, and how the file begins.
    fn new(
        keyring: &Keyring,
        number: u32,
        context: &str,
    ) -> Result<(Self, [u8; HEAD_BYTES]), Error> {
        Self::with_salt(keyring, number, context, random()?)
    }

    fn with_salt(
        keyring: &Keyring,
        number: u32,
        context: &str,
        salt: [u8; SALT_BYTES],
    ) -> Result<(Self, [u8; HEAD_BYTES]), Error> {
        let (key, check) = keyring.begin(number, &salt, PURPOSE)?;
        let mut head = [0; HEAD_BYTES];
        head[..MAGIC.len()].copy_from_slice(MAGIC);
        head[MAGIC.len()] = VERSION;
        head[MAGIC.len() + 1] = ALGORITHM;
        head[MAGIC.len() + 2..CHECK_AT].copy_from_slice(&number.to_le_bytes());
        head[CHECK_AT..SALT_AT].copy_from_slice(&check);
        head[SALT_AT..SUM_AT].copy_from_slice(&salt);
        let sum = digest(&SHA256, &head[..SUM_AT]);
        head[SUM_AT..].copy_from_slice(&sum.as_ref()[..HEAD_BYTES - SUM_AT]);
        Ok((Self { number, key, context: context.as_bytes().into() }, head))
    }

    /// The key of a file that begins like this.
    fn of(
        keyring: Option<&Keyring>,
        head: &[u8; HEAD_BYTES],
        context: &str,
    ) -> Result<Self, Error> {
        let [version, algorithm] = [head[MAGIC.len()], head[MAGIC.len() + 1]];
        let sum = digest(&SHA256, &head[..SUM_AT]);
        if sum.as_ref()[..HEAD_BYTES - SUM_AT] != head[SUM_AT..] {
            return Err(Error::damaged(0, "the head of a sealed file does not match its checksum"));
        }
        if version != VERSION {
            return Err(Error::Newer { what: "version", number: version });
        }
        if algorithm != ALGORITHM {
            return Err(Error::Newer { what: "algorithm", number: algorithm });
        }
        let number = number(&head[MAGIC.len() + 2..]);
        let keyring = keyring.ok_or(Error::Locked(number))?;
        let (mut check, mut salt) = ([0; CHECK_BYTES], [0; SALT_BYTES]);
        check.copy_from_slice(&head[CHECK_AT..SALT_AT]);
        salt.copy_from_slice(&head[SALT_AT..SUM_AT]);
        let key = keyring.again(number, check, &salt, PURPOSE)?;
        Ok(Self { number, key, context: context.as_bytes().into() })
    }

    fn seal(&self, number: u32, is_last: bool, plain: &[u8]) -> Result<Vec<u8>, Error> {
        self.seal_with(number, is_last, plain, random()?)
    }

    /// The random bytes keep a block apart from another one that was cut off at the same place.
    fn seal_with(
        &self,
        number: u32,
        is_last: bool,
        plain: &[u8],
        random: [u8; NONCE_LEN - 4],
    ) -> Result<Vec<u8>, Error> {
        if number >= LAST {
            return Err(Error::TooLong);
        }
        let number = if is_last { number | LAST } else { number };
        let mut nonce = [0; NONCE_LEN];
        nonce[..4].copy_from_slice(&number.to_le_bytes());
        nonce[4..].copy_from_slice(&random);
        let mut block = Vec::with_capacity(NONCE_LEN + plain.len() + TAG_BYTES);
        block.extend(nonce);
        block.extend(plain);
        let nonce = Nonce::assume_unique_for_key(nonce);
        let aad = Aad::from(&self.context[..]);
        let tag = self.key.seal_in_place_separate_tag(nonce, aad, &mut block[NONCE_LEN..]);
        block.extend(tag.map_err(|_| Error::TooLong)?.as_ref());
        Ok(block)
    }

    /// Opens the block that has to have this number.
    fn open(&self, wanted: u32, mut block: Vec<u8>) -> Result<Block, Error> {
        let damaged = |what: String| Err(Error::damaged(place_of(wanted), what));
        if block.len() < NONCE_LEN + TAG_BYTES {
            return damaged("it ends too early".to_owned());
        }
        let found = number(&block);
        let is_last = found & LAST != 0;
        if found & !LAST != wanted {
            let found = found & !LAST;
            return damaged(format!("it has block {found} in the place of block {wanted}"));
        }
        if !is_last && block.len() < SEALED_BYTES {
            return damaged("it ends too early".to_owned());
        }
        let mut nonce = [0; NONCE_LEN];
        nonce.copy_from_slice(&block[..NONCE_LEN]);
        let nonce = Nonce::assume_unique_for_key(nonce);
        let aad = Aad::from(&self.context[..]);
        let Ok(plain) = self.key.open_within(nonce, aad, &mut block, NONCE_LEN..) else {
            return damaged("a block is not as it was sealed, or is of another file".to_owned());
        };
        let length = plain.len();
        block.truncate(length);
        Ok(Block { plain: block, is_last })
    }
}

/// The first four bytes as a number.
fn number(bytes: &[u8]) -> u32 {
    bytes.iter().take(4).rev().fold(0, |number, byte| number << 8 | u32::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::KEY_BYTES;

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().fold(String::new(), |text, byte| format!("{text}{byte:02x}"))
    }

    /// Computed by another implementation; stored data depends on it.
    #[test]
    fn version_1_of_a_file_is_what_it_was() {
        let mut bytes = [0; KEY_BYTES];
        bytes.iter_mut().zip(0..).for_each(|(byte, at)| *byte = at);
        let keyring = Keyring::new([(7, bytes)], 7).unwrap();
        let (key, head) = FileKey::with_salt(&keyring, 7, "context", [0x5a; SALT_BYTES]).unwrap();
        let block = key.seal_with(0, true, b"content", [0xa5; 8]).unwrap();
        assert_eq!(hex(&[&head[..], &block].concat()), FILE_1);
    }

    const FILE_1: &str = concat!(
        "485345414c45440a010107000000fb3ce6315a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a6dbc",
        "811000000080a5a5a5a5a5a5a5a51bf5d3ef4983d7e8d9a9c70d4fcb782b3c3a7adc7075",
        "6a",
    );
}
