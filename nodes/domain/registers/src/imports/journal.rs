//! What an import changed, in a form that can be reverted and from which people can be erased.

use super::restated::{Restated, Reverted};
use super::rows::RowEdit;
use super::{CORRECTION, Imports, Kind, Phase, Recorder};
use crate::Writer;
use crate::feeds::FeedStatus;
use imbl::OrdMap;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

/// The edits of one command. One command reverts them.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Chunk {
    pub(super) import: u64,
    pub(super) log_index: u64,
    /// Sorted hashes of the edits' subjects, so that an erasure decodes few chunks.
    subjects: Vec<u32>,
    #[serde(serialize_with = "as_bytes")]
    edits: Vec<u8>,
}

/// The encoding of a `Vec<u8>`, in one write.
fn as_bytes<S: serde::Serializer>(bytes: &[u8], to: S) -> Result<S::Ok, S::Error> {
    to.serialize_bytes(bytes)
}

pub(super) fn hash(bytes: impl AsRef<[u8]>) -> u32 {
    xxh3_64(bytes.as_ref()) as u32
}

impl Chunk {
    pub(super) fn new(import: u64, log_index: u64, edits: &[Edit]) -> Arc<Self> {
        let mut subjects: Vec<u32> = edits.iter().flat_map(Edit::subjects).map(hash).collect();
        subjects.sort_unstable();
        subjects.dedup();
        subjects.shrink_to_fit();
        let mut edits = postcard::to_vec(edits).unwrap_or_default();
        edits.shrink_to_fit();
        Arc::new(Self { import, log_index, subjects, edits })
    }

    pub(super) fn edits(&self) -> Vec<Edit> {
        postcard::from_bytes(&self.edits).unwrap_or_default()
    }

    /// Whether an edit may have the subject with this hash.
    pub(super) fn has(&self, subject: u32) -> bool {
        self.subjects.binary_search(&subject).is_ok()
    }

    pub(super) fn bytes(&self) -> u64 {
        (self.edits.len() + 4 * self.subjects.len()) as u64
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Edit {
    Row(RowEdit),
    Entry {
        map: Map,
        key: String,
        people: Vec<String>,
        before: Option<Vec<u8>>,
        after: Option<u32>,
    },
    /// A feed's counters before, and two of them afterwards.
    Feed {
        feed: String,
        before: Box<FeedStatus>,
        rows: u64,
        newest_us: i64,
    },
    Restated(Restated),
    /// The person's entry of the vault names the import as `source`. Only a node can open it and take that out.
    Listed {
        key: String,
        source: u64,
        is_change: bool,
    },
}

/// The maps whose entries are replaced as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Map {
    Identities,
    Plans,
    Reviews,
    Decisions,
    Merged,
}

fn replace_in<V: Clone + Serialize + DeserializeOwned>(
    map: &mut OrdMap<String, V>,
    key: &str,
    value: Option<&[u8]>,
) -> Option<Vec<u8>> {
    let before = match value.and_then(|bytes| postcard::from_bytes(bytes).ok()) {
        Some(value) => map.insert(key.to_owned(), value),
        None => map.remove(key),
    };
    postcard::to_vec(&before?).ok()
}

impl Edit {
    /// The keys by which an erasure finds it.
    fn subjects(&self) -> Vec<&str> {
        match self {
            Self::Row(edit) => edit.subjects().collect(),
            Self::Entry { key, people, .. } => {
                people.iter().chain([key]).map(String::as_str).collect()
            }
            Self::Feed { .. } => Vec::new(),
            Self::Restated(row) => row.subjects(),
            Self::Listed { key, .. } => vec![key.as_str()],
        }
    }

