//! The part of the ledger that stays in memory: the newest entries and the head of the chain. Older
//! entries are rows of the warehouse.

use super::chain::{Hash, ZERO, link};
use super::entry::{DecisionRecord, Entry, ReviewRecord, VERDICTS, What};
use super::outcomes::Outcomes;
use imbl::{OrdMap, Vector};
use schema::{At, Changes, Refusal};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Entries in memory.
const ENTRIES_MAX: usize = 4_096;
/// And the size of their texts together.
const BYTES_MAX: u64 = 16 << 20;

/// Where an entry came to stand.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Written {
    pub decision_id: String,
    pub seq: u64,
    pub hash: Hash,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Ledger {
    /// The newest, oldest first, without the erased ones; with the size of each text.
    entries: Vector<(Arc<Entry>, u64)>,
    /// Of the entries in memory, those of each decision.
    by_decision: OrdMap<String, Vector<u64>>,
    bytes: u64,
    pub(super) last_seq: u64,
    pub(super) head: Hash,
    reviews: u64,
    outcomes: u64,
    #[serde(with = "schema::positional")]
    pub(super) outcomes_said: Outcomes,
    #[serde(default, with = "schema::added")]
    pub restores: crate::Restores,
}

impl Ledger {
    /// The last entry's number and hash.
    pub fn head(&self) -> (u64, Hash) {
        (self.last_seq, self.head)
    }

    /// Entries that were ever written: of all kinds, reviews, outcomes.
    pub fn counts(&self) -> (u64, u64, u64) {
        (self.last_seq, self.reviews, self.outcomes)
    }

    /// An entry that is in memory.
    pub fn entry(&self, seq: u64) -> Option<&Arc<Entry>> {
        let at = self.entries.binary_search_by_key(&seq, |(entry, _)| entry.seq).ok()?;
        self.entries.get(at).map(|(entry, _)| entry)
    }

    /// A decision that is in memory, and all that followed from it.
    pub fn decision(&self, id: &str) -> Option<Vec<Arc<Entry>>> {
        let entries = self.entries_of(id);
        entries.first()?.decision()?;
        Some(entries)
    }

    /// The entries in memory that speak of a decision of any kind.
    pub fn entries_of(&self, id: &str) -> Vec<Arc<Entry>> {
        let seqs = self.by_decision.get(id);
        seqs.into_iter().flatten().filter_map(|seq| self.entry(*seq)).cloned().collect()
    }

    fn push(&mut self, entry: Entry, size: u64) {
        (self.last_seq, self.head) = (entry.seq, entry.hash);
        match entry.what {
            What::Decision(_) | What::Benefit(_) => {}
            What::Review(_) => self.reviews += 1,
            What::Outcome(_) => self.outcomes += 1,
        }
        if !entry.decision_id().is_empty() {
            self.by_decision
                .entry(entry.decision_id().to_owned())
                .or_default()
                .push_back(entry.seq);
        }
        self.bytes += size;
        self.entries.push_back((Arc::new(entry), size));
        while self.entries.len() > ENTRIES_MAX || (self.bytes > BYTES_MAX && self.entries.len() > 1)
        {
            self.evict_oldest();
        }
    }

    fn forget(&mut self, oldest: &Entry) {
        let id = oldest.decision_id();
        let is_last = self.by_decision.get_mut(id).is_some_and(|seqs| {
            seqs.pop_front();
            seqs.is_empty()
        });
        if is_last {
            self.by_decision.remove(id);
        }
    }

    /// Drops the entries before a time from memory.
    pub fn evict_before(&mut self, before_us: i64) {
        while self.entries.front().is_some_and(|(oldest, _)| oldest.at_us < before_us) {
            self.evict_oldest();
        }
    }

    fn evict_oldest(&mut self) {
        if let Some((oldest, size)) = self.entries.pop_front() {
            self.bytes -= size;
            self.forget(&oldest);
        }
    }

    /// Drops the entries about some entities from memory. The warehouse keeps them or their digests.
    pub fn evict(&mut self, with_benefits: bool, is_erased: impl Fn(&str) -> bool) {
        for (entry, size) in std::mem::take(&mut self.entries) {
            if is_erased(entry.entity())
                && (with_benefits || !matches!(entry.what, What::Benefit(_)))
            {
                self.bytes -= size;
                self.forget(&entry);
            } else {
                self.entries.push_back((entry, size));
            }
        }
    }
}

impl Ledger {
    pub fn record_decision(
        &mut self,
        at: At,
        record: DecisionRecord,
        changes: &mut Changes,
    ) -> Written {
        if let Some(known) = self.decision(&record.decision_id)
            && let Some(first) = known.first()
        {
            return written(first);
        }
        self.write_entry(at, What::Decision(Box::new(record)), changes)
    }

    /// A review is an entry of its own; the decision stays as it was made.
    pub fn record_review(
        &mut self,
        at: At,
        review: ReviewRecord,
        changes: &mut Changes,
    ) -> Result<Written, Refusal> {
        if review.reviewer.is_empty() || !VERDICTS.contains(&review.verdict.as_str()) {
            let said =
                format!("a review has a reviewer and a verdict: one of {}", VERDICTS.join(", "));
            return Err(Refusal::invalid(said));
        }
        self.fits(&review.decision_id, review.decision_seq, &review.decision_hash)?;
        let id = review.decision_id.clone();
        let what = What::Review(review);
        // A repeat of the newest word on a decision says nothing new.
        let newest = self.decision(&id).and_then(|all| all.last().cloned());
        if let Some(newest) = newest.filter(|newest| newest.what == what) {
            return Ok(written(&newest));
        }
        Ok(self.write_entry(at, what, changes))
    }

