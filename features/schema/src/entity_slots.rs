//! Slots: the dense numbers that stand for entity keys, assigned in order of first appearance.

use crate::event::ID_BYTES_MAX;
use crate::{EntityKind, Interner, Key, Kinds};

/// How many entities of one kind get a slot.
pub const ENTITIES_MAX: usize = 16_000_000;

/// Whether a key can be given a slot.
#[inline]
pub fn is_entity_key(key: &str) -> bool {
    !key.is_empty() && key.len() <= ID_BYTES_MAX
}

/// Translates between keys and slots. The feature store implements it, so domain crates need not depend on that.
pub trait EntitySlots: std::fmt::Debug + Sync {
    /// Finds or assigns a slot. `None` if the key is unusable or no slot is left.
    fn slot(&mut self, entity: EntityKind, key: &str) -> Option<usize>;
    fn find(&self, entity: EntityKind, key: &str) -> Option<usize>;
    /// Empty if there is no such slot.
    fn key(&self, entity: EntityKind, slot: usize) -> &str;
    /// The event kinds, which are numbered too.
    fn kinds(&self) -> &Kinds;
}

/// Slots without a feature store, for trying rules on recorded events.
#[derive(Debug, Default)]
pub struct SlotTable {
    kinds: Kinds,
    keys: [Interner; EntityKind::ALL.len()],
}

impl SlotTable {
    pub fn new(kinds: Kinds) -> Self {
        Self { kinds, ..Self::default() }
    }
}

impl EntitySlots for SlotTable {
    fn slot(&mut self, entity: EntityKind, key: &str) -> Option<usize> {
        let known = &mut self.keys[entity as usize];
        let may_add = is_entity_key(key) && known.keys().len() < ENTITIES_MAX;
        if may_add { known.intern(key) } else { known.find(Key::of(key)) }
    }

    fn find(&self, entity: EntityKind, key: &str) -> Option<usize> {
        self.keys[entity as usize].find(Key::of(key))
    }

    fn key(&self, entity: EntityKind, slot: usize) -> &str {
        self.keys[entity as usize].keys().text(slot)
    }

    fn kinds(&self) -> &Kinds {
        &self.kinds
    }
}
