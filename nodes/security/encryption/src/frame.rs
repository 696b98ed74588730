//! One record of a log, sealed by itself.
//!
//! `version u8, algorithm u8, key u32, check of the key [4], salt [16], count u64, sealed bytes, tag [16]`,
//! little endian. The nonce is four zeros and the count. What the frame stands for (its place) is not in
//! it: it is given again for opening.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use ring::aead::{Aad, LessSafeKey, NONCE_LEN, Nonce};

use crate::error::Error;
use crate::keyring::{ALGORITHM, CHECK_BYTES, Keyring, SALT_BYTES, random};

const VERSION: u8 = 1;
const PURPOSE: &[u8] = b"hearth frame";
const TAG_BYTES: usize = 16;
const SALT_AT: usize = 1 + 1 + 4 + CHECK_BYTES;
const COUNT_AT: usize = SALT_AT + SALT_BYTES;
const HEAD_BYTES: usize = COUNT_AT + 8;
/// What a frame has more than what is in it.
pub const FRAME_OVERHEAD_BYTES: usize = HEAD_BYTES + TAG_BYTES;
/// One salt seals no more; AES-GCM would bear a thousand times as much of our records.
const FRAMES_MAX: u64 = 1 << 32;

/// Seals the records of one log, from one opening of it to the next.
#[derive(derive_more::Debug)]
#[debug("FrameSealer({:?})", self.keyring)]
pub struct FrameSealer {
    keyring: Keyring,
    key: Mutex<Option<Arc<FrameKey>>>,
}

impl FrameSealer {
    pub fn new(keyring: Keyring) -> Self {
        Self { keyring, key: Mutex::default() }
    }

    /// What seals the next records; none where they stay open. Asked anew for each batch, so that a new
    /// data key counts at once.
    pub fn key(&self) -> Result<Option<Arc<FrameKey>>, Error> {
        let Some(current) = self.keyring.current() else { return Ok(None) };
        let mut key = self.key.lock();
        if let Some(key) = &*key
            && key.number() == current
            && key.count.load(Ordering::Relaxed) < FRAMES_MAX
        {
            return Ok(Some(Arc::clone(key)));
        }
        let fresh = Arc::new(FrameKey::new(&self.keyring, current, random()?)?);
        *key = Some(Arc::clone(&fresh));
        Ok(Some(fresh))
    }
}

/// The key of one salt. It counts what it has sealed.
#[derive(derive_more::Debug)]
#[debug("FrameKey(data key {})", self.number())]
pub struct FrameKey {
    /// All that stands before the count.
    head: [u8; COUNT_AT],
    key: LessSafeKey,
    count: AtomicU64,
}

impl FrameKey {
    fn new(keyring: &Keyring, number: u32, salt: [u8; SALT_BYTES]) -> Result<Self, Error> {
        let (key, check) = keyring.begin(number, &salt, PURPOSE)?;
        let mut head = [0; COUNT_AT];
        head[0] = VERSION;
        head[1] = ALGORITHM;
        head[2..6].copy_from_slice(&number.to_le_bytes());
        head[6..SALT_AT].copy_from_slice(&check);
        head[SALT_AT..].copy_from_slice(&salt);
        Ok(Self { head, key, count: AtomicU64::new(0) })
    }

    /// The data key's number.
    pub fn number(&self) -> u32 {
        number(&self.head)
    }

    /// The frame opens only where the same `place` is given again.
    pub fn seal(&self, place: &[u8], plain: &[u8]) -> Result<Vec<u8>, Error> {
        let count = self.count.fetch_add(1, Ordering::Relaxed).to_le_bytes();
        let mut frame = Vec::with_capacity(FRAME_OVERHEAD_BYTES + plain.len());
        frame.extend(self.head);
        frame.extend(count);
        frame.extend(plain);
        let tag = self
            .key
            .seal_in_place_separate_tag(nonce(count), Aad::from(place), &mut frame[HEAD_BYTES..])
            .map_err(|_| Error::TooLong)?;
        frame.extend(tag.as_ref());
        Ok(frame)
    }
}

