//! Everybody is matched anew, some in each entry of the log: what stands at an index is the same on every node,
//! and nobody sees any of it before it is whole.

use crate::assessments::Assessments;
use crate::entitlements::{Records, key_of, row_of};
use crate::layout::Register;
use crate::marks::{Everybody, Marks};
use crate::matches::{Matches, View};
use crate::round::Round;
use schema::hash_of;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// So many people whose day has not come take as long as one who is matched.
const PASSED_FOR_ONE: usize = 4;

/// New matches of all people up to a key.
#[derive(Debug)]
pub(crate) struct Sweep {
    to: View,
    /// Not only those whose day has come.
    is_full: bool,
    behind: String,
    found: Vec<(u64, Marks)>,
    /// Of people whose rows have changed since.
    again: BTreeMap<u64, Marks>,
    /// All who may match in another way than before, among them whoever does.
    changed: BTreeSet<String>,
    /// The bits that mean the same policy as before.
    same: u64,
}

/// What a snapshot has of it. All else follows from that, the registers and the texts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Matching {
    /// By which texts people are shown until it is over: their bits and digests, the day in days since 1970, and the
    /// district.
    pub(crate) texts: Vec<(u8, String)>,
    pub(crate) day: i32,
    pub(crate) district: Option<String>,
    /// Always true. The stored layout has it.
    combines_policies: bool,
    /// The day for which people are matched anew.
    pub(crate) new_day: i32,
    pub(crate) is_full: bool,
    pub(crate) behind: String,
}

impl Sweep {
    pub(crate) fn new(to: View, is_full: bool, shown: &Matches) -> Self {
        let (old, new) = (&shown.view.policies, &to.policies);
        let is_same = |slot: &u8| old.id_of(*slot) == new.id_of(*slot);
        let same = (0..64).filter(is_same).fold(0, |same, slot| same | 1_u64 << slot);
        Self {
            to,
            is_full,
            behind: String::new(),
            found: Vec::new(),
            again: BTreeMap::new(),
            changed: BTreeSet::new(),
            same,
        }
    }

    /// As it was when a snapshot was written.
    pub(crate) fn restore(
        to: View,
        stored: &Matching,
        records: Records<'_>,
        shown: &Matches,
    ) -> Self {
        let mut restored = Self::new(to, stored.is_full, shown);
        restored.advance((usize::MAX, Some(&stored.behind)), records, shown);
        // Whoever had this key may be gone.
        restored.behind.clone_from(&stored.behind);
        restored
    }

    /// Matches up to so many people more, none behind `last`. True once nobody is left.
    pub(crate) fn advance(
        &mut self,
        (people, last): (usize, Option<&str>),
        records: Records<'_>,
        shown: &Matches,
    ) -> bool {
        let behind = std::mem::take(&mut self.behind);
        let is_for_all = people == usize::MAX && self.to.policies.reads(Register::Ability);
        let assessments = if is_for_all {
            Assessments::of_everybody(records.rows)
        } else {
            Assessments::Kept(records.rows)
        };
        let mut round = Round::new(&self.to, (records, assessments));
        let mut left = people.saturating_mul(PASSED_FOR_ONE);
        let mut newest = behind.as_str();
        for row in records.rows.after("resident", &behind) {
            let Some(key) = key_of(&row) else { continue };
            if left == 0 || last.is_some_and(|last| key > last) {
                newest.clone_into(&mut self.behind);
                return false;
            }
            newest = key;
            let before = shown.everybody.get(key);
            let marks = if self.is_full || before.is_due(self.to.moment.today) {
                left = left.saturating_sub(PASSED_FOR_ONE);
                round.marks(key, &row)
            } else {
                left -= 1;
                before
            };
            let is_news = (before.full ^ marks.full) & self.same != 0
                || (before.full | marks.full) & !self.same != 0;
            if is_news {
                self.changed.insert(key.to_owned());
            }
            if marks != Marks::default() {
                self.found.push((hash_of(key.as_bytes()), marks));
            }
        }
        newest.clone_into(&mut self.behind);
        last.is_none()
    }

    /// Rows of these people have changed: what was known of them before counts for nothing.
    pub(crate) fn follow(&mut self, marked: &BTreeSet<String>, records: Records<'_>) {
        let mut round = Round::new(&self.to, (records, Assessments::Kept(records.rows)));
        for key in marked {
            let marks =
                row_of(records.rows, key).map_or_else(Marks::default, |row| round.marks(key, &row));
            self.again.insert(hash_of(key.as_bytes()), marks);
        }
        self.changed.extend(marked.iter().cloned());
    }

    /// The new matches, and all who may match in another way by them.
    pub(crate) fn finish(self) -> (Matches, BTreeSet<String>) {
        let mut everybody = Everybody::of(self.found);
        for (key, marks) in self.again {
            everybody.put(key, marks);
        }
        (Matches::new(self.to, everybody), self.changed)
    }

    pub(crate) fn stored(&self, shown: &Matches) -> Matching {
        let View { policies, district, moment, .. } = &shown.view;
        let texts = policies.all.iter().map(|each| (each.slot, each.known.digest.clone()));
        Matching {
            texts: texts.collect(),
            day: moment.day,
            district: district.clone(),
            combines_policies: true,
            new_day: self.to.moment.day,
            is_full: self.is_full,
            behind: self.behind.clone(),
        }
    }
}
