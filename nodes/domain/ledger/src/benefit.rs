//! What was decided about somebody's benefit, with all that it takes to make the answer again.

use super::chain::Hash;
use super::entry::What;
use super::resident::{Ledger, Written};
use super::rows::Row;
use schema::table::Cell;
use schema::{At, Changes};
use serde::{Deserialize, Serialize};

/// One decision about a grant. Months are written as `2027-03`; one that is not said is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BenefitRecord {
    pub decision_id: String,
    pub claim_id: String,
    /// Whom it is about.
    pub entity: String,
    pub policy_id: String,
    /// Of the policy's text that answered.
    pub policy_sha256: String,
    /// The month that the policy was asked about.
    pub month: String,
    /// What it was told, and what it answered, as texts. With the digest they give the same answer again.
    pub inputs: String,
    pub answer: String,
    /// `grant`, `refuse`, `stop` and others.
    pub effect: String,
    /// For a month; of a recovery, the whole sum.
    pub amount_fen: i64,
    /// The first and the last month that it is for.
    pub from_month: String,
    pub until_month: String,
    /// Who decided, and why.
    pub actor: String,
    pub reason: String,
}

impl BenefitRecord {
    pub(super) fn cells(&self) -> Vec<(&'static str, Cell)> {
        vec![
            ("decision_id", Cell::text(&self.decision_id)),
            ("claim_id", Cell::text(&self.claim_id)),
            ("entity", Cell::text(&self.entity)),
            ("policy_id", Cell::text(&self.policy_id)),
            ("policy_sha256", Cell::text(&self.policy_sha256)),
            ("month", Cell::text(&self.month)),
            ("inputs", Cell::text(&self.inputs)),
            ("answer", Cell::text(&self.answer)),
            ("effect", Cell::text(&self.effect)),
            ("amount_fen", Cell::Int(self.amount_fen)),
            ("from_month", Cell::text(&self.from_month)),
            ("until_month", Cell::text(&self.until_month)),
            ("actor", Cell::text(&self.actor)),
            ("reason", Cell::text(&self.reason)),
        ]
    }

    pub(super) fn read(row: &Row<'_>) -> Result<Self, String> {
        Ok(Self {
            decision_id: row.text("decision_id")?,
            claim_id: row.text("claim_id")?,
            entity: row.text("entity")?,
            policy_id: row.text("policy_id")?,
            policy_sha256: row.text("policy_sha256")?,
            month: row.text("month")?,
            inputs: row.text("inputs")?,
            answer: row.text("answer")?,
            effect: row.text("effect")?,
            amount_fen: row.whole("amount_fen")?,
            from_month: row.text("from_month")?,
            until_month: row.text("until_month")?,
            actor: row.text("actor")?,
            reason: row.text("reason")?,
        })
    }
}

impl Ledger {
    /// Writes a decision about a benefit. Its id is the caller's, who gives each one once.
    pub fn record_benefit(
        &mut self,
        at: At,
        record: BenefitRecord,
        changes: &mut Changes,
    ) -> Written {
        self.write_entry(at, What::Benefit(Box::new(record)), changes)
    }

    /// A decision about a benefit that is in memory, with its hash.
    pub fn benefit(&self, decision_id: &str) -> Option<(BenefitRecord, Hash)> {
        let entries = self.entries_of(decision_id);
        entries.into_iter().find_map(|entry| match &entry.what {
            What::Benefit(record) => Some((record.as_ref().clone(), entry.hash)),
            _ => None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Chain, DecisionRecord, Entry, ZERO, entry_of};
    use schema::Change;

    const AT: At = At { index: 1, term: 1, time_us: 5 };

    fn record(id: &str) -> BenefitRecord {
        BenefitRecord {
            decision_id: id.to_owned(),
            policy_id: "高龄津贴".to_owned(),
            inputs: "{\"出生\":\"1947-03-31\"}".to_owned(),
            amount_fen: -5_000,
            ..BenefitRecord::default()
        }
    }

    #[test]
    fn a_benefit_is_chained_and_its_row_reads_back() {
        let (mut ledger, mut changes) = (Ledger::default(), Changes::default());
        let first = DecisionRecord { decision_id: "d".to_owned(), ..DecisionRecord::default() };
        ledger.record_decision(AT, first, &mut changes);
        let written = ledger.record_benefit(AT, record("c1/1"), &mut changes);
        assert_eq!(ledger.benefit("c1/1"), Some((record("c1/1"), written.hash)));
        assert_eq!((ledger.benefit("d"), ledger.decision("c1/1")), (None, None));
        let mut chain = Chain::after(0, ZERO);
        for change in changes.take() {
            let Change::Append { table, rows } = change else { panic!("{change:?}") };
            for row in rows.decoded() {
                let entry = entry_of(table.name, &row).unwrap();
                let content = entry.content_digest();
                chain.take(entry.seq, "", &content, &entry.previous_hash, &entry.hash).unwrap();
            }
        }
        chain.ends_at(2, &written.hash).unwrap();
    }

    /// Entries outlive programs: this text never changes.
    #[test]
    fn the_text_of_a_benefit_is_fixed() {
        let what = What::Benefit(Box::new(record("c1/1")));
        let (previous_hash, hash) = (ZERO, ZERO);
        let entry = Entry { seq: 7, at_us: 2, term: 3, log_index: 4, what, previous_hash, hash };
        let text = r#"{"hearth_ledger":1,"seq":7,"at_us":2,"term":3,"log_index":4,"what":{"benefit":{"decision_id":"c1/1","claim_id":"","entity":"","policy_id":"高龄津贴","policy_sha256":"","month":"","inputs":"{\"出生\":\"1947-03-31\"}","answer":"","effect":"","amount_fen":-5000,"from_month":"","until_month":"","actor":"","reason":""}}}"#;
        assert_eq!(entry.text(), text);
        assert_eq!(Entry::parse(text, ZERO, ZERO).unwrap(), entry);
    }
}
