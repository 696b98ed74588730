//! What became of a score, told once however often it is said.
//!
//! An outcome is the same if it has the same `outcome_id`, or, without one, is of the same decision
//! (or row of a request, or score of an entity) by the same source. Said again it changes nothing; said otherwise it is an
//! entry of its own, and in the calibration it takes the place of what was said before.

use super::chain::Hash;
use super::entry::{ObservedRecord, What};
use super::resident::Written;
use crate::Ledger;
use imbl::{OrdMap, Vector};
use schema::{At, Changes, Refusal};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// Outcomes remembered; one that is repeated after so many others counts again.
const KEPT: usize = 65_536;
/// Longest id of an outcome, in bytes.
pub const OUTCOME_ID_BYTES_MAX: usize = 128;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Said {
    decision_id: String,
    seq: u64,
    hash: Hash,
    observed: f64,
}

/// The newest outcomes, by what makes them the same.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Outcomes {
    said: OrdMap<u128, Said>,
    /// In which they were said first.
    order: Vector<u128>,
}

impl Outcomes {
    fn remember(&mut self, key: u128, said: Said) {
        if self.said.insert(key, said).is_none() {
            self.order.push_back(key);
        }
        if self.order.len() > KEPT
            && let Some(oldest) = self.order.pop_front()
        {
            self.said.remove(&oldest);
        }
    }
}

/// The first half of a digest over what makes an outcome the same.
fn key(outcome_id: &str, of: &ObservedRecord) -> u128 {
    let scored = of.scored_us.to_string();
    let index = of.request.as_ref().map_or_default(|it| it.index.to_string());
    let parts = match (outcome_id, of.decision_id.as_str()) {
        ("", "") if let Some(request) = &of.request => {
            vec!["request", &of.source, &of.entity, &of.model, &request.id, &index]
        }
        ("", "") => vec!["score", &of.source, &of.entity, &of.model, &of.version, &scored],
        ("", decision) => vec!["decision", &of.source, decision],
        (id, _) => vec!["id", &of.source, id],
    };
    let mut hash = Sha256::new();
    for part in parts {
        hash.update((part.len() as u64).to_le_bytes());
        hash.update(part);
    }
    let digest = hash.finalize();
    let mut first = [0; 16];
    first.copy_from_slice(&digest[..16]);
    u128::from_le_bytes(first)
}

/// What the ledger did with an outcome.
#[derive(Clone, Debug, PartialEq)]
pub enum Observed {
    /// It was said before.
    Known(Written),
    /// `before` is what the same outcome said until now.
    Written { written: Written, before: Option<f64> },
}

impl Ledger {
    /// Writes down what became of a score. `outcome_id` may be empty.
    pub fn record_outcome(
        &mut self,
        at: At,
        outcome_id: &str,
        observed: ObservedRecord,
        changes: &mut Changes,
    ) -> Result<Observed, Refusal> {
        if !observed.observed.is_finite() || outcome_id.len() > OUTCOME_ID_BYTES_MAX {
            let said = format!(
                "an outcome is a finite number, 0 or 1, or a value; its id has {OUTCOME_ID_BYTES_MAX} bytes at most"
            );
            return Err(Refusal::invalid(said));
        }
        let key = key(outcome_id, &observed);
        let before = self.outcomes_said.said.get(&key).cloned();
        if let Some(said) = &before
            && said.observed.to_bits() == observed.observed.to_bits()
        {
            let Said { decision_id, seq, hash, .. } = said.clone();
            return Ok(Observed::Known(Written { decision_id, seq, hash }));
        }
        let value = observed.observed;
        let written = self.write_entry(at, What::Outcome(observed), changes);
        let Written { decision_id, seq, hash } = written.clone();
        self.outcomes_said.remember(key, Said { decision_id, seq, hash, observed: value });
        Ok(Observed::Written { written, before: before.map(|said| said.observed) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn as_many_as_are_kept() {
        let mut outcomes = Outcomes::default();
        let said = Said { decision_id: String::new(), seq: 1, hash: [0; 32], observed: 1.0 };
        for key in 0..=KEPT as u128 {
            outcomes.remember(key, said.clone());
        }
        assert_eq!((outcomes.said.len(), outcomes.order.len()), (KEPT, KEPT));
        assert!(!outcomes.said.contains_key(&0));
    }
}
