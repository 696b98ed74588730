//! A key with its hash: what is looked for in several places is hashed once.

use siphasher::sip::SipHasher13;
use std::hash::Hasher as _;

#[derive(Clone, Copy, Debug)]
pub struct Key<'a> {
    bytes: &'a [u8],
    hash: u64,
}

impl<'a> Key<'a> {
    pub fn of(bytes: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        let bytes = bytes.as_ref();
        Self { bytes, hash: hash_of(bytes) }
    }

    /// A key of which the hash is known.
    pub(crate) fn hashed(bytes: &'a [u8], hash: u64) -> Self {
        Self { bytes, hash }
    }

    pub fn bytes(self) -> &'a [u8] {
        self.bytes
    }

    pub fn hash(self) -> u64 {
        self.hash
    }
}

/// The same on every node and in every run: whatever is made of it may be compared.
///
/// Snapshots store these hashes, so they must never change, which the standard library's hashers do not promise.
#[inline]
pub fn hash_of(bytes: &[u8]) -> u64 {
    let mut hasher = SipHasher13::new();
    hasher.write_u64(bytes.len() as u64);
    hasher.write(bytes);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    #[test]
    fn hashes_are_those_that_released_snapshots_store() {
        let hashes = ["", "r17", "工商银行 2026-0001"].map(|key| super::hash_of(key.as_bytes()));
        assert_eq!(hashes, [0xbd60_acb6_58c7_9e45, 0x0a6a_ab4e_292f_0353, 0xcc50_3182_285a_e0bb]);
    }
}
