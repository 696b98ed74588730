//! Tells a cache by key whether the rows behind an entry may have changed.

use xxhash_rust::xxh3::xxh3_64;

/// One changed row invalidates about one key in this many.
const BUCKETS: usize = 4_096;

/// A counter for each bucket of keys. It is never stored.
#[derive(Clone, Debug)]
pub(crate) struct KeyVersions(Box<[u32; BUCKETS]>);

/// The counter of a key's bucket when an entry was cached. The default is never current.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct KeyVersion {
    bucket: u32,
    count: u32,
}

impl Default for KeyVersions {
    fn default() -> Self {
        Self(Box::new([1; BUCKETS]))
    }
}

fn bucket(key: &str) -> usize {
    xxh3_64(key.as_bytes()) as usize % BUCKETS
}

impl KeyVersions {
    pub(crate) fn advance(&mut self, key: &str) {
        let count = &mut self.0[bucket(key)];
        *count = count.wrapping_add(1).max(1);
    }

    pub(crate) fn advance_all(&mut self) {
        self.0.iter_mut().for_each(|count| *count = count.wrapping_add(1).max(1));
    }

    pub(crate) fn of(&self, key: &str) -> KeyVersion {
        let bucket = bucket(key);
        KeyVersion { bucket: bucket as u32, count: self.0[bucket] }
    }

    pub(crate) fn is_current(&self, version: KeyVersion) -> bool {
        self.0[version.bucket as usize % BUCKETS] == version.count
    }
}