fn nonce(count: [u8; 8]) -> Nonce {
    let mut nonce = [0; NONCE_LEN];
    nonce[NONCE_LEN - 8..].copy_from_slice(&count);
    Nonce::assume_unique_for_key(nonce)
}

fn number(head: &[u8]) -> u32 {
    head[2..6].iter().rev().fold(0, |number, byte| number << 8 | u32::from(*byte))
}

/// The number of the data key that a frame is sealed with; none if it is too short for one.
pub fn frame_key(frame: &[u8]) -> Option<u32> {
    (frame.len() >= FRAME_OVERHEAD_BYTES).then(|| number(frame))
}

impl Keyring {
    /// Seals a random secret with the current key, if there is one. The salt is the secret's hash, so every node
    /// makes the same frame.
    pub fn wrap(&self, place: &[u8], secret: &[u8; 32]) -> Result<Option<Vec<u8>>, Error> {
        let hash = ring::digest::digest(&ring::digest::SHA256, &[place, secret].concat());
        let mut salt = [0; SALT_BYTES];
        salt.copy_from_slice(&hash.as_ref()[..SALT_BYTES]);
        self.current().map(|key| FrameKey::new(self, key, salt)?.seal(place, secret)).transpose()
    }

    /// What was sealed for this place.
    pub fn open_frame(&self, place: &[u8], frame: &[u8]) -> Result<Vec<u8>, Error> {
        let damaged =
            || Error::damaged(0, "a sealed record is damaged or stands in the wrong place");
        let number = frame_key(frame).ok_or_else(damaged)?;
        if frame[0] != VERSION {
            return Err(Error::Newer { what: "version", number: frame[0] });
        }
        if frame[1] != ALGORITHM {
            return Err(Error::Newer { what: "algorithm", number: frame[1] });
        }
        let (mut check, mut salt, mut count) = ([0; CHECK_BYTES], [0; SALT_BYTES], [0; 8]);
        check.copy_from_slice(&frame[6..SALT_AT]);
        salt.copy_from_slice(&frame[SALT_AT..COUNT_AT]);
        count.copy_from_slice(&frame[COUNT_AT..HEAD_BYTES]);
        let key = self.again(number, check, &salt, PURPOSE)?;
        let mut bytes = frame[HEAD_BYTES..].to_vec();
        let opened = key.open_in_place(nonce(count), Aad::from(place), &mut bytes);
        let length = opened.map_err(|_| damaged())?.len();
        bytes.truncate(length);
        Ok(bytes)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;
    use crate::KEY_BYTES;

    fn keyring(current: u32) -> Keyring {
        Keyring::new([(1, [1; KEY_BYTES]), (2, [2; KEY_BYTES])], current).unwrap()
    }

    fn sealed(place: &[u8], plain: &[u8]) -> Vec<u8> {
        FrameSealer::new(keyring(1)).key().unwrap().unwrap().seal(place, plain).unwrap()
    }

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().fold(String::new(), |text, byte| format!("{text}{byte:02x}"))
    }

    /// Computed by another implementation; stored data depends on it.
    #[test]
    fn version_1_of_a_frame_is_what_it_was() {
        let mut bytes = [0; KEY_BYTES];
        bytes.iter_mut().zip(0..).for_each(|(byte, at)| *byte = at);
        let keyring = Keyring::new([(7, bytes)], 7).unwrap();
        let key = FrameKey::new(&keyring, 7, [0x5a; SALT_BYTES]).unwrap();
        key.seal(b"", b"").unwrap();
        let frame = key.seal(b"place", b"record").unwrap();
        assert_eq!(hex(&frame), FRAME_1);
        assert_eq!(keyring.open_frame(b"place", &frame).unwrap(), b"record");
    }

