//! The data keys of a cluster.

use std::collections::BTreeMap;
use std::fmt;
use std::hint::black_box;
use std::sync::Arc;

use parking_lot::RwLock;
use ring::aead::{AES_256_GCM, LessSafeKey, UnboundKey};
use ring::hkdf::{HKDF_SHA256, Salt};
use ring::rand::{SecureRandom as _, SystemRandom};

use crate::error::Error;

pub const KEY_BYTES: usize = 32;
/// After 2^32 openings two salts are equal with a chance of 2^-65.
pub(crate) const SALT_BYTES: usize = 16;
pub(crate) const CHECK_BYTES: usize = 4;
/// AES-256-GCM with a key by HKDF-SHA-256 of the data key and a salt.
pub(crate) const ALGORITHM: u8 = 1;
/// Far above any cluster that changes its key every day.
const KEYS_MAX: usize = 65_536;

/// Data keys by number: the current one seals, all of them open. Clones are the same keyring, so a
/// change reaches everybody who has one.
#[derive(Clone)]
pub struct Keyring(Arc<RwLock<Contents>>);

struct Contents {
    keys: BTreeMap<u32, DataKey>,
    current: Option<u32>,
    /// The keys were derived for backups, and open nothing else.
    is_for_backups: bool,
}

/// Lies in one place of the memory, and is wiped there.
#[derive(Clone)]
struct DataKey {
    bytes: Box<[u8; KEY_BYTES]>,
    /// Tells two keys apart that have one number, and says nothing else of either.
    check: [u8; CHECK_BYTES],
}

impl Drop for DataKey {
    fn drop(&mut self) {
        self.bytes.fill(0);
        // The compiler has to believe that somebody looks at the zeros.
        black_box(&self.bytes);
    }
}

impl DataKey {
    fn new(bytes: [u8; KEY_BYTES]) -> Result<Self, Error> {
        let bytes = Box::new(bytes);
        let mut check = [0; CHECK_BYTES];
        check.copy_from_slice(&expand(&bytes, b"check")?[..CHECK_BYTES]);
        Ok(Self { bytes, check })
    }
}

/// A value from which `key` cannot be computed, and another one for each label.
fn expand(key: &[u8; KEY_BYTES], label: &[u8]) -> Result<[u8; KEY_BYTES], Error> {
    let mut derived = [0; KEY_BYTES];
    Salt::new(HKDF_SHA256, b"hearth data key")
        .extract(key)
        .expand(&[label], HKDF_SHA256)
        .and_then(|okm| okm.fill(&mut derived))
        .map_err(|_| Error::Keyring("a key cannot be derived".to_owned()))?;
    Ok(derived)
}

impl Contents {
    fn refuse_reused_numbers(&self, fresh: &BTreeMap<u32, DataKey>) -> Result<(), Error> {
        for (number, key) in &self.keys {
            if fresh.get(number).is_some_and(|other| other.check != key.check) {
                return Err(Error::Keyring(format!(
                    "key {number} is another one than before; a number is never used again"
                )));
            }
        }
        Ok(())
    }
}

impl fmt::Debug for Keyring {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let keys = self.0.read();
        write!(f, "Keyring(keys {:?}, current {:?})", keys.keys.keys(), keys.current)
    }
}

impl Keyring {
    /// With no current key everything opens and nothing is sealed: so a cluster goes back.
    pub fn new(
        keys: impl IntoIterator<Item = (u32, [u8; KEY_BYTES])>,
        current: impl Into<Option<u32>>,
    ) -> Result<Self, Error> {
        let empty = Contents { keys: BTreeMap::new(), current: None, is_for_backups: false };
        let keyring = Self(Arc::new(RwLock::new(empty)));
        keyring.replace(keys, current)?;
        Ok(keyring)
    }

