//! The newest score by resident and model, as the first two releases stored it. An upgrade moves them to `latest.rs`.

use crate::newest_score::{Label, NewestScore};
use crate::{Basis, ScoreRecord};
use imbl::OrdMap;
use schema::hex;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::collections::BTreeMap;

/// The stored layout: whole scores by resident and model, without their reasons.
type Records = BTreeMap<(String, String), ScoreRecord>;

/// By resident, then by model.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(from = "Records", into = "Records")]
pub(crate) struct OldScores(OrdMap<String, BTreeMap<String, OldScore>>);

#[derive(Clone, Debug, PartialEq)]
struct OldScore {
    label: Label,
    score: f64,
    feature_hash: [u8; 32],
    read_index: u64,
    scored_us: i64,
}

/// Feature hashes are SHA-256 in hex; whatever else one is, its own hash stands for it.
fn hash_bytes(text: &str) -> [u8; 32] {
    let is_plain = text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    let bytes = if is_plain { hex::decode32(text) } else { None };
    bytes.unwrap_or_else(|| Sha256::digest(text).into())
}

impl OldScores {
    /// Those of a resident, in the order of the models' names.
    pub(crate) fn of(&self, resident: &str) -> impl Iterator<Item = NewestScore<'_>> {
        self.0.get(resident).into_iter().flat_map(BTreeMap::values).map(|it| NewestScore {
            label: &it.label,
            score: it.score,
            read_index: it.read_index,
            scored_us: it.scored_us,
            basis: Basis::default(),
        })
    }

    pub(crate) fn residents(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Whether the stored score was made of the same features by the same model.
    pub(crate) fn has(&self, record: &ScoreRecord) -> bool {
        let stored = self.0.get(&record.resident_key).and_then(|it| it.get(&record.model));
        stored.is_some_and(|it| {
            it.feature_hash == hash_bytes(&record.feature_hash)
                && it.label.model_sha256 == record.model_sha256
        })
    }

    /// Puts a score in the place of the one before.
    pub(crate) fn put(&mut self, record: &ScoreRecord) {
        let ScoreRecord { resident_key, model, version, model_sha256, band, .. } = record.clone();
        let score = OldScore {
            label: Label { model: model.clone(), version, model_sha256, band },
            score: record.score,
            feature_hash: hash_bytes(&record.feature_hash),
            read_index: record.read_index,
            scored_us: record.scored_us,
        };
        self.0.entry(resident_key).or_default().insert(model, score);
    }
}

impl From<Records> for OldScores {
    fn from(records: Records) -> Self {
        let mut scores = Self::default();
        for record in records.values() {
            scores.put(record);
        }
        scores
    }
}

impl From<OldScores> for Records {
    fn from(scores: OldScores) -> Self {
        let mut records = Self::new();
        for (resident, of_resident) in scores.0 {
            for (key, old) in of_resident {
                let Label { model, version, model_sha256, band } = old.label;
                let record = ScoreRecord {
                    resident_key: resident.clone(),
                    model,
                    version,
                    model_sha256,
                    score: old.score,
                    band,
                    reasons: Vec::new(),
                    feature_hash: hex::encode(&old.feature_hash),
                    read_index: old.read_index,
                    scored_us: old.scored_us,
                    alert: None,
                };
                records.insert((resident.clone(), key), record);
            }
        }
        records
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(resident: &str, model: &str, step: u64) -> ScoreRecord {
        ScoreRecord {
            resident_key: resident.to_owned(),
            model: model.to_owned(),
            version: (1 + step / 3).to_string(),
            model_sha256: "5".repeat(64),
            score: step as f64 / 10.0,
            band: ["low", "high"][step as usize % 2].to_owned(),
            reasons: vec![("age".to_owned(), 80.0, 0.3)],
            feature_hash: if step == 4 { "no hex".to_owned() } else { format!("{step:064x}") },
            read_index: step,
            scored_us: step as i64 * 7,
            alert: None,
        }
    }

    #[test]
    fn the_newest_of_each_model_is_kept_and_known_again_after_a_snapshot() {
        let mut scores = OldScores::default();
        let mut want = BTreeMap::new();
        for step in 0..6 {
            for (resident, model) in [("r2", "fall_risk"), ("r1", "subsidy"), ("r1", "fall_risk")] {
                let record = record(resident, model, step + u64::from(model == "subsidy"));
                scores.put(&record);
                want.insert((resident.to_owned(), model.to_owned()), record);
            }
        }
        let bytes = postcard::to_vec(&scores).unwrap();
        let again: OldScores = postcard::from_bytes(&bytes).unwrap();
        // A snapshot of an older program has the reasons, too.
        let older: OldScores = postcard::from_bytes(&postcard::to_vec(&want).unwrap()).unwrap();
        for scores in [&scores, &again, &older] {
            assert_eq!(postcard::to_vec(scores).unwrap(), bytes);
            let models: Vec<&str> = scores.of("r1").map(|score| score.model()).collect();
            assert_eq!(models, ["fall_risk", "subsidy"]);
            assert_eq!(scores.of("r3").count(), 0);
            for ((resident, model), record) in &want {
                let score = scores.of(resident).find(|it| it.model() == model).unwrap();
                let others = ScoreRecord { feature_hash: format!("{:064x}", 77), ..record.clone() };
                let newer = ScoreRecord { model_sha256: "6".to_owned(), ..record.clone() };
                assert!(scores.has(record) && !scores.has(&others) && !scores.has(&newer));
                assert_eq!((score.version(), score.band()), (&*record.version, &*record.band));
                assert_eq!((score.score(), score.read_index()), (record.score, record.read_index));
                assert_eq!(score.scored_us(), record.scored_us);
            }
        }
    }

    #[test]
    fn a_hash_that_is_no_hex_is_told_from_others() {
        assert_eq!(hash_bytes(&"0a".repeat(32)), [10; 32]);
        assert_eq!(hex::encode(&[10; 32]), "0a".repeat(32));
        let others = ["", "0a", &"0A".repeat(32), &"zz".repeat(32)].map(hash_bytes);
        for (at, other) in others.iter().enumerate() {
            assert!(!others[..at].contains(other) && *other != [10; 32]);
            // What a snapshot says of it leads to it.
            assert_eq!(hash_bytes(&hex::encode(other)), *other);
        }
    }
}
