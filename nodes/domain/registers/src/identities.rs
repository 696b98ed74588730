//! The entries of the identity vault. They are encrypted before they enter the log, and nothing here can open them.

use crate::{Rows, Writer};
use imbl::{OrdMap, OrdSet};
use schema::table::{Cell, Table};
use schema::{Refusal, civil};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeSet;
use std::sync::Arc;

/// A keyed hash of a name, a number or a telephone. It is short, so a match is confirmed by opening the entry.
pub type SearchTag = [u8; 4];
/// A hash of a person's key, which is smaller than the key and compares without a pointer.
type Id = [u32; 3];

fn id_of(key: &str) -> Id {
    let hash = Sha256::digest(key);
    let (words, _) = hash.as_chunks::<4>();
    [0, 1, 2].map(|at| u32::from_le_bytes(words[at]))
}

fn tag_at(name: u32, place: &str) -> u32 {
    name ^ id_of(place)[0]
}

/// One person's entry, in one shared allocation: their key, their search tags and the ciphertext.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SealedIdentity(Arc<[u8]>);

impl SealedIdentity {
    /// The first tag is the fingerprint, which no search uses and which outlasts an erasure.
    pub fn new(key: &str, tags: &[SearchTag], ciphertext: &[u8]) -> Self {
        let head = postcard::to_vec(&(key, tags.as_flattened())).unwrap_or_default();
        Self([head.as_slice(), ciphertext].concat().into())
    }

    fn parts(&self) -> ((&str, &[u8]), &[u8]) {
        postcard::take_from_bytes(&self.0).unwrap_or_default()
    }

    pub fn key(&self) -> &str {
        self.parts().0.0
    }

    pub fn ciphertext(&self) -> &[u8] {
        self.parts().1
    }

    /// Differs whenever the entry was sealed anew.
    pub fn digest(&self) -> u64 {
        xxhash_rust::xxh3::xxh3_64(&self.0)
    }

    fn tags(&self) -> impl Iterator<Item = u32> {
        self.parts().0.1.as_chunks().0.iter().copied().map(u32::from_le_bytes)
    }
}

impl Serialize for SealedIdentity {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for SealedIdentity {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        <&[u8]>::deserialize(from).map(|bytes| Self(bytes.into()))
    }
}

/// The secret from which the vault derives its keys. Its value never changes, because people's keys depend on it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RootSecret {
    /// The cluster has no data key.
    Clear([u8; 32]),
    /// Encrypted once with each data key that has been the newest.
    Wrapped(Vec<Vec<u8>>),
}

impl std::fmt::Debug for RootSecret {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RootSecret").finish_non_exhaustive()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VaultStep {
    /// Does nothing if there is a secret: of two nodes that make one, the first wins.
    Create(RootSecret),
    /// The same secret under other data keys.
    Rewrap(RootSecret),
    /// Replaces or removes an entry, unless it has changed since it was read as `before`.
    Set {
        key: String,
        before: Option<SealedIdentity>,
        entry: Option<SealedIdentity>,
        /// New values of mask columns in the rows about the person.
        masks: Vec<(String, String)>,
    },
}

/// All entries. A clone shares them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Identities {
    root: Option<RootSecret>,
    destroyed_index: u64,
    /// By the key of an entry: the residents whose withdrawn rows named the person, as a contact or as themselves.
    withdrawn: OrdMap<String, BTreeSet<String>>,
    /// The fingerprints of erased and forgotten people.
    erased: OrdSet<u32>,
    #[serde(serialize_with = "write_entries", deserialize_with = "read_entries")]
    entries: OrdMap<Id, SealedIdentity>,
    /// Derived from the entries.
    #[serde(skip)]
    index: OrdSet<(u32, Id)>,
}

impl Identities {
    pub fn root(&self) -> Option<&RootSecret> {
        self.root.as_ref()
    }

    /// Snapshots before this log index hold a key that has been destroyed or wrapped since.
    pub fn destroyed_index(&self) -> u64 {
        self.destroyed_index
    }

    pub fn get(&self, key: &str) -> Option<&SealedIdentity> {
        self.entries.get(&id_of(key))
    }

    /// Whether the entry is that of a resident or a relative whose row was withdrawn.
    pub fn was_listed(&self, key: &str) -> bool {
        self.withdrawn.contains_key(key)
    }

    pub fn was_erased(&self, fingerprint: SearchTag) -> bool {
        self.erased.contains(&u32::from_le_bytes(fingerprint))
    }

