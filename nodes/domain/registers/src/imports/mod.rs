//! Imports: their receipts, the journals that undo them, kept plans, doubtful matches and merged people.
//!
//! A feed load, a review decision and a merge are imports too, so one mechanism undoes them all.

mod journal;
mod merge;
mod restated;
mod rows;
mod step;
#[cfg(test)]
mod tests;

pub(crate) use journal::Purge;
pub(crate) use rows::Recorder;
pub use step::{Operation, Outcome, Step, apply};

use imbl::{OrdMap, OrdSet, Vector};
use journal::Chunk;
use schema::Refusal;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// The status of a resident whom a complete roster no longer has.
pub const MOVED: &str = "moved";
/// The plan and the department of a correction by hand.
pub const CORRECTION: &str = "manual correction";
/// Records what feed loads cover. Its rows have the time of the load, which is not that of the load's list.
pub const LOAD_COVERAGE_FEED: &str = "load.list_coverage";
/// Begins the keys of the contacts that imports make, and so may withdraw.
pub const CONTACT_PREFIX: &str = "c-";
/// The registers of which a file states only the new rows.
pub const PLACES: [&str; 4] = ["grid", "building", "dwelling", "address"];
const RECEIPTS_MAX: usize = 10_000;
/// Beyond it the oldest imports can no longer be undone.
const JOURNAL_BYTES_MAX: u64 = 256 << 20;
const PLANS_MAX: usize = 256;
const PLAN_BYTES_MAX: usize = 12 << 10;
pub const REVIEWS_MAX: usize = 50_000;
/// An import that writes nothing for this long is interrupted, and another may begin.
const LEASE_US: i64 = 30_000_000;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Imports {
    pub(crate) dropped_fields: crate::site::DroppedFields,
    by_id: OrdMap<u64, Import>,
    /// Counts the steps of all but loads. An import prepared at another generation could duplicate people.
    pub generation: u64,
    /// The import that is being written or undone.
    holder: u64,
    journal_bytes: u64,
    /// By name: the import that used it last, and its TOML.
    pub plans: OrdMap<String, (u64, String)>,
    pub reviews: OrdMap<String, Review>,
    /// By the id of the review.
    pub decisions: OrdMap<String, Decision>,
    /// From the duplicate's key to the survivor's.
    merged: OrdMap<String, String>,
    /// New ids are above this, after a restore.
    #[serde(default, with = "schema::added")]
    pub id_floor: u64,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Import {
    pub header: Header,
    pub phase: Phase,
    pub started_us: i64,
    pub tables: BTreeMap<String, Counts>,
    /// Its latest entry.
    pub log_index: u64,
    /// Rows and identities in which the undo met later changes.
    pub changed_since: u64,
    /// The latest time of its rows.
    pub newest_us: i64,
    first_index: u64,
    active_us: i64,
    /// Its journal was discarded, or it added rows to a history table.
    is_permanent: bool,
    #[serde(with = "schema::positional")]
    journal: Vector<Arc<Chunk>>,
    /// What its undo could not revert. Undoing the later change uncovers it, and then reverts it too.
    #[serde(with = "schema::positional")]
    covered: Vector<Arc<Chunk>>,
    /// Hashes of the keys of a running snapshot load.
    #[serde(with = "schema::positional")]
    listed: OrdSet<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    pub kind: Kind,
    pub actor: String,
    /// The actor's regions at the time.
    pub area: String,
    pub lists: Vec<List>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    #[default]
    Files,
    /// Rows that have their keys already, and so may come during another import.
    Load {
        snapshot: bool,
    },
    Decision,
    Merge,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Phase {
    #[default]
    Running,
    Done,
    Undoing,
    Undone,
}

/// What became of one source table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct List {
    pub source: String,
    /// For a load, the feed.
    pub plan: String,
    /// For a correction, followed by a space and the resident's key until they are erased.
    pub department: String,
    pub as_of_us: i64,
    pub rows: u64,
    pub rejected: u64,
    pub held: u64,
    pub absent: u64,
    pub needs_confirmation: bool,
}

/// Rows of one register.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counts {
    pub added: u64,
    pub changed: u64,
    pub unchanged: u64,
    pub removed: u64,
    pub superseded: u64,
}