    pub(super) fn is_data(&self) -> bool {
        matches!(self, Self::Row(_) | Self::Entry { map: Map::Identities, .. })
    }
}

/// Writes for one import, and collects the edits.
pub(super) struct Editor<'a, 'w> {
    pub(super) id: u64,
    pub(super) writer: &'a mut Writer<'w>,
    pub(super) recorder: Recorder,
    /// The import whose edits an undo is reverting: its own, or one that was undone while this one covered it.
    pub(super) owner: u64,
    pub(super) reverted: Reverted,
}

impl Editor<'_, '_> {
    fn replace(&mut self, map: Map, key: &str, value: Option<&[u8]>) -> Option<Vec<u8>> {
        let imports = &mut self.writer.registers.imports;
        match map {
            Map::Identities => {
                let entry = value.and_then(|bytes| postcard::from_bytes(bytes).ok());
                postcard::to_vec(&self.writer.set_identity(key, entry.as_ref())?).ok()
            }
            Map::Plans => replace_in(&mut imports.plans, key, value),
            Map::Reviews => replace_in(&mut imports.reviews, key, value),
            Map::Decisions => replace_in(&mut imports.decisions, key, value),
            Map::Merged => replace_in(&mut imports.merged, key, value),
        }
    }

    pub(super) fn set(&mut self, map: Map, key: &str, value: Option<&[u8]>) {
        let reviews = &self.writer.registers.imports.reviews;
        let review = (map == Map::Reviews).then(|| reviews.get(key)).flatten();
        let people = review.iter().flat_map(|it| &it.candidates).map(|it| it.0.clone()).collect();
        let (before, after) = (self.replace(map, key, value), value.map(hash));
        self.recorder.edits.push(Edit::Entry { map, key: key.to_owned(), people, before, after });
    }

    pub(super) fn put(&mut self, map: Map, key: &str, value: &impl Serialize) {
        self.set(map, key, postcard::to_vec(value).ok().as_deref());
    }

    /// False if later changes cover some of it.
    pub(super) fn revert(&mut self, edit: &mut Edit) -> bool {
        match edit {
            Edit::Row(edit) => self.revert_row(edit),
            // Whoever another list still has keeps their identity.
            Edit::Entry { map: Map::Identities, key, before: None, .. } => {
                let is_unused = self.writer.rows_naming(key).is_empty()
                    && !self.writer.registers.imports.merged.contains_key(key);
                if is_unused {
                    self.writer.set_identity(key, None);
                }
                is_unused
            }
            // Version 1.1 did not record what a list confirmed, so any later list with this person may have.
            Edit::Entry { map: Map::Identities, key, after: Some(_), .. }
                if self.is_listed_later(key) =>
            {
                false
            }
            Edit::Restated(row) => {
                self.revert_restated(row);
                true
            }
            Edit::Listed { .. } => true,
            Edit::Entry { map, key, before, after, .. } => {
                let current = self.replace(*map, key, before.as_deref());
                let is_untouched = current.as_ref().map(hash) == *after;
                if !is_untouched {
                    self.replace(*map, key, current.as_deref());
                }
                is_untouched
            }
            Edit::Feed { feed: name, before, rows, newest_us } => {
                let Some(feed) = self.writer.registers.feeds.get_mut(name) else { return true };
                let status = &mut feed.status;
                if status.rows == *rows {
                    // Sequence numbers stay used.
                    *status = FeedStatus { seen: status.seen.clone(), ..(**before).clone() };
                    self.remove_unused(name);
                    return true;
                }
                if status.newest_us == *newest_us && before.rows > 0 {
                    status.newest_us = before.newest_us;
                }
                self.writer.registers.old_rules.ignores_repeats
            }
        }
    }

    fn is_listed_later(&self, key: &str) -> bool {
        let (registers, subject) = (&self.writer.registers, hash(key));
        let later = registers.imports.newest_first().take_while(|it| it.0 > self.owner);
        let lists = later.filter(|it| it.1.is_in_force() && it.1.header.kind == Kind::Files);
        !registers.old_rules.ignores_repeats
            && lists.flat_map(|it| &it.1.journal).any(|it| it.has(subject))
    }