    /// Whether somebody of this name was erased or forgotten in a dwelling, or as the contact of a resident.
    pub fn was_erased_at(&self, name: SearchTag, place: &str) -> bool {
        self.erased.contains(&tag_at(u32::from_le_bytes(name), place))
    }

    /// The entry stays, since the row may come back.
    pub(crate) fn note_withdrawal(&mut self, table: &Table, row: &[Cell]) {
        let text = |column| row.get(table.position(column)?)?.as_text();
        let person = match table.name {
            "resident" => text("resident_key"),
            "relation" if text("kind") != Some("grid_worker") => text("other_key"),
            _ => return,
        };
        if let Some((person, resident)) = person.zip(text("resident_key"))
            && self.get(person).is_some()
        {
            self.withdrawn.entry(person.to_owned()).or_default().insert(resident.to_owned());
        }
    }

    /// Forgets who was a resident's contact, and returns those of whom no other row was withdrawn.
    fn take_former_contacts(&mut self, resident: &str) -> Vec<String> {
        let former = self.withdrawn.iter().filter(|it| it.1.contains(resident));
        let mut former: Vec<String> = former.map(|it| it.0.clone()).collect();
        former.retain(|key| {
            self.withdrawn.get_mut(key).is_some_and(|of| of.remove(resident) && of.is_empty())
        });
        former
    }

    /// In an order that is the same on every node.
    pub fn entries(&self) -> impl Iterator<Item = &SealedIdentity> {
        self.entries.values()
    }

    pub fn tagged(&self, tag: SearchTag) -> impl Iterator<Item = &SealedIdentity> {
        let tag = u32::from_le_bytes(tag);
        let found = self.index.range((tag, [0; 3])..=(tag, [u32::MAX; 3]));
        found.filter_map(|(_, id)| self.entries.get(id))
    }

    /// Returns the entry that was there.
    pub fn set(&mut self, key: &str, entry: Option<&SealedIdentity>) -> Option<SealedIdentity> {
        let id = id_of(key);
        if entry.is_none() {
            self.withdrawn.remove(key);
        }
        let before = match entry {
            Some(entry) => self.entries.insert(id, entry.clone()),
            None => self.entries.remove(&id),
        };
        for tag in before.iter().flat_map(|it| it.tags().skip(1)) {
            self.index.remove(&(tag, id));
        }
        for tag in entry.into_iter().flat_map(|it| it.tags().skip(1)) {
            self.index.insert((tag, id));
        }
        before
    }
}

/// Without their ids, which follow from their keys.
fn write_entries<S: Serializer>(
    entries: &OrdMap<Id, SealedIdentity>,
    to: S,
) -> Result<S::Ok, S::Error> {
    entries.values().collect::<Vec<_>>().serialize(to)
}

fn read_entries<'de, D: Deserializer<'de>>(
    from: D,
) -> Result<OrdMap<Id, SealedIdentity>, D::Error> {
    let entries = Vec::<SealedIdentity>::deserialize(from)?;
    Ok(entries.into_iter().map(|entry| (id_of(entry.key()), entry)).collect())
}

impl Serialize for Identities {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, to)
    }
}

impl<'de> Deserialize<'de> for Identities {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let mut all = Self::deserialize(from)?;
        for (id, entry) in &all.entries {
            all.index.extend(entry.tags().skip(1).map(|tag| (tag, *id)));
        }
        Ok(all)
    }
}

/// The other side of a resident's relation.
#[derive(Debug)]
pub struct Contact {
    pub key: String,
    pub kind: String,
    pub consent: bool,
}

pub fn contacts_of(rows: &Rows, resident: &str) -> Vec<Contact> {
    let Some(table) = civil::table("relation") else { return Vec::new() };
    let contact = |row: Vec<Cell>| {
        let cell = |column| row.get(table.position(column)?);
        Some(Contact {
            key: cell("other_key")?.as_text()?.to_owned(),
            kind: cell("kind")?.as_text()?.to_owned(),
            consent: cell("consent") == Some(&Cell::Bool(true)),
        })
    };
    rows.with_first_key(table, resident, usize::MAX).into_iter().filter_map(contact).collect()
}

/// The residents who have this contact, with or without consent.
pub fn residents_with_contact(rows: &Rows, contact: &str) -> Vec<String> {
    let found = rows.by_text("relation", "other_key", contact);
    found.filter_map(|mut cells| Some(String::from_utf8_lossy(cells.next_text()?).into())).collect()
}

