//! What is kept of who matches what: 20 bytes a person behind a hash of the key.

use policies::Date;
use schema::hash_of;
use std::collections::BTreeMap;

schema::words! {
    /// How somebody matches a policy.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Matched: as_str {
        /// A need fails, by what is known.
        #[default]
        None "none",
        /// Something is missing that can still change the answer.
        Partial "partial",
        Full "full",
    }
}

/// A bit for each policy, and the day on which time alone may change them. Packed: in a node of the tree the
/// marks of eleven people lie behind each other.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(C, packed(4))]
pub(crate) struct Marks {
    pub(crate) full: u64,
    pub(crate) partial: u64,
    /// [`Date::number`], or 0 for never.
    next: u32,
}

impl Marks {
    pub(crate) fn new(full: u64, partial: u64, next: Option<Date>) -> Self {
        let next = next.and_then(|date| u32::try_from(date.number()).ok()).unwrap_or(0);
        Self { full, partial, next }
    }

    pub(crate) fn of(self, slot: u8) -> Matched {
        if self.full >> slot & 1 == 1 {
            Matched::Full
        } else if self.partial >> slot & 1 == 1 {
            Matched::Partial
        } else {
            Matched::None
        }
    }

    pub(crate) fn any(self) -> u64 {
        self.full | self.partial
    }

    pub(crate) fn next(self) -> Option<Date> {
        Date::of_number(self.next.into())
    }

    pub(crate) fn is_due(self, today: Date) -> bool {
        self.next != 0 && i64::from(self.next) <= today.number()
    }
}

/// The marks of everybody who has any.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Everybody {
    /// By [`hash_of`] the key: a key of its own would take as much again as the marks.
    by_key: BTreeMap<u64, Marks>,
}

impl Everybody {
    /// Of people in any order.
    pub(crate) fn of(mut all: Vec<(u64, Marks)>) -> Self {
        // In order the tree's nodes are filled to the last place.
        all.sort_unstable_by_key(|each| each.0);
        Self { by_key: all.into_iter().collect() }
    }

    pub(crate) fn get(&self, resident: &str) -> Marks {
        self.by_key.get(&hash_of(resident.as_bytes())).copied().unwrap_or_default()
    }

    /// Puts new marks in the place of the old ones, which it gives. People go by the hashes of their keys.
    pub(crate) fn put(&mut self, key: u64, marks: Marks) -> Marks {
        let before = if marks == Marks::default() {
            self.by_key.remove(&key)
        } else {
            self.by_key.insert(key, marks)
        };
        before.unwrap_or_default()
    }

    /// The first day on which somebody has to be looked at again.
    pub(crate) fn soonest(&self) -> Option<Date> {
        self.by_key.values().filter_map(|marks| marks.next()).min()
    }

    /// How many people match in full, and in part, for each bit.
    pub(crate) fn counts(&self) -> [(u64, u64); 64] {
        let mut counts = [(0, 0); 64];
        for marks in self.by_key.values() {
            let (full, partial) = (marks.full, marks.partial);
            for (slot, count) in counts.iter_mut().enumerate() {
                count.0 += full >> slot & 1;
                count.1 += partial >> slot & 1;
            }
        }
        counts
    }

    pub(crate) fn len(&self) -> usize {
        self.by_key.len()
    }
}
