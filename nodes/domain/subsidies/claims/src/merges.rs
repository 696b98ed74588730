//! Residents whose records were merged. Their claims and payments stay under the keys that they were made with.

use imbl::OrdMap;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Merges {
    /// Each duplicate with the key that it was merged into, as the registers have it.
    into: OrdMap<String, String>,
    /// By surviving key.
    duplicates: OrdMap<String, Vec<String>>,
}

impl Merges {
    pub fn follow(&mut self, into: &OrdMap<String, String>) {
        if self.into.ptr_eq(into) {
            return;
        }
        *self = Self { into: into.clone(), duplicates: OrdMap::new() };
        for key in into.keys() {
            let survivor = self.survivor(key).to_owned();
            self.duplicates.entry(survivor).or_default().push(key.clone());
        }
    }

    /// The key under which the registers have this person.
    pub fn survivor<'a>(&'a self, mut key: &'a str) -> &'a str {
        while let Some(next) = self.into.get(key) {
            key = next;
        }
        key
    }

    /// All keys of a person, the surviving one first.
    pub fn keys_of<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        let survivor = self.survivor(key);
        let duplicates = self.duplicates.get(survivor).into_iter().flatten();
        std::iter::once(survivor).chain(duplicates.map(String::as_str))
    }
}