impl Writer<'_> {
    pub fn step_vault(&mut self, step: VaultStep) -> Result<(), Refusal> {
        let identities = &mut self.registers.identities;
        match step {
            VaultStep::Create(root) => identities.root = identities.root.take().or(Some(root)),
            VaultStep::Rewrap(root) => {
                (identities.root, identities.destroyed_index) = (Some(root), self.at.index);
            }
            VaultStep::Set { key, before, entry, masks } => {
                if identities.get(&key) != before.as_ref() {
                    return Err(Refusal::precondition(format!(
                        "{key} has just changed: try again"
                    )));
                }
                if entry.is_none() {
                    self.destroy_entry(&key);
                } else if self.is_unwanted(&key) {
                    return Err(Refusal::precondition(format!("{key} is forgotten or erased")));
                }
                self.set_identity(&key, entry.as_ref());
                self.set_masks(&key, &masks);
            }
        }
        Ok(())
    }

    fn set_masks(&mut self, key: &str, masks: &[(String, String)]) {
        for (table, before) in self.rows_naming(key) {
            // The mask in a relation is that of the other side.
            if table.position("other_key").is_some_and(|at| before[at].as_text() != Some(key)) {
                continue;
            }
            let mut row = before.clone();
            for (column, mask) in masks {
                if let Some(cell) = table.position(column).and_then(|at| row.get_mut(at)) {
                    *cell = if mask.is_empty() { Cell::Null } else { Cell::text(mask) };
                }
            }
            self.registers.forgotten.blank(table, &mut row);
            let Some(row_key) = table.key_of(&row).ok().filter(|_| row != before) else { continue };
            self.announce_row(table, &before);
            if self.registers.rows.put(table, &row, &row_key, None).is_ok() {
                self.learn_row(table, &row);
                self.changes.upsert(table, &row);
            }
        }
    }

    /// Stores or removes an entry, and returns the one that was there. Nothing is stored of the forgotten.
    pub fn set_identity(
        &mut self,
        key: &str,
        entry: Option<&SealedIdentity>,
    ) -> Option<SealedIdentity> {
        let entry = entry.filter(|_| !self.is_unwanted(key));
        self.registers.identities.set(key, entry)
    }

    /// Whether somebody is forgotten, or is known only as the contact of such people.
    fn is_unwanted(&self, key: &str) -> bool {
        let forgotten = &self.registers.forgotten;
        forgotten.has(key) || self.is_only_contact_of(key, |resident| forgotten.has(resident))
    }

    /// A grid worker is staff, whoever their residents are.
    fn is_only_contact_of(&self, key: &str, is_meant: impl Fn(&str) -> bool) -> bool {
        let rows = &self.registers.rows;
        let mut relations = rows.by_text("relation", "other_key", key).peekable();
        relations.peek().is_some()
            && relations.all(|mut cells| {
                cells.next_text().is_some_and(|it| is_meant(&String::from_utf8_lossy(it)))
                    && cells.nth(1) != Some(schema::CellRef::Text("grid_worker"))
            })
            && !rows.has("resident", key.as_bytes())
    }

    /// Destroys a person's entry with its key, and those of the present and former contacts whom nobody else has.
    pub(crate) fn destroy_identity(&mut self, key: &str) {
        for Contact { key: contact, .. } in contacts_of(&self.registers.rows, key) {
            if self.is_only_contact_of(&contact, |it| it == key || self.registers.forgotten.has(it))
            {
                self.destroy_entry(&contact);
            }
        }
        let mut places = residents_with_contact(&self.registers.rows, key);
        places.extend(self.registers.homes().dwelling_of_resident(key).map(str::to_owned));
        let identities = &mut self.registers.identities;
        let name = identities.get(key).and_then(|entry| entry.tags().nth(1));
        if let Some(name) = name.filter(|_| !self.registers.old_rules.forgets_erased_names) {
            identities.erased.extend(places.iter().map(|it| tag_at(name, it)));
        }
        let fingerprint = identities.get(key).and_then(|entry| entry.tags().next());
        identities.erased.extend(fingerprint);
        for contact in identities.take_former_contacts(key) {
            if self.rows_naming(&contact).is_empty() || self.is_unwanted(&contact) {
                self.destroy_entry(&contact);
            }
        }
        self.destroy_entry(key);
    }

    fn destroy_entry(&mut self, key: &str) {
        self.registers.imports.purge([key], crate::imports::Purge::VaultEntries);
        let identities = &mut self.registers.identities;
        if identities.set(key, None).is_some() {
            identities.destroyed_index = self.at.index;
        }
    }
}