    /// Takes other keys; what is sealed from now on is sealed with the new current one. A number that is
    /// known keeps its key.
    pub fn replace(
        &self,
        keys: impl IntoIterator<Item = (u32, [u8; KEY_BYTES])>,
        current: impl Into<Option<u32>>,
    ) -> Result<(), Error> {
        let refuse = |said: String| Err(Error::Keyring(said));
        let current = current.into();
        let mut fresh: BTreeMap<u32, DataKey> = BTreeMap::new();
        for (number, bytes) in keys {
            if fresh.len() == KEYS_MAX {
                return refuse(format!("there are more than {KEYS_MAX}"));
            }
            if fresh.insert(number, DataKey::new(bytes)?).is_some() {
                return refuse(format!("number {number} is there twice"));
            }
        }
        if let Some(number) = current.filter(|number| !fresh.contains_key(number)) {
            return refuse(format!("key {number} is to seal and is not there"));
        }
        let mut known = self.0.write();
        known.refuse_reused_numbers(&fresh)?;
        (known.keys, known.current) = (fresh, current);
        Ok(())
    }

    /// Adds the keys of `other`, and encrypts with its current key from now on.
    pub fn extend(&self, other: &Self) -> Result<(), Error> {
        let (keys, current) = {
            let other = other.0.read();
            (other.keys.clone(), other.current)
        };
        let mut known = self.0.write();
        known.refuse_reused_numbers(&keys)?;
        known.keys.extend(keys);
        known.current = current;
        Ok(())
    }

    /// Drops every key but these and the current one.
    pub fn retain(&self, numbers: &[u32]) {
        let mut known = self.0.write();
        let current = known.current;
        known.keys.retain(|number, _| numbers.contains(number) || current == Some(*number));
    }

    /// A keyring of the keys that [`Keyring::export_backup_keys`] gave.
    pub fn of_backup_keys(keys: &[(u32, [u8; KEY_BYTES])]) -> Result<Self, Error> {
        let keyring = Self::new(keys.iter().copied(), keys.iter().map(|key| key.0).max())?;
        keyring.0.write().is_for_backups = true;
        Ok(keyring)
    }

    /// Whether this keyring holds backup keys, with which no node can run.
    pub fn is_for_backups(&self) -> bool {
        self.0.read().is_for_backups
    }

    /// The keys that encrypt backups, under the same numbers. The data keys cannot be computed from them.
    /// The result does not follow later changes of this keyring.
    #[must_use]
    pub fn backup_keys(&self) -> Self {
        let known = self.0.read();
        let derive = |(number, key): (&u32, &DataKey)| {
            if known.is_for_backups {
                return Some((*number, key.clone()));
            }
            // HKDF fails only for outputs of kilobytes.
            Some((*number, expand(&key.bytes, b"backup").and_then(DataKey::new).ok()?))
        };
        let keys = known.keys.iter().filter_map(derive).collect();
        Self(Arc::new(RwLock::new(Contents { keys, current: known.current, is_for_backups: true })))
    }

    /// The backup keys, to be written to a file.
    pub fn export_backup_keys(&self) -> Vec<(u32, [u8; KEY_BYTES])> {
        let backup = self.backup_keys();
        let known = backup.0.read();
        known.keys.iter().map(|(number, key)| (*number, *key.bytes)).collect()
    }

    /// Each key's number with a short public value that tells two keys of one number apart.
    pub fn fingerprints(&self) -> Vec<(u32, String)> {
        let known = self.0.read();
        let text = |key: &DataKey| format!("{:08x}", u32::from_be_bytes(key.check));
        known.keys.iter().map(|(number, key)| (*number, text(key))).collect()
    }

    /// The key that seals; none where what is written stays open.
    pub fn current(&self) -> Option<u32> {
        self.0.read().current
    }

    pub fn numbers(&self) -> Vec<u32> {
        self.0.read().keys.keys().copied().collect()
    }

