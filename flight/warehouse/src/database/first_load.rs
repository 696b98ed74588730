//! The keys of tables that are being filled from nothing.
//!
//! A row takes the place of the one with its key, and to look for that is to read all keys of the table, in each
//! transaction: a load would take the square of its size. While a table that was empty fills, every key that it
//! may have is known here, and rows of other keys are only appended.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use hashbrown::hash_table::{Entry, HashTable};
use schema::table::Table;
use schema::{EncodedRows, hash_of};

use crate::Error;

/// Rows of one transaction from which on they are a load.
const LOAD_ROWS: usize = 1_000;
/// After so long without a load's rows the memory, some 14 bytes a row, is given back.
const PAUSE: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(super) struct FirstLoads(BTreeMap<&'static str, Keys>);

struct Keys {
    /// Of every key in the table, and of some more: what went stays.
    hashes: HashTable<u64>,
    loaded: Instant,
}

impl FirstLoads {
    /// True only where the table has none of these keys, and none comes twice. Every row that enters a table by its
    /// key has to pass here.
    pub(super) fn are_new(
        &mut self,
        table: &'static Table,
        rows: &EncodedRows,
        is_empty: impl FnOnce() -> Result<bool, Error>,
    ) -> Result<bool, Error> {
        let is_load = rows.len() >= LOAD_ROWS;
        if is_load && !self.0.contains_key(table.name) && is_empty()? {
            self.0.insert(table.name, Keys { hashes: HashTable::new(), loaded: Instant::now() });
        }
        let Some(keys) = self.0.get_mut(table.name) else { return Ok(false) };
        if is_load {
            keys.loaded = Instant::now();
        }
        let hashes = rows.keys(table).map(|key| Ok(hash_of(key?)));
        let mut are_new = true;
        for hash in hashes.collect::<Result<Vec<u64>, Error>>()? {
            match keys.hashes.entry(hash, |each| *each == hash, |each| *each) {
                Entry::Occupied(_) => are_new = false,
                Entry::Vacant(place) => drop(place.insert(hash)),
            }
        }
        Ok(are_new)
    }

    /// Rows enter a table in another way.
    pub(super) fn forget(&mut self, table: &Table) {
        self.0.remove(table.name);
    }

    pub(super) fn forget_ended(&mut self) {
        self.0.retain(|_, keys| keys.loaded.elapsed() < PAUSE);
    }
}
