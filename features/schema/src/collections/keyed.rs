//! A compact map from text keys to values, for millions of entities.

use std::sync::Arc;

use serde::de::Error as _;
use serde::ser::SerializeSeq as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::collections::interner::Interner;
use crate::collections::key::Key;
use crate::collections::paged::Paged;

/// Keys are numbered in insertion order and never removed. Clones share memory until one of them is written.
#[derive(Clone, Debug, Default)]
pub struct Keyed<T> {
    keys: Arc<Interner>,
    values: Paged<T>,
}

impl<T: Clone + Default> Keyed<T> {
    /// The number of a key that is present.
    pub fn find(&self, key: &str) -> Option<usize> {
        self.keys.find(Key::of(key))
    }

    /// The number of a key, which is added with the default value if it is new. `None` if the map is full.
    pub fn intern(&mut self, key: &str) -> Option<usize> {
        self.find(key).or_else(|| {
            let id = Arc::make_mut(&mut self.keys).intern(key)?;
            self.values.push(T::default());
            Some(id)
        })
    }

    /// Loads the entries of some keys into the processor's cache, with overlapping waits.
    pub fn prefetch<'a>(&self, keys: impl Iterator<Item = &'a str> + Clone) {
        let mut found = Vec::new();
        self.keys.find_each(keys, &mut Vec::new(), &mut found);
        found.into_iter().flatten().for_each(|id| self.values.prefetch(id));
    }

    pub fn key(&self, id: usize) -> &str {
        self.keys.keys().text(id)
    }

    pub fn get(&self, id: usize) -> Option<&T> {
        self.values.get(id)
    }

    pub fn get_mut(&mut self, id: usize) -> Option<&mut T> {
        self.values.get_mut(id)
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &T)> {
        self.keys.keys().texts().zip(self.values.iter())
    }
}

impl<T: Clone + Default + PartialEq> PartialEq for Keyed<T> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl<T: Clone + Default + Serialize> Serialize for Keyed<T> {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let mut list = to.serialize_seq(Some(self.values.len()))?;
        self.iter().try_for_each(|pair| list.serialize_element(&pair))?;
        list.end()
    }
}

impl<'de, T: Clone + Default + Deserialize<'de>> Deserialize<'de> for Keyed<T> {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let entries = Vec::<(&str, T)>::deserialize(from)?;
        let keys = Arc::new(Interner::with_capacity(entries.len()));
        let mut map = Self { keys, values: Paged::default() };
        for (key, value) in entries {
            let place = map.intern(key).and_then(|id| map.get_mut(id));
            *place.ok_or_else(|| D::Error::custom("too many keys"))? = value;
        }
        Ok(map)
    }
}
