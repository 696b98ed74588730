//! Tells a cache by device whether that device's row may have changed.

use xxhash_rust::xxh3::xxh3_64;

/// One changed row invalidates about one device in this many.
const BUCKETS: usize = 4_096;

/// A counter for each bucket of device keys. It is never stored.
#[derive(Clone, Debug)]
pub(crate) struct DeviceVersions(Box<[u32; BUCKETS]>);

/// The counter of a device's bucket when an entry was cached. The default is never current.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DeviceVersion {
    bucket: u32,
    count: u32,
}

impl Default for DeviceVersions {
    fn default() -> Self {
        Self(Box::new([1; BUCKETS]))
    }
}

fn bucket(device: &str) -> usize {
    xxh3_64(device.as_bytes()) as usize % BUCKETS
}

impl DeviceVersions {
    pub(crate) fn advance(&mut self, device: &str) {
        let count = &mut self.0[bucket(device)];
        *count = count.wrapping_add(1).max(1);
    }

    pub(crate) fn of(&self, device: &str) -> DeviceVersion {
        let bucket = bucket(device);
        DeviceVersion { bucket: bucket as u32, count: self.0[bucket] }
    }

    pub(crate) fn is_current(&self, version: DeviceVersion) -> bool {
        self.0[version.bucket as usize % BUCKETS] == version.count
    }
}