    /// The key that begins with this salt, and the check of its data key.
    pub(crate) fn begin(
        &self,
        number: u32,
        salt: &[u8; SALT_BYTES],
        purpose: &[u8],
    ) -> Result<(LessSafeKey, [u8; CHECK_BYTES]), Error> {
        let keys = self.0.read();
        let key = keys.keys.get(&number).ok_or(Error::NoKey(number))?;
        Ok((derive(key, salt, purpose)?, key.check))
    }

    /// The same key again, for reading.
    pub(crate) fn again(
        &self,
        number: u32,
        check: [u8; CHECK_BYTES],
        salt: &[u8; SALT_BYTES],
        purpose: &[u8],
    ) -> Result<LessSafeKey, Error> {
        let keys = self.0.read();
        let key = keys.keys.get(&number).ok_or(Error::NoKey(number))?;
        if key.check != check {
            return Err(Error::OtherKey(number));
        }
        derive(key, salt, purpose)
    }
}

fn derive(key: &DataKey, salt: &[u8; SALT_BYTES], purpose: &[u8]) -> Result<LessSafeKey, Error> {
    let info = [purpose];
    let secret = Salt::new(HKDF_SHA256, salt).extract(&key.bytes[..]);
    let derived = secret.expand(&info, &AES_256_GCM);
    let derived = derived.map_err(|_| Error::Keyring("a key cannot be derived".to_owned()))?;
    Ok(LessSafeKey::new(UnboundKey::from(derived)))
}

pub(crate) fn random<const N: usize>() -> Result<[u8; N], Error> {
    let mut bytes = [0; N];
    SystemRandom::new().fill(&mut bytes).map_err(|_| Error::NoRandom)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_shows_numbers_and_no_key() {
        let keyring = Keyring::new([(3, [0xab; KEY_BYTES]), (4, [0xcd; KEY_BYTES])], 4).unwrap();
        let shown = format!("{keyring:?} {keyring:#?}");
        assert!(shown.contains("[3, 4]") && shown.contains("Some(4)"), "{shown}");
        for secret in ["171", "205", "ab", "cd"] {
            assert!(!shown.contains(secret), "{shown}");
        }
    }

    #[test]
    fn backup_keys_are_derived_once_and_open_nothing_else() {
        let data = Keyring::new([(1, [1; KEY_BYTES]), (2, [2; KEY_BYTES])], 2).unwrap();
        let saved = Keyring::of_backup_keys(&data.export_backup_keys()).unwrap().backup_keys();
        assert_eq!((saved.numbers(), saved.current()), (vec![1, 2], Some(2)));
        let frame = |keys: &Keyring| keys.wrap(b"here", &[7; 32]).unwrap().unwrap();
        assert_eq!(saved.open_frame(b"here", &frame(&data.backup_keys())).unwrap(), [7; 32]);
        assert_eq!(saved.open_frame(b"here", &frame(&data)), Err(Error::OtherKey(2)));
    }

    #[test]
    fn a_keyring_that_contradicts_itself_is_refused_and_changes_nothing() {
        let keyring = Keyring::new([(1, [1; KEY_BYTES])], 1).unwrap();
        for (keys, current, said) in [
            (vec![(1, 1)], Some(2), "key 2 is to seal"),
            (vec![(1, 1), (1, 1)], Some(1), "twice"),
            (vec![(1, 9), (2, 2)], Some(2), "never used again"),
        ] {
            let keys = keys.into_iter().map(|(number, byte)| (number, [byte; KEY_BYTES]));
            let error = keyring.replace(keys, current).unwrap_err();
            assert!(error.to_string().contains(said), "{error}");
            assert_eq!((keyring.numbers(), keyring.current()), (vec![1], Some(1)));
        }
        // Who holds a clone sees the change.
        let clone = keyring.clone();
        keyring.replace([(1, [1; KEY_BYTES]), (2, [2; KEY_BYTES])], 2).unwrap();
        assert_eq!((clone.numbers(), clone.current()), (vec![1, 2], Some(2)));
    }
}
