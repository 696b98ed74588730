//! SHA-256 of what every event passes through. On a processor without instructions for it, ring's takes three fifths
//! of the time of sha2's.

use ring::digest::{Context, SHA256};

pub(crate) fn begin() -> Context {
    Context::new(&SHA256)
}

/// The first bytes of the hash.
pub(crate) fn finish<const BYTES: usize>(hash: Context) -> [u8; BYTES] {
    const { assert!(BYTES <= ring::digest::SHA256_OUTPUT_LEN) };
    hash.finish().as_ref().first_chunk().copied().unwrap_or([0; BYTES])
}