/// A doubtful match.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Review {
    pub import: u64,
    /// Identifiers in it are masked.
    pub summary: schema::Text,
    /// Key, probability and evidence.
    pub candidates: Vec<(String, f64, schema::Text)>,
    pub rows: Vec<HeldRow>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldRow {
    pub source: String,
    pub line: u64,
    /// A keyed hash, by which the same row of next month's file replaces it.
    pub digest: String,
    /// The cells and their plan, encrypted.
    pub sealed: Vec<u8>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Decision {
    Same(String),
    Different,
    Dropped,
}

impl List {
    /// The department without a corrected resident's key.
    pub fn shown_department(&self) -> &str {
        if self.corrected().is_some() { CORRECTION } else { &self.department }
    }

    fn corrected(&self) -> Option<&str> {
        self.department
            .strip_prefix(CORRECTION)?
            .strip_prefix(' ')
            .filter(|_| self.plan == CORRECTION)
    }
}

impl Import {
    pub fn can_undo(&self) -> bool {
        !self.is_permanent && self.phase != Phase::Undone
    }

    pub fn is_active(&self, now_us: i64) -> bool {
        // The log's time may have been set back since.
        let is_recent = (now_us - self.active_us).abs() < LEASE_US;
        matches!(self.phase, Phase::Running | Phase::Undoing) && is_recent
    }

    /// Whether a running snapshot load had a row with this key.
    pub fn lists(&self, key: &[u8]) -> bool {
        self.listed.contains(&xxh3_64(key))
    }

    fn is_in_force(&self) -> bool {
        matches!(self.phase, Phase::Running | Phase::Done)
    }

    /// Returns the bytes that this frees.
    fn discard_journal(&mut self) -> u64 {
        self.is_permanent = true;
        let chunks = std::mem::take(&mut self.journal) + std::mem::take(&mut self.covered);
        chunks.iter().map(|chunk| chunk.bytes()).sum()
    }
}

pub fn unknown(id: u64) -> Refusal {
    Refusal::not_found(format!("no import {id}: see `hearth import list`"))
}

impl Imports {
    pub fn get(&self, id: u64) -> Option<&Import> {
        self.by_id.get(&id)
    }

    fn get_mut(&mut self, id: u64) -> Result<&mut Import, Refusal> {
        self.by_id.get_mut(&id).ok_or_else(|| unknown(id))
    }

    pub fn newest_first(&self) -> impl Iterator<Item = (u64, &Import)> {
        self.by_id.iter().rev().map(|(id, import)| (*id, import))
    }

    /// 0 before the first import.
    pub fn last_id(&self) -> u64 {
        self.by_id.get_max().map_or(0, |(id, _)| *id)
    }

    /// For a restore to the entry `index`: lists the imports that only `later` has as undone, so that their ids stay
    /// used.
    pub fn list_as_undone(&mut self, later: &Self, index: u64) {
        for (id, import) in later.by_id.range(self.last_id() + 1..) {
            let receipt = Import {
                header: import.header.clone(),
                phase: Phase::Undone,
                started_us: import.started_us,
                tables: import.tables.clone(),
                log_index: index,
                first_index: index,
                ..Import::default()
            };
            self.by_id.insert(*id, receipt);
            self.prune(JOURNAL_BYTES_MAX);
        }
    }

    /// The import that others have to wait for.
    pub fn holder(&self, now_us: i64) -> Option<u64> {
        self.get(self.holder)?.is_active(now_us).then_some(self.holder)
    }

    /// Each duplicate with the key that it was merged into.
    pub fn merged(&self) -> &OrdMap<String, String> {
        &self.merged
    }

    /// The key that stands for this one after all merges.
    pub fn survivor<'a>(&'a self, mut key: &'a str) -> &'a str {
        while let Some(next) = self.merged.get(key) {
            key = next;
        }
        key
    }

    /// The keys that were merged into this one, directly or not.
    pub fn duplicates_of(&self, key: &str) -> Vec<String> {
        self.merged.keys().filter(|it| self.survivor(it) == key).cloned().collect()
    }

    /// Discards the oldest receipts and journals beyond their limits.
    fn prune(&mut self, bytes_max: u64) {
        let Some(first) = self.by_id.get_min().map(|(id, _)| *id) else { return };
        if self.by_id.len() > RECEIPTS_MAX
            && let Some(mut oldest) = self.by_id.remove(&first)
        {
            self.journal_bytes -= oldest.discard_journal();
        }
        let mut next = first;
        while self.journal_bytes > bytes_max
            && let Some(id) = self.by_id.get_next(&next).map(|(id, _)| *id)
        {
            next = id + 1;
            if let Some(import) = self.by_id.get_mut(&id).filter(|it| it.phase != Phase::Undoing) {
                self.journal_bytes -= import.discard_journal();
            }
        }
    }
}