    const FRAME_1: &str = concat!(
        "010107000000fb3ce6315a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a01000000000000007e34",
        "2189bd637fd41a44880b2321a27228d7d160e18e",
    );

    proptest! {
        #[test]
        fn what_was_sealed_comes_back_in_its_place_only(
            place: Vec<u8>, other: Vec<u8>, plain: Vec<u8>,
        ) {
            let frame = sealed(&place, &plain);
            prop_assert_eq!(frame.len(), plain.len() + FRAME_OVERHEAD_BYTES);
            prop_assert_eq!(frame_key(&frame), Some(1));
            prop_assert_eq!(keyring(2).open_frame(&place, &frame), Ok(plain));
            if other != place {
                prop_assert!(keyring(1).open_frame(&other, &frame).is_err());
            }
        }

        #[test]
        fn noise_is_refused(noise: Vec<u8>) {
            let mut noise = noise;
            prop_assert!(keyring(1).open_frame(b"", &noise).is_err());
            noise.splice(0..0, [VERSION, ALGORITHM, 1, 0, 0, 0]);
            prop_assert!(keyring(1).open_frame(b"", &noise).is_err());
        }
    }

    #[test]
    fn every_flipped_bit_and_every_cut_is_refused() {
        let frame = sealed(b"place", b"a record of a log");
        for at in 0..frame.len() {
            for bit in 0..8 {
                let mut flipped = frame.clone();
                flipped[at] ^= 1 << bit;
                assert!(keyring(1).open_frame(b"place", &flipped).is_err(), "byte {at} bit {bit}");
            }
            assert!(keyring(1).open_frame(b"place", &frame[..at]).is_err(), "cut at {at}");
        }
    }

    #[test]
    fn what_is_missing_is_named() {
        let frame = sealed(b"", b"x");
        let without = Keyring::new([(2, [2; KEY_BYTES])], 2).unwrap();
        let error = without.open_frame(b"", &frame).unwrap_err();
        assert_eq!(error.to_string(), "sealed with key 1, which cluster.pem does not have");
        let stranger = Keyring::new([(1, [9; KEY_BYTES])], 1).unwrap();
        assert_eq!(stranger.open_frame(b"", &frame), Err(Error::OtherKey(1)));
        for (at, what) in [(0, "version"), (1, "algorithm")] {
            let mut newer = frame.clone();
            newer[at] = 9;
            let error = keyring(1).open_frame(b"", &newer).unwrap_err();
            assert_eq!(error, Error::Newer { what, number: 9 });
        }
    }

    /// A log that is opened again writes the same places again.
    #[test]
    fn no_key_and_nonce_meet_twice() {
        let keyring = keyring(1);
        let mut seen = BTreeSet::new();
        for _ in 0..50 {
            let sealer = FrameSealer::new(keyring.clone());
            for _ in 0..20 {
                let frame = sealer.key().unwrap().unwrap().seal(b"same", b"same").unwrap();
                assert!(seen.insert(frame[SALT_AT..HEAD_BYTES].to_vec()));
            }
        }
        assert_eq!(seen.len(), 1000);
    }

    #[test]
    fn a_new_data_key_seals_at_once_and_none_seals_nothing() {
        let keyring = keyring(1);
        let sealer = FrameSealer::new(keyring.clone());
        let first = sealer.key().unwrap().unwrap();
        assert!(Arc::ptr_eq(&first, &sealer.key().unwrap().unwrap()), "one salt for one opening");
        let keys = || [(1, [1; KEY_BYTES]), (2, [2; KEY_BYTES])];
        keyring.replace(keys(), 2).unwrap();
        assert_eq!(sealer.key().unwrap().unwrap().number(), 2);
        keyring.replace(keys(), None).unwrap();
        assert!(sealer.key().unwrap().is_none());
        let old = first.seal(b"", b"old").unwrap();
        assert_eq!(keyring.open_frame(b"", &old).unwrap(), b"old");
    }
}