    /// Of a decision that is in memory the hash is compared here; of an older one the proposer has
    /// read it, and `hearth audit verify` finds a review of what never was.
    fn fits(&self, id: &str, seq: u64, hash: &Hash) -> Result<(), Refusal> {
        let known = match self.entry(seq) {
            Some(entry) => entry.decision_id() == id && entry.hash == *hash,
            None => seq > 0 && seq <= self.last_seq,
        };
        if known {
            return Ok(());
        }
        Err(Refusal::precondition(format!("decision {id} is not entry {seq} of the ledger")))
    }

    pub(crate) fn write_entry(&mut self, at: At, what: What, changes: &mut Changes) -> Written {
        let (last, previous_hash) = self.head();
        let mut entry = Entry {
            seq: last + 1,
            at_us: at.time_us,
            term: at.term,
            log_index: at.index,
            what,
            previous_hash,
            hash: ZERO,
        };
        let text = entry.text();
        entry.hash = link(&previous_hash, &super::content_digest(text.as_bytes()));
        let written = written(&entry);
        let (table, row) = super::row_of(&entry);
        changes.append(table, row);
        self.push(entry, text.len() as u64);
        written
    }
}

fn written(entry: &Entry) -> Written {
    Written { decision_id: entry.decision_id().to_owned(), seq: entry.seq, hash: entry.hash }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Chain, entry_of};

    const AT: At = At { index: 1, term: 1, time_us: 5 };

    /// A ledger and what it writes.
    #[derive(Default)]
    struct Book {
        ledger: Ledger,
        changes: Changes,
    }

    impl Book {
        fn review(&mut self, review: ReviewRecord) -> Result<Written, Refusal> {
            self.ledger.record_review(AT, review, &mut self.changes)
        }
    }

    fn decide(book: &mut Book, id: &str) -> Written {
        let record =
            DecisionRecord { decision_id: id.to_owned(), score: 0.5, ..DecisionRecord::default() };
        book.ledger.record_decision(AT, record, &mut book.changes)
    }

    fn review(of: &Written, verdict: &str) -> ReviewRecord {
        ReviewRecord {
            decision_id: of.decision_id.clone(),
            decision_seq: of.seq,
            decision_hash: of.hash,
            reviewer: "wang".to_owned(),
            verdict: verdict.to_owned(),
            reason: "a visit".to_owned(),
            ..ReviewRecord::default()
        }
    }

    #[test]
    fn a_chain_holds_and_a_repeat_changes_nothing() {
        let mut book = Book::default();
        let first = decide(&mut book, "a");
        let second = decide(&mut book, "b");
        assert_eq!(decide(&mut book, "a"), first);
        let reviewed = book.review(review(&first, "overturn")).unwrap();
        assert_eq!(book.review(review(&first, "overturn")).unwrap(), reviewed);
        assert_eq!(book.ledger.head(), (3, reviewed.hash));
        let all = book.ledger.decision("a").unwrap();
        assert_eq!(all.iter().map(|each| each.seq).collect::<Vec<_>>(), [1, 3]);
        assert_eq!(book.ledger.decision("b").unwrap()[0].hash, second.hash);
        assert_eq!(book.ledger.decision("c"), None);
    }

    #[test]
    fn a_review_of_something_else_is_refused() {
        let mut book = Book::default();
        let first = decide(&mut book, "a");
        let wrong = Written { hash: ZERO, ..first.clone() };
        for review in [
            review(&wrong, "uphold"),
            review(&Written { seq: 2, ..first.clone() }, "uphold"),
            review(&first, "refuse"),
            ReviewRecord { reviewer: String::new(), ..review(&first, "uphold") },
        ] {
            assert!(book.review(review).is_err());
        }
        assert_eq!(book.ledger.head().0, 1);
    }

    #[test]
    fn writing_never_stops_and_every_row_reads_back() {
        let mut book = Book::default();
        let count = ENTRIES_MAX as u64 + 500;
        for n in 0..count {
            let written = decide(&mut book, &format!("d{n}"));
            if n % 7 == 0 {
                book.review(review(&written, "uphold")).unwrap();
            }
        }
        assert_eq!(book.ledger.entries.len(), ENTRIES_MAX);
        assert!(book.ledger.by_decision.len() <= ENTRIES_MAX);
        assert_eq!(book.ledger.decision("d0"), None);
        let (last, head) = book.ledger.head();
        let mut chain = Chain::after(0, ZERO);
        let mut entries = Vec::new();
        for change in book.changes.take() {
            let schema::Change::Append { table, rows } = change else { continue };
            entries.extend(rows.decoded().map(|row| entry_of(table.name, &row).unwrap()));
        }
        // Decisions and reviews have a table each.
        entries.sort_by_key(|entry| entry.seq);
        for entry in entries {
            let content = entry.content_digest();
            chain
                .take(entry.seq, &entry.name(), &content, &entry.previous_hash, &entry.hash)
                .unwrap();
        }
        chain.ends_at(last, &head).unwrap();
    }

    #[test]
    fn large_decisions_leave_sooner() {
        let mut book = Book::default();
        for n in 0..40 {
            let purpose = "x".repeat(1 << 20);
            let id = format!("d{n}");
            let record = DecisionRecord { decision_id: id, purpose, ..DecisionRecord::default() };
            book.ledger.record_decision(AT, record, &mut book.changes);
        }
        assert!(book.ledger.bytes <= BYTES_MAX && book.ledger.entries.len() >= 10);
        assert_eq!(book.ledger.head().0, 40);
    }
}
