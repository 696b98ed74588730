//! A district's folder, in the bucket or in a city's local copy of it.

use crate::Result;
use s3::Store;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use warehouse::city::{MANIFEST, Manifest};

/// The content of a district's manifest; `None` if it has none.
pub(crate) fn manifest_bytes(store: &Store, district: &str) -> Result<Option<Vec<u8>>> {
    match store.get(&Manifest::path(district, MANIFEST)) {
        Err(error) if error.is_absent() => Ok(None),
        found => Ok(Some(found?)),
    }
}

pub(crate) fn data_files(store: &Store, district: &str) -> Result<BTreeSet<String>> {
    Ok(store.list(&Manifest::path(district, Manifest::DATA), "")?.into_iter().collect())
}

/// The data files that no manifest names any more, with the time since when. They stay for a while, because a running
/// query may read them. After a restart that time begins again.
#[derive(Clone, Debug, Default)]
pub(crate) struct Replaced(BTreeMap<String, Instant>);

impl Replaced {
    pub(crate) fn update(&mut self, mut stored: BTreeSet<String>, manifest: Option<&Manifest>) {
        for file in manifest.into_iter().flat_map(Manifest::files) {
            stored.remove(&file.name);
        }
        self.0.retain(|name, _| stored.contains(name));
        for name in stored {
            self.0.entry(name).or_insert_with(Instant::now);
        }
    }

    pub(crate) fn contains(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }

    pub(crate) fn is_due(&self, keep: Duration) -> bool {
        self.0.values().any(|since| since.elapsed() >= keep)
    }

    pub(crate) fn delete_due(
        &mut self,
        store: &Store,
        district: &str,
        keep: Duration,
    ) -> Result<()> {
        for (name, _) in self.0.clone().iter().filter(|(_, since)| since.elapsed() >= keep) {
            store.delete(&Manifest::file_path(district, name))?;
            self.0.remove(name);
        }
        Ok(())
    }
}