    /// Removes a feed that the import declared, once none of its rows is left.
    fn remove_unused(&mut self, name: &str) -> Option<()> {
        let registers = &mut *self.writer.registers;
        let (feed, import) = (registers.feeds.get(name)?, registers.imports.get(self.owner)?);
        let is_loaded = import.header.lists.iter().any(|it| it.plan == name);
        let is_own = feed.log_index >= import.first_index && !is_loaded;
        (!registers.old_rules.ignores_repeats && is_own && feed.status.rows == 0)
            .then(|| registers.feeds.remove(name))
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purge {
    VaultEntries,
    MasksToo,
    Everything,
    /// The keys are those of devices.
    DeviceTexts,
}

impl Imports {
    /// Visits the reasons of a resident's corrections, and takes their key out of these. Older programs stored no key,
    /// so their corrections are found by the rows of the person and of the `home`.
    pub fn visit_texts(
        &mut self,
        key: &str,
        home: [Option<&str>; 2],
        visit: &mut dyn FnMut(&mut String),
    ) {
        let is_own = |edit: Edit| {
            edit.subjects().into_iter().any(|it| it == key || home.contains(&Some(it)))
        };
        for (id, mut import) in self.by_id.clone() {
            let Some(list) = import.header.lists.iter_mut().find(|it| it.plan == CORRECTION) else {
                continue;
            };
            let mut edits = import.journal.iter().flat_map(|it| it.edits());
            if list.corrected().map_or_else(|| edits.any(is_own), |it| it == key) {
                drop(edits);
                visit(&mut list.source);
                CORRECTION.clone_into(&mut list.department);
                self.by_id.insert(id, import);
            }
        }
    }

    /// Whose entries of the vault an undo would remove or replace. Empty once it has begun.
    pub fn identities_to_undo(&self, id: u64) -> BTreeSet<String> {
        let chunks = self
            .get(id)
            .into_iter()
            .filter(|it| it.phase != Phase::Undoing)
            .flat_map(|it| &it.journal);
        let keys = chunks.flat_map(|it| it.edits()).filter_map(|edit| match edit {
            Edit::Entry { map: Map::Identities, key, .. }
            | Edit::Listed { key, is_change: true, .. } => Some(key),
            _ => None,
        });
        keys.collect()
    }

    /// The people whose entries of the vault name an import, each with the number by which they do.
    pub fn listed_identities(&self, id: u64) -> Vec<(String, u64)> {
        let chunks = self.get(id).into_iter().flat_map(|it| &it.journal);
        let listed = chunks.flat_map(|it| it.edits()).filter_map(|edit| match edit {
            Edit::Listed { key, source, .. } => Some((key, source)),
            _ => None,
        });
        listed.collect()
    }

    /// Adds the edits of one command to an import's journal.
    pub(super) fn append(&mut self, id: u64, log_index: u64, edits: &[Edit]) {
        if let Some(import) =
            self.by_id.get_mut(&id).filter(|it| !it.is_permanent && !edits.is_empty())
        {
            let chunk = Chunk::new(id, log_index, edits);
            self.journal_bytes += chunk.bytes();
            import.journal.push_back(chunk);
            self.prune(super::JOURNAL_BYTES_MAX);
        }
    }

    /// Removes the identifiers of these people from journals and reviews.
    pub(crate) fn purge<'a>(&mut self, keys: impl IntoIterator<Item = &'a str>, purge: Purge) {
        let keys: BTreeSet<&str> = keys.into_iter().collect();
        for (id, review) in &self.reviews.clone() {
            if review.candidates.iter().any(|it| keys.contains(it.0.as_str())) {
                self.reviews.remove(id);
            }
        }
        let hashes: Vec<u32> = keys.iter().map(hash).collect();
        let stays = |edit: &mut Edit| {
            if !edit.subjects().iter().any(|it| keys.contains(it)) {
                return true;
            }
            match edit {
                _ if purge == Purge::Everything => false,
                Edit::Row(edit) if purge == Purge::DeviceTexts => {
                    edit.blank_device_texts();
                    true
                }
                Edit::Row(edit) if purge == Purge::MasksToo => {
                    edit.blank();
                    true
                }
                Edit::Restated(_) => purge == Purge::VaultEntries,
                other => !matches!(other, Edit::Entry { map: Map::Identities | Map::Reviews, .. }),
            }
        };
        for id in self.by_id.keys().copied().collect::<Vec<_>>() {
            let Some(import) = self.by_id.get_mut(&id) else { continue };
            for chunk in import.journal.iter_mut().chain(import.covered.iter_mut()) {
                if hashes.iter().any(|it| chunk.has(*it)) {
                    let mut edits = chunk.edits();
                    edits.retain_mut(stays);
                    self.journal_bytes -= chunk.bytes();
                    *chunk = Chunk::new(chunk.import, chunk.log_index, &edits);
                    self.journal_bytes += chunk.bytes();
                }
            }
        }
    }
}
