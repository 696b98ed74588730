//! The devices that are watched for changing sides or for their clocks. Each event of such a device asks for
//! it, and each old event does: a tree would cost more than all other rules together.

use super::flapping::Flap;
use schema::Paged;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;
use std::collections::BTreeMap;

/// Devices whose slots are so far apart share a bucket. Few are watched at a time, so most have one alone.
const BUCKETS: u32 = 1 << 16;

/// A device and a kind.
type Key = (u32, u16);
type Stored = BTreeMap<StoredKey, Flap>;

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct StoredKey(u32, #[serde(with = "schema::widened")] u16);

/// Copies share nearly all of it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub struct Flaps {
    buckets: Paged<SmallVec<(Key, Flap), 1>>,
    len: usize,
}

fn bucket_of(device: u32) -> usize {
    (device % BUCKETS) as usize
}

impl Flaps {
    pub(super) fn len(&self) -> usize {
        self.len
    }

    #[inline]
    pub(super) fn prefetch(&self, device: u32) {
        self.buckets.prefetch(bucket_of(device));
    }

    /// Those of a device, in no order.
    pub(super) fn of(&self, device: u32) -> impl Iterator<Item = &(Key, Flap)> {
        let bucket = self.buckets.get(bucket_of(device)).map_or(&[][..], SmallVec::as_slice);
        bucket.iter().filter(move |(key, _)| key.0 == device)
    }

    #[inline]
    pub(super) fn get(&self, key: Key) -> Option<&Flap> {
        self.of(key.0).find(|each| each.0 == key).map(|(_, flap)| flap)
    }

    pub(super) fn insert(&mut self, key: Key, flap: Flap) {
        let Some(bucket) = self.buckets.get_or_grow(bucket_of(key.0)) else { return };
        if let Some(known) = bucket.iter_mut().find(|each| each.0 == key) {
            known.1 = flap;
        } else {
            bucket.push((key, flap));
            self.len += 1;
        }
    }

    pub(super) fn remove(&mut self, key: Key) -> Option<Flap> {
        let bucket = self.buckets.get_mut(bucket_of(key.0))?;
        let (_, flap) = bucket.swap_remove(bucket.iter().position(|each| each.0 == key)?);
        bucket.shrink_to_fit();
        self.len -= 1;
        Some(flap)
    }
}

impl From<Stored> for Flaps {
    fn from(stored: Stored) -> Self {
        let mut flaps = Self::default();
        for (StoredKey(device, kind), flap) in stored {
            flaps.insert((device, kind), flap);
        }
        flaps
    }
}

impl From<Flaps> for Stored {
    fn from(flaps: Flaps) -> Self {
        let all = flaps.buckets.iter().flatten();
        all.map(|((device, kind), flap)| (StoredKey(*device, *kind), flap.clone())).collect()
    }
}

impl PartialEq for Flaps {
    fn eq(&self, other: &Self) -> bool {
        let mut all = self.buckets.iter().flatten();
        self.len == other.len && all.all(|(key, flap)| other.get(*key) == Some(flap))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use imbl::OrdMap;
    use proptest::prelude::*;

    proptest! {
        /// Devices that share buckets, too; a copy stays as it was.
        #[test]
        fn they_are_found_and_stored_as_an_ordered_map(
            steps in prop::collection::vec((0..3_u32, 0..3_u32, 0..2_u16, any::<Option<i64>>()), 0..60),
        ) {
            let (mut flaps, mut map) = (Flaps::default(), OrdMap::new());
            for (round, slot, kind, last_us) in steps {
                let key = (round * BUCKETS + slot * 20, kind);
                let (copy, before) = (flaps.clone(), postcard::to_vec(&map).unwrap());
                if let Some(last_us) = last_us {
                    flaps.insert(key, Flap::new(true, last_us));
                    map.insert(key, Flap::new(true, last_us));
                } else {
                    prop_assert_eq!(flaps.remove(key), map.remove(&key));
                }
                prop_assert_eq!(postcard::to_vec(&copy).unwrap(), before);
                prop_assert_eq!((flaps.get(key), flaps.len()), (map.get(&key), map.len()));
                prop_assert_eq!(flaps.of(key.0).count(), map.range((key.0, 0)..=(key.0, 9)).count());
            }
            let read: Flaps = postcard::from_bytes(&postcard::to_vec(&map).unwrap()).unwrap();
            prop_assert_eq!(read, flaps);
        }
    }
}
